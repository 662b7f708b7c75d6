#pragma once
/*
 * Follows the command of `galera-lease run -- COMMAND` from its start to its end (R38). It stores the result,
 * gives the front its outcome (controller/once.h), and ends the sidecar.
 *
 * All functions do nothing for a sidecar that has a controller.
 */
#include "daemon/context.h"
#include "database/sql/run.h"

struct once {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
        struct history *history;
        struct key *key;
        struct runs *runs;
    } uses;

    enum { ONCE_WAITS, ONCE_IS_ORDERED, ONCE_IS_OVER } phase;
    bool is_stopping;   /* a stop has begun, so an end is no longer the command's own */
    bool has_leftovers; /* also while the command itself may run */
    bool is_finished;   /* the core has been told */
    uint64_t began_ns, over_ns;
    struct run run;
};

int once_init(struct once *once);

/* Call for each note of the core, before the commands that follow it. */
void once_apply_note(struct once *once, const struct lease_command *note);

/* Call after each callback of the loop. */
void once_update(struct once *once);

/* Call when the member gets listed: only then does a run that is under way get its row. */
void once_store_start(struct once *once);

/* Ends the sidecar without a start, unless the start is ordered. */
void once_refuse(struct once *once, const struct once_outcome *outcome);

/* Call after the loop has ended. */
void once_end(struct once *once);

/* True if the tree of the command, if any, ends without a demote hook. */
static inline bool once_needs_no_stop(const struct once *once)
{
    return once->ctx->job && !once->has_leftovers;
}
