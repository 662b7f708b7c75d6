/* The calls of blocking.h that file an operator's request, and follow it. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "database/blocking/blocking.h"
#include "database/link/answer.h"
#include "database/sql/shared_time.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/utf8.h"

int blocking_set_login(struct blocking *db, const char *login, struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    struct strbuf s;
    char sql[1024];

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "SELECT @galera_lease_login := ");
    statement_add_quoted(&s, login, ROWS_TEXT_MAX);
    return statement_end(&s) < 0 ? statement_end(&s) : blocking_query(db, false, sql, &table, ret_error);
}

int blocking_submit_request(struct blocking *db, const struct blocking_request_args *args,
                            uint64_t *ret_request, struct blocking_error *ret_error)
{
    const struct action_spec *a = &action_specs[args->action];
    struct strbuf s;
    char sql[1024];

    if (!rows_name_ok(args->lease) || (a->target && !rows_name_ok(args->target)))
        return -EINVAL;
    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(&s, "CALL galera_lease.%s('%s'", args->starts ? "start_with_hold" : a->procedure, args->lease);
    if (a->target)
        strbuf_add(&s, ", '%s'", args->target);
    if (a->duration)
        strbuf_add(&s, ", %" PRIu64, args->hold_s);
    if (a->epoch)
        strbuf_add(&s, ", %" PRIu64, args->epoch);
    if (a->reason) {
        strbuf_add(&s, ", ");
        statement_add_quoted(&s, args->reason, ROWS_TEXT_MAX);
    }
    strbuf_add(&s, ")");
    return statement_end(&s) < 0 ? statement_end(&s) : blocking_call(db, sql, ret_request, ret_error);
}

bool blocking_request_found_no_holder(int result, const struct blocking_error *error)
{
    return result == BLOCKING_FAILED && error->error == ER_SIGNAL_EXCEPTION &&
           request_refusal_is_no_holder(error->text);
}

int blocking_call_on_lease(struct blocking *db, const char *procedure, const char *lease, const char *reason,
                           uint64_t *ret_changed, struct blocking_error *ret_error)
{
    struct strbuf s;
    char sql[1024];

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "CALL galera_lease.%s('%s'", procedure, lease);
    if (reason) {
        strbuf_add(&s, ", ");
        statement_add_quoted(&s, reason, ROWS_TEXT_MAX);
    }
    strbuf_add(&s, ")");
    return statement_end(&s) < 0 ? statement_end(&s)
                                 : blocking_call_until_done(db, sql, ret_changed, ret_error);
}

int blocking_forget_member(struct blocking *db, const char *lease, const char *member, const char *reason,
                           struct blocking_error *ret_error)
{
    struct strbuf s;
    char sql[1024];
    uint64_t forgotten;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(&s, "CALL galera_lease.forget_member('%s', '%s', ", lease, member);
    statement_add_quoted(&s, reason, ROWS_TEXT_MAX);
    strbuf_add(&s, ")");
    return statement_end(&s) < 0 ? statement_end(&s) : blocking_call(db, sql, &forgotten, ret_error);
}

int blocking_read_outcome(struct blocking *db, uint64_t request, uint64_t limit_ns, char *ret_claimed_by,
                          struct request_outcome *ret_outcome, struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[512];

    snprintf(sql, sizeof sql, "SELECT claimed_by, outcome FROM galera_lease.request WHERE id = %" PRIu64,
             request);
    int r = blocking_query_once(db, limit_ns, sql, &table, ret_error);
    if (r != BLOCKING_OK)
        return r;
    if (table->rows != 1)
        return BLOCKING_MALFORMED;
    utf8_copy(ret_claimed_by, ROWS_WORD_MAX + 1, table_text(table, 0, 0));
    *ret_outcome = request_outcome_decode(table_text(table, 0, 1));
    return BLOCKING_OK;
}

/* Append only `=` conditions, or the subquery cannot use the whole index on (lease, what, epoch). */
#define EVENTS_SQL "FROM galera_lease.event e WHERE e.lease = l.name AND "

/*
 * Columns: the new holder, its epoch, the ms between the old controller's stop and the new one's start, and
 * the old epoch. The first is NULL while no member leads. The third is -1 if the old controller never led,
 * because its start was aborted.
 */
