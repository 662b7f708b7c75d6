#pragma once
/* Can a set of units start on this host (R11)? The promote hook, the sidecar and `check` share these rules.
 */
#include "controller/systemd/unit_set.h"
#include "util/problem.h"

enum startable {
    STARTABLE_YES,       /* no problem is known */
    STARTABLE_UNCERTAIN, /* a program is missing, but the start may provide it, or does not need it */
    STARTABLE_NO,
};

/* True if systemd has not loaded @unit: it is masked, not installed or has a bad setting. Pure. */
bool startable_find_load_problem(const struct unit_info *unit, struct problem *ret);

/*
 * Would the promote hook refuse to start the set, because of one of its units or a service that they require?
 * Includes the check above. 1: yes. 0: no. Else a negative errno.
 */
int startable_find_refusal(struct manager *manager, const struct unit_set *set, const char *run_dir,
                           struct problem *ret);

/* Like executable_find_problem(), for the first program of @unit that cannot be run. */
const char *startable_program_error(const struct unit_info *unit, const char **ret_program);

/* Checks the programs of @unit. Queries systemd only if one is missing. */
enum startable startable_check_programs(struct manager *manager, const struct unit_set *set,
                                        const struct unit_info *unit, struct problem *ret);

/* All of the above. 1: it surely cannot start; 0; negative errno. */
int startable_find_problem(struct manager *manager, const struct unit_set *set, const char *run_dir,
                           struct problem *ret);
