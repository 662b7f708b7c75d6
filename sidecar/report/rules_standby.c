/* Would a failover work (R17, R22)? The verdict on all standbys, and what is wrong with each member. */
#include <inttypes.h>

#include "report/rules.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define STATUS_REMEDY "run {status} on that host: it prints the remedy"

/* ---------------------------------------------------------------- all standbys */

/* The follower that is closest to taking over; NULL: there is none. */
static const struct rows_member *find_best_follower(const struct lease_facts *f)
{
    const struct rows_member *best = NULL;

    FACTS_FOREACH_MEMBER (m, f) {
        enum takeover answer = takeover_judge_standby(&f->context, m, UINT64_MAX);

        if (answer == TAKEOVER_INCUMBENT || answer == TAKEOVER_ENDED || answer == TAKEOVER_SILENT)
            continue;
        if (!best || (m->has_takeover && (!best->has_takeover || m->takeover_ms < best->takeover_ms)))
            best = m;
    }
    return best;
}

/* A member that was not watched for long enough may be ready. Count it as ready, to avoid a false warning. */
static bool may_take_over(const struct lease_facts *f, const struct rows_member *m, uint64_t limit_ms)
{
    return m->pace == ROWS_PACE_UNKNOWN || takeover_judge_standby(&f->context, m, limit_ms) == TAKEOVER_READY;
}

static bool has_ready_follower(const struct lease_facts *f, uint64_t limit_ms)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (may_take_over(f, m, limit_ms))
            return true;
    return false;
}

/* Also names the members whose sidecar was stopped cleanly, because no other finding mentions them. */
static void add_no_standby(const struct lease_facts *f, struct lease_report *report)
{
    char ended[FINDING_TEXT_SIZE / 2] = "";

    FACTS_FOREACH_MEMBER (m, f)
        if (rows_member_has_role(m, "ended"))
            strbuf_append_item(ended, sizeof ended, m->member.name);
    report_add(report, REPORT_NO_FAILOVER, NULL,
               advise("start the sidecar of another member, or add one: {enable}"),
               "no other member could lead if %s failed: none is seen%s%s", f->context.row->holder,
               ended[0] ? ". The sidecar was stopped on " : "", ended);
}

static bool needs_node(const struct rows_member *m, uint64_t node)
{
    return m->detail.nodes.controller == node || m->detail.nodes.only == node;
}

#define HOST_LOSS_TEXT "no other member could lead if the host of %s were lost, with its database node: "

/* R22.8: the standbys are ready now. But a host is mostly lost together with its node. */
static void add_host_loss_findings(const struct lease_facts *f, uint64_t limit_ms,
                                   struct lease_report *report)
{
    const struct rows_member *leader = facts_find_holder(f), *bound = NULL;
    const struct member_nodes *lost = &leader->detail.nodes;

    if (lost->own == 0)
        return;
    if (lost->total_weight > 0 && lost->own_weight >= sub_u64(lost->total_weight, lost->own_weight)) {
        report_add(report, REPORT_NO_FAILOVER, NULL,
                   "if a node is down, start it. Otherwise add a node or an arbitrator (garbd) on another "
                   "host, or lower that node's pc.weight",
                   HOST_LOSS_TEXT "that node has %" PRIu64 " of the cluster's %" PRIu64
                                  " vote(s), so no quorum would remain",
                   leader->member.name, lost->own_weight, lost->total_weight);
        return;
    }
    FACTS_FOREACH_MEMBER (m, f) {
        if (m == leader || !may_take_over(f, m, limit_ms))
            continue;
        if (!needs_node(m, lost->own))
            return;
        bound = bound ?: m;
    }
    if (bound && bound->detail.nodes.only == lost->own)
        report_add(report, REPORT_NO_FAILOVER, NULL,
                   FORMAT(FINDING_TEXT_SIZE,
                          advise("on %s, list the other nodes in endpoints, and reload. If they are listed, "
                                 "run there: {check}"),
                          bound->member.name),
                   HOST_LOSS_TEXT "%s reaches no other node", leader->member.name, bound->member.name);
    else if (bound)
        report_add(report, REPORT_NO_FAILOVER, NULL,
                   FORMAT(FINDING_TEXT_SIZE,
                          "on %s, point the controller and controller_endpoint to another node. If the "
                          "controller changes nodes by itself, or uses none, set controller_endpoint = "
                          "\"any\" there. Then reload the sidecar",
                          bound->member.name),
                   HOST_LOSS_TEXT "the controller of %s needs that node", leader->member.name,
                   bound->member.name);
}

