#pragma once
/* The cgroups in which the controller and the hooks run. */
#include <stdint.h>

#include "config/config.h"
#include "controller/proc/cgroup.h"

/* All paths are empty if there are no cgroups. */
struct cgroups {
    char base[CGROUP_PATH_MAX];
    char controller[CGROUP_PATH_MAX];
    char hook[CGROUP_PATH_MAX];
    char guardian[CGROUP_PATH_MAX];
    char notify[CGROUP_PATH_MAX];
    char precheck[CGROUP_PATH_MAX];
};

/* Creates the cgroups, and kills the hooks that a previous sidecar left there. */
void cgroups_init(struct cgroups *cgroups, const struct config *config);

/*
 * Call once the previous sidecar's guardian has ended. That process removes empty cgroups, so this creates
 * them again. Also kills any hook that it has left running.
 */
void cgroups_take_over(const struct cgroups *cgroups);
