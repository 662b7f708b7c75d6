/*
 * The plan of a timer against a model of systemd, on three hosts: with reloads, planned moves, lost leaders,
 * and clocks that differ (R37.8, R37.9).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "controller/systemd/timer_gap.h"
#include "database/sql/timer.h"
#include "util/macro.h"

enum { STEP = 100, POLL = 500, JOB = 1000, TTL = 10000, PERIOD = 200000, DELAY = 120000, PERIODS = 200 };

#define BEGIN UINT64_C(1000000000)

struct host {
    uint64_t behind_ms; /* its clock */
    uint64_t trigger_ms, started_ms, refused_ms, next_calendar_ms, next_monotonic_ms;
    uint64_t own_trigger_ms; /* a stamp does not count for an interval */
    bool runs;
};

struct world {
    struct timer_schedule schedule;
    bool skews, loses_leaders, pauses;
    uint64_t real_ms, pause_ms;
    struct host hosts[3], *leader;
    struct timer_run kept;
    struct timer_step step;
    struct timer_row row;
    uint64_t epoch, cut_ms;
    uint64_t runs[4 * PERIODS];
    size_t run_count, unknown_count;
    bool is_named[PERIODS + 2];
};

static uint64_t below(uint64_t limit)
{
    return limit ? (uint64_t)random() % limit : 0;
}

static uint64_t each_period(const void *, uint64_t after_ms)
{
    return after_ms / PERIOD * PERIOD + PERIOD;
}

static uint64_t now_of(const struct world *w)
{
    return w->real_ms - w->leader->behind_ms;
}

/* ---- systemd ---- */

/* An interval timer also has OnBootSec=, whose time has passed. */
static void draw(struct world *w)
{
    const struct timer_settings *s = &w->schedule.settings;
    struct host *h = w->leader;
    uint64_t base_ms = max_u64(h->started_ms, h->own_trigger_ms);

    h->next_calendar_ms =
        w->schedule.next ? each_period(NULL, h->trigger_ms) + below(s->delay_ms) : TIMER_NEVER;
    h->next_monotonic_ms = !s->active_ms    ? TIMER_NEVER
                           : !h->trigger_ms ? 1
                                            : base_ms + s->active_ms + below(s->delay_ms);
    if (h->runs)
        h->next_calendar_ms = h->next_monotonic_ms = TIMER_NEVER;
}

static void start_job(struct world *w, bool is_blocked)
{
    struct host *h = w->leader;

    h->refused_ms = is_blocked ? now_of(w) : 0;
    if (!is_blocked) {
        assert_true(w->run_count < ARRAY_SIZE(w->runs));
        assert_true(w->row.epoch != w->epoch || now_of(w) + TIMER_TOLERANCE_MS >= w->row.next_ms);
        w->runs[w->run_count++] = w->real_ms;
        h->started_ms = now_of(w);
        h->runs = true;
    }
    draw(w);
}

static void run_systemd(struct world *w)
{
    struct host *h = w->leader;
    bool reloads = below(400) == 0, has_ended = h->runs && now_of(w) >= h->started_ms + JOB;

    h->runs = h->runs && !has_ended;
    if (reloads || has_ended)
        draw(w);
    w->step.blocks = w->step.blocks || (reloads && w->step.fears_reload);
    if (min_u64(h->next_calendar_ms, h->next_monotonic_ms) > now_of(w))
        return;
    h->trigger_ms = h->own_trigger_ms = now_of(w);
    start_job(w, w->step.blocks);
}

/* ---- the sidecar ---- */

static void run_keeper(struct world *w)
{
    const struct host *h = w->leader;
    const struct timer_facts facts = {w->schedule.settings,
                                      now_of(w),
                                      now_of(w),
                                      h->next_calendar_ms == TIMER_NEVER ? TIMER_NEVER
                                                                         : each_period(NULL, h->trigger_ms),
                                      h->next_calendar_ms,
                                      h->next_monotonic_ms,
                                      h->trigger_ms,
                                      h->started_ms,
                                      h->refused_ms,
                                      h->runs,
                                      .pause_ms = w->pause_ms,
                                      .random = below(UINT32_MAX)};

    if (w->step.blocks)
        w->kept.plan.blocked_ms = now_of(w);
    w->step = timer_plan_step(&w->kept.plan, &w->kept.covered_ms, &facts);
    assert_false(w->step.was_asked || w->step.is_idle);
    if (w->step.starts) {
        w->step.blocks = false;
        start_job(w, false);
        timer_plan_note_start(&w->kept.plan, &w->kept.covered_ms, now_of(w));
    }
    if (w->cut_ms != 0)
        return;
    w->row = (struct timer_row){
        .epoch = w->epoch,
        .started_ms = h->started_ms >= w->kept.plan.began_ms ? h->started_ms : w->kept.plan.started_ms,
        .covered_ms = w->kept.covered_ms,
        .next_ms = w->step.next_ms,
        .noted_ms = now_of(w)};
}

