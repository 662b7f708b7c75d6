#pragma once
/*
 * The times of a timer's calendar that have passed since its last recorded run (R37.3, R37.4).
 *
 * systemd runs a persistent timer once for all times after its *stamp*. So the stamp alone decides whether a
 * run is made up, and it must never lie before a time that may have run.
 */
#include "controller/systemd/timer_run.h"

#define TIMER_NEVER UINT64_MAX

/* The calendar's first time after @after_ms, or TIMER_NEVER. 0: it is not known. */
typedef uint64_t (*timer_next_fn)(const void *calendar, uint64_t after_ms);

/* Fills in run->unknown and run->missed, and moves run->covered_ms to the stamp. Pure. */
void timer_gap_close(struct timer_run *run, uint64_t now_ms, timer_next_fn next, const void *calendar);

/* A timer_next_fn for unit_info.timers_calendar. It asks systemd-analyze, and blocks. */
uint64_t timer_gap_ask_systemd(const void *calendar, uint64_t after_ms);
