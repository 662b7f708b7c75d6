#pragma once
/*
 * Makes the pid file's directory whenever it is missing (R32.12). A copy of the daemon can then write its pid
 * there, and be found. Warns if the directory's owner is not known.
 */
#include "daemon/context.h"
#include "util/work.h"

struct pid_directory_watch {
    struct context *ctx;

    struct work *work; /* a name service or state_dir may hang */
    unsigned ticks;
};

/* Call it once a second. The first call acts at once. */
void pid_directory_watch_tick(struct pid_directory_watch *watch);
