#pragma once
/*
 * Keeps track of what would keep the units from starting, and rarely queries systemd. Each query makes
 * systemd load an idle unit again, and repeat its warnings about that unit in the journal.
 */
#include "controller/systemd/startable.h"

/* Zero-initialise it. */
struct start_watch {
    struct unit_set set;
    uint64_t files_fingerprint, programs_fingerprint; /* as last seen */
    uint64_t next_read_ns,
        next_check_ns; /* CLOCK_BOOTTIME: when to query again, even if nothing has changed */
    struct problem start_problem;
};

/*
 * True if the units in the list @names surely cannot start. Blocks. If systemd does not answer, it returns
 * the previous result.
 */
bool start_watch_find_problem(struct start_watch *watch, const char *names, const char *run_dir,
                              struct problem *ret);
void start_watch_deinit(struct start_watch *watch);
