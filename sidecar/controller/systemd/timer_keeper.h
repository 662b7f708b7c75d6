#pragma once
/*
 * The *keeper* of a leader's timers: it blocks and starts their jobs as timer_plan.h says, and reports their
 * runs. It runs in the thread of watch.h. Its plans are in RUN_TIMERS_START, so a restarted sidecar has them.
 *
 * The drop-in refuses a unit that has a file in RUN_STARTED_DIR. For a job that file is a link, and the
 * keeper only makes and removes its target. So it cannot undo the real file with which a stop replaces the
 * link.
 */
#include "controller/systemd/reload_watch.h"
#include "controller/systemd/timer_run.h"

struct timer_keeper_spec {
    const char *run_dir;
    uint64_t epoch;
    int cancel_fd;                    /* once it is readable, no job is started */
    const _Atomic uint64_t *pause_ms; /* no new run before this wall time (R37.6) */
    /* Called for each timer whenever its last or its next run may have changed. Without a name, @run has only
     * a job and its result. */
    void (*on_timer)(void *userdata, const struct timer_run *run);
    void *userdata;
};

/* Set `spec`, and zero the rest. */
struct timer_keeper {
    const struct timer_keeper_spec *spec;
    struct timer_runs *runs; /* NULL: not loaded yet, or there is no timer */
    struct reload_watch reloads;
    unsigned reload_count;
    uint64_t asked_ms, wake_ms, pause_ms;
    uint64_t idle_since_ms[UNIT_SET_MAX];
};

/* Call before a read of the set. True: the keeper needs one. */
bool timer_keeper_is_due(struct timer_keeper *keeper);

/* Call after each read of the set. Can block. */
void timer_keeper_step(struct timer_keeper *keeper, struct manager *manager, const struct unit_set *set);

/* Reports the result of a run that has ended. @job need only have its id, state, times and result. */
void timer_keeper_take_result(struct timer_keeper *keeper, const struct unit_info *job);

/* For how long the thread may sleep, up to @limit_ms, unless the descriptor of `reloads` gets readable. */
int timer_keeper_sleep_ms(const struct timer_keeper *keeper, int limit_ms);

void timer_keeper_close(struct timer_keeper *keeper);

/* For the promote hook, once the gate is open: blocks the jobs that the first step must see first. */
int timer_keeper_prepare(const char *run_dir, uint64_t epoch, struct timer_runs *starts);
