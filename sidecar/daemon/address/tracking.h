#pragma once
/*
 * The state of the tracked units (R26). A thread watches them (controller/systemd/track.h), because systemd
 * may hang.
 *
 * All functions run in the event loop's thread, and none blocks.
 *
 * A tracked unit is a systemd unit in the option track_unit. It must run on the leader, but the sidecar never
 * starts or stops it.
 */
#include "controller/systemd/track.h"
#include "daemon/context.h"
#include "util/problem.h"
#include "util/work.h"

struct tracking {
    struct context *ctx;

    struct work *work;
    struct track_report report;
    uint64_t since_ns;      /* since when a unit is not up; 0: all are up */
    bool unchecked;         /* no report has come yet */
    bool down;              /* a unit is down, or not up within track_grace: a leader must hand over */
    struct problem problem; /* why this member cannot be elected */
};

int tracking_start(struct tracking *tracking); /* 0 or -errno */

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct problem *tracking_problem(const struct tracking *tracking)
{
    return &tracking->problem;
}

static inline bool tracking_is_down(const struct tracking *tracking)
{
    return tracking->down;
}

static inline uint64_t tracking_down_since_ns(const struct tracking *tracking)
{
    return tracking->since_ns;
}

static inline bool tracking_is_unchecked(const struct tracking *tracking)
{
    return tracking->unchecked;
}
