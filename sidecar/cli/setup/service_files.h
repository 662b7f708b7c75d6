#pragma once
/* The files that belong to the sidecar's service. */
#include "cli/setup/plan.h"
#include "config/config.h"

/*
 * Plans the service's files: a link to its unit, its sandbox, and an exemption from needrestart for it and
 * for the list @units. True: systemd must reload.
 */
bool service_plan_files(struct plan *plan, const struct config *config, const char *units, bool dry_run);
bool service_plan_remove_files(struct plan *plan, const struct config *config);
