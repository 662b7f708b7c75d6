/* The page: what each state allows, who wins when both sides want to change it, and what a sidecar that was
 * killed in the middle of a write leaves behind. Threads and processes are real. */
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "controller/guardian/page.h"
#include "controller/proc/pidref.h"

#define MS UINT64_C(1000000)
#define S  UINT64_C(1000000000)
#define K  (2 * S)
#define M  S

static struct page *page;
static int page_fd;
static struct clocks sidecar_clock;

static int set_up(void **state)
{
    const struct page_config config = {.kill_budget_ns = K, .margin_ns = M, .lease = "cmon"};

    (void)state;
    clocks_init(&sidecar_clock);
    sidecar_clock.fast_ns += 30000000 * S; /* far from what a guardian's own clock would begin with */
    return page_create(&config, &page, &page_fd);
}

static int tear_down(void **state)
{
    (void)state;
    page = page_unmap(page);
    close(page_fd);
    return 0;
}

static uint64_t deadline_in(uint64_t ns)
{
    clocks_sample(&sidecar_clock);
    return sidecar_clock.fast_ns + ns;
}

static struct page_view read_page(void)
{
    struct page_clock fresh = {};

    return page_read(page, &fresh);
}

static void test_states_follow_arm_fence_and_stop(void **state)
{
    struct page_view view = read_page();
    uint64_t epoch = 99;

    (void)state;
    assert_int_equal(view.state, PAGE_STATE_DISARMED);
    assert_true(view.until_fence_ns == UINT64_MAX);
    assert_int_equal(page_extend(page, deadline_in(20 * S), &sidecar_clock), PAGE_DISARMED);
    assert_int_equal(page_arm(page, 7, deadline_in(20 * S), &sidecar_clock), PAGE_OK);
    view = read_page();
    assert_int_equal(view.state, PAGE_STATE_ARMED);
    assert_true(view.until_fence_ns <= 20 * S - K - M && view.until_fence_ns > 16 * S);
    assert_int_equal(page_extend(page, deadline_in(30 * S), &sidecar_clock), PAGE_OK);
    assert_true(read_page().until_fence_ns > 26 * S);
    assert_int_equal(page_extend(page, deadline_in(10 * S), &sidecar_clock),
                     PAGE_OK); /* a deadline can come nearer */
    assert_true(read_page().until_fence_ns <= 10 * S - K - M);
    assert_false(page_is_fencing(page));

    view = read_page();
    assert_true(page_begin_fence(page, &view));
    assert_int_equal(view.state, PAGE_STATE_FENCING);
    assert_true(page_is_fencing(page));
    assert_int_equal(page_extend(page, deadline_in(20 * S), &sidecar_clock), PAGE_FENCING);
    assert_int_equal(page_disarm(page), PAGE_FENCING);
    assert_false(page_is_stopped(page, &epoch));
    assert_true(page_set_stopped(page, &view));
    assert_int_equal(read_page().state, PAGE_STATE_STOPPED);
    assert_true(page_is_stopped(page, &epoch));
    assert_int_equal(epoch, 7);
    assert_int_equal(page_extend(page, deadline_in(20 * S), &sidecar_clock), PAGE_FENCING);
    assert_int_equal(page_disarm(page), PAGE_OK);
    assert_int_equal(read_page().state, PAGE_STATE_DISARMED);
    assert_false(page_is_stopped(page, &epoch));
}

/* The page rounds a deadline to its own unit. The result is never later than the given deadline. */
static void test_deadline_is_rounded_down(void **state)
{
    (void)state;
    for (uint64_t offset_ns = 0; offset_ns < 2000; offset_ns += 333) {
        uint64_t deadline = deadline_in(20 * S) + offset_ns;

        assert_int_equal(page_arm(page, 1, deadline, &sidecar_clock), PAGE_OK);
        assert_true(read_page().until_fence_ns <= deadline - sidecar_clock.fast_ns - K - M);
    }
    assert_int_equal(page_arm(page, 1, 0, &sidecar_clock), PAGE_OK); /* past, not disarmed */
    assert_int_equal(read_page().state, PAGE_STATE_ARMED);
    assert_int_equal(read_page().until_fence_ns, 0);
}

