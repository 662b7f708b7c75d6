#pragma once
/*
 * Follows a planned (graceful) stop of the controller: whether it must still wait for the controller to end
 * (R5.11), and whether the controller had to be killed (R5.13).
 *
 * The tracked processes are those that the promote hook has started.
 */
#include "controller/hook/hook.h"
#include "daemon/context.h"
#include "database/sql/member_detail.h"
#include "lease/core/lease.h"

struct stops {
    struct context *ctx;
    struct {
        const struct controller_watch *controller;
        struct history *history;
        const struct starts *starts;
    } uses;

    struct current_stop {
        bool graceful;
        bool untracked; /* no tracked process ran when the stop began */
        bool waits;     /* the demote hook has returned, but the controller still ran at a later check */
        bool wait_logged;
        uint64_t epoch, began_ns;
        uint64_t leftovers_since_ns; /* when the check first said "stopped" during the wait; 0: never */
        char force[DETAIL_TEXT_SIZE];
    } current;
    bool any_confirmed;                /* a stop was confirmed since this sidecar started */
    char last_force[DETAIL_TEXT_SIZE]; /* why the last stop needed a kill; empty: no kill, or unplanned */
};

void stops_begin_demote(struct stops *stops);

/* Does this @outcome of the check hook mean that a graceful stop goes on waiting? */
bool stops_keeps_waiting(struct stops *stops, enum hook_outcome outcome);

void stops_record_killed_leftovers(struct stops *stops);
/* @bad_check_code: the exit code of the last check if that has failed; else 0. */
void stops_apply_note(struct stops *stops, const struct lease_command *note, int bad_check_code);

/* ---------------------------------------------------------------- accessors for other files */

static inline bool stops_is_waiting(const struct stops *stops)
{
    return stops->current.waits;
}

static inline const char *stops_last_force(const struct stops *stops)
{
    return stops->last_force;
}

static inline bool stops_any_confirmed(const struct stops *stops)
{
    return stops->any_confirmed;
}
