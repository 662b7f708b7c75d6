#pragma once
/*
 * Runs work that can block in a thread, and calls back in the loop. Each work has its own thread, so one that
 * hangs delays no other.
 *
 * The two sides need no lock: the thread gets its own copy of a *task*, and the loop gets a copy of each
 * *report*. Neither waits for the other. The last one to let go frees the work.
 *
 * The owner keeps a *handle*, which must not move. It is NULL unless the work runs.
 */
#include <stddef.h>
#include <stdint.h>

#include "util/loop.h"
#include "util/thread.h"

struct work;

struct work_spec {
    /* In the thread. What the task points to must stay valid for ever, because the thread may hang. */
    void (*run)(struct work *work, void *task);
    void *task;
    size_t task_size;  /* 0: run() gets the pointer itself, and no copy */
    size_t stack_size; /* 0: the default */
    bool has_cancel_fd;

    /* In the loop. Each may be NULL, and may cancel the work. on_end() comes last, and may start it again. */
    void (*on_report)(void *userdata, const void *report);
    void (*on_end)(void *userdata, void *task);
    void *userdata;
    size_t report_size;
    /* So many reports can wait behind the first. If there is no room, a new one replaces the newest. */
    unsigned backlog;
    bool is_lazy; /* the callbacks wait until something else wakes the loop */
};

/* ---------------------------------------------------------------- in the loop's thread; none waits */

/* Returns 0 or -errno; -EBUSY: the work of that handle still runs. */
int work_start(struct work **handle, struct loop *loop, const struct work_spec *spec);

/* No callback follows. The thread is asked to return, and may take any time. *@handle may be NULL. */
void work_cancel(struct work **handle);

/* Ends the thread's work_sleep(), or its next one. */
void work_wake(struct work *work);

/* ---------------------------------------------------------------- after the loop has ended */

/* Like work_cancel(), but waits for the thread. False: it has not returned in time. */
bool work_finish(struct work **handle, uint64_t timeout_ns);

/* ---------------------------------------------------------------- in the work's thread */

void work_report(struct work *work, const void *report);

/* Sleeps for @ns, or until the work is woken or cancelled. False: it is cancelled. */
bool work_sleep(struct work *work, uint64_t ns);

bool work_is_cancelled(struct work *work);

/* For poll(): readable once the work is cancelled. Needs has_cancel_fd. */
int work_cancel_fd(const struct work *work);
