#pragma once
/* Can a set of units start on this host (R11)? The promote hook, the sidecar and `check` share these rules.
 */
#include "systemd/unit_set.h"
#include "util/obstacle.h"

enum startable {
    STARTABLE_YES,      /* no obstacle is known */
    STARTABLE_DOUBTFUL, /* a program is missing, but the start may provide it, or does not need it */
    STARTABLE_NO,
};

/* True if systemd has not loaded @unit: it is masked, not installed or has a bad setting. Pure. */
bool startable_unloaded(const struct unit_info *unit, struct obstacle *ret);

/* True if the promote hook refuses @member. Includes the above. */
bool startable_refused(const struct unit_set *set, const struct unit_info *member, struct obstacle *ret);

/* Like executable_fault(), for the first program of @unit that has one. */
const char *startable_program_fault(const struct unit_info *unit, const char **ret_program);

/* Looks for the programs of @member. Asks systemd only if one is missing. */
enum startable startable_programs(struct manager *manager, const struct unit_set *set,
                                  const struct unit_info *member, struct obstacle *ret);

/* All of the above, and the services that the set requires. 1: it surely cannot start; 0; negative errno. */
int startable_find_obstacle(struct manager *manager, const struct unit_set *set, const char *run_dir,
                            struct obstacle *ret);
