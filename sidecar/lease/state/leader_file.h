#pragma once
/*
 * The file in run_dir from which any user learns whether this member leads (R34). It says until when the
 * member leads, and the reader compares that with the clock. The file is valid only while the sidecar holds a
 * lock on it, so a dead sidecar never looks like a leader.
 */

#include "util/clocks.h"

struct leader_times {
    struct clocks at;
    uint64_t until_fast_ns;
};

/*
 * Makes a new, empty, locked file. Returns its descriptor, or -errno. Closing the descriptor drops the lock,
 * which tells readers that this member does not lead.
 */
int leader_file_create(const char *path);
int leader_file_write(int fd, const struct leader_times *times); /* 0 or -errno */

/* 1: a live sidecar has written @ret. 0: it does not lead. Else -errno. */
int leader_file_read(const char *path, struct leader_times *ret);
