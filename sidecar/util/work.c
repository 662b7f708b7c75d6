#include "util/work.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "util/cleanup.h"

struct work {
    struct work_spec spec;
    struct work **handle;
    struct loop *loop; /* the thread must not use it once the work is cancelled */
    struct loop_post post;
    int cancel_fd;
    atomic_uint holders; /* the thread, and the owner */

    pthread_mutex_t lock; /* for all below */
    pthread_cond_t changed;
    bool is_cancelled, is_woken, has_returned;
    size_t report_count;
    alignas(max_align_t) char storage[]; /* the copy of the task, and then the reports, the oldest first */
};

static char *report_at(struct work *w, size_t index)
{
    return w->storage + w->spec.task_size + index * w->spec.report_size;
}

static void work_free(struct work *w)
{
    closep(&w->cancel_fd);
    pthread_cond_destroy(&w->changed);
    pthread_mutex_destroy(&w->lock);
    free(w);
}

static void let_go(struct work *w)
{
    if (--w->holders == 0)
        work_free(w);
}

/* The lock is held. */
static void post(struct work *w)
{
    if (!w->is_cancelled)
        loop_post(w->loop, &w->post);
}

/* ---------------------------------------------------------------- the thread */

static void *work_main(void *userdata)
{
    struct work *w = userdata;

    w->spec.run(w, w->spec.task);
    pthread_mutex_lock(&w->lock);
    w->has_returned = true;
    post(w);
    pthread_cond_broadcast(&w->changed);
    pthread_mutex_unlock(&w->lock);
    let_go(w);
    return NULL;
}

void work_report(struct work *w, const void *report)
{
    pthread_mutex_lock(&w->lock);
    if (w->report_count <= w->spec.backlog)
        w->report_count++;
    memcpy(report_at(w, w->report_count - 1), report, w->spec.report_size);
    post(w);
    pthread_mutex_unlock(&w->lock);
}

bool work_sleep(struct work *w, uint64_t ns)
{
    const struct timespec until = thread_time_in(ns);

    pthread_mutex_lock(&w->lock);
    while (!w->is_cancelled && !w->is_woken && thread_wait_until(&w->changed, &w->lock, &until))
        ;
    bool goes_on = !w->is_cancelled;

    w->is_woken = false;
    pthread_mutex_unlock(&w->lock);
    return goes_on;
}

bool work_is_cancelled(struct work *w)
{
    pthread_mutex_lock(&w->lock);
    bool is_cancelled = w->is_cancelled;

    pthread_mutex_unlock(&w->lock);
    return is_cancelled;
}

int work_cancel_fd(const struct work *w)
{
    return w->cancel_fd;
}

/* ---------------------------------------------------------------- the loop */

/* Call with the lock, which it releases. The callback may free the work, so it gets a copy. */
static void deliver_report(struct work *w)
{
    // cppcheck-suppress allocaCalled ; its size is a constant of the caller, and the loop must not fail here
    void *report = alloca(w->spec.report_size);

    memcpy(report, report_at(w, 0), w->spec.report_size);
    memmove(report_at(w, 0), report_at(w, 1), --w->report_count * w->spec.report_size);
    if (w->report_count > 0 || w->has_returned)
        post(w);
    pthread_mutex_unlock(&w->lock);
    w->spec.on_report(w->spec.userdata, report);
}

/* Makes at most one callback, because the loop's owner acts after each. */
static void deliver(void *userdata)
{
    struct work *w = userdata;

    pthread_mutex_lock(&w->lock);
    if (w->report_count > 0) {
        deliver_report(w);
        return;
    }
    bool has_returned = w->has_returned;

    pthread_mutex_unlock(&w->lock);
    if (!has_returned)
        return;
    loop_withdraw(w->loop, &w->post);
    *w->handle = NULL;
    if (w->spec.on_end)
        w->spec.on_end(w->spec.userdata, w->spec.task);
    let_go(w);
}

int work_start(struct work **handle, struct loop *loop, const struct work_spec *spec)
{
    if (*handle)
        return -EBUSY;
    /* Not calloc(): a backlog that is never used then costs no memory. */
    struct work *w = malloc(sizeof *w + spec->task_size + (spec->backlog + 1) * spec->report_size);

    if (!w)
        return -ENOMEM;
    *w = (struct work){.spec = *spec,
                       .handle = handle,
                       .loop = loop,
                       .post = {.fn = deliver, .userdata = w, .is_lazy = spec->is_lazy},
                       .cancel_fd = spec->has_cancel_fd ? eventfd(0, EFD_CLOEXEC) : -1,
                       .holders = 2,
                       .lock = PTHREAD_MUTEX_INITIALIZER,
                       .changed = PTHREAD_COND_INITIALIZER};
    if (spec->task_size > 0)
        w->spec.task = memcpy(w->storage, spec->task, spec->task_size);
    int r = spec->has_cancel_fd && w->cancel_fd < 0 ? -errno
                                                    : thread_start_detached(work_main, w, spec->stack_size);

    if (r < 0)
        work_free(w);
    else
        *handle = w;
    return r;
}

void work_wake(struct work *w)
{
    pthread_mutex_lock(&w->lock);
    w->is_woken = true;
    pthread_cond_broadcast(&w->changed);
    pthread_mutex_unlock(&w->lock);
}

static void cancel(struct work *w)
{
    pthread_mutex_lock(&w->lock);
    w->is_cancelled = true;
    pthread_cond_broadcast(&w->changed);
    pthread_mutex_unlock(&w->lock);
    loop_withdraw(w->loop, &w->post);
    if (w->cancel_fd >= 0)
        eventfd_write(w->cancel_fd, 1);
}

void work_cancel(struct work **handle)
{
    struct work *w = steal_ptr(*handle);

    if (!w)
        return;
    cancel(w);
    let_go(w);
}

bool work_finish(struct work **handle, uint64_t timeout_ns)
{
    const struct timespec until = thread_time_in(timeout_ns);
    struct work *w = steal_ptr(*handle);

    if (!w)
        return true;
    cancel(w);
    pthread_mutex_lock(&w->lock);
    while (!w->has_returned && thread_wait_until(&w->changed, &w->lock, &until))
        ;
    bool has_returned = w->has_returned;

    pthread_mutex_unlock(&w->lock);
    let_go(w);
    return has_returned;
}
