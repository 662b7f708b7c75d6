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
#include "database/client/client.h"

struct sidecar;
struct timers;

int timers_init(struct sidecar *sidecar); /* 0 or -errno */

/* Call for each note of the core, and once a second. */
void timers_apply_note(struct sidecar *sidecar, const struct lease_command *note);
void timers_tick(struct sidecar *sidecar);

/* Must the promote hook still wait for the table? timers_write_order() ends that wait. */
bool timers_delay_start(const struct sidecar *sidecar);
void timers_write_order(struct sidecar *sidecar);

void timers_observe(struct sidecar *sidecar, const struct timer_run *run);

/* An alarm that the history has, and the webhooks still lack; NULL: none. Valid until the next call here. */
const struct statement_event *timers_take_alarm(struct sidecar *sidecar);

/* For CLIENT_TIMERS and CLIENT_WRITE_TIMER. */
void timers_take_answer(struct sidecar *sidecar, const struct client_answer *answer);

/* Does a job run? A follower knows that as of its last timers_ask_leader(). */
bool timers_job_runs(const struct sidecar *sidecar);
void timers_ask_leader(struct sidecar *sidecar);
