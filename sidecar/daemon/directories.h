#pragma once
/*
 * Creates state_dir and run_dir if needed, and reserves them for this sidecar. state_dir has the lock that
 * admits only one sidecar (R7); the guardian has a copy of that lock. A file in run_dir names its owner.
 */
#include "config/config.h"

/*
 * Returns 0 and the fd of the lock (close it to unlock), or logs the reason and returns an exit code. Waits
 * while a guardian or sidecar with the same state_dir is alive.
 *
 * R7.7: for a guardian whose sidecar has died, it waits only as long as one fence may take. It then returns 0
 * with an fd that is not locked yet, and that guardian's pid and start time in @ret_old_guardian. In all
 * other cases @ret_old_guardian is 0.
 */
int directories_acquire(const struct config *config, int *ret_lock_fd, uint64_t *ret_old_guardian);

/*
 * Records our own and our guardian's process in run_dir. From that, the next sidecar can tell that only a
 * guardian has the lock. Without this record, it waits until the lock is free.
 */
void directories_record_guardian(const struct config *config, uint64_t guardian);

/* Logs that the sidecar cannot start because a resource is missing. Returns the exit code. */
int directories_log_start_error(const struct config *config, const char *path, const char *what, int error);
