/* The order of the rules, and those about the lease as a whole. */
#include "report/lease_report.h"

#include <inttypes.h>

#include "report/rules.h"
#include "report/stop_text.h"
#include "report/sync_cost.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/strbuf.h"

/* Without pulses the controller stops when the lease runs out. */
static void judge_stall(const struct lease_facts *f, struct lease_report *report)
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

static void judge_stop(const struct lease_facts *f, struct lease_report *report)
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

static void judge_retirement(const struct lease_facts *f, struct lease_report *report)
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

/* A stop and a retirement have no leader on purpose. Stale rows do not show who is alive. */
static void judge_leadership(const struct lease_facts *f, struct lease_report *report)
{
    if (member_status_blocked_by_mark(&f->context, f->members, f->member_count))
        report_add(report, REPORT_BLOCKED_BY_MARK, NULL, advise(MEMBER_STATUS_MARK_REMEDY),
                   MEMBER_STATUS_MARK_TEXT);
    if (f->unusable_reason)
        report_add(report, REPORT_OBSTACLE, NULL, advise("run {check}: it prints the remedy"),
                   "nobody can lead through %s: %s", f->endpoint, f->unusable_reason);
    if (rows_lease_is_blocked(f->context.row) || f->context.freshness.stale_ms > 0)
        return;
    rules_leader(f, report);
    rules_failover(f, report);
}

/* In a write stall no push can end, and the stall has its own finding. */
static void judge_unstored_files(const struct lease_facts *f, const struct sync_member *m,
                                 struct lease_report *report)
{
    char age[FORMAT_AGE_SIZE];

    if (!m->problem[0] && (m->unstored_ms < SYNC_SUMMARY_LATE_MS || f->context.freshness.stale_ms > 0))
        return;
    report_add(
        report, REPORT_SYNC_UNSTORED, NULL,
        m->remedy[0]
            ? m->remedy
            : FORMAT(FINDING_TEXT_SIZE,
                     advise("run {files} on %s. A start stores nothing until its controller is healthy"),
                     m->name),
        "%s has not stored its changed files for %s: a leader on another host would lack them%s%s", m->name,
        format_age(m->unstored_ms, age), m->problem[0] ? ". Cause: " : "", m->problem);
}

/* R18: would the next leader get the current files? */
static void judge_sync(const struct lease_facts *f, struct lease_report *report)
{
    if (!f->files || f->files->mode == SYNC_MODE_UNKNOWN)
        return;
    const struct sync_member *unstored = sync_summary_unstored(f->files, f->context.row);

    if (unstored)
        judge_unstored_files(f, unstored, report);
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
    sync_cost_judge_limits(f->files, report);
}

static bool has_run_since(const struct lease_facts *f, uint64_t epoch)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.start.result == START_GOOD && m->detail.start.epoch > epoch)
            return true;
    return rules_controller_runs(f) && f->context.row->version.epoch > epoch;
}

static void judge_crash_loop(const struct lease_facts *f, struct lease_report *report)
{
    const struct crash_loop *loop = &f->summary->crash_loop;
    char text[CRASH_LOOP_TEXT_SIZE];
    bool runs = has_run_since(f, loop->epoch);

    if (!crash_loop_active(loop) || (runs && loop->last_age_ms >= loop->recovery_ms))
        return;
    crash_loop_describe(loop, text, sizeof text);
    report_add(report, REPORT_CRASH_LOOP, NULL,
               advise("read the controller's log on that member; {history} lists each crash"), "%s", text);
}

static void judge_alarms(const struct lease_facts *f, struct lease_report *report)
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

static void judge_hold(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_hold *hold = &f->summary->hold;

    if (hold->until[0])
        report_add(report, REPORT_HOLD, NULL,
                   advise("there is no failover during a hold. To end it early: {unhold}"),
                   "held until %s (UTC)%s%s", hold->until, hold->reason[0] ? ", " : "", hold->reason);
}

void lease_report_make(const struct lease_facts *f, struct lease_report *ret)
{
    ret->count = 0;
    if (f->row_unknown) {
        report_add(ret, REPORT_UNREAD, NULL, NULL,
                   "the state of the lease is unknown: its row cannot be read");
        return;
    }
    judge_stall(f, ret);
    judge_stop(f, ret);
    judge_retirement(f, ret);
    if (f->members_unknown)
        report_add(ret, REPORT_UNREAD, NULL, NULL,
                   "it is unknown whether a failover would work: the state of the members is not known");
    else
        judge_leadership(f, ret);
    judge_sync(f, ret);
    judge_crash_loop(f, ret);
    if (!f->members_unknown)
        rules_edits(f, ret);
    judge_alarms(f, ret);
    judge_hold(f, ret);
    if (f->members_unknown)
        return;
    rules_network(f, ret);
    rules_members(f, ret);
}
