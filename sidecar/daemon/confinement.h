#pragma once
/*
 * `enable` gives the sidecar's systemd unit a sandbox that fits the configuration. These functions handle a
 * configuration that was edited since, and needs another sandbox.
 */

#include "config/config.h"

/* Logs what does not fit the sandbox. False: the sidecar must not start. True outside of a sandbox. */
bool confinement_allows_config(const struct config *config);

struct sidecar;

/*
 * Call once a second. Ends the sidecar if its unit has a new sandbox, because systemd applies that only at a
 * start. A follower ends at once, unless a reload is unfinished, or it owns the synced files, or has changes
 * to store. The holder of the lease ends only if it could not write the synced files before a start of the
 * controller.
 */
void confinement_restart_if_due(struct sidecar *sidecar);