#define SUCCESSOR_SQL                                                                                        \
    "SELECT m.name, l.epoch, "                                                                               \
    "IF((SELECT COUNT(*) " EVENTS_SQL "e.what = 'promoting' AND e.epoch = r.epoch) > "                       \
    "(SELECT COUNT(*) " EVENTS_SQL "e.what = 'leading' AND e.epoch = r.epoch), -1, "                         \
    "TIMESTAMPDIFF(MICROSECOND, "                                                                            \
    "(SELECT MAX(e.at) " EVENTS_SQL "e.what = 'stopped' AND e.epoch = r.epoch), "                            \
    "(SELECT MIN(e.at) " EVENTS_SQL "e.what = 'leading' AND e.epoch = l.epoch)) DIV 1000), r.epoch "         \
    "FROM (SELECT id, lease, " ACTION_EPOCH_SQL " AS epoch FROM galera_lease.request) r "                    \
    "LEFT JOIN galera_lease.lease l ON l.name = r.lease AND l.epoch > r.epoch AND l.state <> 'free' "        \
    "LEFT JOIN galera_lease.member m ON m.lease = l.name AND m.name = l.holder AND m.role = 'leader' "       \
    "AND m.epoch_seen >= l.epoch WHERE r.id = %" PRIu64

int blocking_read_successor(struct blocking *db, uint64_t request, uint64_t limit_ns,
                            struct blocking_successor *ret, struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[sizeof SUCCESSOR_SQL + 64];

    *ret = (struct blocking_successor){};
    snprintf(sql, sizeof sql, SUCCESSOR_SQL, request);
    int r = blocking_query_once(db, limit_ns, sql, &table, ret_error);
    if (r != BLOCKING_OK || table->rows == 0)
        return r;
    const char *member = table_text(table, 0, 0);

    ret->from_epoch_known = table_u64(table, 0, 3, &ret->from_epoch);
    if (!table_cell(table, 0, 0))
        return BLOCKING_OK;
    if (!rows_name_ok(member) || !table_u64(table, 0, 1, &ret->epoch) || !ret->from_epoch_known)
        return BLOCKING_MALFORMED;
    snprintf(ret->member, sizeof ret->member, "%s", member);
    ret->in_history = table_cell(table, 0, 2) != NULL;
    ret->gap_known = table_u64(table, 0, 2, &ret->gap_ms);
    return BLOCKING_OK;
}

#define EVENT_TIME_SQL SHARED_TIME_OF("at")

/*
 * When a controller went down, and when one came up. Both queries take the lease, the epoch and the member.
 * DOWN_AT_SQL is NULL after an aborted start, because that controller never served.
 */
#define OF_START_SQL " AND lease = '%s' AND epoch = %" PRIu64 " AND member = '%s')"
#define DOWN_AT_SQL                                                                                          \
    "(SELECT IF(SUM(what = 'promoting') > SUM(what = 'leading'), NULL, "                                     \
    "MIN(IF(what IN ('demoting', 'fenced'), " EVENT_TIME_SQL ", NULL))) "                                    \
    "FROM galera_lease.event WHERE what IN ('promoting', 'leading', 'demoting', 'fenced')" OF_START_SQL
#define UP_AT_SQL                                                                                            \
    "(SELECT IF(SUM(what = 'starting') > 0, MIN(IF(what = 'started', " EVENT_TIME_SQL ", NULL)), "           \
    "MIN(" EVENT_TIME_SQL ")) "                                                                              \
    "FROM galera_lease.event WHERE what IN ('leading', 'starting', 'started')" OF_START_SQL
#define DOWNTIME_SQL                                                                                         \
    "SELECT GREATEST(1, ROUND(TIMESTAMPDIFF(MICROSECOND, " DOWN_AT_SQL ", " UP_AT_SQL ") / 10000)) * 10"

int blocking_read_downtime(struct blocking *db, const char *lease, const struct rows_outage *o,
                           uint64_t limit_ns, uint64_t *ret_ms, struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[sizeof DOWNTIME_SQL + 512];

    *ret_ms = 0;
    if (!rows_name_ok(lease) || !rows_name_ok(o->from) || !rows_name_ok(o->to))
        return -EINVAL;
    snprintf(sql, sizeof sql, DOWNTIME_SQL, lease, o->from_epoch, o->from, lease, o->to_epoch, o->to);
    int r = blocking_query_once(db, limit_ns, sql, &table, ret_error);

    if (r == BLOCKING_OK)
        table_u64(table, 0, 0, ret_ms);
    return r;
}
