#include "database/link/dump_load.h"

#include <string.h>

#include "database/sql/restore_sql.h"
#include "database/sql/rows.h"
#include "util/cleanup.h"

unsigned dump_load_error_of(const char *sqlstate)
{
    if (strcmp(sqlstate, RESTORE_SQLSTATE_LOADING) == 0)
        return WORKER_ERROR_LOADING;
    return strcmp(sqlstate, RESTORE_SQLSTATE_RESTORED) == 0 ? WORKER_ERROR_RESTORED : 0;
}

const char *dump_load_describe(unsigned error)
{
    return error == WORKER_ERROR_LOADING
               ? "a dump is being loaded, or its load has failed, so no member can renew or take the lease"
               : "a dump has set the lease back, so no member can renew or take it";
}

static bool has_row(struct link *link, const char *sql, struct worker_result *query)
{
    _cleanup_(table_freep) struct table *table = NULL;

    link_ignore_error(query);
    return link_run_auxiliary(link, sql, query, &table) && table->rows > 0;
}

/* 0: there is no sign of a load, or @query has an error. */
static unsigned find_load(struct link *link, struct worker_result *query)
{
    bool is_open = has_row(link, RESTORE_GATE_OPEN_SQL, query);
    bool lacks_gate = query->error == ER_NO_SUCH_TABLE;

    if (!is_open && !lacks_gate)
        return query->error ? 0 : WORKER_ERROR_LOADING;
    bool is_marked = has_row(link, RESTORE_MARKED_SQL " AND retired_at IS NULL LIMIT 1", query);

    /* A load drops the gate before it makes the stand-in. The previous schema also lacks the mark. */
    if (lacks_gate && !query->error)
        return WORKER_ERROR_LOADING;
    return is_marked ? WORKER_ERROR_RESTORED : 0;
}

bool dump_load_explain(struct link *link, const char *sql, struct worker_result *result)
{
    struct worker_result query = {.id = result->id, .kind = result->kind};
    bool reads_lease = result->table && strstr(sql, "galera_lease.lease_and_epoch");
    bool is_restored = reads_lease && rows_lease_is_restored(result->table);
    bool misses_part = link->config->require_lease_support && result->outcome == LEASE_RESULT_REFUSED &&
                       (answer_absent(result->error) || result->error == ER_VIEW_INVALID);

    if (!is_restored && !misses_part && !(reads_lease && result->table->rows == 0))
        return false;
    unsigned error = find_load(link, &query) ?: is_restored ? WORKER_ERROR_RESTORED : 0;

    if (error)
        link_set_refused(&query, error, "%s", dump_load_describe(error));
    else if (!query.error || answer_permanent(query.error))
        return false;
    worker_result_deinit(result);
    *result = query;
    return true;
}
