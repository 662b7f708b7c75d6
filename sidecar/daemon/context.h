#pragma once
/*
 * What nearly all parts of the daemon share. It names no part: a part that calls another one lists it in its
 * own `uses`, and wiring.c connects the two.
 */
#include <pthread.h>

#include "config/config.h"
#include "controller/once.h"
#include "daemon/controller/cgroups.h"
#include "daemon/event_queue.h"
#include "database/client/client.h"
#include "database/sql/conditions.h"
#include "lease/core/lease.h"
#include "report/counters.h"
#include "util/clocks.h"
#include "util/loop.h"

enum context_timer {
    TIMER_WAKE,
    TIMER_HEARTBEAT,
    TIMER_MAIN_PROCESS,
    TIMER_REQUESTS,
    TIMER_TICK,
    TIMER_GUARDIAN,
    TIMER_PAUSE,
    TIMER_HANDOVER,
    TIMER_TRACKING,
    TIMER_JOBS,
    TIMER_KEY,
    TIMER_TURN,
    TIMER_LEFTOVERS
};
static_assert(TIMER_LEFTOVERS < LOOP_TIMERS, "the loop has a timer for each");

struct context {
    const struct config *config;
    pthread_mutex_t config_lock; /* other threads hold it while they copy a reloadable option */
    struct loop *loop;
    struct client *client;
    struct once_job *job; /* the command of `run --`; NULL: the sidecar has a controller */
    bool is_unlisted;     /* it is still brief, and does only what a short command needs (R38.7) */

    const struct lease *lease; /* the core's state; only an event changes it */
    struct clocks clocks;      /* as sampled last, for example for a step */
    struct event_queue events;

    struct conditions conditions; /* changed only through status/condition.h */
    struct counters counters;
    struct poller *pollers; /* for pollers.c: all that were ever started */
    /* Any part may set these. They are acted on after the queued events. */
    bool heartbeat_due, status_due;
    bool report_due; /* judge the lease again, and write the status only if that changes a finding */
    bool exiting;

    /* Where the hooks run, and what starts them. Constant after the start. */
    struct cgroups cgroups;
    char launcher_path[CONFIG_PATH_MAX + 32];
};
