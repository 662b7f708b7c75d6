#pragma once
/*
 * Searches this host for copies of a daemon that the user's scripts control (controller/copies.h), and
 * reports them (R13.5). It also makes the pid file's directory, so that a copy can write that file. The core
 * is not told, so the search blocks no stop and no election.
 *
 * Thread: the loop's. Each pass has a thread of its own.
 */
#include <stdbool.h>

struct sidecar;
struct copy_watch;

/*
 * Does nothing unless the controller uses scripts. @adopts: the daemon ran before this sidecar, on request
 * (R14).
 */
int copy_watch_init(struct sidecar *sidecar, bool adopts);

/* Call it once a second. */
void copy_watch_tick(struct sidecar *sidecar);

/* Call when the holder has published a new identity of its daemon (R32.10). */
void copy_watch_search_now(struct sidecar *sidecar);

/* Call it for each alarm `rogue`, with its @text. The process that it names gets no second alarm. */
void copy_watch_note_alarm(struct sidecar *sidecar, const char *text);
