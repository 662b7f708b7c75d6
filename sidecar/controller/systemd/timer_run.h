#pragma once
/*
 * What this host knows about the runs of a timer (R37). The sidecar and the hooks pass it to each other in
 * files of run_dir, which count only for the epoch that they name. Times are wall times in ms; 0: none.
 */
#include "controller/systemd/unit_set.h"

/* The times of a calendar from first_ms, which is one of them, until last_ms. Equal: there is only one. */
struct timer_span {
    uint64_t first_ms, last_ms;
};

struct timer_run {
    char name[UNIT_NAME_SIZE], job[UNIT_NAME_SIZE];
    uint64_t covered_ms; /* systemd starts no run for a time up to this one */
    bool persistent;     /* the user's own unit says Persistent=true */

    /* Before a start. */
    uint64_t quiet_ms; /* no host has started a run after this time */
    bool is_estimate;  /* there is no record: covered_ms only says when the last leader was alive */
    bool makes_up;     /* missed runs are to be made up */
    struct timer_span unknown, missed;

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

/* Fills in the names, covered_ms and the last run of @timer, from what systemd says. */
void timer_run_observe(const struct unit_set *set, const struct unit_info *timer, struct timer_run *ret);

/* Does @job run, or wait for its start? Pure. */
bool timer_job_runs(const struct unit_info *job);

/*
 * Our drop-in sets Persistent=yes for each calendar, so systemd no longer shows what the user wants. This
 * reads the unit's other files. Can block.
 */
bool timer_is_persistent(const struct unit_info *timer);