static void move(struct world *w)
{
    w->leader->runs = false;
    w->leader = &w->hosts[++w->epoch % ARRAY_SIZE(w->hosts)];
    const struct timer_claim claim = {w->epoch, now_of(w)};
    struct timer_run *run = &w->kept;

    *run = (struct timer_run){.covered_ms = w->row.covered_ms,
                              .quiet_ms = timer_quiet_since_ms(&w->row, &claim),
                              .led_until_ms = timer_led_until_ms(&w->row, &claim),
                              .plan = {.promise_ms = w->row.next_ms, .started_ms = w->row.started_ms}};
    timer_gap_close(run, now_of(w), &w->schedule);
    assert_int_equal(run->missed.first_ms, 0);
    w->unknown_count += run->unknown.first_ms != 0;
    for (uint64_t ms = run->unknown.first_ms; ms != 0 && ms <= run->unknown.last_ms; ms += PERIOD)
        w->is_named[(ms - BEGIN) / PERIOD] = true;
    run->plan.began_ms = run->plan.refused_ms = now_of(w);
    run->plan.trigger_ms = min_u64(run->covered_ms, now_of(w));
    w->step = (struct timer_step){.blocks = run->plan.started_ms != 0 || run->covered_ms > now_of(w)};
    w->leader->trigger_ms = w->schedule.next ? run->plan.trigger_ms : 0;
    w->leader->own_trigger_ms = w->cut_ms = w->pause_ms = 0;
    draw(w);
}

static void inject_faults(struct world *w)
{
    if (w->cut_ms != 0 && w->real_ms >= w->cut_ms + TTL) {
        move(w);
    } else if (w->cut_ms == 0 && w->loses_leaders && below(200) == 0) {
        w->cut_ms = w->real_ms;
    } else if (w->cut_ms == 0 && below(100) == 0) {
        w->row.stopped_ms = now_of(w);
        move(w);
    } else if (w->pauses && below(100) == 0) {
        w->pause_ms = now_of(w) + TTL;
    }
}

static void play(struct world *w, unsigned seed)
{
    srandom(seed);
    w->real_ms = BEGIN + PERIOD - TTL;
    for (size_t i = 0; i < ARRAY_SIZE(w->hosts); i++)
        w->hosts[i].behind_ms = w->skews ? i * 4000 : 0;
    w->leader = w->hosts;
    w->row = (struct timer_row){.covered_ms = BEGIN, .stopped_ms = BEGIN};
    move(w);
    for (; w->real_ms < BEGIN + (uint64_t)PERIODS * PERIOD; w->real_ms += STEP) {
        if (w->real_ms % POLL == 0) {
            run_keeper(w);
            inject_faults(w);
        }
        run_systemd(w);
    }
}

/* ---- the tests ---- */

static void check_calendar(struct world start, unsigned seed)
{
    unsigned counts[PERIODS + 1] = {};
    struct world *w = &start;

    w->schedule.next = each_period;
    play(w, seed);
    for (size_t i = 0; i < w->run_count; i++)
        counts[(w->runs[i] - BEGIN) / PERIOD]++;
    for (size_t period = 1; period < PERIODS; period++)
        assert_true(counts[period] == 1 || (counts[period] == 0 && w->is_named[period]));
    assert_true(w->loses_leaders ? w->unknown_count > 0 && w->unknown_count < PERIODS / 4
                                 : w->unknown_count == 0);
}

static void test_delayed_run_takes_place_once_or_is_named(void **)
{
    for (unsigned seed = 0; seed < 12; seed++)
        check_calendar(
            (struct world){{{.delay_ms = DELAY}}, .loses_leaders = seed % 2, .pauses = seed % 3 == 0}, seed);
}

static void test_clock_that_is_behind_repeats_no_run(void **)
{
    for (unsigned seed = 0; seed < 6; seed++)
        check_calendar((struct world){{{.accuracy_ms = 60000}}, .skews = true}, seed);
}

static void test_interval_counts_from_the_last_run_on_any_host(void **)
{
    for (unsigned seed = 0; seed < 12; seed++) {
        uint64_t delay_ms = seed % 4 < 2 ? 0 : DELAY;
        struct world w = {{{.delay_ms = delay_ms, .active_ms = PERIOD}}, .loses_leaders = seed % 2};
        size_t long_gaps = 0;

        play(&w, seed);
        for (size_t i = 1; i < w.run_count; i++) {
            assert_true(w.runs[i] - w.runs[i - 1] >= PERIOD);
            long_gaps += w.runs[i] - w.runs[i - 1] > PERIOD + delay_ms + POLL + POLL;
        }
        assert_true(w.run_count > PERIODS / 2 && long_gaps <= w.unknown_count);
        assert_true(w.loses_leaders || w.unknown_count == 0);
    }
}

static const struct timer_facts waiting = {.now_ms = 5000,
                                           .asked_ms = 5000,
                                           .calendar_ms = TIMER_NEVER,
                                           .next_calendar_ms = TIMER_NEVER,
                                           .next_monotonic_ms = TIMER_NEVER};

static void test_start_by_hand_is_repeated_only_if_we_have_refused_it(void **)
{
    for (uint64_t blocked_ms = 3000; blocked_ms <= 5000; blocked_ms += 2000) {
        struct timer_plan plan = {.blocked_ms = blocked_ms};
        struct timer_facts facts = waiting;
        uint64_t covered_ms = 0;

        facts.refused_ms = 4000;
        assert_int_equal(timer_plan_step(&plan, &covered_ms, &facts).was_asked, blocked_ms == 5000);
        assert_false(timer_plan_step(&plan, &covered_ms, &facts).was_asked);
    }
}

static void test_nothing_runs_before_a_late_row(void **)
{
    struct timer_plan plan = {.is_late = true, .is_owed = true};
    uint64_t covered_ms = 0;
    const struct timer_step step = timer_plan_step(&plan, &covered_ms, &waiting);

    assert_true(step.blocks && !step.starts);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_delayed_run_takes_place_once_or_is_named),
        cmocka_unit_test(test_clock_that_is_behind_repeats_no_run),
        cmocka_unit_test(test_interval_counts_from_the_last_run_on_any_host),
        cmocka_unit_test(test_start_by_hand_is_repeated_only_if_we_have_refused_it),
        cmocka_unit_test(test_nothing_runs_before_a_late_row),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
