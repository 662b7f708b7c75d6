#pragma once
/* The sidecar's link to its guardian: starts and restarts it, passes on commands, and reports its fences. */
#include <stdint.h>

#include "controller/guardian/page.h"
#include "controller/guardian/process.h"
#include "daemon/context.h"
#include "lease/core/lease.h"
#include "report/view.h"

struct guardian_link {
    struct context *ctx;
    struct {
        struct errors *errors;
    } uses;

    const char *path; /* of the program */
    int lock_fd;
    loop_fn on_lock;
    void *userdata;
    struct page *page;
    int page_fd;
    struct guardian_process process;
    uint64_t predecessor; /* the previous guardian's pid and start time, while it has the lock (R7.7); or 0 */
    uint64_t started_ns, deadline_ns;
    uint64_t attempts, idle_ticks;  /* the guardian's fence attempts, and the ticks since the last one */
    unsigned logged_watchdog_state; /* enum device_state */
};

/* Keeps @path. Returns 0 or an exit code. */
int guardian_init(struct guardian_link *guardian, const char *path, int lock_fd, uint64_t predecessor);

void guardian_arm(struct guardian_link *guardian, const struct lease_command *command);
/* True: the new deadline is earlier than the last one. */
bool guardian_extend(struct guardian_link *guardian, const struct lease_command *command);
void guardian_disarm(struct guardian_link *guardian);
void guardian_fence(struct guardian_link *guardian, uint64_t epoch);

/*
 * Starts the guardian. A timer tries again while that fails, or the previous guardian has the lock file.
 * @on_lock is called when that guardian has ended and left the lock to us.
 */
void guardian_start(struct guardian_link *guardian, loop_fn on_lock, void *userdata);

/*
 * Reads the guardian's eventfd, and logs any change of the watchdog. Call when guardian_report_fd() is
 * readable. False: there was no report.
 */
bool guardian_read_report(struct guardian_link *guardian);
void guardian_queue_fencing(struct guardian_link *guardian);
void guardian_queue_stopped(struct guardian_link *guardian, uint64_t epoch);

/*
 * Call every second. Kills a guardian that ignores an order to fence, so that a new guardian fences. A leader
 * without its required watchdog steps down.
 */
void guardian_supervise(struct guardian_link *guardian);

/* Why the configured watchdog cannot be used; NULL: it can, or there is none. */
const char *guardian_watchdog_fault(const struct guardian_link *guardian);
void guardian_watchdog_status(const struct guardian_link *guardian, struct view_watchdog *ret);

/*
 * Tells the guardian that the controller's stop is confirmed. It may then switch off a watchdog that a killed
 * guardian has left running.
 */
void guardian_set_stop_confirmed(struct guardian_link *guardian);

/* ---------------------------------------------------------------- accessors for other files */

static inline int guardian_page_fd(const struct guardian_link *guardian)
{
    return guardian->page_fd;
}

static inline struct page *guardian_page(const struct guardian_link *guardian)
{
    return guardian->page;
}

static inline uint64_t guardian_predecessor(const struct guardian_link *guardian)
{
    return guardian->predecessor;
}

static inline pid_t guardian_pid(const struct guardian_link *guardian)
{
    return guardian->process.pid;
}

static inline int guardian_report_fd(const struct guardian_link *guardian)
{
    return guardian->process.notify_fd;
}

static inline bool guardian_is_fencing(const struct guardian_link *guardian)
{
    return page_is_fencing(guardian->page);
}

static inline uint64_t guardian_epoch(const struct guardian_link *guardian)
{
    return atomic_load(&guardian->page->epoch);
}

static inline void guardian_wake(struct guardian_link *guardian)
{
    guardian_process_wake(&guardian->process);
}

static inline void guardian_kill(struct guardian_link *guardian)
{
    guardian_process_kill(&guardian->process);
}
