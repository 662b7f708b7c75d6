#pragma once
/*
 * state_dir and run_dir of one sidecar: made where they are missing, and its own. The lock in state_dir is
 * the one of R7, and the guardian has a copy; run_dir says whose it is.
 */
#include "config/config.h"

/* 0 with the fd of the lock (close it to let go), or an exit code; the reason is logged. Waits while a
 * guardian or sidecar of the same state_dir lives. */
int folders_take(const struct config *config, int *ret_lock_fd);

/* Logs that something which a sidecar needs is not to be had, and returns the exit code. */
int not_started(const struct config *config, const char *path, const char *what, int error);
