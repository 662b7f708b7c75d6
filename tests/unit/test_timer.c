/* Which past times of a timer are missed, which are unknown, and which may still run (R37). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "controller/systemd/timer_gap.h"
#include "database/sql/timer.h"

static uint64_t each_100(const void *calendar, uint64_t after_ms)
{
    (void)calendar;
    return after_ms / 100 * 100 + 100;
}

static uint64_t unreadable(const void *calendar, uint64_t after_ms)
{
    (void)calendar;
    (void)after_ms;
    return 0;
}

static struct timer_run close_gap(uint64_t covered_ms, uint64_t quiet_ms, uint64_t now_ms, timer_next_fn next)
{
    struct timer_run run = {
        .covered_ms = covered_ms, .quiet_ms = quiet_ms, .persistent = true, .makes_up = true};

    timer_gap_close(&run, now_ms, &(struct timer_schedule){.next = next});
    return run;
}

/* systemd runs the job at its start if a time lies between the stamp and now. */
static void test_only_a_time_after_the_last_holder_is_made_up(void **state)
{
    (void)state;
    for (uint64_t covered = 100; covered < 500; covered += 25)
        for (uint64_t quiet = covered; quiet < 500; quiet += 25)
            for (uint64_t now = quiet; now < 500; now += 25) {
                const struct timer_run run = close_gap(covered, quiet, now, each_100);
                bool is_missed = quiet / 100 < now / 100, is_unknown = covered / 100 < quiet / 100;

                assert_int_equal(each_100(NULL, run.covered_ms) <= now, is_missed);
                assert_true(each_100(NULL, run.covered_ms) > quiet);
                assert_int_equal(run.missed.first_ms, is_missed ? each_100(NULL, quiet) : 0);
                assert_int_equal(run.unknown.first_ms, is_unknown ? each_100(NULL, covered) : 0);
            }
}

static void test_make_up_needs_the_option_and_a_persistent_timer(void **state)
{
    (void)state;
    for (int option = 0; option < 2; option++) {
        struct timer_run run = {
            .covered_ms = 110, .quiet_ms = 110, .persistent = !option, .makes_up = option};

        timer_gap_close(&run, 250, &(struct timer_schedule){.next = each_100});
        assert_int_equal(run.missed.first_ms, 200);
        assert_int_equal(run.covered_ms, 250);
    }
}

static void test_unreadable_calendar_repeats_nothing(void **state)
{
    const struct timer_run run = close_gap(110, 250, 260, unreadable);

    (void)state;
    assert_int_equal(run.covered_ms, 250);
    assert_int_not_equal(run.unknown.first_ms, 0);
    assert_true(run.is_uncomputed);
    assert_int_equal(run.missed.first_ms, 0);
}

static void test_run_that_is_put_off_stays_due(void **)
{
    const struct timer_schedule schedule = {{.delay_ms = 50}, each_100};
    const struct timer_run order = {.covered_ms = 110, .quiet_ms = 110, .led_until_ms = 240};

    for (uint64_t now_ms = 240; now_ms < 300; now_ms += 10) {
        struct timer_run run = order;

        timer_gap_close(&run, now_ms, &schedule);
        assert_int_equal(run.covered_ms, 110);
        assert_int_equal(run.missed.first_ms + run.unknown.first_ms, 0);
    }
    struct timer_run run = order;

    timer_gap_close(&run, 100060, &schedule); /* the lease was stopped for long */
    assert_int_equal(run.missed.first_ms, 200);
    assert_int_equal(run.covered_ms, 100010);
}

static void test_times_during_a_run_are_skipped_if_it_defers(void **)
{
    struct timer_run run = {
        .covered_ms = 100, .led_until_ms = 240, .plan = {.started_ms = 100, .ended_ms = 230}};

    timer_gap_close(&run, 250, &(struct timer_schedule){.next = each_100, .defers = true});
    assert_int_equal(run.covered_ms, 230);
}

