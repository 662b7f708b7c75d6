#include "database/sql/failback.h"

#include <errno.h>

#include "database/sql/request_outcome.h"
#include "database/sql/statement.h"

#define LAST_DAY "UTC_TIMESTAMP() - INTERVAL 1 DAY"

#define BUSY_SQL                                                                                             \
    "l.hold_until IS NOT NULL OR EXISTS (SELECT 1 FROM galera_lease.request "                                \
    "WHERE lease = l.name AND outcome = '' AND epoch = l.epoch) "                                            \
    "OR EXISTS (SELECT 1 FROM galera_lease.request r WHERE lease = l.name AND asked_at > " LAST_DAY          \
    " AND drill_until > UTC_TIMESTAMP(3))"

/* The epochs that drills have caused. With DISTINCT, the server reads the requests only once. */
#define DRILLS_SQL                                                                                           \
    "SELECT DISTINCT " ACTION_EPOCH_SQL " + 1 AS first_epoch, drill_epoch AS last_epoch "                    \
    "FROM galera_lease.request WHERE lease = '%s' AND drill_epoch > " ACTION_EPOCH_SQL

/*
 * The epoch of the last event @what of a member other than the holder, outside a drill. The ORDER BY lets the
 * server read the index event_kind backwards.
 */
#define LAST_OF_OTHERS_SQL(what)                                                                             \
    "COALESCE((SELECT epoch FROM galera_lease.event a WHERE lease = '%s' AND what = '" what "' "             \
    "AND member <> l.holder "                                                                                \
    "AND NOT EXISTS (SELECT 1 FROM (" DRILLS_SQL ") d WHERE a.epoch BETWEEN first_epoch AND last_epoch) "    \
    "ORDER BY epoch DESC LIMIT 1), 0)"

/*
 * We look for both events, because a change of leader may record only one of them. A member writes no
 * "acquired" if the answer to its claim was lost, and no "promoting" if it adopts a running controller.
 */
#define LAST_ACQUIRED_SQL LAST_OF_OTHERS_SQL("acquired")
#define LAST_PROMOTED_SQL LAST_OF_OTHERS_SQL("promoting")

/*
 * True if an operator's switchover or step-down has chosen the holder. That choice lasts until a member other
 * than the holder has acquired the lease, outside a drill.
 */
#define CHOSEN_SQL                                                                                           \
    "COALESCE((SELECT MAX(epoch) FROM galera_lease.request r WHERE lease = l.name "                          \
    "AND action IN ('step_down', 'switchover') AND epoch < l.epoch AND claimed_by NOT IN ('', l.holder) "    \
    "AND target IN ('', l.holder) AND outcome NOT LIKE 'refused%%' "                                         \
    "AND " ACTION_ORIGIN_SQL " = 'operator') "                                                               \
    ">= GREATEST(" LAST_ACQUIRED_SQL ", " LAST_PROMOTED_SQL "), 0)"

#define FAILURES_SQL                                                                                         \
    "(SELECT COUNT(*) FROM galera_lease.request r WHERE lease = l.name AND asked_at > " LAST_DAY             \
    " AND target = '%s' AND " ACTION_ORIGIN_SQL " = 'failback' AND outcome <> '" OUTCOME_JOB_REFUSAL         \
    "' AND epoch >= (SELECT COALESCE(MAX(epoch), 0) "                                                        \
    "FROM galera_lease.event WHERE lease = '%s' AND at > " LAST_DAY " AND member = '%s' "                    \
    "AND what = 'released' AND SUBSTRING_INDEX(reason, ',', 1) IN ('shutdown', 'step-down', 'switchover')))"

int failback_read_statement(char *buffer, size_t size, const char *lease, const char *member)
{
    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    return statement_format(buffer, size,
                            "SELECT l.epoch, " BUSY_SQL ", " CHOSEN_SQL ", " FAILURES_SQL
                            " FROM galera_lease.lease l WHERE l.name = '%s'",
                            lease, lease, lease, lease, member, lease, member, lease);
}

int failback_request_statement(char *buffer, size_t size, const char *lease, const char *member)
{
    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    return statement_format(buffer, size, "CALL galera_lease.failback('%s', '%s')", lease, member);
}

bool failback_decode(const struct table *table, struct failback_facts *ret)
{
    ret->busy = !table_equals(table, 0, 1, "0");
    ret->chosen = !table_equals(table, 0, 2, "0");
    return table_u64(table, 0, 0, &ret->epoch) && table_u64(table, 0, 3, &ret->failures);
}
