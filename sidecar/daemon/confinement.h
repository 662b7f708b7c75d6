#pragma once
/*
 * `enable` gives the sidecar's systemd unit a sandbox that fits the configuration. These functions handle a
 * configuration that was edited since, and needs another sandbox.
 */

#include "config/config.h"
#include "daemon/context.h"
#include "report/view.h"

/* Logs what does not fit the sandbox. False: the sidecar must not start. True outside of a sandbox. */
bool confinement_allows_config(const struct config *config);

/*
 * Must the sidecar end now, because its unit has a new sandbox? systemd applies that only at a start. If a
 * reload has @wanted it, a follower ends at once, unless a reload is unfinished, or it owns the synced
 * @files, or has changes to store. The holder of the lease ends only if it could not write those files before
 * a start of the controller.
 */
bool confinement_restart_is_due(const struct context *ctx, const struct sync_status *files, bool wanted);