static void add_unready_standby(const struct lease_facts *f, const struct rows_member *best,
                                uint64_t limit_ms, struct lease_report *report)
{
    /* These have a finding of their own, with the remedy. */
    static const char *const doubts[TAKEOVER_ANSWERS] = {[TAKEOVER_CANNOT_CLAIM] = "has failed its rehearsal",
                                                         [TAKEOVER_DIFFERS] = "has other settings",
                                                         [TAKEOVER_CUT_OFF] =
                                                             "is cut off from a floating IP's network",
                                                         [TAKEOVER_START_FAILED] = "failed its last start"};
    const char *leader = f->context.row->holder, *name = best->member.name;
    const char *remedy = FORMAT(FINDING_TEXT_SIZE, advise("run {status} on %s"), name);
    enum takeover answer = takeover_judge_standby(&f->context, best, limit_ms);
    char text[TAKEOVER_TEXT_SIZE];

    if (doubts[answer])
        report_add(report, REPORT_NO_FAILOVER, NULL, FORMAT(160, "follow the advice for %s", name),
                   "no other member is sure to take over if %s failed: %s %s", leader, name, doubts[answer]);
    else if (answer == TAKEOVER_SLOW)
        report_add(
            report, REPORT_NO_FAILOVER, NULL,
            best->member.priority == 0
                ? FORMAT(FINDING_TEXT_SIZE, advise("wait, or end its back-off: {switchover --to %s}"), name)
                : remedy,
            "no other member is sure to take over from %s within %.1f s: %s needs up to %.1f s", leader,
            (double)f->failover_ms / 1e3, name, (double)best->takeover_ms / 1e3);
    else
        report_add(report, REPORT_NO_FAILOVER, NULL, remedy,
                   "no other member could lead if %s failed. %s: %s", leader, name,
                   takeover_describe(answer, best, text));
}

/* True if a drain keeps a follower from taking over. */
static bool add_drained_standbys(const struct lease_facts *f, struct lease_report *report)
{
    char names[FINDING_TEXT_SIZE / 2] = "";

    FACTS_FOREACH_MEMBER (m, f)
        if (rows_member_is_drained(m) && !member_status_is_holder(&f->context, m))
            strbuf_append_item(names, sizeof names, m->member.name);
    if (names[0])
        report_add(report, REPORT_NO_FAILOVER, NULL,
                   "once a drained host may lead again: galera-lease undrain NAME",
                   "no other member could lead if %s failed, because of the drain of %s",
                   f->context.row->holder, names);
    return names[0] != '\0';
}

void rules_failover(const struct lease_facts *f, struct lease_report *report)
{
    /* An operator's hold delays the takeover on purpose. So no time limit applies during a hold. */
    uint64_t limit_ms = f->summary->hold.until[0] ? UINT64_MAX : f->failover_ms;
    const struct rows_member *best = find_best_follower(f);

    if (!report_has(report, REPORT_LEADER))
        return;
    if (has_ready_follower(f, limit_ms))
        add_host_loss_findings(f, limit_ms, report);
    else if (add_drained_standbys(f, report))
        return;
    else if (best)
        add_unready_standby(f, best, limit_ms, report);
    else
        add_no_standby(f, report);
}

