#pragma once
/*
 * The error messages of file sync. The reason and the remedy are printable UTF-8 without a full stop. The
 * reason names the path. Each text fits in SYNC_TEXT_SIZE, because the sidecar writes it to a database column
 * of that size.
 */

#include "optional/files/types.h"

/* Fills @problem. Unprintable bytes become '?'. */
[[gnu::format(printf, 3, 4)]] void sync_describe(struct problem *problem, const char *remedy,
                                                 const char *format, ...);

/* Like sync_describe(), and returns SYNC_FAILED. */
[[gnu::format(printf, 3, 4)]] enum sync_result sync_fail(struct problem *problem, const char *remedy,
                                                         const char *format, ...);

static inline enum sync_result sync_no_memory(struct problem *problem)
{
    sync_describe(problem, "Check the limit on the sidecar's memory", "File sync is out of memory");
    return SYNC_FAILED;
}

/*
 * Counts @path in @names, and appends it to the text if it is among the first few. After the last path, call
 * sync_names_finish(), which appends "and N more".
 */
void sync_names_add(struct sync_names *names, const char *path);
void sync_names_finish(struct sync_names *names);
