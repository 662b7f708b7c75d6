/* Runs all rules of the report in order. Also has the rules about the lease as a whole. */
#include "report/lease_report.h"

#include <inttypes.h>

#include "report/rules.h"
#include "report/stop_text.h"
#include "report/sync_cost.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

/* ---------------------------------------------------------------- edited files */

/* Synced files that people have changed (R24): before the starts began to fail, or on a follower. */

/*
 * Suspects are synced files that have changed since the last good start. Returns the member with the newest
 * failed start that names suspects. NULL: there is none, or a later start was good.
 */
static const struct rows_member *find_witness(const struct lease_facts *f)
{
    const struct rows_member *newest = NULL;

    FACTS_FOREACH_MEMBER (m, f) {
        const struct member_detail *d = &m->detail;
        bool counts =
            d->start.result == START_GOOD || (d->files.suspects_since != 0 && facts_member_is_alive(f, m));

        if (counts && (!newest || d->start.epoch > newest->detail.start.epoch))
            newest = m;
    }
    return newest && newest->detail.start.result == START_FAILED && newest->detail.files.suspects[0] ? newest
                                                                                                     : NULL;
}

/*
 * Is there an eligible member whose start has not failed? Then the fault may lie with the failed host, not
 * with the files, and we do not advise a restore: it could discard good data.
 */
static bool next_host_may_succeed(const struct lease_facts *f)
{
    const struct takeover_question next = {
        .occasion = OCCASION_AT_ONCE, .context = f->context, .ignores_rehearsal = true};

    FACTS_FOREACH_MEMBER (m, f)
        if (takeover_is_ready(&next, m) && m->detail.start.result != START_FAILED)
            return true;
    return false;
}

static void add_suspect_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_member *m = find_witness(f);
    char paths[2 * DETAIL_TEXT_SIZE] = "";

    if (!m || !f->files || f->files->mode != SYNC_MODE_ON || rules_controller_runs(f) ||
        next_host_may_succeed(f))
        return;
    const struct member_sync *files = &m->detail.files;

    /* Use the paths only if they are shell-safe: they come from the database, and go into a command. */
    if (!files->suspect_paths[strspn(files->suspect_paths, FORMAT_SHELL_SAFE " ")])
        WORDLIST_FOREACH (path, files->suspect_paths)
            strbuf_append_or_cut(paths, sizeof paths, " --path %s", path.word);
    report_add(report, REPORT_SYNC_SUSPECT, NULL,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("if they are the cause, correct them on a host whose start has failed: it then "
                             "tries again. To see the changes: {files diff %" PRIu64 " %" PRIu64
                             "}. To take back %s: {files restore %" PRIu64 "}%s"),
                      files->suspects_since, f->files->snapshot,
                      paths[0] ? "the settings" : "all of them, also the controller's own",
                      files->suspects_since, paths),
               "these files have changed since the last good start, which had snapshot %" PRIu64 ": %s",
               files->suspects_since, files->suspects);
}

/* Only sidecars up to 0.7.0 publish this, whether a user gains or not. Later ones are unfit (R18.38). */
static void add_access_findings(const struct lease_facts *f, struct lease_report *report)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.files.access[0] && facts_member_is_alive(f, m))
            report_add(report, REPORT_SYNC_ACCESS, m->member.name,
                       FORMAT(FINDING_TEXT_SIZE,
                              advise("make that directory equal on all hosts. {check} on %s says how"),
                              m->member.name),
                       "%s", m->detail.files.access);
}

static void add_edit_findings(const struct lease_facts *f, struct lease_report *report)
{
    add_suspect_findings(f, report);
    add_access_findings(f, report);
    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.files.edited[0] && facts_member_is_alive(f, m))
            report_add(report, REPORT_SYNC_EDITED, m->member.name,
                       FORMAT(FINDING_TEXT_SIZE,
                              advise("to keep a change, make it on the leader, too, or copy the file there, "
                                     "unless it is part of a database. To see the changes, run on %s: {files "
                                     "diff}. If they are not needed: {alarm ack} --reason TEXT"),
                              m->member.name),
                       "synced files were changed on this follower, and its next start replaces them: %s",
                       m->detail.files.edited);
}