/*
 * Adds a note about the ready standbys that have no good start on record. It skips the leader, whose
 * controller runs, and the members that are not ready, which get other findings.
 */
static void add_unproven_findings(const struct lease_facts *f, struct lease_report *report)
{
    char names[FINDING_TEXT_SIZE / 2] = "";

    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.known && m->detail.start.result != START_GOOD &&
            rows_member_reason(m) != ROWS_REASON_OTHER_LEASE && /* a drill of this lease cannot test it */
            takeover_judge_standby(&f->context, m, UINT64_MAX) == TAKEOVER_READY)
            strbuf_append_item(
                names, sizeof names,
                FORMAT(128, "%s (%s)", m->member.name,
                       m->detail.start.result == START_NEVER ? "none recorded" : "failed, acknowledged"));
    if (names[0] && report_has(report, REPORT_LEADER))
        report_add(report, REPORT_START_UNPROVEN, NULL,
                   advise("when short interruptions are acceptable: {drill}"),
                   "no start has proved the controller on %s", names);
}

/* ---------------------------------------------------------------- one member */

void rules_drain(const struct rows_drain *drain, struct lease_report *report)
{
    report_add(report, REPORT_DRAINED, drain->member,
               FORMAT(128, "when it may lead again: galera-lease undrain %s", drain->member),
               "drained since %.19s (UTC) by %s: %s", drain->at, drain->by, drain->reason);
}

static void add_heartbeat_findings(const struct lease_facts *f, const struct rows_member *m,
                                   struct lease_report *report)
{
    bool may_be_gone = f->all_nodes_current && m->seen_ms > LEASE_REPORT_FORGET_AFTER_MS &&
                       !(f->local.runs && facts_member_is_local(f, m));

    if (rows_member_has_role(m, "ended") || member_status_state_char(&f->context, m) != '-')
        return;
    report_add(report, REPORT_NOT_SEEN, m->member.name,
               may_be_gone ? FORMAT(FINDING_TEXT_SIZE,
                                    advise("start its sidecar, or check that host; if it will not come back: "
                                           "{forget --member %s}"),
                                    m->member.name)
                           : advise("start its sidecar, or check that host. If the sidecar runs, its "
                                    "database node may be a donor or behind. Run there: {status}"),
               "not seen since %s (UTC)", m->seen_at);
}

static void add_last_start_findings(const struct lease_facts *f, const struct rows_member *m,
                                    struct lease_report *report)
{
    const struct member_start *start = &m->detail.start;

    if (!member_status_start_failed(m))
        return;
    const char *switchover = FORMAT(FINDING_TEXT_SIZE, advise(": {switchover --to %s}"), m->member.name);

    report_add(report, REPORT_START_FAILED, m->member.name,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("on that host, read the log, and remove the cause. A good start there ends "
                             "this warning%s. So does {alarm ack} --reason TEXT"),
                      member_status_is_holder(&f->context, m) ? "" : switchover),
               "its last start failed at %s (UTC): %s. It names its log: %s", start->at, start->cause,
               start->log);
}

/*
 * True: the member's files explain why it is not eligible. A failing push, and a lease without a seed, have
 * one finding for all members.
 */
static bool add_sync_findings(const struct lease_facts *f, const struct rows_member *m,
                              struct lease_report *report)
{
    const struct sync_member *files = f->files ? sync_summary_find(f->files, m->member.name) : NULL;
    bool unseeded = f->files && f->files->mode == SYNC_MODE_UNSEEDED, unfit = m->member.priority == 0;

