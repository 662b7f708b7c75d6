/*
 * Finds out who leads, and whether there is an outage (R22). The SQL view `outages` has the same rules. These
 * rules need not know the holder's time limits for a start or a stop. The holder enforces them itself, and
 * publishes a failed stop. So a holder that renews, and publishes no failed stop, is within its limits.
 */
#include <inttypes.h>

#include "report/rules.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"

#define LIST_REMEDY advise("see each member's reason, in the table of {list}")
/*
 * The text says "seen", because a controller may still run: on a silent holder, or on a holder whose claim
 * the database has lost (R4).
 */
#define OUTAGE_TEXT "no working controller has been seen for %s: "

#define AGE(ms) format_age(ms, (char[FORMAT_AGE_SIZE]){""})

static bool leads_here(const struct lease_facts *f, const struct rows_member *m)
{
    return f->local.leads && facts_member_is_local(f, m);
}

static const struct rows_member *find_leader(const struct lease_facts *f)
{
    const struct rows_member *m = facts_find_holder(f);

    return m && (member_status_state_char(&f->context, m) == 'l' || leads_here(f, m)) ? m : NULL;
}

bool rules_controller_runs(const struct lease_facts *f)
{
    const struct rows_member *m = find_leader(f);

    return m && !member_status_unproven(m);
}

static size_t count_alive(const struct lease_facts *f)
{
    size_t count = 0;

    FACTS_FOREACH_MEMBER (m, f)
        count += facts_member_is_alive(f, m);
    return count;
}

/*
 * Returns the member that made the newest recorded start, if that start failed; else NULL. The failure must
 * be of the current epoch. One of the previous epoch also counts if the holder's version publishes start
 * results, because the holder's own start then has no result yet.
 */
static const struct rows_member *find_failed_start(const struct lease_facts *f)
{
    const struct lease_row *row = f->context.row;
    const struct rows_member *newest = NULL, *holder = facts_find_holder(f);

    FACTS_FOREACH_MEMBER (m, f)
        if (!newest || m->detail.start.epoch > newest->detail.start.epoch)
            newest = m;
    if (!newest || newest->detail.start.result != START_FAILED)
        return NULL;
    return newest->detail.start.epoch + (holder && holder->detail.known) >= row->version.epoch ? newest
                                                                                               : NULL;
}

static bool stop_has_failed(const struct lease_facts *f, const struct rows_member *holder)
{
    return holder && facts_member_is_alive(f, holder) && rows_member_reason(holder) == ROWS_REASON_UNSTOPPED;
}

static bool stop_is_outage(const struct lease_facts *f, const struct rows_member *holder)
{
    return stop_has_failed(f, holder) && holder->detail.down_ms > f->failover_ms;
}

bool rules_outage_quotes(const struct lease_facts *f, const struct lease_report *report,
                         const struct rows_member *m)
{
    return report_has(report, REPORT_OUTAGE) && m == facts_find_holder(f) && stop_is_outage(f, m);
}

static void add_outage_of_stop(const struct lease_facts *f, const struct rows_member *holder,
                               struct lease_report *report)
{
    report_add(report, REPORT_OUTAGE, NULL,
               FORMAT(FINDING_TEXT_SIZE,
                      "on %s, read the sidecar's log (journalctl -u galera-lease@%s), and remove the cause. "
                      "The stop is repeated until it succeeds",
                      holder->member.name, f->lease),
               OUTAGE_TEXT "%s keeps the lease, because its stop has failed. %s", AGE(holder->detail.down_ms),
               holder->member.name, holder->why_not);
}

static void add_outage_of_start(const struct rows_member *m, uint64_t down_ms, struct lease_report *report)
{
    const struct member_start *start = &m->detail.start;

    report_add(report, REPORT_OUTAGE, NULL,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("on %s, read the log (%s), and remove the cause. The members keep trying. To "
                             "try at once: {switchover --to %s}"),
                      m->member.name, start->log, m->member.name),
               OUTAGE_TEXT "%s on %s: %s", AGE(down_ms),
               start->repeated ? "starts fail in a row, the last one" : "the last start failed",
               m->member.name, start->cause);
}

