#pragma once
/*
 * Searches this host for copies of the controller's daemon that run outside the lease (controller/copies.h),
 * and reports them (R13.5). It applies only to a command, and to the user's scripts. It also makes the pid
 * file's directory, so that a copy can write its pid there and be found. The core is not told, so the search
 * blocks no stop and no election.
 *
 * All functions run in the event loop's thread. Each search has a thread of its own.
 */

struct open_alarms;
struct sidecar;
struct copy_watch;

/*
 * Does nothing for other controllers. @adopts: this sidecar was asked to take over a daemon that
 * already runs (R14).
 */
int copy_watch_init(struct sidecar *sidecar, bool adopts);

/* Reports the last search's result, and starts the next search when it is due. Call it once a second. */
void copy_watch_tick(struct sidecar *sidecar);

/*
 * Starts a search now, unless one runs. Call when the lease's holder has published a new executable or new
 * arguments of its daemon (R32.10).
 */
void copy_watch_search_now(struct sidecar *sidecar);

/* Call with the result of each read of the open alarms; NULL: it has failed. */
void copy_watch_observe_alarms(struct sidecar *sidecar, const struct open_alarms *alarms);

/* Remembers the process named in the @text of the alarm named "rogue", so that it gets no second alarm. */
void copy_watch_note_alarm(struct sidecar *sidecar, const char *text);
