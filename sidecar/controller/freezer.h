#pragma once
/*
 * Pauses the controller with the kernel's cgroup freezer (R23).
 *
 * Only the sidecar freezes. It first lists the cgroups in a record in run_dir, so any process can thaw them.
 * Only a sidecar removes that record. It may be suspended between the listing and the freeze, so the record
 * can still be needed after another process has thawed.
 *
 * No function waits for another process.
 */

/*
 * Freezes the units, and the promote hook's @cgroup, which may be empty. It leaves out a cgroup that has no
 * process, that we may not freeze, or that another program has frozen. Returns the number of cgroups, or a
 * negative errno: then none is frozen.
 */
int freezer_freeze(const char *run_dir, const char *cgroup);

/* Is the freeze complete in all listed cgroups? */
bool freezer_holds(const char *run_dir);

/* False: a cgroup may still be frozen. */
bool freezer_thaw(const char *run_dir);

/* For the sidecar: the same, and then removes the record. */
bool freezer_end(const char *run_dir);