    if (member_status_lacks_sync(&f->context, m)) {
        report_add(
            report, REPORT_NOT_ELECTED_FOR_SYNC, m->member.name,
            advise("on that host, " SYNC_SUMMARY_JOIN_REMEDY ". If it has the option, restart its sidecar"),
            "the lease syncs files, but its sidecar runs without the option sync: it cannot take over");
        return true;
    }
    if (!files || !files->problem[0])
        return unseeded && rows_member_reason(m) == ROWS_REASON_SYNC_BLOCKED;
    if (!unseeded && files != sync_summary_unstored(f->files, f->context.row))
        report_add(report, unfit ? REPORT_NOT_ELECTED_FOR_SYNC : REPORT_SYNC_PROBLEM, m->member.name,
                   REPORT_ATTRIBUTE(m->member.name, files->remedy), "%s%s",
                   unfit ? "it is not eligible: " : "", files->problem);
    return rows_member_reason(m) == ROWS_REASON_SYNC_BLOCKED;
}

/*
 * Reports why @m cannot lead. Most reasons are temporary or intended, so those are reported only while no
 * member leads.
 */
static void add_eligibility_findings(const struct lease_facts *f, const struct rows_member *m,
                                     struct lease_report *report)
{
    enum rows_reason reason = rows_member_reason(m);
    bool local = facts_member_is_local(f, m) && f->local.reason;
    bool leaderless = report_has(report, REPORT_NO_LEADER) || report_has(report, REPORT_NO_LEADER_FOR_GOOD);
    bool blocked =
        m->member.priority == 0 || rows_member_has_role(m, "boot") || rows_member_has_role(m, "fenced");

    if (rules_outage_quotes(f, report, m))
        return;
    if (reason == ROWS_REASON_CANNOT_START || reason == ROWS_REASON_SYNC_BLOCKED)
        report_add(report, REPORT_NOT_ELECTED, m->member.name,
                   local && f->local.remedy ? f->local.remedy : advise(STATUS_REMEDY),
                   "it is not eligible. %s", m->why_not);
    else if (reason == ROWS_REASON_UNSTOPPED ||
             (leaderless && blocked && m->why_not[0] && !report_has(report, REPORT_CHANGING) &&
              !report_has(report, REPORT_UPGRADING)))
        report_add(report, REPORT_CANNOT_LEAD, m->member.name,
                   advise("run {status} on that host for details"), "it cannot lead now: %s", m->why_not);
}

/* Is @c the reason in the heartbeat, or the problem with its files? Those have their findings already. */
static bool is_reported(const struct lease_report *report, const struct rows_member *m,
                        const struct conditions *all, const struct problem *c)
{
    if (c->code == CONDITION_FILES)
        return report_has_for(report, REPORT_NOT_ELECTED_FOR_SYNC, m->member.name) &&
               rows_member_reason(m) != ROWS_REASON_NO_SYNC;
    return rows_member_reason(m) == ROWS_REASON_CANNOT_START &&
           c == conditions_first(all, EFFECT_START_PROBLEM);
}

/*
 * R35.2: does @c make this follower ineligible, and need a finding of its own? The reason in a heartbeat
 * shows only one condition. A start problem always needs a finding. A failing precheck may be intended, so it
 * needs one only if the heartbeat shows another condition instead.
 */
static bool is_hidden(const struct rows_member *m, const struct conditions *all, const struct problem *c)
{
    return rows_member_has_role(m, "follower") && m->member.priority == 0 &&
           c->code != CONDITION_OTHER_LEASE && rows_member_reason(m) != ROWS_REASON_NEVER_LEADS &&
           condition_has_effect(c, EFFECT_UNFIT) &&
           (condition_has_effect(c, EFFECT_START_PROBLEM) || c != conditions_first(all, EFFECT_UNFIT));
}

/*
 * R13.5: each new rogue copy of the controller raises an alarm. So if no such alarm is open, an operator has
 * acknowledged the current copy.
 */
static bool rogue_is_acknowledged(const struct lease_facts *f)
{
    return !f->alarms_unknown && !open_alarms_have(&f->summary->alarms, "rogue");
}

static void add_condition_findings(const struct lease_facts *f, const struct rows_member *m,
                                   struct lease_report *report)
{
    char sentence[FINDING_TEXT_SIZE];
    struct conditions all;

