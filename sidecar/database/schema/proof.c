/*
 * Before installing, init tests that its rows are replicated. Otherwise each node has its own lock row, and
 * several inits could change the schema at once. Afterwards it tests guard(). Creating it proves nothing: a
 * server accepts a procedure even if it calls a missing function.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "database/link/pxc.h"
#include "database/link/replication.h"
#include "database/schema/internal.h"
#include "util/cleanup.h"

/* The id of the test row. It is never 1, the lock's own row. Concurrent inits usually get different ids. */
#define PROOF_ID "2 + CONNECTION_ID() MOD 250"
#define PROOF_SQL                                                                                            \
    REPLICATION_PROOF_SQL("START TRANSACTION; INSERT INTO galera_lease.schema_lock (id) VALUES (" PROOF_ID   \
                          "); "                                                                              \
                          "DELETE FROM galera_lease.schema_lock WHERE id = " PROOF_ID,                       \
                          "")

#define OPTIONS_SQL                                                                                          \
    "SELECT @@wsrep_on, (SELECT engine FROM information_schema.tables WHERE table_schema = 'galera_lease' "  \
    "AND table_name = 'schema_lock')"

#define PXC_FILTERS_SQL                                                                                      \
    "SELECT 1 FROM performance_schema.replication_applier_global_filters WHERE filter_rule <> '' UNION "     \
    "SELECT 1 FROM performance_schema.replication_applier_filters WHERE filter_rule <> ''"

/* Runs the test write. Retries after a conflict with another init, and creates the table if needed. */
static int run_proof(struct sink *sink, struct table **ret_table)
{
    bool created = false;

    for (;;) {
        int r = blocking_query(sink->db, false, PROOF_SQL, ret_table, sink->error);

        if (r != BLOCKING_FAILED)
            return sink_result(r);
        if (answer_table_missing(sink->error->error) && !created) {
            created = true;
            r = sink_run_file(sink, SCHEMA_FILE_LOCK, false);
            if (r != 0)
                return r;
        } else if (!sink_lost_race(sink)) {
            return SCHEMA_FAILED;
        } else {
            sink_pause();
        }
    }
}

/* Names the option that prevents replication. */
static int explain_not_replicated(struct sink *sink)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = blocking_query(sink->db, false, OPTIONS_SQL, &t, sink->error);

    if (r != BLOCKING_OK)
        return sink_result(r);
    const char *engine = table_text(t, 0, 1);

    snprintf(sink->error->endpoint, sizeof sink->error->endpoint, "%s", blocking_endpoint(sink->db));
    if (!table_equals(t, 0, 0, "1"))
        strcpy(sink->error->text, REPLICATION_OFF_TEXT);
    else if (strcasecmp(engine, "InnoDB") != 0)
        snprintf(sink->error->text, sizeof sink->error->text,
                 "the table galera_lease.schema_lock has the engine %.32s, which Galera does not replicate: "
                 "ALTER TABLE galera_lease.schema_lock ENGINE = InnoDB",
                 engine);
    else
        strcpy(sink->error->text, REPLICATION_FILTER_TEXT);
    return SCHEMA_NOT_REPLICATED;
}

/*
 * Refuses a Percona XtraDB Cluster node with a replication filter. We query the server directly, because the
 * routines that a sidecar uses for this may not exist yet.
 */
static int check_pxc_filters(struct sink *sink)
{
    _cleanup_(table_freep) struct table *log = NULL, *filters = NULL;
    int r = blocking_query(sink->db, false, "SHOW BINARY LOG STATUS", &log, sink->error);

    if (r == BLOCKING_OK)
        r = blocking_query(sink->db, false, PXC_FILTERS_SQL, &filters, sink->error);
    if (r != BLOCKING_OK)
        return sink_result(r);
    const char *problem = filters->rows > 0 ? PXC_FILTER_TEXT : pxc_binary_log_problem(log);

    if (!problem)
        return 0;
    snprintf(sink->error->endpoint, sizeof sink->error->endpoint, "%s", blocking_endpoint(sink->db));
    snprintf(sink->error->text, sizeof sink->error->text, "%s", problem);
    return SCHEMA_NOT_REPLICATED;
}

int schema_proof_test_replication(struct sink *sink, const struct schema_plan *plan)
{
    if (plan->standalone || !blocking_facts(sink->db)->galera)
        return 0;
    snprintf(sink->step, SCHEMA_STEP_SIZE, "the test that rows reach the cluster");
    if (sink_dialect(sink)->needs_proof)
        return check_pxc_filters(sink);
    for (unsigned tries = 0; tries < REPLICATION_PROOF_TRIES; tries++) {
        _cleanup_(table_freep) struct table *t = NULL;
        int r = run_proof(sink, &t);

        if (r == SCHEMA_FAILED && sink_denied(sink)) /* this user only manages accounts */
            return 0;
        if (r != 0 || replication_proof_passed(t))
            return r;
    }
    return explain_not_replicated(sink);
}

/*
 * Calls guard() for a lease that cannot exist, so its INSERT must fail on a foreign key. Locks no real row.
 */
static int call_guard(struct sink *sink)
{
    struct blocking_error ignored;
    int r = blocking_exec(sink->db, "START TRANSACTION", NULL, sink->error);

    if (r == BLOCKING_OK)
        r = blocking_exec(sink->db, "CALL galera_lease.guard('', 1)", NULL, sink->error);
    blocking_exec(sink->db, "ROLLBACK", NULL, &ignored);
    return r;
}

int schema_proof_test_guard(struct sink *sink)
{
    if (sink_dialect(sink)->has_wsrep && !blocking_facts(sink->db)->galera) /* guard() needs wsrep_on */
        return 0;
    snprintf(sink->step, SCHEMA_STEP_SIZE, "the test of guard()");
    int r;

    while ((r = call_guard(sink)) == BLOCKING_FAILED && blocking_is_conflict(sink->error))
        sink_pause();
    if (r == BLOCKING_FAILED && sink->error->error == ER_NO_REFERENCED_ROW_2)
        return 0;
    if (r == BLOCKING_FAILED && sink->error->error == ER_PROCACCESS_DENIED_ERROR) {
        sink_warn(sink, "guard() was not tested: this account may not call it");
        return 0;
    }
    if (r == BLOCKING_FAILED && !answer_disconnected(sink->error->error) && !sink->error->non_primary &&
        !answer_interrupted(sink->error->error))
        return SCHEMA_GUARD_BROKEN;
    if (r != BLOCKING_OK)
        return sink_result(r);
    strcpy(sink->error->text, "it accepts an epoch that no lease has, so a stale controller can commit");
    return SCHEMA_GUARD_BROKEN;
}
