#pragma once
/*
 * Keeps the table `timer`, and writes each run that was missed or killed, or whose fate is unknown, into the
 * history (R37).
 *
 * A start first reads the table, and gives the promote hook an order. The hook knows the calendars, and
 * answers with the gaps. While this member leads, the keeper reports each run, and the next. The hook that
 * stops the units reports the last one. No job waits for any of this.
 *
 * All functions run in the event loop's thread, and do nothing for a controller without a timer.
 */
#include "controller/systemd/timer_run.h"
#include "daemon/context.h"
#include "database/client/client.h"
#include "database/sql/timer.h"

struct timer {
    struct timer_row row;
    bool persistent;
    bool unsent;
    unsigned sending;
    struct timer_run seen; /* what the watch has reported before the table was read */
};

enum timers_phase {
    TIMERS_IDLE,
    TIMERS_READING, /* this member starts or runs the controller, and waits for the table */
    TIMERS_READ,
    TIMERS_ORDERED,   /* the promote hook has its order */
    TIMERS_RECORDING, /* the rows are this epoch's */
};

struct timers {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
        struct history *history;
        struct job_results *results;
        struct notifications *notifications;
    } uses;

    enum timers_phase phase;
    struct timer_claim claim;
    bool was_released;
    bool is_late; /* the start has not waited for the table, and the keeper has not taken its order yet */
    uint64_t began_ns;
    uint64_t began_ms; /* of our start; runs before it belong to another epoch. 0: resumed or adopted */
    bool leader_runs_job;
    struct timer_runs file;
    size_t count; /* 0: the controller has no timer */
    struct timer list[UNIT_SET_MAX];
    _Atomic uint64_t pause_ms; /* the keeper's thread reads it */
    uint64_t paused_ns;        /* when we last asked the leader for a pause */
};

void timers_init(struct timers *timers);

/* Call for each note of the core, and once a second. */
void timers_apply_note(struct timers *timers, const struct lease_command *note);
void timers_tick(struct timers *timers);

/* Must the promote hook still wait for the table? timers_write_order() ends that wait. */
bool timers_delay_start(const struct timers *timers);
void timers_write_order(struct timers *timers);

void timers_observe(struct timers *timers, const struct timer_run *run);

/* Does a job run? A follower knows that as of its last timers_ask_leader(). */
bool timers_job_runs(const struct timers *timers);
void timers_ask_leader(struct timers *timers);

/* Asks the leader to start no new run for a while. Call it again and again while a job is awaited. */
void timers_pause_leader(struct timers *timers);

static inline const _Atomic uint64_t *timers_pause_ms(const struct timers *timers)
{
    return &timers->pause_ms;
}
