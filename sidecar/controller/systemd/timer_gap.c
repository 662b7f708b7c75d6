#include "controller/systemd/timer_gap.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/subprocess.h"

#define ANALYZE_TIMEOUT_MS 2000
#define SPEC_SIZE          512
#define MOVE_MAX_MS        60000 /* after a longer time without a leader, a run that was put off is missed */

/* ---------------------------------------------------------------- the decision */

/* The calendar's times after @after_ms, up to @until_ms. */
static struct timer_span find_span(struct timer_run *run, uint64_t after_ms, uint64_t until_ms,
                                   const struct timer_schedule *s)
{
    uint64_t first_ms = after_ms < until_ms ? s->next(s->calendar, after_ms) : TIMER_NEVER;
    uint64_t second_ms = first_ms == 0 || first_ms > until_ms ? first_ms : s->next(s->calendar, first_ms);

    run->is_uncomputed = run->is_uncomputed || second_ms == 0;
    if (second_ms == 0 || first_ms > until_ms)
        return (struct timer_span){};
    return (struct timer_span){first_ms, second_ms > until_ms ? first_ms : until_ms};
}

/*
 * A time is not missed while systemd may still put its run off, or if the last leader had put it off, and we
 * follow at once or before its promise.
 */
static void close_calendar(struct timer_run *run, uint64_t now_ms, const struct timer_schedule *s)
{
    uint64_t covered_ms = min_u64(run->covered_ms, now_ms);
    uint64_t quiet_ms = min_u64(max_u64(run->quiet_ms, covered_ms), now_ms);
    uint64_t open_ms = max_u64(quiet_ms, sub_u64(now_ms, s->settings.delay_ms + s->settings.accuracy_ms));
    uint64_t first_ms = s->next(s->calendar, max_u64(quiet_ms, run->covered_ms));
    bool was_put_off = first_ms != 0 && first_ms <= run->led_until_ms &&
                       now_ms <= max_u64(run->led_until_ms + MOVE_MAX_MS, run->plan.promise_ms);

    run->unknown = find_span(run, covered_ms, quiet_ms, s);
    run->missed = find_span(run, was_put_off ? run->led_until_ms : quiet_ms, open_ms, s);
    if (run->is_uncomputed) {
        run->unknown = (struct timer_span){covered_ms, now_ms};
        run->missed = (struct timer_span){};
    }
    run->makes_up = (run->makes_up && run->persistent) || was_put_off;
    if (!run->makes_up && (run->missed.first_ms != 0 || run->is_uncomputed)) {
        run->covered_ms = max_u64(run->covered_ms, open_ms);
        first_ms = s->next(s->calendar, run->covered_ms);
    } else if (run->unknown.first_ms != 0) {
        run->covered_ms = max_u64(run->covered_ms, quiet_ms);
    }
    run->plan.wanted_ms = first_ms ?: now_ms;
}

/* A run that may have begun starts the next interval, as late as it can have begun. */
static void close_interval(struct timer_run *run, uint64_t now_ms, const struct timer_settings *s)
{
    struct timer_plan *p = &run->plan;
    uint64_t quiet_ms = min_u64(run->quiet_ms, now_ms);

    if (p->started_ms > now_ms + TIMER_SKEW_MAX_MS)
        p->started_ms = p->ended_ms = now_ms;
    uint64_t end_ms = timer_plan_interval_end(p, s);

    if (end_ms == TIMER_NEVER) {
        p->started_ms = p->ended_ms = 0;
    } else if (quiet_ms > run->covered_ms && end_ms <= quiet_ms) {
        run->unknown = (struct timer_span){end_ms, quiet_ms};
        p->started_ms = p->ended_ms = quiet_ms;
    } else {
        p->interval_ms = p->promise_ms; /* the same delay, if it fits */
    }
}

void timer_gap_close(struct timer_run *run, uint64_t now_ms, const struct timer_schedule *s)
{
    if (run->is_estimate) /* systemd may have put off a run that was due by then */
        run->covered_ms = sub_u64(run->covered_ms, s->settings.accuracy_ms + s->settings.delay_ms);
    if (run->covered_ms > now_ms + TIMER_SKEW_MAX_MS)
        run->covered_ms = now_ms;
    if (s->defers && run->plan.ended_ms <= now_ms + TIMER_SKEW_MAX_MS)
        run->covered_ms = max_u64(run->covered_ms, run->plan.ended_ms);
    close_interval(run, now_ms, &s->settings);
    const struct timer_span interval = run->unknown;

    run->plan.wanted_ms = TIMER_NEVER;
    if (s->next)
        close_calendar(run, now_ms, s);
    if (run->unknown.first_ms == 0)
        run->unknown = interval;
    run->plan.promise_ms = 0;
}

struct timer_settings timer_gap_settings(const struct unit_info *timer)
{
    return (struct timer_settings){timer->randomized_delay_us / 1000, timer->accuracy_us / 1000,
                                   timer->on_unit_active_us / 1000, timer->on_unit_inactive_us / 1000};
}

void timer_gap_plan_start(const struct unit_info *timer, const struct timer_run *order, struct timer_run *ret)
{
    const struct timer_schedule schedule = {timer_gap_settings(timer),
                                            timer->timers_calendar[0] ? timer_gap_ask_systemd : NULL,
                                            timer->timers_calendar, timer->defer_reactivation};
    uint64_t now_ms = clocks_wall_ms();

    *ret = order ? *order : (struct timer_run){.covered_ms = now_ms};
    snprintf(ret->name, sizeof ret->name, "%s", timer->id);
    snprintf(ret->job, sizeof ret->job, "%s", timer->triggers);
    ret->persistent = timer_is_persistent(timer);
    timer_gap_close(ret, now_ms, &schedule);
}

/* ---------------------------------------------------------------- the calendar */

/* It prints the time in this host's zone, and then in UTC unless the zone is UTC by any name. */
static uint64_t parse_next(const char *output)
{
    const char *line = strstr(output, "(in UTC): ") ?: strstr(output, "Next elapse: ");
    const char *time = line ? strchr(line, ':') + 2 : "";
    struct tm tm = {};

    if (starts_with(time, "never"))
        return TIMER_NEVER;
    return strptime(time, "%a %Y-%m-%d %H:%M:%S", &tm) ? (uint64_t)timegm(&tm) * 1000 : 0;
}

uint64_t timer_gap_ask_systemd(const void *calendar, uint64_t after_ms)
{
    const char *base = FORMAT(64, "--base-time=@%" PRIu64 ".%03" PRIu64, after_ms / 1000, after_ms % 1000);
    uint64_t first_ms = TIMER_NEVER;
    char output[2 * SPEC_SIZE + 512];

    /* Each line is "OnCalendar EXPRESSION". */
    for (const char *line = calendar; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        const char *spec = line + strcspn(line, " \n");
        const char *const argv[] = {"systemd-analyze", "calendar", base,
                                    FORMAT(SPEC_SIZE, "%.*s", (int)strcspn(spec + 1, "\n"), spec + 1), NULL};

        if (*spec != ' ' ||
            subprocess_run(argv, SUBPROCESS_STDOUT(output, sizeof output, ANALYZE_TIMEOUT_MS)) != 0)
            return 0;
        first_ms = min_u64(first_ms, parse_next(output));
    }
    return first_ms;
}
