#pragma once
/*
 * A *pause* freezes the controller briefly, so that its files do not change while they are read (R23). These
 * are its limits and results. Pure.
 */

#include "lease/core/message.h"

#define SYNC_PAUSE_MAX_NS (250 * LEASE_NS_PER_MS)

enum sync_pause_result {
    /*
     * No pause was requested or allowed yet. To keep a pause short, files that have not changed lately are
     * read outside it. If only such a file changed during the read, the result is also SYNC_PAUSE_NONE: that
     * read does not show whether pauses help (R23.10).
     */
    SYNC_PAUSE_NONE,
    SYNC_PAUSE_IMPOSSIBLE, /* pauses are turned off, or there is nothing that we can pause */
    SYNC_PAUSE_MISSED,     /* the controller was not paused for the whole read */
    SYNC_PAUSE_HELD,
};

struct sync_pause {
    enum sync_pause_result result;
    uint64_t length_ns;
};

/* How long the controller must run after a pause, so that pauses take at most 5 % of the time. */
static inline uint64_t sync_pause_interval_ns(uint64_t length_ns)
{
    return 19 * (length_ns < SYNC_PAUSE_MAX_NS ? length_ns : SYNC_PAUSE_MAX_NS);
}
