#pragma once
/*
 * Hears of new jobs of the units, and keeps the units loaded. systemd unloads a disabled unit as soon as
 * it has stopped, and forgets how it stopped. It also hears the result of each run of a timer's job, which
 * the next run may replace at once.
 *
 * This connects to the D-Bus daemon, not to systemd's private socket. So if the sidecar is frozen, its unread
 * signals pile up in that daemon, and not in systemd. No function waits, and only those results and
 * stop_request.h depend on the daemon.
 */
#include <poll.h>

#include "controller/systemd/unit_set.h"

/* Zero-initialise it. It must not move while it is open. */
struct job_watch {
    sd_bus *bus;
    const struct unit_set *set;
    uint64_t had_job; /* one bit for each unit; the caller clears them */
    /* May be NULL. @job has only its id, state, times and result. */
    void (*on_run_ended)(void *userdata, const struct unit_info *job);
    void *userdata;
    struct unit_info service; /* from the last signal about a service, which precedes that about its unit */
};

/* Does nothing if it is open, or if there is no D-Bus. @set must keep its address and its order. */
void job_watch_open(struct job_watch *watch, const struct unit_set *set);
void job_watch_close(struct job_watch *watch);

/* What to wait for before job_watch_process(). The fd is negative while the watch is closed. */
struct pollfd job_watch_pollfd(const struct job_watch *watch);
void job_watch_process(struct job_watch *watch);
