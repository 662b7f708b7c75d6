#include "database/link/send.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "database/link/schema_age.h"
#include "database/sql/previous.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"

static bool has_commit(const char *sql)
{
    const char *last = strrchr(sql, ';');

    return last && strcmp(last, STATEMENT_COMMIT) == 0;
}

static bool send_text(struct link *link, enum answer_stage stage, const char *prefix, const char *sql,
                      struct worker_result *result, struct table **ret_table)
{
    const struct dialect *dialect = link_dialect(link);
    _cleanup_(table_freep) struct table *changed = NULL;
    bool commits = has_commit(sql);
    char *text;
    int r = commits ? asprintf(&text, "%s%s%s %sWORK%s", prefix, dialect->block_begin, sql, link->config->tag,
                               dialect->block_end)
                    : asprintf(&text, "%s%s", prefix, sql);

    if (r < 0)
        return link_set_refused(result, CR_OUT_OF_MEMORY, "out of memory");
    bool ok = link_run_submitted(link, stage, text, result, commits ? &changed : ret_table);

    explicit_bzero(text, (size_t)r); /* it may set a password */
    free(text);
    if (commits)
        result->changed_rows = ok && table_equals(changed, 0, 0, "1");
    return ok;
}

/*
 * The schema may have changed since its age was read. The wrong form is then refused before it writes, so the
 * other one may follow. With an unknown age, only a try shows which form works.
 */
bool send_statement(struct link *link, enum answer_stage stage, const char *prefix, const char *sql,
                    struct worker_result *result, struct table **ret_table)
{
    char previous[WORKER_SQL_MAX];
    bool has_previous = previous_statement(previous, sizeof previous, link->facts.server, sql) > 0;
    bool is_previous = has_previous && link->facts.schema_age == SCHEMA_AGE_PREVIOUS;

    if (send_text(link, stage, prefix, is_previous ? previous : sql, result, ret_table))
        return true;
    if (!has_previous || result->outcome != LEASE_RESULT_REFUSED || !answer_absent(result->error))
        return false;
    if ((schema_age_read_again(link) == SCHEMA_AGE_CURRENT) != is_previous)
        return false;
    link_ignore_error(result);
    return send_text(link, stage, prefix, is_previous ? sql : previous, result, ret_table);
}

/* A conflict has rolled it back. */
bool send_left_transaction(const struct link *link, const char *sql, unsigned error)
{
    return has_commit(sql) && error != ER_LOCK_DEADLOCK && link->mysql &&
           (link->mysql->server_status & SERVER_STATUS_IN_TRANS);
}
