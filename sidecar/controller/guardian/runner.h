#pragma once
/*
 * The *runner* is the parent of the command of `galera-lease run -- COMMAND` (controller/once.h). It starts
 * the command, passes the front's signals on, and reports the end. It stays until the sidecar has shut its
 * socket down, so that the end of the tree is no crash.
 */
#include "controller/proc/parked.h"

/* Takes the place of the promote hook, with all signals blocked. Forks the runner, and returns an exit code.
 */
int runner_start(const struct parked_order *order);
