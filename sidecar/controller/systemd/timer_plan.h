#pragma once
/*
 * Keeps a timer's schedule where systemd's own would differ on this host (R37.8 to R37.10). Pure.
 *
 * systemd knows no runs of other hosts, and draws a random delay anew at each daemon-reload. So a trigger can
 * come too early. The job is then *blocked*, and the trigger is dropped. If that trigger stood for a run, the
 * run is *owed*, and we start the job ourselves. Times are wall times in ms; 0: none.
 */
#include <stdint.h>

#define TIMER_NEVER        UINT64_MAX
#define TIMER_TOLERANCE_MS 100     /* a trigger may come so long before the promise */
#define TIMER_SKEW_MAX_MS  3600000 /* a record that is further in the future comes from a wrong clock */

struct timer_plan {
    uint64_t began_ms;   /* of the epoch; 0: the units were adopted */
    uint64_t promise_ms; /* the timer starts no run before this time. The next leader relies on that */
    uint64_t wanted_ms;  /* a trigger from this time on stands for a run */
    bool is_owed;
    bool is_late; /* the start has not waited for the row, so nothing may run yet */

    /* The last run in an earlier epoch, and the end of the interval after it; 0 once the job has run here. */
    uint64_t started_ms, ended_ms, interval_ms;

    uint64_t trigger_ms, refused_ms; /* the last ones that we have dealt with */
    uint64_t blocked_ms;             /* the job was last blocked then */
};

struct timer_settings {
    uint64_t delay_ms, accuracy_ms;
    uint64_t active_ms, inactive_ms; /* OnUnitActiveSec= and OnUnitInactiveSec= */
};

/* What systemd says. */
struct timer_facts {
    struct timer_settings settings;
    uint64_t now_ms, asked_ms;                    /* after and before the read */
    uint64_t calendar_ms;                         /* the next time, without the delay; or TIMER_NEVER */
    uint64_t next_calendar_ms, next_monotonic_ms; /* the next triggers; or TIMER_NEVER */
    uint64_t trigger_ms;                          /* the last one */
    uint64_t started_ms, refused_ms;              /* of the job; a condition has refused its last start */
    bool job_runs, job_waits;                     /* the latter: its start is queued */
    uint64_t pause_ms;                            /* an operator wants no new run until then */
    uint64_t random;
};

struct timer_step {
    bool blocks, starts;
    bool fears_reload; /* a daemon-reload could trigger the job at once, before the promise */
    bool was_asked;    /* we have refused a start that no trigger of this timer explains */
    bool is_idle;      /* no run is planned */
    bool reads_again;  /* at the next tick, also without a sign of a change */
    uint64_t next_ms;  /* no run begins sooner */
    uint64_t wake_ms;  /* the next step is due then */
};

/* The end of the interval after the run in @plan, without the delay; TIMER_NEVER: there is none. */
uint64_t timer_plan_interval_end(const struct timer_plan *plan, const struct timer_settings *settings);

/* @covered_ms: all times up to this one have had their run. */
struct timer_step timer_plan_step(struct timer_plan *plan, uint64_t *covered_ms,
                                  const struct timer_facts *facts);

/* Call when systemd has taken our start of the job. It counts as a trigger does. */
void timer_plan_note_start(struct timer_plan *plan, uint64_t *covered_ms, uint64_t now_ms);
