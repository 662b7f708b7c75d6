#pragma once
/* The files that belong to the sidecar's service. */
#include "cli/setup/plan.h"
#include "config/config.h"

/*
 * Plans the service's files: a link to its unit, its sandbox, its order, and an exemption from needrestart.
 * True: systemd must reload.
 */
bool service_plan_files(struct plan *plan, const struct config *config, bool dry_run);
bool service_plan_remove_files(struct plan *plan, const struct config *config);
