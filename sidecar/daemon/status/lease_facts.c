#include "daemon/status/lease_facts.h"

#include "daemon/controller/copy_watch.h"
#include "daemon/history.h"
#include "daemon/runs.h"
#include "daemon/status/errors.h"
#include "database/link/dump_load.h"
#include "database/link/remedy.h"
#include "report/lease_report.h"
#include "report/view.h"
#include "util/format.h"

#define CRASHES_QUERY_TICKS     3
#define ALARMS_INTERVAL_NS      (20 * LEASE_NS_PER_S) /* between queries; our own alarm causes one at once */
#define OPEN_ALARMS_INTERVAL_NS (5 * LEASE_NS_PER_S)
#define OWN_RUNS_INTERVAL_NS    (2 * LEASE_NS_PER_S) /* a job may run each second */
#define ALARMS_VALID_NS         (3 * ALARMS_INTERVAL_NS)

static struct crash_loop_window configured_window(const struct known_facts *k)
{
    return crash_loop_window(&k->ctx->config->timing, k->ctx->config->restart_window_ns);
}

/* Here and below, a failed read leaves the previous result in place. */
void lease_facts_record_members(struct known_facts *k, const struct table *table)
{
    if (!table)
        return;
    rows_hold_decode(table, ROWS_COLUMN_HOLD, &k->summary.hold);
    k->members_read_ns = clocks_boot_ns();
}

static void record_alarms(const struct client_answer *a, void *userdata)
{
    struct known_facts *k = userdata;
    const struct table *table = client_rows(a);

    if (table) {
        open_alarms_decode(table, &k->summary.alarms);
        k->alarms_read_ns = clocks_boot_ns();
    }
    copy_watch_observe_alarms(k->uses.copy_watch, table ? &k->summary.alarms : NULL);
    k->ctx->report_due = true;
}

static void record_crashes(const struct client_answer *a, void *userdata)
{
    struct known_facts *k = userdata;
    const struct table *table = client_rows(a);

    k->ctx->report_due = true;
    if (!table)
        return;
    crash_loop_decode(table, configured_window(k), &k->summary.crash_loop);
    /*
     * A crash may reach the history after the new epoch is visible. So if there are crashes, query twice
     * before this epoch counts as known.
     */
    if (k->summary.crash_loop.crashes == 0 || k->answered_epoch == k->queried_epoch)
        k->known_epoch = k->queried_epoch;
    k->answered_epoch = k->queried_epoch;
}

/*
 * Queries the crashes only when the epoch has changed, because each restart after a crash raises it. Also
 * repeats the query during a known crash loop, to notice its end.
 */
static void query_crashes_if_due(struct known_facts *k, const struct lease_report *report)
{
    const struct client_statement s = {record_crashes, k, .reads = true, .low_priority = true};
    bool at_rest = report_has(report, REPORT_LEADER) && !report_has(report, REPORT_CRASH_LOOP);

    if (++k->ticks % CRASHES_QUERY_TICKS != 0 ||
        (k->known_epoch == k->ctx->lease->epoch_seen && (k->summary.crash_loop.crashes == 0 || at_rest)))
        return;
    if (CLIENT_QUEUE(k->ctx->client, &s, crash_loop_statement, k->ctx->config->name, configured_window(k)) ==
        0)
        k->queried_epoch = k->ctx->lease->epoch_seen;
}

static bool has_jobs(const struct known_facts *k)
{
    return (k->ctx->job || config_has_timer(k->ctx->config)) &&
           client_schema_age(k->ctx->client) == SCHEMA_AGE_CURRENT;
}

static void record_jobs(const struct client_answer *a, void *userdata)
{
    struct known_facts *k = userdata;

    if (!client_rows(a))
        return;
    jobs_decode(client_rows(a), &k->summary.jobs);
    k->jobs_read_ns = clocks_boot_ns();
    k->ctx->report_due = k->ctx->status_due = true;
}

static void query_jobs_if_due(struct known_facts *k, const struct lease_report *report)
{
    const struct client_statement s = {record_jobs, k, .reads = true, .low_priority = true};
    uint64_t now_ns = clocks_boot_ns(), own_runs = runs_stored_count(k->uses.runs);
    uint64_t interval_ns = own_runs != k->own_runs                 ? OWN_RUNS_INTERVAL_NS
                           : report_has(report, REPORT_JOB_FAILED) ? OPEN_ALARMS_INTERVAL_NS
                                                                   : ALARMS_INTERVAL_NS;

    if ((k->jobs_asked_ns == 0 || now_ns - k->jobs_asked_ns >= interval_ns) && has_jobs(k) &&
        CLIENT_QUEUE(k->ctx->client, &s, statement_format, JOBS_READ_SQL, k->ctx->config->name) == 0) {
        k->jobs_asked_ns = now_ns;
        k->own_runs = own_runs;
    }
}

static void record_stop(const struct client_answer *a, void *userdata)
{
    struct known_facts *k = userdata;

    if (client_rows(a))
        lease_summary_decode_stop(client_rows(a), &k->summary);
    k->ctx->report_due = k->ctx->status_due = true;
}

