#pragma once
/* The alarm for a stop that was not confirmed before the lease ended (R5.14, R5.15). */
#include <stdint.h>

#include "daemon/context.h"
#include "lease/core/lease.h"

/* The stop of our own controller. */
struct watched_stop {
    uint64_t epoch;            /* of the controller that may still be running; 0: none */
    uint64_t overdue_since_ns; /* when we first saw that its lease had ended; 0: not yet */
    bool overdue_reported;
    bool exit_logged;
    uint64_t kept_deadline_ns; /* the last lease.deadline_ns that we passed to the previous guardian */
};

/* The previous holder, if we have claimed its expired lease. */
struct lost_holder {
    char name[LEASE_NAME_MAX + 1]; /* empty: none, or the alarm is already decided */
    uint64_t epoch;
};

struct late_fence {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
        struct history *history;
        struct notifications *notifications;
    } uses;

    struct watched_stop stop;
    struct lost_holder lost_holder;
};

/* Raises the alarm if our controller's stop is late. Call after each step of the core. */
void late_fence_update(struct late_fence *late_fence);
/* Raises the alarm that the previous guardian has saved in state_dir. Call when the sidecar starts. */
void late_fence_report_record(struct late_fence *late_fence);

/* Remembers the previous holder, whose stop may be unconfirmed. Call when we claim an expired lease. */
void late_fence_note_takeover(struct late_fence *late_fence);
void late_fence_observe_members(struct late_fence *late_fence);
