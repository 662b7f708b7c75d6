#pragma once
/* Trace files. An existing file is written or replaced only if it is a trace that this user owns. */
#include <stdint.h>

/*
 * Opens or creates @path for appending, and locks it. Removes a partial last line that a killed sidecar left.
 * Returns a descriptor or negative errno; -EINVAL: not a regular file of this user, or not a trace.
 */
int trace_file_open(const char *path, uint64_t *ret_size);

/* May a trace be renamed to @path? 0 or negative errno; -EEXIST: an unrelated file is there. */
int trace_file_check_replaceable(const char *path);
