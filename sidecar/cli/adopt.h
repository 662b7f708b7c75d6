#pragma once
/*
 * The first host that is enabled takes over a controller that runs without a lease, and does not restart it.
 *
 * adopt() claims the lease for this member and writes the state file. The new sidecar then resumes the lease
 * as after a restart (R7), and leaves the controller running. The controller learns its epoch only at its
 * next start.
 *
 * The lease must be free, and no other member may be alive. Otherwise, or after any failure, the starting
 * sidecar stops the controller, and the elected member starts it again.
 */
#include <stdbool.h>

#include "config/config.h"
#include "cli/cli.h"

/* Enables and starts the sidecar's @service, and prints what became of the controller. CLI_OK or CLI_FAILED.
 */
int adopt_and_start(const struct cli_options *o, const struct config *c, const char *service,
                    const char *controller_name);
