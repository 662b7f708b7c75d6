#include "database/sql/shared_time.h"

#include "util/macro.h"

uint64_t shared_time_now_ms(const struct shared_time *time, uint64_t boot_ms)
{
    return time->shared_ms == 0 ? 0 : time->shared_ms + (boot_ms - time->boot_ms);
}

void shared_time_update(struct shared_time *time, const struct table *table, size_t column, uint64_t sent_ms,
                        uint64_t boot_ms)
{
    uint64_t now_ms = shared_time_now_ms(time, boot_ms), node_ms, newest_ms;

    if (!table_u64(table, 0, column, &node_ms) || !table_u64(table, 0, column + 1, &newest_ms))
        return;
    uint64_t latest_ms = now_ms == 0 ? node_ms + (boot_ms - sent_ms) : now_ms + time->lag_ms;

    now_ms = max_u64(max_u64(now_ms, newest_ms), min_u64(node_ms, latest_ms));
    *time = (struct shared_time){
        .shared_ms = now_ms, .boot_ms = boot_ms, .lag_ms = max_u64(latest_ms, now_ms) - now_ms};
}
