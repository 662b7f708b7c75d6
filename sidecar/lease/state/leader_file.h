#pragma once
/*
 * The file in run_dir from which any user learns whether this member leads (R34). Like the view, it holds
 * times and no verdict. It counts only while the sidecar has its lock, which ends with that process.
 */
#include <stdbool.h>

#include "util/clocks.h"

struct leader_times {
    struct clocks at;
    uint64_t until_fast_ns;
};

/* Makes a new, locked file without times. Returns its descriptor, or -errno. Closing that says no. */
int leader_file_create(const char *path);
int leader_file_write(int fd, const struct leader_times *times); /* 0 or -errno */

/* 1: a live sidecar has written @ret. 0: it does not lead. Else -errno. */
int leader_file_read(const char *path, struct leader_times *ret);