static void add_outage_without_start(const struct lease_facts *f, struct lease_report *report)
{
    const struct lease_row *row = f->context.row;
    const char *age = AGE(f->summary->unrenewed_ms);

    if (count_alive(f) == 0)
        report_add(report, REPORT_OUTAGE, NULL, "start the sidecars", OUTAGE_TEXT "no sidecar is seen", age);
    else if (row->state == LEASE_ROW_FREE)
        report_add(report, REPORT_OUTAGE, NULL, LIST_REMEDY, OUTAGE_TEXT "no member takes the free lease",
                   age);
    else
        report_add(report, REPORT_OUTAGE, NULL, LIST_REMEDY,
                   OUTAGE_TEXT "%s does not renew the lease, and no member takes over%s", age, row->holder,
                   f->summary->hold.until[0] ? " during the hold" : "");
}

/* R25: returns true if the holder keeps its controller stopped while a package manager, such as apt, runs. */
static bool add_upgrade_findings(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_member *m = facts_find_holder(f);
    enum rows_reason reason = m && facts_member_is_alive(f, m) ? rows_member_reason(m) : ROWS_REASON_OTHER;

    if (reason == ROWS_REASON_UPGRADING)
        report_add(report, REPORT_UPGRADING, m->member.name,
                   "wait: it starts when its package starts it, or when the package manager ends",
                   "the controller was stopped %s ago, while a package manager ran there",
                   AGE(m->detail.down_ms));
    else if (reason == ROWS_REASON_UPGRADE_OVERDUE)
        report_add(report, REPORT_OUTAGE, NULL,
                   FORMAT(FINDING_TEXT_SIZE,
                          advise("on %s, let the package manager finish: it may wait for an answer. If "
                                 "another host's version may run now, hand over: {switchover}"),
                          m->member.name),
                   OUTAGE_TEXT "%s keeps the lease, and waits for its package manager",
                   AGE(m->detail.down_ms), m->member.name);
    return reason == ROWS_REASON_UPGRADING || reason == ROWS_REASON_UPGRADE_OVERDUE;
}

/*
 * R26: reports a tracked unit that is down on the leader. Such a leader hands over, unless no member is ready
 * or the lease is in a hold. The remedies are for these two cases.
 */
static void add_tracked_unit_findings(const struct lease_facts *f, const struct rows_member *leader,
                                      struct lease_report *report)
{
    const char *remedy = f->summary->hold.until[0] ? advise("start that unit, or end the hold: {unhold}")
                                                   : "start that unit, there or on another member";

    if (rows_member_reason(leader) != ROWS_REASON_TRACKED_DOWN)
        return;
    if (leader->detail.down_ms > f->failover_ms)
        report_add(report, REPORT_OUTAGE, NULL, remedy, "the service has been down for %s on %s. %s",
                   AGE(leader->detail.down_ms), leader->member.name, leader->why_not);
    else
        report_add(report, REPORT_TRACKED_DOWN, leader->member.name, remedy, "the service is down. %s",
                   leader->why_not);
}

static void find_outage(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_member *holder = facts_find_holder(f), *failed = find_failed_start(f);
    bool idle = f->summary->unrenewed_ms > f->failover_ms && !find_leader(f);
    bool in_a_row = failed && failed->detail.start.repeated && failed->detail.down_ms > f->failover_ms;

    if (stop_is_outage(f, holder))
        add_outage_of_stop(f, holder, report);
    else if (in_a_row || (idle && failed && failed->detail.start.epoch == f->context.row->version.epoch))
        add_outage_of_start(failed, max_u64(failed->detail.down_ms, f->summary->unrenewed_ms), report);
    else if (idle)
        add_outage_without_start(f, report);
}

