#include "database/blocking/blocking_request.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "database/link/answer.h"
#include "database/sql/shared_time.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/utf8.h"

#define QUOTED_SIZE ((size_t)4 * ROWS_TEXT_MAX)

/* For a value that no statement may have. */
static int refuse_value(struct blocking *db, int r)
{
    blocking_keep_error(db, &(struct blocking_error){.result = r, .outcome = LEASE_RESULT_REFUSED});
    return r;
}

/* Writes @separator and the quoted @text. Writes nothing for NULL. */
static int quote(struct blocking *db, const char *separator, const char *text, char ret[QUOTED_SIZE])
{
    struct strbuf s;

    strbuf_init(&s, ret, QUOTED_SIZE);
    if (text) {
        strbuf_add(&s, "%s", separator);
        statement_add_quoted(&s, text, ROWS_TEXT_MAX);
    }
    return statement_end(&s) < 0 ? refuse_value(db, statement_end(&s)) : BLOCKING_OK;
}

int blocking_set_login(struct blocking *db, const char *login)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char quoted[QUOTED_SIZE];

    return quote(db, "", login, quoted)
               ?: blocking_read(db, false, &table, "SELECT @galera_lease_login := %s", quoted);
}

int blocking_submit_request(struct blocking *db, const struct blocking_request_args *args,
                            uint64_t *ret_request)
{
    const struct action_spec *a = &action_specs[args->action];
    char reason[QUOTED_SIZE];

    if (!rows_name_ok(args->lease) || (a->target && !rows_name_ok(args->target)))
        return refuse_value(db, -EINVAL);
    return quote(db, ", ", a->reason ? args->reason ?: "" : NULL, reason)
               ?: blocking_call(db, ret_request, "CALL galera_lease.%s('%s'%s%s%s%s)",
                                args->starts ? "start_with_hold" : a->procedure, args->lease,
                                a->target ? FORMAT(LEASE_NAME_MAX + 8, ", '%s'", args->target) : "",
                                a->duration ? FORMAT(32, ", %" PRIu64, args->hold_s) : "",
                                a->epoch ? FORMAT(32, ", %" PRIu64, args->epoch) : "", reason);
}

bool blocking_request_found_no_holder(const struct blocking_error *error)
{
    return error->error == ER_SIGNAL_EXCEPTION && request_refusal_is_no_holder(error->text);
}

int blocking_call_on_lease(struct blocking *db, const char *procedure, const char *lease, const char *reason,
                           uint64_t *ret_changed)
{
    char quoted[QUOTED_SIZE];

    return quote(db, ", ", reason, quoted)
               ?: blocking_call_until_done(db, ret_changed, "CALL galera_lease.%s('%s'%s)", procedure, lease,
                                           quoted);
}

int blocking_forget_member(struct blocking *db, const char *lease, const char *member, const char *reason)
{
    char quoted[QUOTED_SIZE];
    uint64_t forgotten;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return refuse_value(db, -EINVAL);
    return quote(db, "", reason, quoted)
               ?: blocking_call(db, &forgotten, "CALL galera_lease.forget_member('%s', '%s', %s)", lease,
                                member, quoted);
}

int blocking_drain(struct blocking *db, const char *lease, const char *member, const char *reason,
                   uint64_t *ret_changed)
{
    char quoted[QUOTED_SIZE];

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return refuse_value(db, -EINVAL);
    return quote(db, "", reason, quoted)
               ?: blocking_call(db, ret_changed, "CALL galera_lease.drain('%s', '%s', %s)", lease, member,
                                quoted);
}

int blocking_read_request(struct blocking *db, uint64_t request, struct request_state *ret)
{
    _cleanup_(table_freep) struct table *table = NULL;
    int r =
        blocking_read(db, false, &table,
                      "SELECT claimed_by, outcome FROM galera_lease.request WHERE id = %" PRIu64, request);

    ret->found = table && table->rows == 1;
    utf8_copy(ret->claimed_by, sizeof ret->claimed_by, table_text(table, 0, 0));
    ret->outcome = request_outcome_decode(table_text(table, 0, 1));
    return r;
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

int blocking_read_successor(struct blocking *db, uint64_t request, struct blocking_successor *ret)
{
    _cleanup_(table_freep) struct table *table = NULL;

    *ret = (struct blocking_successor){};
    int r = blocking_read(db, false, &table, SUCCESSOR_SQL, request);

    if (r != BLOCKING_OK || table->rows == 0)
        return r;
    const char *member = table_text(table, 0, 0);

    ret->from_epoch_known = table_u64(table, 0, 3, &ret->from_epoch);
    if (!table_cell(table, 0, 0))
        return BLOCKING_OK;
    if (!rows_name_ok(member) || !table_u64(table, 0, 1, &ret->epoch) || !ret->from_epoch_known)
        return blocking_refuse_answer(db);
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
                           uint64_t *ret_ms)
{
    _cleanup_(table_freep) struct table *table = NULL;

    *ret_ms = 0;
    if (!rows_name_ok(lease) || !rows_name_ok(o->from) || !rows_name_ok(o->to))
        return refuse_value(db, -EINVAL);
    int r = blocking_read(db, false, &table, DOWNTIME_SQL, lease, o->from_epoch, o->from, lease, o->to_epoch,
                          o->to);

    if (r == BLOCKING_OK)
        table_u64(table, 0, 0, ret_ms);
    return r;
}
