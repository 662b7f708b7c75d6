/* Runs a schema_plan, one init at a time in the whole cluster. */
#include <stdio.h>
#include <string.h>

#include "database/blocking/cluster.h"
#include "database/schema/work.h"
#include "util/cleanup.h"
#include "util/macro.h"

/* Sets @ret_version to 0 if the schema is missing or incomplete. */
static int read_version(struct sink *sink, uint64_t *ret_version)
{
    _cleanup_(table_freep) struct table *t = NULL;

    *ret_version = WORKER_SCHEMA_NONE;
    int r = blocking_query(sink->db, false, SCHEMA_VERSION_SQL, &t, sink->error);
    if (r == BLOCKING_OK)
        table_u64(t, 0, 0, ret_version);
    else if (r == BLOCKING_FAILED && (answer_table_missing(sink->error->error) || sink_denied(sink)))
        return 0;
    return sink_result(r);
}

/*
 * Records this cluster's uuid as the one that the leases belong to. Even a complete schema needs that if an
 * older version made it, or if it was restored into another cluster.
 */
static int accept_cluster(struct sink *sink)
{
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    if (cluster_is_accepted(sink->db))
        return 0;
    cluster_read_accepted(sink->db, accepted);
    int r = sink_run_file(sink, SCHEMA_FILE_CLUSTER, true);

    /* An administrator who only manages accounts cannot create the table or row. They are optional. */
    bool optional = !accepted[0] && (sink_denied(sink) || sink->error->error == ER_NO_SUCH_TABLE);

    return r == SCHEMA_FAILED && optional ? 0 : r;
}

static bool needs_log_less(const struct schema_work *w)
{
    return w->needs_log_less && !w->keeps_revision && !(w->skip_schema && w->older_revision);
}

/*
 * Installs the procedure that reduces replication traffic. It is optional, because it needs a privilege that
 * not every administrator may grant.
 */
static int install_log_less(struct schema_work *w)
{
    if (!needs_log_less(w))
        return 0;
    int r = schema_work_run(w, SCHEMA_FILE_LOG, SCHEMA_FILE_LOG);

    if (r == 0)
        r = schema_work_record_revision(w);
    bool refused = w->sink->error->outcome == LEASE_RESULT_REFUSED && !sink_lost_race(w->sink);

    return r == SCHEMA_FAILED && refused ? 0 : r;
}

/* Does the lease have its row in both tables, `lease` and `epoch`? */
static bool lease_row_exists(const struct sink *sink, const struct schema_plan *plan)
{
    struct lease_row row = {};
    bool found = !plan->lease;

    return found || (blocking_read_lease(sink->db, false, plan->lease, &row, &found) != BLOCKING_FAILED &&
                     found && (row.epoch_table != 0 || row.version.epoch == 0));
}

/* R8.7: without its mark, a lease would not notice the load of a dump. add_lease sets it. */
static bool lacks_dump_mark(const struct sink *sink)
{
    return sink_finds(sink, "SELECT 1 FROM galera_lease.lease WHERE dump_mark IS NULL");
}

/*
 * Creates the pulse table: a leader raises its AUTO_INCREMENT to keep the lease while writes hang (R15). This
 * comes before the lease row, so that the first leader can use the table.
 */
static int create_pulse(struct schema_work *w)
{
    if (w->skip_schema || schema_pulse_ready(w->sink, w->plan))
        return 0;
    int r = schema_pulse_create(w->sink, w->plan);

    if (r == 0 && w->plan->on_change && lease_row_exists(w->sink, w->plan) &&
        schema_pulse_ready(w->sink, w->plan))
        w->plan->on_change(w->plan->context, "added the pulse table of this lease");
    return r;
}

static int create_offers(struct schema_work *w)
{
    if (w->skip_schema || schema_offers_ready(w->sink, w->plan))
        return 0;
    int r = schema_offers_create(w->sink, w->plan);

    if (r == 0 && w->plan->on_change && lease_row_exists(w->sink, w->plan) &&
        schema_offers_ready(w->sink, w->plan))
        w->plan->on_change(w->plan->context, "added COLUMN lease.quick_offer");
    return r;
}

/*
 * The lease table is plain before any routine is replaced: our write_lease works on no other. That change
 * fires the old triggers, so it needs their owner, whom a dump lacks. The accounts have their rows before a
 * routine asks for them. The version and the revision are written last, so the next init completes a partial
 * schema, and no sidecar calls a new procedure before it may.
 */
