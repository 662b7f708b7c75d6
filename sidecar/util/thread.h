#pragma once
/*
 * The lifecycle of a worker thread: start, wake, stop, and an end with a time limit.
 *
 * Each has one lock, which also protects the data that it shares with its owner. All signals are blocked in
 * it: they belong to the loop. A thread whose results go to the loop uses util/work.h instead.
 */
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#define THREAD_FOREVER       UINT64_MAX
#define THREAD_DEFAULT_STACK 0

typedef void (*thread_fn)(void *userdata);

struct thread {
    bool stopping; /* read it with the lock held: the thread's function should return */

    /* private */
    bool returned;
    thread_fn run, release;
    void *userdata;
    pthread_t id;
    pthread_mutex_t lock;
    pthread_cond_t cond;
};

/* Returns 0 or -errno. After a failure, do not call thread_stop_and_join(). */
int thread_start(struct thread *thread, thread_fn run, void *userdata, size_t stack_size);

/* Starts a thread for one job that is never stopped or joined. Returns 0 or -errno. */
int thread_start_detached(void *(*run)(void *userdata), void *userdata, size_t stack_size);

/* For any condition variable: the time in @ns from now, and a wait until then. False: that time has come. */
struct timespec thread_time_in(uint64_t ns);
bool thread_wait_until(pthread_cond_t *cond, pthread_mutex_t *lock, const struct timespec *until);

void thread_lock(struct thread *thread);
void thread_unlock(struct thread *thread);

/* For the thread, with the lock held. */
void thread_wait_for_wake(struct thread *thread); /* until it is woken or stopped; may return early */
void thread_wait_at_most(struct thread *thread, uint64_t ns); /* the same, with a time limit */
void thread_sleep(struct thread *thread, uint64_t ns);        /* until the time is over or it is stopped */

/* For the owner. Only thread_wake() may be called with the lock held. */
void thread_wake(struct thread *thread);
void thread_request_stop(struct thread *thread);                         /* does not wait */
bool thread_wait_for_return(struct thread *thread, uint64_t timeout_ns); /* true: its function has returned */

/* Stops and joins it. False: it hangs and is detached, so its memory must not be freed. */
bool thread_stop_and_join(struct thread *thread, uint64_t timeout_ns);

/* Stops it without waiting. The thread calls @release last. Its function must not return before it is
 * stopped. */
void thread_abandon(struct thread *thread, thread_fn release);
