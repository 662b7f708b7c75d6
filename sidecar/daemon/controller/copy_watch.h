#pragma once
/*
 * Searches this host for copies of the controller's daemon that run outside the lease (controller/copies.h),
 * and reports them (R13.5). It applies only to a controller that the user's scripts start and stop. It also
 * makes the pid file's directory, so that a copy can write its pid there and be found. The core is not told,
 * so the search blocks no stop and no election.
 *
 * Thread: the loop's. Each search has a thread of its own.
 */
#include <stdbool.h>

struct sidecar;
struct copy_watch;

/*
 * Does nothing unless the controller uses scripts. @adopts: this sidecar was asked to take over a daemon that
 * already runs (R14).
 */
int copy_watch_init(struct sidecar *sidecar, bool adopts);

/* Call it once a second. */
void copy_watch_tick(struct sidecar *sidecar);

/* Call when the holder has published a new identity of its daemon (R32.10). */
void copy_watch_search_now(struct sidecar *sidecar);

/* Call it for each alarm `rogue`, with its @text. The process that it names gets no second alarm. */
void copy_watch_note_alarm(struct sidecar *sidecar, const char *text);
