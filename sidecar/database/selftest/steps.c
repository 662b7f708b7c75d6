#include <stdio.h>
#include <string.h>

#include "database/selftest/internal.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/parse.h"
#include "util/utf8.h"

#define POLL_NS (2 * LEASE_NS_PER_MS)

void step_stop(struct run *run, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (!run->stop[0])
        vsnprintf(run->stop, sizeof run->stop, format, args);
    va_end(args);
}

static bool may_send(struct run *run, struct blocking *db)
{
    run->error = 0;
    run->changed = 0;
    if (clocks_boot_ns() >= run->end_ns)
        step_stop(run, "the time limit has passed: give selftest a longer --timeout");
    blocking_set_timeout(db, STEP_LIMIT_NS);
    return !run->stop[0];
}

/*
 * Stops the run after an unexpected error. Otherwise the next statement would reconnect, and the rest of a
 * broken transaction would be committed.
 */
static bool accept_result(struct run *run, int r, const struct blocking_error *error)
{
    run->error = error->error;
    if (r == BLOCKING_OK || blocking_is_conflict(error) || error->error == ER_NO_REFERENCED_ROW_2)
        return r == BLOCKING_OK;
    run->progress(FORMAT(1024, "%s: %s", error->endpoint, r < 0 ? strerror(-r) : error->text));
    if (r == BLOCKING_TIMEOUT)
        step_stop(run, "a statement got no answer in time: writes may be stalled");
    /* The case "arrival" handles an unreplicated write itself. */
    else if (error->error != WORKER_ERROR_NOT_REPLICATED || run->has_shared_rows)
        step_stop(run, "a statement failed with error %u", error->error);
    return false;
}

bool step_write(struct run *run, struct blocking *db, const char *format, ...)
{
    struct blocking_error error;
    char sql[WORKER_SQL_MAX];
    va_list args;

    va_start(args, format);
    statement_vformat(sql, sizeof sql, format, args);
    va_end(args);
    return may_send(run, db) && accept_result(run, blocking_exec(db, sql, &run->changed, &error), &error);
}

bool step_query(struct run *run, struct blocking *db, bool causal, const char *sql, struct table **ret)
{
    struct blocking_error error;

    return may_send(run, db) && accept_result(run, blocking_query(db, causal, sql, ret, &error), &error);
}

uint64_t step_read(struct run *run, struct blocking *db, const char *format, ...)
{
    _cleanup_(table_freep) struct table *t = NULL;
    char sql[WORKER_SQL_MAX];
    uint64_t value = 0;
    va_list args;

    va_start(args, format);
    statement_vformat(sql, sizeof sql, format, args);
    va_end(args);
    if (!step_query(run, db, false, sql, &t)) /* a missing value must not look like a failed case */
        step_stop(run, "a read failed with error %u", run->error);
    table_u64(t, 0, 0, &value);
    return value;
}

static uint64_t find_number(const struct table *t, const char *name)
{
    uint64_t value;

    return parse_u64(table_find_value(t, name) ?: "", &value) == 0 ? value : 0;
}

struct node_status step_read_status(struct run *run, const struct test_node *node)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct node_status s = {.before_ns = clocks_boot_ns()};

    if (!step_query(run, node->watcher, false, SELFTEST_STATUS_SQL, &t))
        step_stop(run, "a read failed with error %u", run->error);
    s.after_ns = clocks_boot_ns();
    s.committed = find_number(t, "wsrep_last_committed");
    s.loops = find_number(t, "Innodb_master_thread_active_loops") +
              find_number(t, "Innodb_master_thread_idle_loops");
    s.cluster_size = (unsigned)find_number(t, "wsrep_cluster_size");
    s.bytes_sent = find_number(t, "Bytes_sent");
    s.flow_control = strcmp(table_find_value(t, "wsrep_flow_control_active") ?: "", "true") == 0;
    utf8_copy(s.provider, sizeof s.provider, table_find_value(t, "wsrep_provider_version") ?: "");
    /* Count the non-empty entries of this comma-separated list. An arbitrator's entry is empty. */
    for (const char *at = table_find_value(t, "wsrep_incoming_addresses") ?: ""; *at; at++)
        s.data_nodes += at[0] != ',' && (at[1] == ',' || at[1] == '\0');
    return s;
}

bool step_await(struct run *run, const struct test_node *node, const char *sql, uint64_t wanted,
                uint64_t limit_ns)
{
    for (uint64_t end_ns = clocks_boot_ns() + limit_ns;; clocks_sleep(POLL_NS)) {
        bool last = clocks_boot_ns() >= end_ns;

        if (step_read(run, node->watcher, "%s", sql) >= wanted || last || run->stop[0])
            return !last && !run->stop[0];
    }
}

/*
 * Makes one more write, and waits until every node shows it. All nodes commit in one order. So a node that
 * shows a later write has applied the earlier ones.
 */
bool step_await_all_nodes(struct run *run, const struct test_node *writer)
{
    const char *sql = FORMAT(256, SELFTEST_READ_SQL, run->id, writer->number);

    while (!step_write(run, writer->watcher, SELFTEST_RAISE_SQL, run->id, writer->number) && !run->stop[0])
        clocks_sleep(POLL_NS);
    uint64_t value = step_read(run, writer->watcher, "%s", sql);

    for (size_t i = 0; i < run->node_count; i++)
        if (!step_await(run, &run->nodes[i], sql, value, STEP_LIMIT_NS))
            step_stop(run, "node %u is too far behind", run->nodes[i].number);
    return !run->stop[0];
}

bool step_begin_with_lag(struct run *run, const struct test_node *node)
{
    bool ok = step_write(run, node->db, SELFTEST_BEGIN_SQL);

    for (unsigned i = 0; ok && i < run->ballast; i++)
        ok = step_write(run, node->db, SELFTEST_RAISE_BALLAST_SQL, run->id);
    return ok;
}

bool step_commit_epoch(struct run *run, struct blocking *db)
{
    return step_write(run, db, SELFTEST_INSERT_CHILD_SQL, run->id) &&
           step_write(run, db, SELFTEST_DELETE_CHILD_SQL, run->id) &&
           step_write(run, db, SELFTEST_COMMIT_SQL);
}
