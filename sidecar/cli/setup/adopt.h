#pragma once
/*
 * Asks the sidecar to take over a controller that runs without a lease, and reports the outcome. The core
 * decides (R14, lease/core/adoption.c). An adopted controller learns its epoch only at its next start.
 */
#include "cli/cli.h"
#include "config/config.h"
#include "lease/state/adoption.h"

/*
 * Enables and starts the sidecar's @service. @flags: enum adoption_flags; with any, it also waits for the end
 * of a stop. CLI_OK, also if the controller is stopped, or CLI_FAILED.
 */
int adopt_and_start(const struct config *config, const char *service, const char *controller_name,
                    unsigned flags);
