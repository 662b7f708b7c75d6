#include "database/link/pxc.h"

#include "util/cleanup.h"
#include "util/clocks.h"

/*
 * Kept apart from PASSED_SQL: a statement that runs a stored function must open none of our tables, because
 * DDL can hang when it aborts such a statement (R30).
 */
#define FILTERS_SQL "SELECT galera_lease.count_replication_filters(), @@sql_log_bin"
#define PASSED_SQL                                                                                           \
    "SELECT cluster FROM galera_lease.selftest WHERE result = 'passed' AND version LIKE "                    \
    "'" DIALECT_MYSQL_SERIES ".%'"

const char *pxc_binary_log_problem(const struct table *status)
{
    enum { DO_DB = 2, IGNORE_DB };

    if (status->rows != 1 || status->columns <= IGNORE_DB)
        return "this node has no binary log, so it does not show its filters, and no member leads through "
               "it. Set log_bin and restart the server";
    if (table_text(status, 0, DO_DB)[0] || table_text(status, 0, IGNORE_DB)[0])
        return "this node has binlog_do_db or binlog_ignore_db: its writes may not reach the cluster, so no "
               "member leads through it. Remove the option and restart the server";
    return NULL;
}

bool pxc_check_again(struct link *link, struct worker_result *result)
{
    enum { FILTERS, SQL_LOG_BIN };
    _cleanup_(table_freep) struct table *passed = NULL;
    _cleanup_(table_freep) struct table *t = NULL;
    uint64_t sent_ns = clocks_boot_ns();

    if (!link_dialect(link)->needs_proof)
        return true;
    if (!link_run_auxiliary(link, PASSED_SQL, result, &passed) ||
        !link_run_auxiliary(link, FILTERS_SQL, result, &t))
        return false;
    link->facts.lacks_selftest =
        !table_cell(passed, 0, 0) || !table_equals(passed, 0, 0, link->facts.cluster);
    link->facts.selftest_read_ns = sent_ns;
    if (!table_equals(t, 0, FILTERS, "0"))
        return link_set_refused(result, WORKER_ERROR_NOT_REPLICATED, PXC_FILTER_TEXT);
    return table_equals(t, 0, SQL_LOG_BIN, "1") ||
           link_set_refused(result, WORKER_ERROR_NOT_REPLICATED,
                            "sql_log_bin is OFF for sessions on this node, so no member leads through it. "
                            "Check init_connect");
}

bool pxc_check_at_connect(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *status = NULL;

    if (!link_dialect(link)->needs_proof)
        return true;
    if (!link_run_auxiliary(link, "CALL galera_lease.show_binary_log()", result, &status))
        return false;
    const char *problem = pxc_binary_log_problem(status);

    return problem ? link_set_refused(result, WORKER_ERROR_NOT_REPLICATED, "%s", problem)
                   : pxc_check_again(link, result);
}
