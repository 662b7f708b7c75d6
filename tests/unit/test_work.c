/* Work runs in a thread, and calls back in the loop. Neither side waits for the other. */
#include <errno.h>
#include <poll.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/clocks.h"
#include "util/work.h"

#define LONG_NS  (10 * NS_PER_S)
#define SHORT_NS (50 * NS_PER_MS)

static struct loop *loop;
static struct work *work;
static sem_t arrived, may_go_on;
static char calls[64]; /* each report as its letter, '$' for an end, and ' ' for the loop's after-callback */

static void record(char c)
{
    assert_int_equal(gettid(), getpid());
    calls[strlen(calls)] = c;
}

static void record_report(void *, const void *report)
{
    record(*(const char *)report);
}

static void record_end(void *, void *)
{
    assert_null(work);
    record('$');
    loop_exit(loop, 0);
}

static void record_gap(void *)
{
    record(' ');
}

static void end_loop(void *)
{
    loop_exit(loop, 0);
}

static void run_loop(uint64_t at_most_ns)
{
    assert_true(loop_set_timer(loop, 0, at_most_ns, end_loop, NULL) >= 0);
    assert_int_equal(loop_run(loop), 0);
}

static int set_up(void **)
{
    memset(calls, 0, sizeof calls);
    sem_init(&arrived, 0, 0);
    sem_init(&may_go_on, 0, 0);
    return loop_new(&loop);
}

static int tear_down(void **)
{
    bool has_returned = work_finish(&work, LONG_NS);

    loop = loop_free(loop);
    return !has_returned;
}

/* Reports each letter of the task. */
static void spell(struct work *w, void *task)
{
    for (const char *c = task; *c; c++)
        work_report(w, c);
    sem_post(&arrived);
}

static struct work_spec spelling(const char *word, unsigned backlog)
{
    return (struct work_spec){.run = spell,
                              .task = (char *)word,
                              .on_report = record_report,
                              .on_end = record_end,
                              .report_size = 1,
                              .backlog = backlog};
}

static void start_and_await(struct work_spec spec)
{
    assert_int_equal(work_start(&work, loop, &spec), 0);
    sem_wait(&arrived);
}

static void test_reports_come_in_order_and_each_is_a_callback(void **)
{
    loop_set_after_callback(loop, record_gap, NULL);
    start_and_await(spelling("abc", 2));
    run_loop(LONG_NS);
    assert_string_equal(calls, "a b c $ ");
}

static void test_newest_report_is_never_lost(void **)
{
    start_and_await(spelling("abcdef", 2));
    run_loop(LONG_NS);
    assert_string_equal(calls, "abf$");
}

static void test_without_backlog_only_the_newest_counts(void **)
{
    start_and_await(spelling("abc", 0));
    run_loop(LONG_NS);
    assert_string_equal(calls, "c$");
}

static void double_it(struct work *, void *task)
{
    sem_wait(&may_go_on);
    *(int *)task *= 2;
}

static void double_again(void *userdata, void *task)
{
    const struct work_spec spec = {.run = double_it,
                                   .task = task,
                                   .task_size = sizeof(int),
                                   .on_end = double_again,
                                   .userdata = userdata};

    *(int *)userdata = *(int *)task;
    if (*(int *)task >= 8) {
        loop_exit(loop, 0);
        return;
    }
    assert_int_equal(work_start(&work, loop, &spec), 0);
    assert_int_equal(work_start(&work, loop, &spec), -EBUSY);
    *(int *)task = 100; /* the thread has a copy */
    sem_post(&may_go_on);
}

static void test_end_gets_the_task_and_may_start_again(void **)
{
    int first = 1, result = 0;

    double_again(&result, &first);
    run_loop(LONG_NS);
    assert_int_equal(result, 8);
}

static void cancel_at_report(void *, const void *report)
{
    work_cancel(&work);
    record_report(NULL, report);
}

static void test_callback_may_cancel(void **)
{
    struct work_spec spec = spelling("abc", 2);

    spec.on_report = cancel_at_report;
    start_and_await(spec);
    run_loop(SHORT_NS);
    assert_string_equal(calls, "a");
}

static void hang_and_report(struct work *w, void *task)
{
    spell(w, task);
    sem_wait(&may_go_on);
    spell(w, task);
}

