#pragma once
/*
 * A poller is work (util/work.h) that repeats one check, with a pause of check_interval. One that gets no
 * thread is tried again until it has one.
 */
#include "daemon/context.h"
#include "util/work.h"

/* Zero at first. It must not move. */
struct poller {
    struct work *work; /* NULL: it does not run */
    const char *name;  /* for the log. NULL: it was never started */

    /* private */
    struct work_spec spec;
    bool awaits_thread;
    struct poller *next;
};

/* The task of @spec must be a pointer, and no copy. */
void pollers_start(struct poller *poller, struct context *ctx, const char *name,
                   const struct work_spec *spec);

/* Call once a second. */
void pollers_retry(struct context *ctx);

/* No callback follows. It may be started again. */
void pollers_cancel(struct poller *poller);

/* After the loop has ended: waits a short time for the thread. */
void pollers_end(struct poller *poller);

/* In the poller's thread, after each check. False: it is cancelled. No reload changes the interval. */
static inline bool pollers_pause(struct work *work, const struct config *config)
{
    return work_sleep(work, config->timing.check_interval_ns);
}
