#include "db/sql/drill.h"

#include <errno.h>

#include "db/sql/statement.h"
#include "util/utf8.h"

/* The age only selects an index. */
#define REQUESTS "FROM galera_lease.request r WHERE lease = l.name AND asked_at > UTC_DATE() - INTERVAL 2 DAY"

#define OWN_REQUESTS   REQUESTS " AND drill_id = d.id"
#define OTHER_REQUESTS REQUESTS " AND drill_id <> d.id"
#define OTHER_STOPS                                                                                          \
    OTHER_REQUESTS " AND action IN ('step_down', 'switchover') AND claimed_at IS NOT NULL "                  \
                   "AND outcome NOT LIKE 'refused%%' AND " ACTION_EPOCH_SQL " >= d.first_epoch"
#define CHOOSES_NO_LEADER "((" ACTION_IS_RESTART_SQL ") OR " ACTION_ORIGIN_SQL " = 'failback')"

enum { HOLD, BUSY, OTHER_DRILL, MOVES, RESTARTS, REQUEST_COUNT, REQUEST_EPOCH, OUTCOME, SYNC_PROBLEM };

int drill_facts_statement(char *buffer, size_t size, const char *lease, uint64_t id, uint64_t epoch)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT l.hold_until IS NOT NULL, "
        "EXISTS (SELECT 1 " OTHER_REQUESTS " AND outcome = '' AND action NOT IN ('ack', 'release') "
        "AND " ACTION_EPOCH_SQL " = l.epoch), "
        "EXISTS (SELECT 1 " OTHER_REQUESTS " AND drill_until > UTC_TIMESTAMP(3)), "
        "(SELECT COUNT(*) " OTHER_STOPS " AND NOT " CHOOSES_NO_LEADER "), "
        "(SELECT COUNT(*) " OTHER_STOPS " AND " CHOOSES_NO_LEADER "), "
        "(SELECT COUNT(*) " OWN_REQUESTS "), "
        "(SELECT COALESCE(MAX(epoch), 0) " OWN_REQUESTS "), "
        "(SELECT outcome " OWN_REQUESTS " ORDER BY epoch DESC, r.id DESC LIMIT 1), "
        "(SELECT problem FROM galera_lease.file_member WHERE lease = l.name AND member = l.holder AND l.sync "
        "= 1) "
        "FROM galera_lease.lease l, (SELECT %" PRIu64 " AS id, %" PRIu64 " AS first_epoch) d "
        "WHERE l.name = '%s'",
        id, epoch, lease);
}

bool drill_facts_decode(const struct table *table, struct drill_facts *ret)
{
    ret->hold = !table_equals(table, 0, HOLD, "0");
    ret->busy = !table_equals(table, 0, BUSY, "0");
    ret->other_drill = !table_equals(table, 0, OTHER_DRILL, "0");
    utf8_copy(ret->outcome, sizeof ret->outcome, table_text(table, 0, OUTCOME));
    utf8_copy(ret->sync_problem, sizeof ret->sync_problem, table_text(table, 0, SYNC_PROBLEM));
    return table_u64(table, 0, MOVES, &ret->moves) && table_u64(table, 0, RESTARTS, &ret->restarts) &&
           table_u64(table, 0, REQUEST_COUNT, &ret->requests) &&
           table_u64(table, 0, REQUEST_EPOCH, &ret->request_epoch);
}

/* Only the newest events are read, because epoch has no index. */
int drill_failures_statement(char *buffer, size_t size, const char *lease, uint64_t epoch)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT member, reason FROM (SELECT member, epoch, what, reason FROM galera_lease.event "
        "WHERE lease = '%s' ORDER BY at DESC LIMIT 500) e WHERE epoch > %" PRIu64 " AND (what = 'crashed' "
        "OR what = 'demoting' AND reason IN ('files', 'unverified', 'address', 'guardian', 'deadline')) "
        "ORDER BY what <> 'crashed', epoch",
        lease, epoch);
}
