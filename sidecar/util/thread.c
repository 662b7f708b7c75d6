#include "util/thread.h"

#include <errno.h>
#include <signal.h>
#include <time.h>

#include "util/clocks.h"

static int create_thread(pthread_t *ret_id, void *(*run)(void *), void *userdata, size_t stack_size,
                         int detach_state)
{
    pthread_attr_t attr;
    sigset_t all, old;

    pthread_attr_init(&attr);
    pthread_attr_setdetachstate(&attr, detach_state);
    if (stack_size != THREAD_DEFAULT_STACK)
        pthread_attr_setstacksize(&attr, stack_size);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    int r = pthread_create(ret_id, &attr, run, userdata);

    pthread_sigmask(SIG_SETMASK, &old, NULL);
    pthread_attr_destroy(&attr);
    return -r;
}

static void deinit(struct thread *t)
{
    pthread_cond_destroy(&t->cond);
    pthread_mutex_destroy(&t->lock);
}

static void *thread_main(void *userdata)
{
    struct thread *t = userdata;

    t->run(t->userdata);
    thread_lock(t);
    thread_fn release = t->release;

    t->returned = true;
    thread_wake(t);
    thread_unlock(t);
    if (release) {
        deinit(t);
        release(t->userdata);
    }
    return NULL;
}

int thread_start(struct thread *t, thread_fn run, void *userdata, size_t stack_size)
{
    *t = (struct thread){.run = run, .userdata = userdata};
    pthread_mutex_init(&t->lock, NULL);
    pthread_cond_init(&t->cond, NULL);
    int r = create_thread(&t->id, thread_main, t, stack_size, PTHREAD_CREATE_JOINABLE);

    if (r < 0)
        deinit(t);
    return r;
}

int thread_start_detached(void *(*run)(void *userdata), void *userdata, size_t stack_size)
{
    pthread_t id;

    return create_thread(&id, run, userdata, stack_size, PTHREAD_CREATE_DETACHED);
}

void thread_lock(struct thread *t)
{
    pthread_mutex_lock(&t->lock);
}

void thread_unlock(struct thread *t)
{
    pthread_mutex_unlock(&t->lock);
}

void thread_wait_for_wake(struct thread *t)
{
    pthread_cond_wait(&t->cond, &t->lock);
}

struct timespec thread_time_in(uint64_t ns)
{
    struct timespec until;

    if (ns == THREAD_FOREVER)
        return (struct timespec){.tv_sec = INT32_MAX};
    clock_gettime(CLOCK_MONOTONIC, &until);
    ns += (uint64_t)until.tv_nsec;
    until.tv_sec += (time_t)(ns / NS_PER_S);
    until.tv_nsec = (long)(ns % NS_PER_S);
    return until;
}

bool thread_wait_until(pthread_cond_t *cond, pthread_mutex_t *lock, const struct timespec *until)
{
    return pthread_cond_clockwait(cond, lock, CLOCK_MONOTONIC, until) != ETIMEDOUT;
}

void thread_wait_at_most(struct thread *t, uint64_t ns)
{
    struct timespec until = thread_time_in(ns);

    if (!t->stopping)
        thread_wait_until(&t->cond, &t->lock, &until);
}

/* The lock is held. */
static void wait_for_flag(struct thread *t, const bool *flag, uint64_t ns)
{
    struct timespec until = thread_time_in(ns);

    while (!*flag && thread_wait_until(&t->cond, &t->lock, &until))
        ;
}

void thread_sleep(struct thread *t, uint64_t ns)
{
    wait_for_flag(t, &t->stopping, ns);
}

void thread_wake(struct thread *t)
{
    pthread_cond_broadcast(&t->cond);
}

static void request_stop(struct thread *t, thread_fn release)
{
    thread_lock(t);
    t->stopping = true;
    t->release = release;
    thread_wake(t);
    thread_unlock(t);
}

void thread_request_stop(struct thread *t)
{
    request_stop(t, NULL);
}

bool thread_wait_for_return(struct thread *t, uint64_t timeout_ns)
{
    thread_lock(t);
    wait_for_flag(t, &t->returned, timeout_ns);
    bool returned = t->returned;

    thread_unlock(t);
    return returned;
}

bool thread_stop_and_join(struct thread *t, uint64_t timeout_ns)
{
    thread_request_stop(t);
    if (!thread_wait_for_return(t, timeout_ns)) {
        pthread_detach(t->id);
        return false;
    }
    pthread_join(t->id, NULL);
    deinit(t);
    return true;
}

void thread_abandon(struct thread *t, thread_fn release)
{
    pthread_detach(t->id);
    request_stop(t, release);
}
