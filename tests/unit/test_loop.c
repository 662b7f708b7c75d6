/* The event loop: timers come on time and once, descriptors and signals are delivered, stalls are seen. */
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <time.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/loop.h"

struct context {
    struct loop *loop;
    unsigned count;
    int fd, signal;
};

static uint64_t now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_BOOTTIME, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static void exit_loop(void *userdata)
{
    struct context *ctx = userdata;

    ctx->count++;
    loop_exit(ctx->loop, 42);
}

static void count(void *userdata)
{
    ((struct context *)userdata)->count++;
}

static void test_timer_fires_once(void **state)
{
    struct context ctx = {}, never = {};

    (void)state;
    assert_int_equal(loop_new(&ctx.loop), 0);
    never.loop = ctx.loop;
    uint64_t start = now_ns();

    assert_int_equal(loop_set_timer(ctx.loop, 0, 3600000000000, count, &never), 0);
    assert_int_equal(loop_set_timer(ctx.loop, 0, 10000000, count, &ctx), 0); /* replaces the hour */
    assert_int_equal(loop_set_timer(ctx.loop, 1, 30000000, exit_loop, &ctx), 0);
    assert_int_equal(loop_run(ctx.loop), 42);
    assert_true(now_ns() - start >= 30000000);
    assert_int_equal(ctx.count, 2); /* one-shot: once each */
    assert_int_equal(never.count, 0);
    ctx.loop = loop_free(ctx.loop);
    assert_null(ctx.loop);
    assert_null(loop_free(NULL));
}

static char order[16];

static void on_inexact_timer(void *userdata)
{
    (void)userdata;
    strcat(order, "n");
}

static void wake_next_iteration(void *userdata)
{
    struct context *ctx = userdata;

    strcat(order, "w");
    assert_int_equal(eventfd_write(ctx->fd, 1), 0);
}

static void on_next_iteration(void *userdata)
{
    struct context *ctx = userdata;

    strcat(order, "t");
    loop_unwatch(ctx->loop, ctx->fd);
    loop_set_timer(ctx->loop, 3, 30000000, exit_loop, ctx);
}

/* The timer may fire 5 ms early or late. It shares a wake-up with another event, and causes no extra one. */
static void test_inexact_timer_shares_wake_up(void **state)
{
    struct context ctx = {.fd = eventfd(0, EFD_CLOEXEC)}, never = {};

    (void)state;
    assert_int_equal(loop_new(&ctx.loop), 0);
    assert_int_equal(loop_watch(ctx.loop, ctx.fd, on_next_iteration, &ctx), 0);
    assert_int_equal(loop_set_inexact_timer(ctx.loop, 4, 3600000000000, count, &never), 0);
    assert_int_equal(loop_set_inexact_timer(ctx.loop, 1, 100000000, on_inexact_timer, NULL), 0);
    assert_int_equal(loop_set_timer(ctx.loop, 0, 97000000, wake_next_iteration, &ctx), 0);
    assert_int_equal(loop_run(ctx.loop), 42);
    /* On a busy machine both may be due when the loop runs: then either comes first. */
    assert_true(strcmp(order, "wnt") == 0 || strcmp(order, "nwt") == 0);
    assert_int_equal(never.count, 0);
    loop_free(ctx.loop);
    close(ctx.fd);
}

static void drain(void *userdata)
{
    struct context *ctx = userdata;
    uint64_t value;

    assert_int_equal(read(ctx->fd, &value, sizeof value), sizeof value);
    ctx->count++;
    loop_unwatch(ctx->loop, ctx->fd);
    value = 1;
    assert_int_equal(write(ctx->fd, &value, sizeof value), sizeof value); /* it is no longer watched */
}

static void test_unwatched_descriptor_is_not_reported(void **state)
{
    struct context ctx = {.fd = eventfd(1, EFD_CLOEXEC)}, exit_timer = {};

    (void)state;
    assert_int_equal(loop_new(&ctx.loop), 0);
    exit_timer.loop = ctx.loop;
    assert_int_equal(loop_watch(ctx.loop, ctx.fd, drain, &ctx), 0);
    assert_int_equal(loop_set_timer(ctx.loop, 0, 20000000, exit_loop, &exit_timer), 0);
    assert_int_equal(loop_run(ctx.loop), 42);
    assert_int_equal(ctx.count, 1);
    ctx.loop = loop_free(ctx.loop);
    close(ctx.fd);
}

