#pragma once
/*
 * The state of the tracked units (R26). A thread watches them (controller/systemd/track.h), because systemd
 * may hang.
 *
 * Thread: the loop's. No function blocks.
 */
#include "controller/systemd/track.h"
#include "util/loop.h"
#include "util/problem.h"

struct sidecar;

struct tracking {
    int fds[2]; /* ours, and the thread's */
    loop_fn on_change;
    struct track_report report;
    uint64_t since_ns;      /* since when a unit is not up; 0: all are up */
    bool unchecked;         /* no report has come yet */
    bool down;              /* a leader must hand over */
    struct problem problem; /* why this member is not eligible */
};

/* @on_change must call tracking_take_report(). 0 or -errno. */
int tracking_start(struct sidecar *sidecar, loop_fn on_change);
void tracking_take_report(struct sidecar *sidecar);
