#pragma once
/*
 * Keeps the table `timer`, and writes each run that was missed or killed, or whose fate is unknown, into the
 * history (R37).
 *
 * A start first reads the table, and gives the promote hook an order. The hook knows the calendars, and
 * answers with the gaps. While this member leads, the watch of the units reports each run. The hook that
 * stops the units reports the last one. No job waits for any of this.
 *
 * All functions run in the event loop's thread, and do nothing for a controller without a timer.
 */
#include "controller/systemd/timer_run.h"
#include "daemon/context.h"
#include "database/client/client.h"
#include "database/sql/timer.h"

#define TIMERS_NOTICES_MAX 16 /* of one step; the history has all */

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

struct notice_to_send {
    struct statement_event event;
    char reason[ROWS_TEXT_MAX + 1];
};

struct timers {
    struct context *ctx;
    struct {
        struct history *history;
    } uses;

    enum timers_phase phase;
    struct timer_claim claim;
    bool was_released;
    uint64_t began_ns;
    uint64_t began_ms; /* of our start; runs before it belong to another epoch. 0: resumed or adopted */
    bool leader_runs_job;
    struct timer_runs file;
    size_t count; /* 0: the controller has no timer */
    struct timer list[UNIT_SET_MAX];
    size_t notice_count;
    struct notice_to_send notices[TIMERS_NOTICES_MAX];
};

void timers_init(struct timers *timers);

/* Call for each note of the core, and once a second. */
void timers_apply_note(struct timers *timers, const struct lease_command *note);
void timers_tick(struct timers *timers);

/* Must the promote hook still wait for the table? timers_write_order() ends that wait. */
bool timers_delay_start(const struct timers *timers);
void timers_write_order(struct timers *timers);

void timers_observe(struct timers *timers, const struct timer_run *run);

/* An alarm that the history has, and the webhooks still lack; NULL: none. Valid until the next call here. */
const struct statement_event *timers_take_alarm(struct timers *timers);

/* Does a job run? A follower knows that as of its last timers_ask_leader(). */
bool timers_job_runs(const struct timers *timers);
void timers_ask_leader(struct timers *timers);