static void test_fence_is_due_without_anchor(void **state)
{
    (void)state;
    page_arm(page, 1, deadline_in(20 * S), &sidecar_clock);
    atomic_store(&page->anchor_seq, 0);
    assert_int_equal(read_page().until_fence_ns, 0);
    assert_false(page_request_start(page, getpid(), 1));
}

/* "Stopped" applies to the last arm or order before the fence began, never to a later one. */
static void test_stopped_applies_to_one_generation(void **state)
{
    struct page_view view;
    uint64_t epoch = 0;

    (void)state;
    page_arm(page, 7, deadline_in(20 * S), &sidecar_clock);
    view = read_page();
    assert_true(page_begin_fence(page, &view));
    page_order_fence(page, 8); /* the sidecar awaits 8 from now on */
    assert_false(page_set_stopped(page, &view));
    assert_false(page_is_stopped(page, &epoch));
    view = read_page();
    assert_int_equal(view.state, PAGE_STATE_FENCING);
    assert_int_equal(page_arm(page, 9, deadline_in(20 * S), &sidecar_clock), PAGE_FENCING);
    assert_false(page_set_stopped(page, &view));
    view = read_page();
    assert_true(page_set_stopped(page, &view));
    assert_true(page_is_stopped(page, &epoch));
    assert_int_equal(epoch, 9);
    page_order_fence(page, 9); /* the same epoch again, before it was cleared */
    assert_int_equal(read_page().state, PAGE_STATE_FENCING);
    assert_false(page_is_stopped(page, &epoch));
    view = read_page();
    assert_true(page_set_stopped(page, &view));
    assert_int_equal(page_arm(page, 10, deadline_in(20 * S), &sidecar_clock), PAGE_FENCING);
    assert_int_equal(read_page().state, PAGE_STATE_FENCING);
}

static void test_extended_page_is_not_fenced(void **state)
{
    struct page_view view;

    (void)state;
    page_arm(page, 7, deadline_in(K + M), &sidecar_clock);
    view = read_page();
    assert_int_equal(view.until_fence_ns, 0);
    page_extend(page, deadline_in(20 * S), &sidecar_clock); /* just in time */
    assert_false(page_begin_fence(page, &view));
    assert_false(page_is_fencing(page));
}

static void test_only_armed_epoch_may_start(void **state)
{
    struct page_view view;

    (void)state;
    assert_false(page_request_start(page, getpid(), 7));
    assert_true(atomic_load(&page->supervisors[0]) ==
                pidref_from_pid(getpid())); /* it registers before it reads */
    assert_false(page_request_start(page, getpid(), 7));
    assert_true(atomic_load(&page->supervisors[1]) ==
                pidref_from_pid(getpid())); /* each part beside those before it */
    assert_true(atomic_load(&page->supervisors[2]) == 0);
    page_clear_supervisors(page);
    assert_true(atomic_load(&page->supervisors[0]) == 0 && atomic_load(&page->supervisors[1]) == 0);
    page_arm(page, 7, deadline_in(20 * S), &sidecar_clock);
    assert_true(page_request_start(page, getpid(), 7));
    assert_false(page_request_start(page, getpid(), 6));
    page_extend(page, deadline_in(K + M), &sidecar_clock);
    assert_false(page_request_start(page, getpid(), 7));
    page_extend(page, deadline_in(20 * S), &sidecar_clock);
    view = read_page();
    page_begin_fence(page, &view);
    assert_false(page_request_start(page, getpid(), 7));
    page_set_stopped(page, &view);
    assert_false(page_request_start(page, getpid(), 7));
}