/* ---------------------------------------------------------------- the network */

/* Do clients reach the floating IPs (R27)? */

static void add_cut_off(const struct lease_facts *f, const struct rows_member *m, struct lease_report *report)
{
    bool holds = member_status_is_holder(&f->context, m);
    const char *move = advise(". It hands over to a ready member, but not in a hold, and only after a pause "
                              "if it has done so lately. To move now: {switchover}");

    report_add(report, REPORT_NETWORK_CUT_OFF, m->member.name,
               FORMAT(FINDING_TEXT_SIZE, "check that host's switch and its uplink%s", holds ? move : ""),
               "it gets no answer from %s, but another member is answered: %s", m->detail.network.neighbours,
               holds ? "clients may not reach the floating IP" : "it ranks last");
}

static void add_address_findings(const struct lease_facts *f, const struct rows_member *m,
                                 struct lease_report *report)
{
    const struct member_network *network = &m->detail.network;

    if (network->conflict[0])
        report_add(report, REPORT_ADDRESS_CONFLICT, m->member.name,
                   "remove the address from that machine, and from its keepalived or network configuration",
                   "another machine answers for its floating IP: %s, too", network->conflict);
    if (m->detail.settings[SETTING_ADDRESSES].text[0] && !network->neighbours[0])
        report_add(
            report, REPORT_NETWORK_UNWATCHED, m->member.name,
            FORMAT(FINDING_TEXT_SIZE,
                   "on each host, name a machine in that network: galera-lease enable --lease %s --neighbour "
                   "ADDRESS",
                   f->lease),
            "it has no gateway to ask in the network of the floating IP, so a dead uplink would not be seen");
}

/* R19: reports a new floating IP that the member has refused to add. */
static void add_withheld(const struct rows_member *m, struct lease_report *report)
{
    report_add(report, REPORT_ADDRESS_WITHHELD, m->member.name,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("free that address, or correct floating_ip. To see the cause, on %s: {status}"),
                      m->member.name),
               "it does not add the new floating IP %s, which is in use elsewhere or does not fit its host",
               m->detail.withheld);
}

static void add_network_findings(const struct lease_facts *f, struct lease_report *report)
{
    FACTS_FOREACH_MEMBER (m, f) {
        if (!facts_member_is_alive(f, m))
            continue;
        if (m->detail.withheld[0])
            add_withheld(m, report);
        if (m->cut_off)
            add_cut_off(f, m, report);
        else if (m->detail.network.silent != 0 && !report_has(report, REPORT_NETWORK_SILENT))
            report_add(
                report, REPORT_NETWORK_SILENT, NULL,
                "check that machine, and the way to it. If it is gone for good, set the option neighbours",
                "%s gets no answer from %s. No other member reports one, so nothing moves", m->member.name,
                m->detail.network.neighbours);
        if (member_status_is_holder(&f->context, m))
            add_address_findings(f, m, report);
    }
}

/* ---------------------------------------------------------------- the lease */

/* Reports a write stall. Without pulses it is more severe: the controller stops when the lease runs out. */
static void add_stall_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct lease_row *row = f->context.row;
    struct freshness freshness = f->context.freshness;
    char text[FRESHNESS_TEXT_SIZE], age[FORMAT_AGE_SIZE];

    if (freshness.stale_ms == 0)
        return;
    if (freshness.evidence == EVIDENCE_NONE && f->local.leads && row->state == LEASE_ROW_HELD &&
        strcmp(row->holder, f->local.member) == 0)
        freshness.evidence = EVIDENCE_LOCAL;
    report_add(report, freshness.evidence == EVIDENCE_PULSE ? REPORT_STALL : REPORT_STALL_WITHOUT_PULSES,
               NULL, FRESHNESS_REMEDY, "%s (last write %s ago)%s",
               freshness_describe(&freshness, row, text, sizeof text), format_age(freshness.stale_ms, age),
               f->stall_cause ? f->stall_cause : "");
}

