#pragma once
/*
 * Searches this host for copies of the controller's daemon that run outside the lease (controller/copies.h),
 * and reports them (R13.5). It applies only to a command, and to the user's scripts. The core is not told, so
 * the search blocks no stop and no election.
 *
 * All functions run in the event loop's thread. Each search has a thread of its own.
 */
#include "controller/copies.h"
#include "daemon/context.h"
#include "util/work.h"

struct copy_origins {
    size_t count;
    uint64_t list[COPIES_MAX];
};

/*
 * A copy whose alarm may be open. An acknowledgement accepts the copy only if it comes while that still runs.
 * After its end it only says that the operator has seen the alarm.
 */
struct copy_suspect {
    struct copy_watch *watch;
    uint64_t origin; /* 0: this entry is free */
    int fd; /* its pidfd; -1: it has ended, and the next read of the alarms is the last that counts */
    bool alarm_seen;
};

struct copy_watch {
    struct context *ctx;
    struct {
        struct escapes *escapes;
        const struct starts *starts;
    } uses;

    /* The thread owns these while `work` runs. */
    struct copy_search search;
    struct copy_origins to_store;
    int error;

    struct work *work;
    unsigned ticks; /* seconds since the last search began */
    bool is_due;    /* a search was asked for while one ran */
    bool adopts;    /* the daemon that we were asked to take over may still be running (R14) */
    struct copies reported;
    struct copy_suspect suspects[COPIES_MAX];
    struct copy_origins acknowledged; /* the next search stores them */
};

/*
 * Does nothing for other controllers. @adopts: this sidecar was asked to take over a daemon that
 * already runs (R14).
 */
void copy_watch_init(struct copy_watch *watch, bool adopts);

/* Starts the next search when it is due. Call it once a second. */
void copy_watch_tick(struct copy_watch *watch);

/*
 * Starts a search now, or soon after the one that runs. Call when the lease's holder has published a new
 * executable or new arguments of its daemon (R32.10).
 */
void copy_watch_search_now(struct copy_watch *watch);

/* Call with the result of each read of the open alarms; NULL: it has failed. */
void copy_watch_observe_alarms(struct copy_watch *watch, const struct open_alarms *alarms);