static void test_foreign_file_is_not_mapped(void **state)
{
    struct page *other;
    int fd = memfd_create("test", MFD_CLOEXEC);

    (void)state;
    assert_int_equal(page_map(fd, &other), -EBADMSG);
    assert_int_equal(ftruncate(fd, sizeof(struct page)), 0);
    assert_int_equal(page_map(fd, &other), -EBADMSG);
    close(fd);
    assert_int_equal(page_map(-1, &other), -EBADF);
    assert_int_equal(page_map(page_fd, &other), 0);
    assert_string_equal(other->config.lease, "cmon");
    assert_null(page_unmap(other));
    assert_null(page_unmap(NULL));
}

/* Killed between any two stores, the sidecar leaves one complete anchor. */
static void test_anchor_is_consistent_after_writer_is_killed(void **state)
{
    unsigned random = 1;

    (void)state;
    for (unsigned i = 0; i < 150; i++) {
        uint64_t before = atomic_load(&page->anchor_seq);

        page_arm(page, i, UINT64_MAX / 2, &(struct clocks){.fast_ns = 5 * S, .boot_ns = 2 * S, .raw_ns = S});
        pid_t pid = fork();

        if (pid == 0) {
            for (uint64_t t = 1;; t++)
                page_extend(page, UINT64_MAX / 2,
                            &(struct clocks){.fast_ns = 5 * S + t, .boot_ns = 2 * S + t, .raw_ns = S + t});
        }
        while (atomic_load(&page->anchor_seq) < before + 50)
            sched_yield();
        random = random * 1103515245 + 12345;
        for (volatile unsigned spin = random % 4096; spin > 0; spin--)
            ;
        kill(pid, SIGKILL);
        assert_int_equal(waitpid(pid, NULL, 0), pid);

        struct page_clock clock = {};
        struct page_view view = page_read(page, &clock);

        assert_true(clock.anchor_seq != 0);
        assert_int_equal(view.state, PAGE_STATE_ARMED);
        assert_true(view.until_fence_ns > 0);
        /* The three readings belong together: what was added since is in all of them. */
        uint64_t t = atomic_load(&page->anchors[clock.anchor_seq % 2].fast_ns) - 5 * S;

        assert_true(atomic_load(&page->anchors[clock.anchor_seq % 2].boot_ns) == 2 * S + t);
        assert_true(atomic_load(&page->anchors[clock.anchor_seq % 2].raw_ns) == S + t);
        assert_true(page_request_start(page, getpid(), i));
        page_clear_supervisors(page);
    }
}

static uint64_t now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * S + (uint64_t)t.tv_nsec;
}

static atomic_bool stop_threads, fence_begun;
static atomic_ulong fences;

static void *fence_on_order_thread(void *userdata)
{
    struct page_clock clock = {};

    (void)userdata;
    while (!atomic_load(&stop_threads)) {
        struct page_view view = page_read(page, &clock);

        if (view.state == PAGE_STATE_FENCING && page_set_stopped(page, &view))
            atomic_fetch_add(&fences, 1);
    }
    return NULL;
}

/*
 * The sidecar orders a fence, waits for "stopped", disarms, and arms. The guardian fences exactly once per
 * order.
 */
static void test_each_order_causes_one_fence(void **state)
{
    uint64_t end = now_ns() + S;
    unsigned long orders = 0;
    pthread_t thread;

    (void)state;
    atomic_store(&stop_threads, false);
    atomic_store(&fences, 0);
    assert_int_equal(pthread_create(&thread, NULL, fence_on_order_thread, NULL), 0);
    do { /* once at least, also on a machine that is busy with other things */
        uint64_t epoch = 0;

        page_order_fence(page, ++orders);
        while (!page_is_stopped(page, &epoch))
            sched_yield();
        assert_true(epoch == orders);
        assert_int_equal(page_disarm(page), PAGE_OK);
        assert_int_equal(page_arm(page, orders, deadline_in(20 * S), &sidecar_clock), PAGE_OK);
        assert_int_equal(page_extend(page, deadline_in(20 * S), &sidecar_clock), PAGE_OK);
        assert_int_equal(page_disarm(page), PAGE_OK);
    } while (now_ns() < end);
    atomic_store(&stop_threads, true);
    pthread_join(thread, NULL);
    assert_true(atomic_load(&fences) == orders);
}

