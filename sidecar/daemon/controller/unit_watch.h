#pragma once
/*
 * Tells the core when the leader's units have died, or were stopped on request. Each epoch gets its own
 * thread (controller/systemd/watch.h), because systemd may hang.
 *
 * All functions run in the event loop's thread, and none blocks.
 */
#include <stdint.h>

#include "daemon/context.h"
#include "util/work.h"

struct unit_watch {
    struct context *ctx;
    struct {
        struct packages *packages;
        struct shutdown *shutdown;
        struct timers *timers;
    } uses;

    uint64_t epoch; /* that is watched; 0: none */
    struct work *work;
    bool death_logged;
    bool stopping; /* systemd is stopping one of the units on request */
};

/* Starts the thread when this member leads, and ends it otherwise. Call after each step of the core. */
void unit_watch_update(struct unit_watch *watch);

/*
 * If a requested stop has cancelled the units' start, tells the core so, and the start does not count as
 * failed. Call before the promote hook's failure is reported to it.
 */
void unit_watch_explain_failed_start(struct unit_watch *watch);

/* ---------------------------------------------------------------- accessors for other files */

static inline bool unit_watch_is_stopping(const struct unit_watch *watch)
{
    return watch->stopping;
}
