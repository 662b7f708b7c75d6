#pragma once
/* Executes the sidecar's own program again, under another name. After an upgrade it is still our build. */
#include <stddef.h>
#include <sys/types.h>

#define SPAWN_FDS_MAX 3

/*
 * The child gets /dev/null three times, then @fds, and blocks all signals. Unlike posix_spawn(), this does
 * not wait for the exec. Returns the pid, or a negative errno.
 */
pid_t spawn_self(const char *name, const int *fds, int count);