static void *begin_fence_thread(void *userdata)
{
    struct page_clock clock = {};

    (void)userdata;
    while (!atomic_load(&stop_threads)) {
        struct page_view view = page_read(page, &clock);

        if (view.state == PAGE_STATE_ARMED && page_begin_fence(page, &view)) {
            atomic_store(&fence_begun, true);
            while (atomic_load(&fence_begun) && !atomic_load(&stop_threads))
                sched_yield();
            page_set_stopped(page, &view);
        }
    }
    return NULL;
}

/* Sidecar and guardian race for the atomic word. A granted extension always came before the fence. */
static void test_extension_fails_once_fence_has_begun(void **state)
{
    uint64_t end = now_ns() + S, epoch;
    unsigned long rounds = 0;
    pthread_t thread;

    (void)state;
    atomic_store(&stop_threads, false);
    atomic_store(&fence_begun, false);
    assert_int_equal(pthread_create(&thread, NULL, begin_fence_thread, NULL), 0);
    do {
        bool fencing = false;

        page_arm(page, rounds, deadline_in(20 * S), &sidecar_clock);
        while (!fencing) {
            bool had_begun = atomic_load(&fence_begun);

            fencing = page_extend(page, sidecar_clock.fast_ns + 20 * S, &sidecar_clock) == PAGE_FENCING;
            assert_true(fencing || !had_begun);
        }
        while (!atomic_load(&fence_begun))
            sched_yield();
        atomic_store(&fence_begun, false);
        while (!page_is_stopped(page, &epoch))
            sched_yield();
        assert_true(epoch == rounds);
        assert_int_equal(page_disarm(page), PAGE_OK);
        rounds++;
    } while (now_ns() < end);
    atomic_store(&stop_threads, true);
    pthread_join(thread, NULL);
}

/* A watchdog report from before an epoch was armed does not apply to that epoch. */
static void test_watchdog_state_applies_to_one_generation(void **state)
{
    struct page_view view = read_page();
    bool current;

    (void)state;
    page_set_watchdog(page, &view, 2);
    assert_int_equal(page_get_watchdog(page, &current), 2);
    assert_true(current);
    page_arm(page, 7, deadline_in(20 * S), &sidecar_clock);
    assert_int_equal(page_get_watchdog(page, &current), 2);
    assert_false(current);
    view = read_page();
    page_set_watchdog(page, &view, 3);
    page_extend(page, deadline_in(30 * S), &sidecar_clock);
    assert_int_equal(page_get_watchdog(page, &current), 3);
    assert_true(current);
}

/* A fence keeps the deadline. The host need not be reset before then. */
static void test_fence_keeps_deadline(void **state)
{
    (void)state;
    assert_true(read_page().left_ns == 0);
    page_arm(page, 7, deadline_in(20 * S), &sidecar_clock);
    assert_true(read_page().left_ns > 19 * S && read_page().left_ns <= 20 * S);
    page_order_fence(page, 7);
    assert_true(read_page().left_ns > 18 * S && read_page().left_ns <= 20 * S);
    assert_int_equal(page_extend(page, deadline_in(40 * S), &sidecar_clock), PAGE_FENCING);
    assert_true(read_page().left_ns <= 20 * S);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_states_follow_arm_fence_and_stop),
        TEST(test_watchdog_state_applies_to_one_generation),
        TEST(test_fence_keeps_deadline),
        TEST(test_deadline_is_rounded_down),
        TEST(test_fence_is_due_without_anchor),
        TEST(test_stopped_applies_to_one_generation),
        TEST(test_extended_page_is_not_fenced),
        TEST(test_only_armed_epoch_may_start),
        TEST(test_foreign_file_is_not_mapped),
        TEST(test_anchor_is_consistent_after_writer_is_killed),
        TEST(test_each_order_causes_one_fence),
        TEST(test_extension_fails_once_fence_has_begun),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
