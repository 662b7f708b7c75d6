#pragma once
/*
 * Finds what would surely make a start of the controller fail on this host (R11). In doubt it finds nothing:
 * a failed start costs a few seconds, but a wrong refusal on every host leaves the lease without a leader.
 *
 * The check can block, so it runs in a background thread. It reads only options that a reload does not
 * change.
 */
#include <stdatomic.h>

#include "config/config.h"
#include "controller/systemd/start_watch.h"

/* Initialise it with zeros. */
struct start_check {
    char extra_hooks[CONFIG_PATH_MAX]; /* the caller's copy of the option, which a reload can change */
    atomic_bool save_failed;           /* any thread sets it when the state file could not be written */
    struct start_watch units;
};

/* True: the controller cannot start. */
bool start_check_fails(struct start_check *check, const struct config *config, struct problem *ret);
void start_check_deinit(struct start_check *check);