static void on_signal(void *userdata, int signal)
{
    struct context *ctx = userdata;

    ctx->signal = signal;
    loop_exit(ctx->loop, 0);
}

static void test_signal_is_delivered(void **state)
{
    struct context ctx = {};

    (void)state;
    assert_int_equal(loop_new(&ctx.loop), 0);
    assert_int_equal(loop_watch_signal(ctx.loop, SIGUSR1, on_signal, &ctx), 0);
    kill(getpid(), SIGUSR1);
    assert_int_equal(loop_run(ctx.loop), 0);
    assert_int_equal(ctx.signal, SIGUSR1);
    ctx.loop = loop_free(ctx.loop);
}

static void send_signal(void *userdata)
{
    (void)userdata;
    kill(getpid(), SIGUSR1);
}

static void test_after_callback_runs_after_timers_and_signals(void **state)
{
    struct context ctx = {}, after = {};

    (void)state;
    assert_int_equal(loop_new(&ctx.loop), 0);
    loop_set_after_callback(ctx.loop, count, &after);
    assert_int_equal(loop_watch_signal(ctx.loop, SIGUSR1, on_signal, &ctx), 0);
    assert_int_equal(loop_set_timer(ctx.loop, 0, 0, send_signal, NULL), 0);
    assert_int_equal(loop_run(ctx.loop), 0);
    assert_int_equal(after.count, 2);
    ctx.loop = loop_free(ctx.loop);
}

static void spin_in_callback(void *userdata)
{
    uint64_t start = now_ns();

    while (now_ns() - start < 5000000)
        ;
    exit_loop(userdata);
}

static void sleep_in_callback(void *userdata)
{
    poll(NULL, 0, 20);
    exit_loop(userdata);
}

/* Seven busy processes compete for this process's CPU. */
static void compete_for_cpu(void *userdata)
{
    pid_t others[7];
    cpu_set_t all, one;
    int cpu = sched_getcpu();
    uint64_t start;

    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    CPU_ZERO(&one);
    CPU_SET(cpu, &one);
    assert_int_equal(sched_setaffinity(0, sizeof one, &one), 0);
    for (unsigned i = 0; i < 7; i++)
        if ((others[i] = fork()) == 0)
            for (;;)
                ;
    start = now_ns();
    while (now_ns() - start < 200000000)
        ;
    for (unsigned i = 0; i < 7; i++) {
        kill(others[i], SIGKILL);
        waitpid(others[i], NULL, 0);
    }
    sched_setaffinity(0, sizeof all, &all);
    exit_loop(userdata);
}

static void measure_stall(loop_fn fn, uint64_t *ret_total, uint64_t *ret_own)
{
    struct context ctx = {};

    assert_int_equal(loop_new(&ctx.loop), 0);
    assert_int_equal(loop_set_timer(ctx.loop, 0, 0, fn, &ctx), 0);
    assert_int_equal(loop_run(ctx.loop), 42);
    *ret_total = loop_longest_stall_ns(ctx.loop);
    *ret_own = loop_longest_own_stall_ns(ctx.loop);
    ctx.loop = loop_free(ctx.loop);
}

static void test_own_stall_excludes_cpu_wait(void **state)
{
    uint64_t total, own;

    (void)state;
    measure_stall(spin_in_callback, &total, &own);
    assert_true(total >= 5000000);
    /* Sleeping counts as the loop's own stall ... */
    measure_stall(sleep_in_callback, &total, &own);
    assert_true(total >= 20000000 && own >= 15000000);
    /* ... waiting for a CPU is not. */
    measure_stall(compete_for_cpu, &total, &own);
    assert_true(total >= 200000000 && own < total / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timer_fires_once),
        cmocka_unit_test(test_inexact_timer_shares_wake_up),
        cmocka_unit_test(test_unwatched_descriptor_is_not_reported),
        cmocka_unit_test(test_signal_is_delivered),
        cmocka_unit_test(test_after_callback_runs_after_timers_and_signals),
        cmocka_unit_test(test_own_stall_excludes_cpu_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
