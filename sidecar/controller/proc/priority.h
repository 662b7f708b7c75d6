#pragma once
/*
 * The processes that stop a controller must get the CPU quickly on a busy host: the sidecar, the guardian,
 * the supervisors, and the hooks that stop and check. All other processes, including the controller, keep the
 * sidecar's original nice value.
 */

#define PRIORITY_NICE (-10)

/*
 * Raises the priority of the caller and of its future children and threads. Does nothing if the process lacks
 * the permission, or if an administrator has chosen a nice value or another scheduler.
 */
void priority_raise(void);

/* The same, but children do not inherit the priority: a hook may leave a process running. */
void priority_raise_uninherited(void);

/* True if this process has raised itself; @ret_nice is its nice value before. */
bool priority_raised(int *ret_nice);

/*
 * The OOM killer takes a process with this score last. The sidecar, the guardian, the supervisors and the
 * fence hook have it. The sidecar's unit sets it, too, because a sidecar that is not root cannot lower its
 * own score.
 */
#define PRIORITY_OOM_SCORE "-999"

/*
 * Protects the caller and its future children. Does nothing if the process lacks the permission, or if an
 * administrator has chosen a score.
 */
void priority_oom_protect(void);

/* Resets the caller's score to 0, but only if it is PRIORITY_OOM_SCORE. */
void priority_oom_unprotect(void);
