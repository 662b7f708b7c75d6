/*
 * Before installing, init tests that its rows are replicated. Otherwise each node has its own lock row, and
 * several inits could change the schema at once. Afterwards it tests guard(), because a server accepts a
 * procedure even if that calls a missing function.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "db/link/replication.h"
#include "schema/internal.h"
#include "util/cleanup.h"

/* Never the id of the lock row. Concurrent inits usually get different ids. */
#define PROOF_ID "2 + CONNECTION_ID() MOD 250"
#define PROOF_SQL                                                                                            \
    REPLICATION_PROOF_SQL("INSERT INTO galera_lease.schema_lock (id) VALUES (" PROOF_ID ")",                 \
                          "DELETE FROM galera_lease.schema_lock WHERE id = " PROOF_ID, "")

#define OPTIONS_SQL                                                                                          \
    "SELECT @@wsrep_on, (SELECT engine FROM information_schema.tables WHERE table_schema = 'galera_lease' "  \
    "AND table_name = 'schema_lock')"

/* No lease has this name, so the foreign key must refuse it (1452: ER_NO_REFERENCED_ROW_2). No row of a
 * real lease is locked. */
#define GUARD_PROOF_SQL                                                                                      \
    "BEGIN NOT ATOMIC DECLARE refused INT DEFAULT 0; DECLARE CONTINUE HANDLER FOR 1452 SET refused = 1; "    \
    "START TRANSACTION; CALL galera_lease.guard('', 1); ROLLBACK; SELECT refused; END"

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

int schema_proof_test_replication(struct sink *sink, const struct schema_plan *plan)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (plan->standalone || !blocking_facts(sink->db)->galera)
        return 0;
    snprintf(sink->step, SCHEMA_STEP_SIZE, "the test that rows reach the cluster");
    int r = run_proof(sink, &t);

    if (r == SCHEMA_FAILED && sink_denied(sink)) /* this user only manages accounts */
        return 0;
    if (r != 0)
        return r;
    return strcmp(table_text(t, 0, 0), table_text(t, 0, 1)) != 0 ? 0 : explain_not_replicated(sink);
}

int schema_proof_test_guard(struct sink *sink)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (!blocking_facts(sink->db)->galera) /* guard() needs Galera */
        return 0;
    snprintf(sink->step, SCHEMA_STEP_SIZE, "the test of guard()");
    int r;

    while ((r = blocking_query(sink->db, false, GUARD_PROOF_SQL, &t, sink->error)) == BLOCKING_FAILED &&
           blocking_is_conflict(sink->error))
        sink_pause();
    if (r == BLOCKING_FAILED && sink->error->error == ER_PROCACCESS_DENIED_ERROR) {
        sink_warn(sink, "guard() was not tested: this account may not call it");
        return 0;
    }
    if (r == BLOCKING_FAILED && !answer_disconnected(sink->error->error) && !sink->error->non_primary)
        return SCHEMA_GUARD_BROKEN;
    if (r != BLOCKING_OK)
        return sink_result(r);
    if (table_equals(t, 0, 0, "1"))
        return 0;
    strcpy(sink->error->text, "it accepts an epoch that no lease has, so a stale controller can commit");
    return SCHEMA_GUARD_BROKEN;
}