static int update_schema(struct schema_work *w)
{
    int r = schema_layout_drop_links(w);

    if (r == 0)
        r = schema_work_run(w, SCHEMA_FILE_LOCK, SCHEMA_FILE_OWNER);
    if (r == 0)
        r = schema_layout_make_plain(w);
    if (r == 0 && w->migrates)
        r = schema_previous_keep_leases(w->sink);
    if (r == 0)
        r = schema_access_follow_marks(w->sink);
    if (r == 0)
        r = schema_work_run(w, SCHEMA_FILE_DIALECT, SCHEMA_FILE_CLUSTER);
    if (r == 0 && w->migrates)
        r = schema_migration_drop_retired(w);
    if (r == 0 && w->survey.known)
        r = schema_previous_grant_database(w->sink);
    return r == 0 ? schema_work_record_revision(w) : r;
}

/* Runs @change, which adds or removes grants on views. Such a grant decides how a view runs (R29.2). */
static int change_grants(struct schema_work *w, int (*change)(struct schema_work *))
{
    int r = schema_work_survey(w) ?: change(w) ?: schema_work_survey(w);

    return r == 0 && schema_work_is_needed(w) ? update_schema(w) : r;
}

/* Runs under the lock. */
static int install(struct schema_work *w)
{
    int r = schema_work_is_needed(w) ? update_schema(w) : 0;

    if (r == 0 && !w->skip_schema && schema_previous_lacks_grants(w))
        r = change_grants(w, schema_previous_repair_grants);
    if (r == 0)
        r = accept_cluster(w->sink);
    if (r == 0)
        r = create_pulse(w) ?: create_offers(w);
    if (r == 0 && !w->skip_schema && w->survey.known)
        r = schema_previous_grant_lease(w->sink, w->plan);
    if (r == 0)
        r = sink_insert_lease(w->sink, w->plan);
    if (r == 0)
        r = schema_accounts_set_up(w->sink, w->plan);
    if (r == 0 && w->plan->confine)
        r = change_grants(w, schema_confine_run);
    /* This comes last, because the server may refuse it, and we may have to reconnect after that error. */
    return r == 0 ? install_log_less(w) : r;
}

static bool is_up_to_date(const struct schema_work *w)
{
    bool schema_ok =
        w->version == SCHEMA_VERSION && !schema_work_is_needed(w) &&
        (w->skip_schema || (schema_pulse_ready(w->sink, w->plan) && schema_offers_ready(w->sink, w->plan) &&
                            schema_previous_lease_is_granted(w->sink, w->plan)));

    return schema_ok && !w->plan->confine && !needs_log_less(w) && cluster_is_accepted(w->sink->db) &&
           lease_row_exists(w->sink, w->plan) && !lacks_dump_mark(w->sink) &&
           schema_accounts_ready(w->sink, w->plan);
}

/* Tries once to get the lock. The first init on a cluster creates the lock table. */
static int try_lock(struct sink *sink, struct schema_lock *lock)
{
    int r = schema_lock_try(lock, sink->error);
    if (r == BLOCKING_MALFORMED || (r == BLOCKING_FAILED && answer_table_missing(sink->error->error))) {
        r = sink_run_file(sink, SCHEMA_FILE_LOCK, true);
        if (r != 0)
            return r;
        r = schema_lock_try(lock, sink->error);
    }
    if (r == BLOCKING_OK && !lock->held) {
        snprintf(sink->step, SCHEMA_STEP_SIZE, "waiting for the init of %.60s", lock->who);
        sink_pause();
    }
    return sink_result(r);
}

/*
 * Refuses leases that belong to another cluster, unless --accept-cluster is given. Only an operator can know
 * whether that cluster still runs a controller.
 */
static int check_cluster(struct schema_work *w)
{
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    if (w->plan->accept_cluster || w->plan->standalone || !cluster_is_other(w->sink->db, accepted))
        return 0;
    snprintf(w->sink->step, SCHEMA_STEP_SIZE, "%s", accepted);
    return SCHEMA_WRONG_CLUSTER;
}

/* Refuses a cluster whose uuid is all zeros, even with --accept-cluster: its nodes' data may differ. */
static int check_uuid(const struct schema_work *w)
{
    struct blocking *db = w->sink->db;
    bool refused = !w->plan->standalone && cluster_lacks_uuid(blocking_facts(db)) && !cluster_is_accepted(db);

    return refused ? SCHEMA_WRONG_CLUSTER : 0;
}

/*
 * Checks the privileges for the lease row and the accounts. If init repairs the schema, we assume that the
 * lease row exists. A damaged schema may be unreadable, and an account that may repair it may also insert the
 * row.
 */
static int check_lease_privileges(struct schema_work *w)
{
    return schema_work_check_lease_privileges(w,
                                              schema_work_is_needed(w) || lease_row_exists(w->sink, w->plan));
}

