#pragma once
/*
 * Watches units that run on every host, and that we never start or stop (R26). As in watch.h, a pidfd shows
 * the end of a main process, and stop_request.h tells a requested restart from a crash.
 */
#include "controller/systemd/unit_set.h"

/* In rising order. */
enum track_state {
    TRACK_UP,
    TRACK_RELOADING,
    TRACK_RESTARTING, /* on request */
    TRACK_DOWN,
};

struct track_report {
    enum track_state state; /* of the worst unit */
    char unit[UNIT_NAME_SIZE];
    const char *how; /* a constant text, such as "has failed" */
    bool leased;     /* all units that are not up belong to the controller of another lease */
};

/* @before: its last state. @has_process: false if it should have one, but has none. Pure. */
enum track_state track_assess(const struct unit_info *unit, enum track_state before, bool has_process);

typedef void (*track_fn)(void *userdata, const struct track_report *report);

/* Calls @on_change at each change. Blocks until @cancel_fd is readable; with -1, for ever. */
void track_units(const char *names, int cancel_fd, track_fn on_change, void *userdata);