static void test_calendar_is_that_of_systemd(void **state)
{
    const char *calendar = "OnCalendar *-*-* 03:00:00 UTC\nOnCalendar *-*-* 01:00:00 UTC";

    (void)state;
    assert_int_equal(timer_gap_ask_systemd(calendar, 1000), 3600 * 1000);
    assert_int_equal(timer_gap_ask_systemd(calendar, 3600 * UINT64_C(1000)), 3 * 3600 * 1000);
    assert_true(timer_gap_ask_systemd("OnCalendar 2001-01-01", 1500000000 * UINT64_C(1000)) == TIMER_NEVER);
    assert_int_equal(timer_gap_ask_systemd("OnCalendar nonsense", 1000), 0);
    for (const char *const *zone = (const char *[]){"GMT0", "ABC-3", "UTC0", NULL}; *zone; zone++) {
        setenv("TZ", *zone, 1);
        assert_int_equal(timer_gap_ask_systemd(calendar, 1000), 3600 * 1000);
    }
}

static uint64_t quiet_since(uint64_t row_epoch, uint64_t stopped_ms, uint64_t doubt_ms)
{
    return timer_quiet_since_ms(
        &(struct timer_row){.epoch = row_epoch, .covered_ms = 100, .stopped_ms = stopped_ms},
        &(struct timer_claim){.epoch = 8, .vacant_ms = 500, .doubt_ms = doubt_ms});
}

static void test_only_the_last_stop_proves_more_than_the_deadline(void **state)
{
    (void)state;
    assert_int_equal(quiet_since(7, 150, 0), 100);
    assert_int_equal(quiet_since(7, 150, 120), 100);
    assert_int_equal(quiet_since(7, 0, 0), 500);     /* its leader was lost */
    assert_int_equal(quiet_since(6, 150, 0), 500);   /* another leader has left no row */
    assert_int_equal(quiet_since(7, 150, 200), 500); /* the commits of another one may be lost */
}

static uint64_t quiet_with_promise(uint64_t row_epoch, uint64_t next_ms, uint64_t doubt_ms)
{
    return timer_quiet_since_ms(
        &(struct timer_row){.epoch = row_epoch, .covered_ms = 100, .noted_ms = 150, .next_ms = next_ms},
        &(struct timer_claim){.epoch = 8, .vacant_ms = 500, .doubt_ms = doubt_ms});
}

static void test_only_the_last_promise_beyond_the_deadline_counts(void **)
{
    assert_int_equal(quiet_with_promise(7, 5000, 120), 100);
    assert_int_equal(quiet_with_promise(7, 550, 0), 500); /* a trigger may come a little sooner */
    assert_int_equal(quiet_with_promise(6, 5000, 0), 500);
    assert_int_equal(quiet_with_promise(7, 5000, 200), 500);
}

static void test_promise_does_not_outlast_a_long_ttl(void **)
{
    const struct timer_row row = {.epoch = 7, .covered_ms = 100, .noted_ms = 150, .next_ms = 5000};
    struct timer_claim claim = {.epoch = 8, .vacant_ms = 500, .ttl_ms = 20000};

    assert_int_equal(timer_quiet_since_ms(&row, &claim), 100);
    claim.ttl_ms = 60000;
    assert_int_equal(timer_quiet_since_ms(&row, &claim), 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_time_after_the_last_holder_is_made_up),
        cmocka_unit_test(test_make_up_needs_the_option_and_a_persistent_timer),
        cmocka_unit_test(test_unreadable_calendar_repeats_nothing),
        cmocka_unit_test(test_run_that_is_put_off_stays_due),
        cmocka_unit_test(test_times_during_a_run_are_skipped_if_it_defers),
        cmocka_unit_test(test_only_the_last_promise_beyond_the_deadline_counts),
        cmocka_unit_test(test_promise_does_not_outlast_a_long_ttl),
        cmocka_unit_test(test_calendar_is_that_of_systemd),
        cmocka_unit_test(test_only_the_last_stop_proves_more_than_the_deadline),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
