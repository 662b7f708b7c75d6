#pragma once
/*
 * Watches running units for their end, and follows the processes that leave their cgroups.
 *
 * A pidfd shows the end of a main process at once. Units without one are polled twice a second. systemd's
 * signals only help to tell a requested stop from a crash (job_watch.h).
 */
#include "controller/systemd/health.h"
#include "controller/systemd/job_watch.h"
#include "controller/systemd/timer_keeper.h"

enum watch_result {
    WATCH_CANCELLED,
    WATCH_DEAD,             /* the health says why */
    WATCH_STOPPED,          /* on request (stop_request.h) */
    WATCH_STOPPED_FOR_GOOD, /* ... and they could not start again: masked, or a required service is stopped */
    WATCH_UPGRADING,        /* ... while a package manager runs, and no start has followed (R25) */
    WATCH_SHUTDOWN,         /* they ended while systemd is about to stop the sidecar, too */
};

struct watch_spec {
    const char *names; /* a list */
    const char *run_dir, *lease;
    int cancel_fd;
    /* Called with true when a running unit gets a stop job, and with false when no unit has one any more. */
    void (*on_stopping)(const struct watch_spec *spec, bool stopping);
    /*
     * With WATCH_UPGRADING, this gets the connection that keeps the units loaded, so that systemd remembers
     * an attempt to start them. The caller may only pass it to job_watch_close().
     */
    struct job_watch *ret_references;
    const struct timer_keeper_spec *timers; /* may be NULL */
    void *userdata;
};

/* Blocks until the units end, or cancel_fd is readable or hung up. */
enum watch_result watch_units(const struct watch_spec *spec, struct health *ret);