/* Adds a note if the holder is starting or stopping its controller within the time limit. */
static void find_change_in_time(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_member *m = facts_find_holder(f);

    if (!m || !facts_member_is_alive(f, m) || report_has(report, REPORT_OUTAGE))
        return;
    bool stops = rows_member_has_role(m, "demoting") && !stop_has_failed(f, m);

    if (stops || rows_member_has_role(m, "acquiring") || rows_member_has_role(m, "promoting") ||
        member_status_unproven(m))
        report_add(report, REPORT_CHANGING, m->member.name, "wait",
                   "it is %s its controller, within the time limit", stops ? "stopping" : "starting");
}

static bool holder_starts(const struct lease_facts *f, const struct lease_report *report)
{
    const struct rows_member *m = facts_find_holder(f);

    return m && report_has(report, REPORT_CHANGING) && rows_member_has_role(m, "promoting");
}

static bool has_given_local_reason(const struct lease_facts *f, const struct lease_report *report)
{
    const struct rows_member *holder = facts_find_holder(f);

    return (f->unusable_reason && strcmp(f->unusable_reason, f->local.reason) == 0) ||
           (holder && facts_member_is_local(f, holder) && rules_outage_quotes(f, report, holder));
}

static void explain_missing_leader(const struct lease_facts *f, struct lease_report *report)
{
    const struct lease_row *row = f->context.row;
    const char *reason = f->local.reason, *remedy = f->local.remedy;
    size_t alive = count_alive(f);
    bool needs_operator =
        report_has(report, REPORT_OUTAGE) || ((alive == 0 || remedy) && !report_has(report, REPORT_CHANGING));

    if (holder_starts(f, report)) {
        report_add(report, REPORT_NO_LEADER, NULL, "wait",
                   "%s holds the lease, and leads once its controller has started; %zu member(s) alive",
                   row->holder, alive);
        return;
    }
    if (!remedy)
        remedy = reason || alive > 0 ? LIST_REMEDY : "start the sidecars";
    if (reason && has_given_local_reason(f, report))
        reason = NULL;
    report_add(
        report, needs_operator ? REPORT_NO_LEADER_FOR_GOOD : REPORT_NO_LEADER, NULL, remedy,
        "%s; %zu member(s) alive%s%s",
        row->state != LEASE_ROW_FREE
            ? FORMAT(160, "no leader is seen: %s holds the lease, but is not seen leading", row->holder)
        : f->unusable_reason ? "no leader is seen"
                             : "no member holds the lease",
        alive, reason ? "; this one says: " : "", reason ? reason : "");
}

void rules_leader(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_member *leader = find_leader(f);
    size_t unwatched = 0;

    FACTS_FOREACH_MEMBER (m, f)
        unwatched += facts_member_is_alive(f, m) && m->pace == ROWS_PACE_UNKNOWN && !leads_here(f, m);
    if (unwatched > 0)
        report_add(report, REPORT_UNREAD, NULL, NULL,
                   "it is unknown whether %zu member(s) are alive: they were not watched for long enough",
                   unwatched);
    if (!leader && member_status_leader_unknown(&f->context, f->members, f->member_count)) {
        report_add(report, REPORT_LEADER_UNKNOWN, NULL, "check again with a longer --timeout",
                   "it is unknown whether %s still leads: no heartbeat came within the time limit",
                   f->context.row->holder);
        return;
    }
    if (leader)
        add_tracked_unit_findings(f, leader, report);
    if (!rules_controller_runs(f) && !add_upgrade_findings(f, report)) {
        find_outage(f, report);
        find_change_in_time(f, report);
    }
    if (leader)
        report_add(report, REPORT_LEADER, NULL, NULL, "%s leads with epoch %" PRIu64 "; %zu member(s) alive",
                   leader->member.name, f->context.row->version.epoch, count_alive(f) - unwatched);
    else
        explain_missing_leader(f, report);
}
