#pragma once
/*
 * The *shared time* is a clock that all members agree on, even if the wall clocks differ. To convert a row's
 * timestamp to it, add the row's clock_offset_ms. With equal clocks, the offsets are a few milliseconds.
 *
 * Each sidecar keeps the shared time on its monotonic clock, so a step of a wall clock or a move to another
 * node does not change it. The sidecar begins with its node's time. If it reads a heartbeat with a later
 * time, it jumps forward to that. So all members agree to within one heartbeat.
 *
 * The view shared_clock gives the shared time on the node that answers. It is used for views and warnings.
 * The lease's expiry never depends on it. Pure. Thread: any.
 */
#include <stdint.h>

#include "database/sql/table.h"

/* Converts a timestamp column of the table `member` or `event` to the shared time. */
#define SHARED_TIME_OF(stamp) stamp " + INTERVAL COALESCE(clock_offset_ms, 0) * 1000 MICROSECOND"

#define SHARED_TIME_NEWEST_WHERE(condition)                                                                  \
    "(SELECT MAX(" SHARED_TIME_OF("seen_at") ") FROM galera_lease.member WHERE " condition ")"

/*
 * The time of the newest heartbeat of all leases. One that is over 100 years ahead, as after a manual edit,
 * is ignored. Otherwise the shared time could jump to the end of DATETIME's range.
 */
#define SHARED_TIME_NEWEST_SQL SHARED_TIME_NEWEST_WHERE("seen_at < UTC_TIMESTAMP() + INTERVAL 100 YEAR")

/* database/sql/previous.c looks for this text. */
#define SHARED_CLOCK_SQL "(SELECT now FROM galera_lease.shared_clock)"

/* The shared time now. For a lease whose members have no offsets, it is the node's time. */
#define SHARED_TIME_NOW_OF(lease)                                                                            \
    "IF((SELECT COUNT(clock_offset_ms) FROM galera_lease.member WHERE lease = " lease                        \
    ") > 0, " SHARED_CLOCK_SQL ", UTC_TIMESTAMP(3))"

#define SHARED_TIME_MS(time_sql) "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', " time_sql ") DIV 1000"

struct shared_time {
    uint64_t shared_ms; /* since 1970; 0: not known yet */
    uint64_t boot_ms;   /* when shared_ms was taken, on CLOCK_BOOTTIME */
    uint64_t lag_ms;    /* it may be this far behind, because the first read took time */
};

/* 0: not known yet. */
uint64_t shared_time_now_ms(const struct shared_time *time, uint64_t boot_ms);

/*
 * Updates @time from a read of the members, which took from @sent_ms until @boot_ms. @column has the node's
 * wall time: the first update begins with it, and later ones use it only to make up lag_ms. The next column
 * has the time of the newest heartbeat.
 */
void shared_time_update(struct shared_time *time, const struct table *table, size_t column, uint64_t sent_ms,
                        uint64_t boot_ms);
