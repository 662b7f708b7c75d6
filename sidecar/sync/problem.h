#pragma once

#include "sync/types.h"

/* Fills @problem, and returns SYNC_FAILED. Unprintable bytes become '?'. */
__attribute__((format(printf, 3, 4))) enum sync_result sync_fail(struct sync_problem *problem,
                                                                 const char *remedy, const char *format, ...);

static inline enum sync_result sync_no_memory(struct sync_problem *problem)
{
    sync_fail(problem, "Check the limit on the sidecar's memory", "File sync is out of memory");
    return SYNC_FAILED;
}

/* Counts @path, and names it if it is among the first few. sync_names_finish() must follow the last one. */
void sync_names_add(struct sync_names *names, const char *path);
void sync_names_finish(struct sync_names *names);
