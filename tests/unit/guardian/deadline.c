/* Tests when the guardian fences, and when it must not. */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/hook/hook.h"
#include "controller/proc/pidref.h"
#include "util/clocks.h"
#include "fixture.h"

static void test_fence_begins_at_deadline(void **state)
{
    uint64_t started, epoch;

    (void)state;
    prepare_guardian();
    start_guardian();
    started = clocks_boot_ns();
    arm(7, 400 * MS);
    wait_until("a fence", is_fencing);
    assert_true(clocks_boot_ns() - started >= 395 * MS); /* not before it is due */
    wait_until("stopped", is_stopped);
    assert_true(clocks_boot_ns() - started < 400 * MS + config.kill_budget_ns + config.margin_ns);
    page_is_stopped(page, &epoch);
    assert_int_equal(epoch, 7);
    assert_false(exists("runs"));
    assert_string_equal(file_text("log"), "fence epoch=7 reason=deadline\n");
    assert_int_equal(page_disarm(page), PAGE_OK);
    assert_true(guardian_runs()); /* it goes on watching */
}

/* An earlier deadline wakes the guardian. While the deadline keeps moving later, no fence begins. */
static void test_extended_deadline_delays_fence(void **state)
{
    (void)state;
    prepare_guardian();
    start_guardian();
    for (unsigned i = 0; i < 20; i++) {
        arm(7, 600 * MS);
        poll(NULL, 0, 50);
    }
    assert_string_equal(file_text("log"), "");
    arm(7, 3600 * S);
    poll(NULL, 0, 200);
    assert_false(page_is_fencing(page));
    arm(7, 0);
    wait_until("stopped", is_stopped);
}

static void test_ordered_fence_runs_while_disarmed(void **state)
{
    uint64_t epoch;

    (void)state;
    prepare_guardian();
    start_guardian();
    page_order_fence(page, 5);
    guardian_process_wake(&guardian_process);
    wait_until("stopped", is_stopped);
    assert_true(page_is_stopped(page, &epoch) && epoch == 5);
    assert_string_equal(file_text("log"), "fence epoch=5 reason=ordered\n");
}

/*
 * The sidecar arms epoch 8 while 7 is being fenced. The guardian must report "stopped" for 8, or this host
 * never starts a controller again.
 */
static void test_stop_is_reported_for_newest_epoch(void **state)
{
    uint64_t epoch;

    (void)state;
    write_hook("fence", "true"); /* the first fences stop nothing */
    prepare_guardian();
    start_guardian();
    arm(7, 0);
    wait_until("a fence", fence_tried);
    arm(8, 3600 * S);
    assert_int_equal(unlink(in_dir("runs")), 0);
    wait_until("stopped", is_stopped);
    assert_true(page_is_stopped(page, &epoch) && epoch == 8);
    assert_non_null(strstr(file_text("log"), "fence epoch=7 reason=deadline\n"));
    assert_non_null(strstr(file_text("log"), "fence epoch=8 reason=ordered\n"));
}

static bool has_two_fence_attempts(void)
{
    const char *second = strchr(file_text("times"), '\n');

    return second && strchr(second + 1, '\n');
}

/* Both hang. Fence and check together must be over within K: the deadline comes only M later. */
static void test_fence_and_check_fit_in_kill_budget(void **state)
{
    double first, second;
    long fence_ms, check_ms;

    (void)state;
    write_hook("fence", "echo $GALERA_LEASE_BUDGET_MS >>$D/fence-ms; cut -d' ' -f1 /proc/uptime >>$D/times; "
                        "exec sleep 5");
    write_hook("check", "echo $GALERA_LEASE_BUDGET_MS >>$D/check-ms; exec sleep 5");
    prepare_guardian();
    start_guardian();
    arm(7, 0);
    wait_until("a second attempt", has_two_fence_attempts);
    assert_int_equal(sscanf(file_text("times"), "%lf %lf", &first, &second), 2);
    /* K, the pause of 0.2 s, and room for starting processes; less than M. */
    assert_true(second - first < 1.0 + 0.2 + 0.45);
    fence_ms = atol(file_text("fence-ms"));
    check_ms = atol(file_text("check-ms"));
    assert_true(fence_ms >= 400 && check_ms >= 100 && fence_ms + check_ms <= 1000);
    /* After the deadline each hook gets more than its budget. Else a slow host would never finish. */
    fence_ms = atol(strchr(file_text("fence-ms"), '\n') + 1);
    assert_int_equal(fence_ms, 2000);
}

/* A new guardian takes over from one that was killed during a fence, or before it reported the result. */
static void test_new_guardian_continues_fence(void **state)
{
    uint64_t count;

    (void)state;
    write_hook("fence", "[ -e $D/may ] && rm -f $D/runs; true");
    prepare_guardian();
    start_guardian();
    arm(7, 0);
    wait_until("a fence", fence_tried);
    kill(guardian_process.pid, SIGKILL);
    guardian_process_reap(&guardian_process);
    touch("may");
    start_guardian();
    wait_until("stopped", is_stopped);
    kill(guardian_process.pid, SIGKILL);
    guardian_process_reap(&guardian_process);
    assert_true(read(guardian_process.notify_fd, &count, sizeof count) < 0 || count > 0);
    start_guardian();
    struct pollfd event = {.fd = guardian_process.notify_fd, .events = POLLIN};

    assert_int_equal(poll(&event, 1, 5000), 1);
    assert_true(is_stopped());
}

int deadline_tests(void)
{
    const struct CMUnitTest tests[] = {
        FIXTURE_TEST(test_fence_begins_at_deadline),
        FIXTURE_TEST(test_extended_deadline_delays_fence),
        FIXTURE_TEST(test_ordered_fence_runs_while_disarmed),
        FIXTURE_TEST(test_stop_is_reported_for_newest_epoch),
        FIXTURE_TEST(test_fence_and_check_fit_in_kill_budget),
        FIXTURE_TEST(test_new_guardian_continues_fence),
    };

    return cmocka_run_group_tests_name("deadline", tests, NULL, NULL);
}
