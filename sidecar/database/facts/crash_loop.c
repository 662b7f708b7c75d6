#include "database/facts/crash_loop.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "database/sql/shared_time.h"
#include "database/sql/statement.h"
#include "util/macro.h"
#include "util/utf8.h"

#define CRASHES_READ_MAX 100
#define EVENTS_READ_MAX  400 /* the last crashes; a time limit would not work, because clocks may differ */
#define CURE_MIN_MS      30000
/*
 * The most ttls between two starts: 16 for the longest wait after a failed start, one to release the lease
 * and one to acquire it.
 */
#define RETRY_TTLS 18

enum { COLUMN_AGE_MS, COLUMN_FAILED_START, COLUMN_EPOCH, COLUMN_MEMBER, COLUMN_REASON };

/*
 * Failed starts get a longer window. After them, all members may back off for longer than restart_window, and
 * that quiet time must not count as the end of the loop.
 */
struct crash_loop_window crash_loop_window(const struct lease_timing *timing, uint64_t restart_window_ns)
{
    uint64_t window_ms = restart_window_ns / LEASE_NS_PER_MS;
    uint64_t retry_ms = (RETRY_TTLS * timing->ttl_ns + timing->promote_budget_ns) / LEASE_NS_PER_MS;

    return (struct crash_loop_window){.crash_ms = window_ms,
                                      .failed_start_ms = retry_ms > window_ms ? retry_ms : window_ms};
}

#define CRASH_TIME_SQL SHARED_TIME_OF("e.at")

/*
 * The query skips crashes that are dated far in the future, as by a host with a wrong clock. Otherwise they
 * would count as recent, and could cause a warning for years.
 */
int crash_loop_statement(char *buffer, size_t size, const char *lease, struct crash_loop_window window)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT GREATEST(0, age_ms), reason LIKE 'promote-failed%%', epoch, member, reason FROM "
        "(SELECT TIMESTAMPDIFF(MICROSECOND, " CRASH_TIME_SQL ", " SHARED_TIME_NOW_OF(
            "'%s'") ") DIV 1000 AS age_ms, "
                    "epoch, member, reason FROM (SELECT at, clock_offset_ms, epoch, member, reason FROM "
                    "galera_lease.event "
                    "WHERE lease = '%s' AND what = '" CRASH_LOOP_EVENT "' ORDER BY epoch DESC LIMIT %d) e) c "
                    "WHERE age_ms > -%" PRIu64 " ORDER BY age_ms LIMIT %d",
        lease, lease, EVENTS_READ_MAX, window.failed_start_ms, CRASHES_READ_MAX);
}

/*
 * How long a controller must run to end the loop. After failed starts, one good start is enough. After
 * crashes, it is twice the time between two of them, so that the warning for a slow loop does not flap.
 */
static uint64_t find_recovery_ms(const struct table *table, size_t crashes)
{
    uint64_t recovery_ms = 0;

    for (size_t i = 0; i < crashes && i < CRASH_LOOP_MIN; i++) {
        uint64_t age_ms = 0, before_ms = 0;

        if (table_equals(table, i, COLUMN_FAILED_START, "1"))
            continue;
        table_u64(table, i, COLUMN_AGE_MS, &age_ms);
        if (i + 1 < crashes)
            table_u64(table, i + 1, COLUMN_AGE_MS, &before_ms);
        recovery_ms = max_u64(recovery_ms, max_u64(CURE_MIN_MS, 2 * sub_u64(before_ms, age_ms)));
    }
    return recovery_ms;
}

void crash_loop_decode(const struct table *table, struct crash_loop_window window, struct crash_loop *ret)
{
    *ret = (struct crash_loop){};
    for (size_t i = 0; i < table->rows; i++) {
        bool failed_start = table_equals(table, i, COLUMN_FAILED_START, "1");
        uint64_t pause_max_ms = failed_start ? window.failed_start_ms : window.crash_ms;
        uint64_t age_ms;

        if (!table_u64(table, i, COLUMN_AGE_MS, &age_ms) || age_ms > ret->first_age_ms + pause_max_ms)
            break;
        ret->first_age_ms = age_ms;
        ret->crashes++;
    }
    if (ret->crashes == 0)
        return;
    ret->recovery_ms = find_recovery_ms(table, ret->crashes);
    table_u64(table, 0, COLUMN_AGE_MS, &ret->last_age_ms);
    table_u64(table, 0, COLUMN_EPOCH, &ret->epoch);
    utf8_copy(ret->member, sizeof ret->member, table_text(table, 0, COLUMN_MEMBER));
    utf8_copy(ret->reason, sizeof ret->reason, table_text(table, 0, COLUMN_REASON));
}

bool crash_loop_is_clean_exit(const char *reason)
{
    static const char end[] = "exit status 0";

    return strlen(reason) >= strlen(end) && strcmp(reason + strlen(reason) - strlen(end), end) == 0;
}

void crash_loop_describe(const struct crash_loop *loop, char *buffer, size_t size)
{
    snprintf(buffer, size,
             "the controller is in a crash loop: %u crashes in %" PRIu64 " s, the last one %" PRIu64
             " s ago on %s with epoch %" PRIu64 " (%s)",
             loop->crashes, loop->first_age_ms / 1000 + 1, loop->last_age_ms / 1000, loop->member,
             loop->epoch, loop->reason);
}
