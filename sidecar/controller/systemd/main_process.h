#pragma once
/*
 * Finds the daemon of a unit whose main process systemd does not know, as with a SysV script. Without it, the
 * children of a dead daemon would pass for the daemon.
 */
#include <stdbool.h>
#include <stdint.h>

/*
 * The oldest process that a pid file in /run names. Else the only process without a parent in @cgroup, once
 * it is too old to be the daemon's launcher. Returns its pidref, or 0.
 */
uint64_t main_process_guess(const char *cgroup);

/* After the daemon's end: does a pid file name a process that has just replaced it? */
bool main_process_replaced(const char *cgroup, uint64_t ended);
