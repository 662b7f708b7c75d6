#include "database/sql/shared_time.h"

#include "util/macro.h"

uint64_t shared_time_now_ms(const struct shared_time *time, uint64_t boot_ms)
{
    return time->shared_ms == 0 ? 0 : time->shared_ms + (boot_ms - time->boot_ms);
}

void shared_time_update(struct shared_time *time, const struct table *table, size_t column, uint64_t boot_ms)
{
    uint64_t now_ms = shared_time_now_ms(time, boot_ms), newest_ms;

    if (!table_u64(table, 0, column + 1, &newest_ms) ||
        (now_ms == 0 && !table_u64(table, 0, column, &now_ms)))
        return;
    *time = (struct shared_time){.shared_ms = max_u64(now_ms, newest_ms), .boot_ms = boot_ms};
}