    member_detail_conditions(&m->detail, &all);
    CONDITIONS_FOREACH (c, &all) {
        const char *remedy =
            c->remedy[0] ? REPORT_ATTRIBUTE(m->member.name, c->remedy) : advise("run {check} on that host");

        condition_sentence(c, sentence, sizeof sentence);
        if (c->code == CONDITION_ROGUE && rogue_is_acknowledged(f))
            report_add(report, REPORT_ROGUE_ACKNOWLEDGED, m->member.name,
                       "stop that process, unless it may run", "%s", sentence);
        else if (condition_has_effect(c, EFFECT_WARNS))
            report_add(report, report_kind_of_condition(condition_kind(c->code)->name), m->member.name,
                       remedy, "%s", sentence);
        else if (is_hidden(m, &all, c) && !is_reported(report, m, &all, c))
            report_add(report, REPORT_NOT_ELECTED, m->member.name, remedy, "it is not eligible. %s",
                       sentence);
    }
    if (rows_member_reason(m) == ROWS_REASON_CANNOT_CLAIM && !conditions_first(&all, EFFECT_RANKS_LAST))
        report_add(report, REPORT_CANNOT_CLAIM, m->member.name, advise(STATUS_REMEDY), "%s", m->why_not);
}

static const char *setting_text(const struct rows_member *m, enum setting setting)
{
    return m->detail.settings[setting].text[0] ? m->detail.settings[setting].text : "none";
}

/*
 * Reports each setting in which @m differs from the holder. The remedy does not say which host is right,
 * because an intended change may have reached either of them first.
 */
static void compare_settings(const struct rows_member *m, const struct rows_member *holder,
                             struct lease_report *report)
{
    for (enum setting setting = 0; setting < SETTINGS; setting++)
        if (m->differs & 1U << setting)
            report_add(report, REPORT_DIFFERS, m->member.name,
                       setting == SETTING_EXTRA_HOOKS
                           ? "give both hosts the option extra_hooks, and the same files in its directory"
                           : advise("make that part of the configuration the same on both hosts, and run "
                                    "{enable} where you have changed it"),
                       "it differs from the leader in %s, and ranks last: it has %s; %s has %s",
                       setting_name(setting), setting_text(m, setting), holder->member.name,
                       setting_text(holder, setting));
}

static void compare_with_others(const struct lease_facts *f, const struct rows_member *m,
                                struct lease_report *report)
{
    bool has_duplicate = false;

    FACTS_FOREACH_MEMBER (other, f) {
        if (other->held_last && rows_member_reason(m) != ROWS_REASON_NEVER_LEADS)
            compare_settings(m, other, report);
        if (has_duplicate || other >= m || !m->address[0] || strcmp(m->address, other->address) != 0 ||
            !facts_member_is_alive(f, other))
            continue;
        has_duplicate = true;
        report_add(report, REPORT_SAME_ADDRESS, m->member.name,
                   "on each host, set address to the address of its own controller",
                   "it has the same address as %s: %s", other->member.name, m->address);
    }
}

void rules_members(const struct lease_facts *f, struct lease_report *report)
{
    FACTS_FOREACH_MEMBER (m, f) {
        if (rows_member_is_drained(m))
            rules_drain(&m->drain, report);
        add_heartbeat_findings(f, m, report);
        add_last_start_findings(f, m, report);
        if (m->member.drifted)
            report_add(report, REPORT_DRIFT, m->member.name,
                       "make the controller's files the same on every host",
                       "its controller's files differ from the leader's");
        if (!facts_member_is_alive(f, m))
            continue;
        if (!add_sync_findings(f, m, report))
            add_eligibility_findings(f, m, report);
        add_condition_findings(f, m, report);
        compare_with_others(f, m, report);
        rules_changes(f, m, report);
    }
    add_unproven_findings(f, report);
}
