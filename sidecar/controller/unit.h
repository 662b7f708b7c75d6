#pragma once
/*
 * A controller that runs as its own systemd unit. It has no supervisors (proc/tree.h): the processes in the
 * unit's cgroup are the controller. hooks/systemd writes the path of that cgroup into run_dir before it
 * starts the unit.
 *
 * The gate is a file in run_dir. The unit can start only while the gate exists. systemd reads the gate in the
 * new process, after that process joins the cgroup and before it runs the unit's command. So once we remove
 * the gate and kill the cgroup, even a pending start fails.
 *
 * Any process, any thread. Uses only non-blocking system calls.
 */
#include <stdbool.h>

#include "controller/state.h"

#define UNIT_RECORD      "unit.cgroup"
#define UNIT_ENVIRONMENT "controller.env"              /* in run_dir: the lease variables for the unit */
#define UNIT_GATE        "only-galera-lease-starts-it" /* systemd shows this name if it refuses a start */

/* False: the controller is not a unit. */
bool unit_cgroup(const char *run_dir, char *ret_path, unsigned size);

/* Removes the gate and kills what is in the cgroup. */
void unit_kill(const char *run_dir);

bool unit_lives(const char *run_dir);

/* Is anything of the units left? CONTROLLER_STOPPED also if the controller is not a unit. */
enum controller_state unit_probe(const char *run_dir);

/* For routine checks. False: only the check hook can tell. */
bool unit_known_running(const char *run_dir);
bool unit_known_stopped(const char *run_dir);
