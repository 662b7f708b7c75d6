#pragma once
/* A poller is work (util/work.h) that repeats one check, with a pause of check_interval. */
#include "daemon/context.h"
#include "util/work.h"

#define POLLERS_END_TIMEOUT_NS (100 * LEASE_NS_PER_MS) /* the wait for a poller to end */

/* Like work_start(), but logs a failure. */
void pollers_start(struct work **handle, struct context *ctx, const char *what, const struct work_spec *spec);

/* In the poller's thread, after each check. False: it is cancelled. No reload changes the interval. */
static inline bool pollers_pause(struct work *work, const struct config *config)
{
    return work_sleep(work, config->timing.check_interval_ns);
}
