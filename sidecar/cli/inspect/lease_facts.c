#include "cli/inspect/lease_facts.h"

#include <mysqld_error.h>

#include "cli/inspect/local_status.h"
#include "config/sync.h"
#include "database/blocking/report_read.h"
#include "database/sql/drain.h"
#include "database/sql/sync_sql.h"
#include "database/sql/verb_sql.h"
#include "optional/files/busiest.h"
#include "optional/files/local.h"
#include "util/cleanup.h"
#include "util/utf8.h"

static void read_renewal_and_hold(struct blocking *db, const char *lease, struct lease_summary *s)
{
    enum { UNRENEWED_MS, HOLD };
    _cleanup_(table_freep) struct table *t = blocking_query_lease(db, lease, RENEWAL_SQL, lease);

    table_u64(t, 0, UNRENEWED_MS, &s->unrenewed_ms);
    s->unrenewed_ms = blocking_lease_age_ms(db, lease, s->unrenewed_ms);
    rows_hold_decode(t, HOLD, &s->hold);
}

static void read_block(struct blocking *db, const char *lease, struct lease_summary *s)
{
    _cleanup_(table_freep) struct table *t = blocking_query_lease(db, lease, STOP_SQL, lease);

    lease_summary_decode_stop(t, s);
}

static void read_drains(struct blocking *db, const char *lease, struct lease_summary *s)
{
    _cleanup_(table_freep) struct table *t = blocking_query_lease(db, lease, DRAINS_SQL, lease);

    for (; t && s->drain_count < t->rows && s->drain_count < SUMMARY_DRAINS_MAX; s->drain_count++)
        rows_drain_decode(t, s->drain_count, 0, &s->drains[s->drain_count]);
}

/* The last release's schema knows neither the kind of a lease nor its jobs. */
static void read_jobs(struct blocking *db, const struct config *c, struct lease_summary *s)
{
    s->is_for_commands = config_driver(c)->starts_once;
    if (blocking_facts(db)->schema_age != SCHEMA_AGE_CURRENT || !config_may_have_jobs(c))
        return;
    _cleanup_(table_freep) struct table *kind =
        s->is_for_commands ? blocking_query_lease(db, c->name, COMMAND_LEASE_SQL, c->name) : NULL;
    _cleanup_(table_freep) struct table *jobs = blocking_query_lease(db, c->name, JOBS_READ_SQL, c->name);

    if (blocking_error(db)->error == ER_VIEW_INVALID) /* one of its tables is missing, and check says so */
        blocking_take_error(db);
    s->is_for_commands = s->is_for_commands && (!kind || kind->rows > 0);
    s->jobs_unknown = !jobs;
    if (jobs)
        jobs_decode(jobs, &s->jobs);
}

/* What a fresh status says replaces this member's row: a worker that hangs or fails cannot update that. */
static void update_own_sync(const struct config *c, struct sync_summary *summary)
{
    const struct local_sync sync = local_status_fresh(c).sync;
    struct sync_member own = {.unstored = sync.changes_wait, .unstored_ms = sync.unstored_ms};

    if (!sync.runs)
        return;
    utf8_copy(own.name, sizeof own.name, c->member);
    utf8_copy(own.remedy, sizeof own.remedy, sync.problem.remedy);
    if (own.remedy[0]) /* a problem without a remedy is temporary */
        utf8_copy(own.problem, sizeof own.problem, sync.problem.text);
    sync_summary_set_member(summary, &own);
}

/* Reads the name of the busiest synced file. It is encrypted, so this needs the right to read the key. */
static void read_busiest_file(struct blocking *db, const struct config *c, struct sync_summary *summary)
{
    static struct config_sync options;
    struct problem ignored;
    struct busiest busiest;
    struct seal_key key;

    if (c->sync.count == 0 || summary->mode != SYNC_MODE_ON || !summary->usage.known)
        return;
    _cleanup_(table_freep) struct table *t = blocking_query_lease(db, c->name, SYNC_BUSIEST_SQL, c->name);
    const struct table_cell *cell = table_cell(t, 0, 0);

    config_get_sync(c, &options);
    if (!cell || local_load_key(options.key_file, c->name, &key, &ignored) != SYNC_OK)
        return;
    busiest_open(&key, cell->data, cell->size, &busiest);
    explicit_bzero(&key, sizeof key);
    utf8_copy(summary->busiest, sizeof summary->busiest, busiest.first.path);
}

void lease_facts_read_sync(struct blocking *db, const struct config *c, struct sync_summary *files)
{
    sync_summary_read(db, c->name, files);
    read_busiest_file(db, c, files);
    update_own_sync(c, files);
}

/* The history comes last: a lock on it must not use up the time of the other reads. */
void lease_facts_read(struct blocking *db, const struct config *c, const struct lease_row *row,
                      struct lease_summary *summary, struct sync_summary *files)
{
    *summary = (struct lease_summary){};
    memset(files, 0, sizeof *files);
    if (row->syncs || c->sync.count > 0)
        lease_facts_read_sync(db, c, files);
    read_jobs(db, c, summary);
    if (summary->is_for_commands)
        read_drains(db, c->name, summary);
    blocking_require_objects(db, true);
    read_renewal_and_hold(db, c->name, summary);
    if (rows_lease_is_blocked(row))
        read_block(db, c->name, summary);
    _cleanup_(table_freep) struct table *alarms =
        blocking_query_lease(db, c->name, OPEN_ALARM_KINDS_SQL, c->name);

    open_alarms_decode(alarms, &summary->alarms);
    blocking_read_crash_loop(db, c->name, crash_loop_window(&c->timing, c->restart_window_ns),
                             &summary->crash_loop);
    blocking_require_objects(db, false);
}

void lease_facts_add_host(struct lease_facts *facts, const struct config *c, const struct local_status *local)
{
    facts->lease = c->name;
    facts->failover_ms = lease_timing_failover_ns(&c->timing) / LEASE_NS_PER_MS;
    facts->local.member = c->member;
    facts->local.runs = local->exists || local->unreadable;
    facts->local.leads = strcmp(local->role, lease_role_name(LEASE_LEADER)) == 0;
    facts->local.reason = local->why_not.text[0] ? local->why_not.text : NULL;
    facts->local.remedy = local->why_not.remedy[0] ? local->why_not.remedy : NULL;
}
