#pragma once
/*
 * Runs the core in the event loop. sidecar.c is the only caller of lease_step().
 *
 * A part passes an event to the core through the event queue. After each callback of the loop, sidecar.c
 * steps the core for each queued event, has execute.c perform the commands, and sets the timer for the core's
 * next wake-up.
 */
#include "daemon/wiring.h"

/* Connects the parts to the loop and sends the first event. Returns 0 or -errno. */
int sidecar_start(struct sidecar *sidecar, const struct lease_saved_state *saved);
