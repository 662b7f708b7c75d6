#include "db/sql/failback.h"

#include <errno.h>

#include "db/sql/statement.h"

#define IS_FAILBACK "why LIKE '" ACTION_FAILBACK_PREFIX "%%'"
#define LAST_DAY    "UTC_TIMESTAMP() - INTERVAL 1 DAY"

/*
 * An operator's choice lasts until a member other than the holder has acquired the lease. Events have an
 * index on their time only, and wall clocks may differ. So the highest epoch of the last few counts.
 */
int failback_read_statement(char *buffer, size_t size, const char *lease, const char *member)
{
    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT l.epoch, l.hold_until IS NOT NULL OR EXISTS (SELECT 1 FROM galera_lease.request "
        "WHERE lease = l.name AND outcome = '' AND epoch = l.epoch), "
        "EXISTS (SELECT 1 FROM galera_lease.request WHERE lease = l.name AND action IN ('step_down', "
        "'switchover') "
        "AND epoch < l.epoch AND claimed_by NOT IN ('', l.holder) AND target IN ('', l.holder) "
        "AND outcome NOT LIKE 'refused%%' AND NOT (" IS_FAILBACK ") AND why NOT LIKE '" ACTION_STOP_PREFIX
        "%%' "
        "AND epoch >= (SELECT COALESCE(MAX(e.epoch), 0) FROM (SELECT epoch, member FROM galera_lease.event "
        "WHERE lease = '%s' AND what = 'acquired' ORDER BY at DESC LIMIT 100) e WHERE e.member <> "
        "l.holder)), "
        "(SELECT COUNT(*) FROM galera_lease.request WHERE lease = l.name AND asked_at > " LAST_DAY
        " AND target = '%s' AND " IS_FAILBACK " AND epoch >= (SELECT COALESCE(MAX(epoch), 0) "
        "FROM galera_lease.event WHERE lease = '%s' AND at > " LAST_DAY
        " AND member = '%s' AND what = 'released' "
        "AND SUBSTRING_INDEX(reason, ',', 1) IN ('shutdown', 'step-down', 'switchover'))) "
        "FROM galera_lease.lease l WHERE l.name = '%s'",
        lease, member, lease, member, lease);
}

int failback_request_statement(char *buffer, size_t size, const char *lease, const char *member)
{
    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    return statement_format(
        buffer, size, "CALL galera_lease.switchover('%s', '%s', '" ACTION_FAILBACK_PREFIX "%s is preferred')",
        lease, member, member);
}

bool failback_decode(const struct table *table, struct failback_facts *ret)
{
    ret->busy = !table_equals(table, 0, 1, "0");
    ret->chosen = !table_equals(table, 0, 2, "0");
    return table_u64(table, 0, 0, &ret->epoch) && table_u64(table, 0, 3, &ret->failures);
}
