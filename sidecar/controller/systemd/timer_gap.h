#pragma once
/*
 * What has become of a timer's runs since its last recorded one (R37.3, R37.4, R37.8, R37.9).
 *
 * systemd runs a persistent timer once for all times after its *stamp*. So the stamp alone decides whether a
 * run takes place, and it must never lie before a time that may have run.
 */
#include "controller/systemd/timer_run.h"

/* The calendar's first time after @after_ms, or TIMER_NEVER. 0: it is not known. */
typedef uint64_t (*timer_next_fn)(const void *calendar, uint64_t after_ms);

struct timer_schedule {
    struct timer_settings settings;
    timer_next_fn next; /* NULL: the timer has no calendar */
    const void *calendar;
    bool defers; /* DeferReactivation= */
};

/*
 * Turns the sidecar's order in @run into the start: fills in the gaps and the plan, and moves covered_ms to
 * the stamp. That stays in the future if our clock is behind. Pure.
 */
void timer_gap_close(struct timer_run *run, uint64_t now_ms, const struct timer_schedule *schedule);

/* The same for the unit @timer. Without an @order, all past times are skipped. Blocks. */
void timer_gap_plan_start(const struct unit_info *timer, const struct timer_run *order,
                          struct timer_run *ret);

struct timer_settings timer_gap_settings(const struct unit_info *timer);

/* A timer_next_fn for unit_info.timers_calendar. It asks systemd-analyze, and blocks. */
uint64_t timer_gap_ask_systemd(const void *calendar, uint64_t after_ms);
