#pragma once
/* galera-lease-unit: the hooks for a set of systemd units. hooks/systemd runs it. Each returns its exit code.
 */
#include "controller/systemd/health.h"
#include "controller/systemd/timer_run.h"

struct unit_hook {
    const char *unit_names, *run_dir, *role, *reason;
    uint64_t epoch;
    uint64_t started_ns, budget_ns; /* CLOCK_BOOTTIME */
    struct manager manager;
    struct unit_set set;
    struct health health;
    uint64_t cancelled_starts; /* promote: one bit for each unit whose start job was replaced */
    struct timer_runs timers;
};

int unit_hook_promote(struct unit_hook *hook);
int unit_hook_demote(struct unit_hook *hook);
int unit_hook_fence(struct unit_hook *hook);
int unit_hook_check(struct unit_hook *hook);

/* Not a hook: systemd runs it as ExecStopPost= of @unit. Only run_dir and started_ns of @hook are set. */
void unit_hook_hold_stop(struct unit_hook *hook, const char *unit);

/* Reads set and health from systemd, and updates the records. 0, or a negative errno and manager.error. */
int unit_hook_refresh(struct unit_hook *hook);

/* Do the records describe the configured units, so that a probe can do without systemd? */
bool unit_hook_record_matches(const struct unit_hook *hook);

/* Prints why the stop of the units cannot be confirmed. Returns 1. */
int unit_hook_report_unknown(const struct unit_hook *hook);

/* Stops all units, and waits for systemd until the manager's deadline. */
void unit_hook_stop_units(struct unit_hook *hook);

/* Before a start: decides which past times of the timers run. 0, or a negative errno and manager.error. */
int unit_hook_plan_timers(struct unit_hook *hook);

/*
 * In a stop, each after a refresh: the first once no further job can start, and the second once the gate is
 * closed. A job that still runs then counts as killed.
 */
void unit_hook_note_triggers(struct unit_hook *hook, bool may_read_disk);
void unit_hook_record_runs(struct unit_hook *hook);
