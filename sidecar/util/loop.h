#pragma once
/*
 * The only event loop: a thin wrapper around sd-event. Nothing here blocks, and callbacks must not block.
 *
 * Timers run on CLOCK_BOOTTIME with 1 us accuracy (sd-event's default is 250 ms). loop_longest_stall_ns()
 * reports how long callbacks take.
 */
#include <stdint.h>
#include <sys/types.h>

#include "util/histogram.h"

struct loop;
typedef void (*loop_fn)(void *userdata);
typedef void (*loop_signal_fn)(void *userdata, int signal);

int loop_new(struct loop **ret);
struct loop *loop_free(struct loop *loop);

/* Calls @fn after each callback, before the next one. Its time counts as part of that callback. */
void loop_set_after_callback(struct loop *loop, loop_fn fn, void *userdata);

/* Runs until loop_exit(); returns its code, or a negative errno. */
int loop_run(struct loop *loop);
void loop_exit(struct loop *loop, int code);

/* Runs one round, and waits at most @timeout_ns for an event. 0: none came. Or a negative errno. */
int loop_run_once(struct loop *loop, uint64_t timeout_ns);

/* Calls @fn whenever @fd is readable (or hung up), until loop_unwatch(). */
int loop_watch(struct loop *loop, int fd, loop_fn fn, void *userdata);
void loop_unwatch(struct loop *loop, int fd);

/* Blocks the signal for the process and delivers it here. Call before any thread is started. */
int loop_watch_signal(struct loop *loop, int signal, loop_signal_fn fn, void *userdata);

/* One-shot timer @index (0..LOOP_TIMERS-1), in @delay_ns from now; replaces the one that was set. */
#define LOOP_TIMERS 13
int loop_set_timer(struct loop *loop, unsigned index, uint64_t delay_ns, loop_fn fn, void *userdata);

/*
 * An inexact timer. It fires up to 5 % (at most 100 ms) before or after @delay_ns, so it can share a wake-up
 * with other work. A wake-up costs more than most callbacks.
 */
int loop_set_inexact_timer(struct loop *loop, unsigned index, uint64_t delay_ns, loop_fn fn, void *userdata);

/* A call that any thread can ask the loop to make. util/work.h is built on it. */
struct loop_post {
    loop_fn fn;
    void *userdata;
    bool is_lazy; /* it does not wake the loop, and is called after the next callback */

    /* private; zero at first */
    bool is_queued;
    struct loop_post *next;
};

/* Queues the call, unless it is queued already. Any thread. */
void loop_post(struct loop *loop, struct loop_post *post);
void loop_withdraw(struct loop *loop, struct loop_post *post);

/* The longest time that one callback took. */
uint64_t loop_longest_stall_ns(const struct loop *loop);

/*
 * Like loop_longest_stall_ns(), minus the time spent waiting for a CPU, to within 1 ms. Without schedstat in
 * the kernel, nothing is subtracted.
 */
uint64_t loop_longest_own_stall_ns(const struct loop *loop);

/* How late the timers fired, since the loop started. */
const struct histogram *loop_lateness(const struct loop *loop);