static void add_stop_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct lease_row *row = f->context.row;
    const struct lease_summary *s = f->summary;

    if (!row->stopped)
        return;
    if (s->stopped_at[0])
        report_add(report, REPORT_STOPPED, NULL, advise(STOP_TEXT_START_REMEDY),
                   "stopped since %s (UTC) by %s: %s", s->stopped_at, s->stopped_by, s->stop_reason);
    else
        report_add(report, REPORT_STOPPED, NULL, advise(STOP_TEXT_START_REMEDY),
                   "an operator has stopped the lease");
    if (row->state != LEASE_ROW_FREE)
        report_add(report, REPORT_STOP_UNCONFIRMED, row->holder, advise(STOP_TEXT_UNCONFIRMED_REMEDY),
                   "%s has not confirmed the stop: its controller may still run", row->holder);
}

static void add_retirement_findings(const struct lease_facts *f, struct lease_report *report)
{
    char text[STOP_TEXT_SIZE], remedy[STOP_TEXT_SIZE];

    if (!f->context.row->retired)
        return;
    stop_text_retired(f->context.row, text, sizeof text);
    stop_text_retired_remedy(f->context.row, remedy, sizeof remedy);
    if (f->summary->retired_at[0])
        report_add(report, REPORT_RETIRED, NULL, remedy, "since %s (UTC) %s", f->summary->retired_at, text);
    else
        report_add(report, REPORT_RETIRED, NULL, remedy, "%s", text);
}

/*
 * Skips the rules about leader and failover in two cases. A stopped or retired lease has no leader on
 * purpose. In a write stall the rows are too old to show who is alive.
 */
static void add_leadership_findings(const struct lease_facts *f, struct lease_report *report)
{
    if (member_status_blocked_by_mark(&f->context, f->members, f->member_count))
        report_add(report, REPORT_BLOCKED_BY_MARK, NULL, advise(MEMBER_STATUS_MARK_REMEDY),
                   MEMBER_STATUS_MARK_TEXT);
    if (f->unusable_reason)
        report_add(report, REPORT_OBSTACLE, NULL, advise("run {check}: it prints the remedy"),
                   "nobody can lead through %s: %s", f->endpoint, f->unusable_reason);
    if (rows_lease_is_blocked(f->context.row) || f->context.freshness.stale_ms > 0)
        return;
    if (f->summary->is_for_commands) {
        rules_commands(f, report);
        return;
    }
    rules_leader(f, report);
    rules_failover(f, report);
}

/* Reports a push that has failed or is late. In a write stall all pushes are late, so that is left out. */
static void add_unstored_findings(const struct lease_facts *f, const struct sync_member *m,
                                  struct lease_report *report)
{
    char age[FORMAT_AGE_SIZE];

    if (!m->problem[0] && (m->unstored_ms < SYNC_SUMMARY_LATE_MS || f->context.freshness.stale_ms > 0))
        return;
    report_add(
        report, REPORT_SYNC_UNSTORED, NULL,
        m->remedy[0]
            ? REPORT_ATTRIBUTE(m->name, m->remedy)
            : FORMAT(FINDING_TEXT_SIZE,
                     advise("run {files} on %s. A start stores nothing until its controller is healthy"),
                     m->name),
        "%s has not stored its changed files for %s: a leader on another host would lack them%s%s", m->name,
        format_age(m->unstored_ms, age), m->problem[0] ? ". Cause: " : "", m->problem);
}

/* R18: would the next leader get the current files? */
static void add_sync_findings(const struct lease_facts *f, struct lease_report *report)
{
    if (!f->files || f->files->mode == SYNC_MODE_UNKNOWN)
        return;
    const struct sync_member *unstored = sync_summary_unstored(f->files, f->context.row);

    if (unstored)
        add_unstored_findings(f, unstored, report);
    else if (f->files->mode == SYNC_MODE_UNSEEDED)
        report_add(
            report, REPORT_SYNC_UNSEEDED, NULL, advise(SYNC_SUMMARY_SEED_REMEDY),
            "the option sync is set, but no host has stored the files yet: no member with it is eligible");
    else if (f->files->mode == SYNC_MODE_OFF)
        report_add(report, REPORT_SYNC_OFF, NULL,
                   advise("remove the option sync, or " SYNC_SUMMARY_SEED_REMEDY),
                   "the option sync is set, but syncing is turned off: each member leads with its own files");
    if (f->files->mode == SYNC_MODE_ON && f->files->torn)
        report_add(report, REPORT_SYNC_TORN, NULL,
                   "if this lasts, keep sync_pause = true on all hosts, and stop the other programs that "
                   "write there. Or leave out logs and caches with sync_exclude, but never a database's "
                   "journal or WAL. A controller without a cgroup cannot be paused",
                   "the newest snapshot is torn: the files kept changing while they were read, so they may "
                   "not fit together");
    sync_cost_add_findings(f->files, report);
}

