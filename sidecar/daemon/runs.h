#pragma once
/* Stores the runs of the jobs, and tells the receivers of alarms when a job begins or ends to fail (R40). */
#include "daemon/context.h"
#include "database/sql/run.h"

#define RUNS_SENDING_MAX 16 /* more are dropped, so that a stall cannot fill the client's queue */

struct runs {
    struct context *ctx;
    struct {
        struct notifications *notifications;
    } uses;

    struct run sending[RUNS_SENDING_MAX]; /* an empty job: the place is free */
    uint64_t stored_count;
};

/* Lets the connection make its test write now (R3.4), so that the first run is stored sooner. */
void runs_prepare(struct runs *runs);

/* Fills in the member. Does nothing on the last release's schema. */
void runs_store(struct runs *runs, struct run *run);

/* Rises when a run is stored. */
static inline uint64_t runs_stored_count(const struct runs *runs)
{
    return runs->stored_count;
}
