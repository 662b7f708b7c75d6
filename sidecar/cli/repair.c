#include "cli/repair.h"

#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "database/sql/verb_sql.h"
#include "util/cleanup.h"

static int query_damaged_row(struct blocking *db, const char *lease, struct table **ret,
                             struct blocking_error *ret_error)
{
    char sql[sizeof DAMAGED_LEASE_SQL + LEASE_NAME_MAX];

    snprintf(sql, sizeof sql, DAMAGED_LEASE_SQL, lease);
    return blocking_query(db, false, sql, ret, ret_error);
}

bool repair_needed(struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, DAMAGED_LEASE_SQL, lease);

    return t && t->rows > 0;
}

static int read_damaged_as_held(struct blocking *db, const char *lease, struct lease_row *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {0};
    int r = query_damaged_row(db, lease, &t, &error);

    /* An account without privileges gets the first error for a missing view, too. */
    if (error.error == ER_TABLEACCESS_DENIED_ERROR || error.error == ER_NO_SUCH_TABLE)
        return output_fail(CLI_FAILED, "the lease row is malformed, and the schema is from an earlier "
                                       "version that cannot repair it. No request was written\n"
                                       "      do: {init}, then repeat this");
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the lease", r, &error);
    *ret = (struct lease_row){.state = LEASE_ROW_HELD, .ttl_ms = UINT32_MAX};
    if (!table_u64(t, 0, 0, &ret->version.epoch) || !table_u64(t, 0, 1, &ret->version.counter))
        return output_fail(CLI_FAILED, "the lease row has changed just now. No request was written\n"
                                       "      do: {list} shows whether a member leads again");
    if (rows_name_ok(table_text(t, 0, 2)))
        strcpy(ret->holder, table_text(t, 0, 2));
    return CLI_OK;
}

int repair_read_lease_leniently(struct blocking *db, bool causal, const char *lease, struct lease_row *ret,
                                bool *ret_malformed)
{
    struct blocking_error error = {0};
    bool found = false;
    int r = blocking_read_lease(db, causal, lease, ret, &found, &error);

    if (ret_malformed)
        *ret_malformed = r == BLOCKING_MALFORMED;
    if (r == BLOCKING_MALFORMED)
        return read_damaged_as_held(db, lease, ret);
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the lease", r, &error);
    return found ? CLI_OK : session_read_lease(db, false, lease, ret); /* for its message */
}