static bool has_run_since(const struct lease_facts *f, uint64_t epoch)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.start.result == START_GOOD && m->detail.start.epoch > epoch)
            return true;
    return rules_controller_runs(f) && f->context.row->version.epoch > epoch;
}

static void add_crash_loop_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct crash_loop *loop = &f->summary->crash_loop;
    char text[CRASH_LOOP_TEXT_SIZE];
    bool runs = has_run_since(f, loop->epoch);

    if (!crash_loop_active(loop) || (runs && loop->last_age_ms >= loop->recovery_ms))
        return;
    crash_loop_describe(loop, text, sizeof text);
    report_add(report, REPORT_CRASH_LOOP, NULL,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("read the controller's log on that member; {history} lists each crash%s"),
                      crash_loop_is_clean_exit(loop->reason) ? ". " CRASH_LOOP_RECYCLES_HINT : ""),
               "%s", text);
}

static void add_alarm_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct open_alarms *alarms = &f->summary->alarms;
    char kinds[FINDING_TEXT_SIZE / 2] = "";

    for (size_t i = 0; i < alarms->kind_count; i++)
        strbuf_append_item(kinds, sizeof kinds, alarms->kinds[i].what);
    if (alarms->total > 0)
        report_add(report, REPORT_ALARMS, NULL,
                   advise("read them with {list}, then run {alarm ack} --reason TEXT"),
                   "%" PRIu64 " alarm(s) are not acknowledged: %s", alarms->total, kinds);
    else if (f->alarms_unknown)
        report_add(report, REPORT_UNREAD, NULL, NULL, "it is unknown whether alarms are open");
}

static void add_hold_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_hold *hold = &f->summary->hold;
    const struct rows_member *holder = f->members_unknown ? NULL : facts_find_holder(f);

    if (hold->until[0])
        report_add(
            report, REPORT_HOLD, NULL,
            holder && member_status_state_char(&f->context, holder) == '-'
                ? advise("there is no failover during a hold, and only its holder can end it. Start that "
                         "sidecar. Or make sure that its controller is stopped, and run {release "
                         "--i-stopped-it} --reason TEXT")
                : advise("there is no failover during a hold. To end it early: {unhold}"),
            "held until %s (UTC)%s%s", hold->until, hold->reason[0] ? ", " : "", hold->reason);
}

void lease_report_make(const struct lease_facts *f, struct lease_report *ret)
{
    ret->count = 0;
    if (f->load.reason) {
        report_add(ret, REPORT_RESTORED, NULL, f->load.remedy, "%s", f->load.reason);
        return;
    }
    if (f->row_unknown) {
        report_add(ret, REPORT_UNREAD, NULL, NULL,
                   "the state of the lease is unknown: its row cannot be read");
        return;
    }
    add_stall_findings(f, ret);
    add_stop_findings(f, ret);
    add_retirement_findings(f, ret);
    if (f->members_unknown)
        report_add(ret, REPORT_UNREAD, NULL, NULL,
                   "it is unknown whether a failover would work: the state of the members is not known");
    else
        add_leadership_findings(f, ret);
    add_sync_findings(f, ret);
    add_crash_loop_findings(f, ret);
    if (!f->members_unknown)
        add_edit_findings(f, ret);
    rules_jobs(f, ret);
    add_alarm_findings(f, ret);
    add_hold_findings(f, ret);
    if (f->members_unknown || f->summary->is_for_commands)
        return;
    add_network_findings(f, ret);
    rules_members(f, ret);
}
