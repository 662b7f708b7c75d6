#pragma once
/*
 * What this host knows about the runs of a timer (R37). The sidecar and the hooks pass it to each other in
 * files of run_dir, which count only for the epoch that they name. Times are wall times in ms; 0: none.
 */
#include "controller/systemd/timer_plan.h"
#include "controller/systemd/unit_set.h"

/* The times of a calendar from first_ms, which is one of them, until last_ms. Equal: there is only one. */
struct timer_span {
    uint64_t first_ms, last_ms;
};

/* One run of a job (R40). */
struct timer_result {
    uint64_t number; /* its start, in ms of CLOCK_MONOTONIC; 0: there is no run */
    uint64_t started_ms, duration_ms;
    bool has_ended, has_failed, has_status;
    uint64_t status;                /* 128 plus the number of a signal */
    char cause[MANAGER_STATE_SIZE]; /* systemd's Result=, unless the status says the same */
};

struct timer_run {
    char name[UNIT_NAME_SIZE], job[UNIT_NAME_SIZE];
    uint64_t covered_ms; /* systemd starts no run for a time up to this one */
    bool persistent;     /* the user's own unit says Persistent=true */

    /* Before a start. */
    uint64_t quiet_ms;     /* no host has started a run after this time */
    uint64_t led_until_ms; /* the end of the last leadership */
    bool is_estimate;      /* there is no record: covered_ms only says when the last leader was alive */
    bool makes_up;         /* missed runs are to be made up */
    bool is_kept;          /* the sidecar will run a keeper (timer_keeper.h), so the job may be blocked */
    struct timer_span unknown, missed;
    bool is_uncomputed; /* nothing says whether `unknown` has a time of the calendar */

    struct timer_plan plan;
    struct timer_result result;

    /* From the keeper; not in the files. */
    uint64_t next_ms; /* no run begins sooner; 0: not known */
    bool is_idle;     /* it should repeat, and has no next run */

    /* The job's last run on this host. */
    uint64_t started_ms, ended_ms;
    bool running, killed;
    bool skipped; /* the timer has triggered since, and its job has not run */
};

struct timer_runs {
    size_t count;
    struct timer_run list[UNIT_SET_MAX];
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @run
#define TIMER_RUNS_FOREACH(run, runs)                                                                        \
    for (struct timer_run *run = (runs)->list; run < (runs)->list + (runs)->count; run++)
// NOLINTEND(bugprone-macro-parentheses)

struct timer_run *timer_runs_find(struct timer_runs *runs, const char *name);

/* 0 or a negative errno. */
int timer_runs_save(const char *run_dir, const char *file, uint64_t epoch, const struct timer_runs *runs);

/* False, and no runs: the file is missing, or belongs to another epoch. */
bool timer_runs_load(const char *run_dir, const char *file, uint64_t epoch, struct timer_runs *ret);

/* Fills in the names, covered_ms, the last run and the result of @timer, from what systemd says. */
void timer_run_observe(const struct unit_set *set, const struct unit_info *timer, struct timer_run *ret);

/* The last run of @job on this host. Pure. */
struct timer_result timer_result_of(const struct unit_info *job);

/* Is @timer meant to trigger more than once? Pure. */
bool timer_repeats(const struct unit_info *timer);

/* Does @job run, or wait for its start? Pure. */
bool timer_job_runs(const struct unit_info *job);

/*
 * Our drop-in sets Persistent=yes for each calendar, so systemd no longer shows what the user wants. This
 * reads the unit's other files. Can block.
 */
bool timer_is_persistent(const struct unit_info *timer);
