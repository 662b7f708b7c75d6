#pragma once
/*
 * A previous run of this sidecar may have claimed requests and left them without an outcome. No other member
 * answers those, so the next run does at its start.
 */
#include "daemon/context.h"

struct unfinished {
    struct context *ctx;
    struct {
        const struct requests *requests;
    } uses;

    bool none_left; /* every request that a previous sidecar claimed has an outcome */
};

/* Call after each read of the member table. */
void unfinished_query(struct unfinished *unfinished);