/* It asks again now and then, because a start and another stop may come between two of our reads. */
static void query_stop_if_due(struct known_facts *k)
{
    const struct client_statement s = {record_stop, k, .reads = true, .low_priority = true};
    uint64_t now_ns = clocks_boot_ns();

    if (!rows_lease_is_blocked(&k->ctx->lease->row)) {
        lease_summary_decode_stop(NULL, &k->summary);
        k->stop_asked_ns = 0;
    } else if ((k->stop_asked_ns == 0 || now_ns - k->stop_asked_ns >= ALARMS_INTERVAL_NS) &&
               CLIENT_QUEUE(k->ctx->client, &s, statement_format, STOP_SQL, k->ctx->config->name) == 0) {
        k->stop_asked_ns = now_ns;
    }
}

void lease_facts_query_if_due(struct known_facts *k, const struct lease_report *report)
{
    const struct client_statement s = {record_alarms, k, .reads = true, .low_priority = true};
    uint64_t now_ns = clocks_boot_ns();
    uint64_t own_alarms = history_alarm_count(k->uses.history);
    uint64_t interval_ns = k->summary.alarms.total > 0 ? OPEN_ALARMS_INTERVAL_NS : ALARMS_INTERVAL_NS;

    if (k->ctx->exiting || k->members_read_ns == 0 || client_overload_pause_ns(k->ctx->client) != 0)
        return;
    query_crashes_if_due(k, report);
    query_jobs_if_due(k, report);
    query_stop_if_due(k);
    if ((k->alarms_asked_ns == 0 || own_alarms != k->own_alarms ||
         now_ns - k->alarms_asked_ns >= interval_ns) &&
        CLIENT_QUEUE(k->ctx->client, &s, statement_format, OPEN_ALARM_KINDS_SQL, k->ctx->config->name) == 0) {
        k->alarms_asked_ns = now_ns;
        k->own_alarms = own_alarms;
    }
}

/* Corrects @hold, as last read from the database. We hold the lease, so our own state in @v is newer. */
static void update_own_hold(const struct view *v, struct rows_hold *hold)
{
    if (v->hold_left_ns == 0)
        *hold = (struct rows_hold){};
    else if (!hold->until[0])
        format_utc_ms(clocks_wall_ms() + v->hold_left_ns / LEASE_NS_PER_MS, ' ', hold->until);
}

static bool is_older_than(uint64_t read_ns, uint64_t limit_ns)
{
    return read_ns == 0 || clocks_boot_ns() - read_ns > limit_ns;
}

void lease_facts_make_report(struct known_facts *k, struct view *v)
{
    static struct rows_member members[LEASE_MEMBERS_MAX + 1]; /* static: unused entries cost no memory */
    static struct sync_summary files;
    const struct view_now now = {.clocks = v->at, .wall_s = v->details.written_s};
    struct lease_facts facts = {
        .lease = k->ctx->config->name,
        .failover_ms = lease_timing_failover_ns(&v->timing) / LEASE_NS_PER_MS,
        .members = members,
        .summary = &k->summary,
        .files = view_summarise_sync(v, &now, &files) ? &files : NULL,
        .row_unknown = !view_is_leader(v, &now) && (!v->row_known || view_database_is_silent(v, &now)),
        .members_unknown = is_older_than(k->members_read_ns, 2 * v->timing.ttl_ns),
        .alarms_unknown = is_older_than(k->alarms_read_ns, ALARMS_VALID_NS),
        .local = {.member = k->ctx->config->member,
                  .runs = true,
                  .leads = v->role == LEASE_LEADER,
                  .reason = v->details.why_not.text[0] ? v->details.why_not.text : NULL,
                  .remedy = v->details.why_not.remedy[0] ? v->details.why_not.remedy : NULL}};
    unsigned load = errors_load_code(k->uses.errors);
    const struct rows_member *read = client_members(k->ctx->client, &facts.member_count);

    memcpy(members, read, facts.member_count * sizeof *read);
    facts.context = view_update_members(v, &now, members, &facts.member_count);
    /* The rows are current, but this sidecar has not watched the leader's heartbeat for long enough yet. */
    if (facts.context.freshness.stale_ms == 0 &&
        member_status_leader_unknown(&facts.context, members, facts.member_count))
        facts.members_unknown = true;
    k->summary.unrenewed_ms = sightings_lease_age_ms(client_sightings(k->ctx->client), 0);
    if (k->ctx->lease->holding)
        update_own_hold(v, &k->summary.hold);
    v->details.crash_loop = k->summary.crash_loop;
    v->details.alarms = k->summary.alarms;
    k->summary.is_for_commands = k->ctx->job != NULL;
    k->summary.jobs_unknown = has_jobs(k) && is_older_than(k->jobs_read_ns, ALARMS_VALID_NS);
    v->jobs.count = k->summary.jobs_unknown ? 0 : k->summary.jobs.count;
    memcpy(v->jobs.list, k->summary.jobs.list, v->jobs.count * sizeof *v->jobs.list);
    v->details.alarms_known = !facts.alarms_unknown;
    if (load != 0) {
        facts.load.reason = dump_load_describe(load);
        facts.load.remedy = remedy_for(load);
    }
    lease_report_make(&facts, &v->report);
    if (!facts.row_unknown)
        v->details.crash_loop_reported = report_has(&v->report, REPORT_CRASH_LOOP);
}
