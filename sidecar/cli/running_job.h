#pragma once
/* R37.6: what a verb that stops the controller does about a job that a timer has started. */
#include "cli/session.h"

/*
 * Call before the request is filed. Names a running job. With --after-job it then waits for its end, and
 * otherwise it asks on a terminal. Returns CLI_OK to go on, or an exit code after a line on stderr.
 */
int running_job_respect(struct session *session);

/* Call at each poll while a job is awaited, so that no new run follows it. @last_ns begins as 0. */
void running_job_pause_timers(struct session *session, uint64_t *last_ns);