/* Checks the reasons to refuse that need no write and no wait. */
static int check_preconditions(struct schema_work *w)
{
    int r = read_version(w->sink, &w->version);

    if (r == 0 && w->version > SCHEMA_VERSION)
        r = SCHEMA_TOO_NEW;
    if (r == 0)
        r = check_cluster(w);
    if (r == 0)
        r = check_uuid(w);
    if (r == 0)
        r = schema_accounts_check_logins(w->sink, w->plan);
    if (r == 0)
        r = schema_work_survey(w);
    if (r == 0)
        r = schema_work_check_privileges(w);
    w->sink->on_previous = w->keeps_revision ||
                           (w->skip_schema && blocking_facts(w->sink->db)->schema_age == SCHEMA_AGE_PREVIOUS);
    if (r == 0 && w->version == SCHEMA_VERSION)
        r = check_lease_privileges(w);
    if (r == 0 && w->migrates && schema_work_is_needed(w))
        r = schema_migration_refuse(w);
    if (r == 0 && !w->sink->on_previous)
        r = w->plan->confine ? schema_confine_refuse(w) : schema_access_check_name(w->sink, w->plan);
    return r == 0 ? schema_accounts_check_roles(w->sink, w->plan) : r;
}

/* Writes only if something is missing, because DDL blocks all writes in a Galera cluster. */
static int apply_missing(struct schema_work *w, struct schema_lock *lock)
{
    bool proven = false;

    for (;;) {
        int verdict = check_preconditions(w);
        int r = sink_require_reads(w->sink) ?: verdict;

        if (r == 0 && schema_work_is_needed(w))
            r = schema_layout_refuse_leases_in_use(w);
        if (r == 0 && !proven)
            r = schema_proof_test_replication(w->sink, w->plan);
        proven = true;
        if (r != 0 || is_up_to_date(w))
            return r;
        if (lock->held) {
            w->sink->lock = lock;
            r = install(w);
            w->sink->lock = NULL;
            if (r != SCHEMA_LOCK_LOST)
                return r;
            continue;
        }
        r = try_lock(w->sink, lock);
        if (r == SCHEMA_FAILED && sink_denied(w->sink)) /* this user only manages accounts */
            return install(w);
        if (r != 0)
            return r;
    }
}

static bool writes_routines(const struct schema_work *w)
{
    bool updates = schema_work_is_needed(w);

    SCHEMA_FOREACH_PART (part, w->sink->server)
        if (part->kind == SCHEMA_PART_CODE && !starts_with(part->name, "VIEW ") &&
            (part->file == SCHEMA_FILE_LOG ? needs_log_less(w) : updates) &&
            schema_survey_part_state(&w->survey, part) != SCHEMA_PRESENT)
            return true;
    return false;
}

int schema_preview(struct blocking *db, const struct schema_plan *plan, bool *ret_writes_routines,
                   char *ret_step, struct blocking_error *ret_error)
{
    struct sink sink = {.server = blocking_facts(db)->server, .db = db, .error = ret_error, .step = ret_step};
    struct schema_work work = {.sink = &sink, .plan = plan};

    ret_step[0] = '\0';
    int r = schema_plan_ok(plan) ? check_preconditions(&work) : SCHEMA_BAD_PLAN;

    *ret_writes_routines = r == 0 && writes_routines(&work);
    schema_work_deinit(&work);
    return sink_require_reads(&sink) ?: r;
}

int schema_apply(struct blocking *db, const struct schema_plan *plan, char *ret_step,
                 struct blocking_error *ret_error)
{
    struct sink sink = {.server = blocking_facts(db)->server,
                        .db = db,
                        .error = ret_error,
                        .step = ret_step,
                        .warn = plan->warn};
    struct schema_work work = {.sink = &sink, .plan = plan, .unrecorded_code.server = sink.server};
    struct schema_lock lock;

    ret_step[0] = '\0';
    if (!schema_plan_ok(plan))
        return SCHEMA_BAD_PLAN;
    blocking_wait_for_locks(db); /* another init may have locked what we read */
    int r = schema_lock_init(&lock, db);

    /*
     * TOI runs DDL on every node. That is needed even if the schema exists, because we may create accounts.
     */
    if (r == 0 && sink_dialect(&sink)->has_wsrep)
        r = sink_run(&sink, "session", "SET SESSION wsrep_OSU_method = 'TOI'");
    if (r == 0)
        r = apply_missing(&work, &lock);
    if (r == 0)
        schema_password_others_warn(&sink, plan);
    if (r == 0)
        schema_proof_accounts_warn(&sink, plan);
    schema_work_deinit(&work);
    schema_lock_release(&lock);
    int read_failure = sink_require_reads(&sink);

    if (read_failure != 0)
        return read_failure;
    return r == 0 ? schema_proof_test_guard(&sink) : r;
}
