#pragma once
/*
 * For ExecStopPost= of the sidecar's unit:
 *
 *     galera-lease-guardian --orphan LEASE [RUN_DIR STATE_DIR]
 *
 * When a sidecar dies, its guardian stops the controller. If both were killed, the next sidecar stops it. But
 * that sidecar may not start, for example after a configuration error. The controller would then run beside
 * the next leader's. So this code kills the controller, with system calls only.
 */

/*
 * Returns the exit code. 0: no process is left, or a sidecar or guardian is in charge. 1: the stop is not
 * proved, and a watchdog keeps running. Gives up after 10 s.
 */
int orphan_kill(const char *lease, const char *run_dir, const char *state_dir);