static void test_cancelled_work_may_hang_and_outlive_the_loop(void **)
{
    struct work_spec spec = spelling("a", 0);

    spec.run = hang_and_report;
    start_and_await(spec);
    work_cancel(&work);
    assert_null(work);
    start_and_await(spelling("b", 0));
    run_loop(LONG_NS);
    assert_string_equal(calls, "b$");
    loop = loop_free(loop);
    sem_post(&may_go_on);
    sem_wait(&arrived);
}

static void test_finish_gives_up_on_work_that_hangs(void **)
{
    struct work_spec spec = spelling("a", 0);

    spec.run = hang_and_report;
    start_and_await(spec);
    assert_false(work_finish(&work, SHORT_NS));
    sem_post(&may_go_on);
    sem_wait(&arrived);
}

static void sleep_until_cancelled(struct work *w, void *)
{
    sem_wait(&may_go_on);
    while (work_sleep(w, THREAD_FOREVER))
        sem_post(&arrived);
}

static void test_wake_and_cancel_end_a_sleep(void **)
{
    assert_int_equal(work_start(&work, loop, &(struct work_spec){.run = sleep_until_cancelled}), 0);
    work_wake(work); /* before the sleep */
    sem_post(&may_go_on);
    sem_wait(&arrived);
    clocks_sleep(SHORT_NS);
    work_wake(work);
    sem_wait(&arrived);
    assert_true(work_finish(&work, LONG_NS));
    assert_int_equal(sem_trywait(&arrived), -1);
}

static void poll_until_cancelled(struct work *w, void *task)
{
    struct pollfd cancelled = {.fd = work_cancel_fd(w), .events = POLLIN};
    bool is_early = poll(&cancelled, 1, 0) != 0 || work_is_cancelled(w) || !work_sleep(w, NS_PER_MS);

    sem_post(&arrived);
    *(bool *)task = !is_early && poll(&cancelled, 1, -1) == 1 && work_is_cancelled(w);
}

static void test_cancel_ends_a_poll(void **)
{
    bool has_seen_it = false;

    start_and_await(
        (struct work_spec){.run = poll_until_cancelled, .task = &has_seen_it, .has_cancel_fd = true});
    assert_true(work_finish(&work, LONG_NS));
    assert_true(has_seen_it);
}

static void record_timer(void *)
{
    record('t');
}

static void test_lazy_work_does_not_wake_the_loop(void **)
{
    struct work_spec spec = spelling("a", 0);

    spec.is_lazy = true;
    start_and_await(spec);
    loop_set_timer(loop, 1, SHORT_NS, record_timer, NULL);
    run_loop(10 * SHORT_NS);
    assert_string_equal(calls, "ta");
}

static void flood(struct work *w, void *)
{
    while (!work_is_cancelled(w))
        work_report(w, "a");
}

static void take_slowly(void *, const void *)
{
    clocks_sleep(NS_PER_MS);
}

static void test_timers_fire_in_a_flood_of_reports(void **)
{
    const struct work_spec spec = {.run = flood, .on_report = take_slowly, .report_size = 1, .backlog = 100};

    assert_int_equal(work_start(&work, loop, &spec), 0);
    run_loop(SHORT_NS);
}

static void test_failed_start_leaves_nothing(void **)
{
    struct work_spec spec = spelling("a", 0);

    spec.stack_size = SIZE_MAX / 2;
    assert_true(work_start(&work, loop, &spec) < 0);
    assert_null(work);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_reports_come_in_order_and_each_is_a_callback),
        TEST(test_newest_report_is_never_lost),
        TEST(test_without_backlog_only_the_newest_counts),
        TEST(test_end_gets_the_task_and_may_start_again),
        TEST(test_callback_may_cancel),
        TEST(test_cancelled_work_may_hang_and_outlive_the_loop),
        TEST(test_finish_gives_up_on_work_that_hangs),
        TEST(test_wake_and_cancel_end_a_sleep),
        TEST(test_cancel_ends_a_poll),
        TEST(test_lazy_work_does_not_wake_the_loop),
        TEST(test_timers_fire_in_a_flood_of_reports),
        TEST(test_failed_start_leaves_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
