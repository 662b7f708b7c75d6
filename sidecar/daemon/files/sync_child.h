#pragma once
/*
 * Starts and watches the worker that syncs files (sync_messages.h). Passes the core's orders to it, and its
 * answers, events and status back. The event loop never waits for it.
 */
#include "daemon/child_process.h"
#include "daemon/context.h"
#include "daemon/files/sync_messages.h"

struct sync_child {
    struct context *ctx;
    struct {
        struct errors *errors;
        struct history *history;
        struct notifications *notifications;
        struct pauses *pauses;
    } uses;

    struct child_process process;
    uint64_t started_ns, heard_ns;
    uint64_t published_ns;         /* when we last told the database of unstored files, for the worker */
    struct lease_sync_order order; /* the last order for the worker */
    bool order_due;                /* the order is not sent to the worker yet */
    struct sync_report report;     /* the worker's last report */
    /*
     * Whether the last planned stop stored the files: "stored" or "failed". NULL: no such stop since the
     * controller last started here.
     */
    const char *last_push;
    bool missed_flush; /* a planned stop could not store all files, and they are still unstored */
    bool silent;
    unsigned deaths; /* workers in a row that died soon after their start */
};

void sync_child_init(struct sync_child *sync);
/* Sends the order to the worker if it has changed. Call after each step of the core. */
void sync_child_update(struct sync_child *sync);
/* Restarts a worker that has ended, and reports a silent one. Call once a second. */
void sync_child_supervise(struct sync_child *sync);
/* Restarts the worker. Call when one of its options has changed. */
void sync_child_reload(struct sync_child *sync);
void sync_child_end(struct sync_child *sync);

static inline bool sync_child_allows_election(const struct sync_child *child)
{
    return child->report.status.state == SYNC_STATE_NONE || child->report.status.fit;
}

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct sync_status *sync_child_status(const struct sync_child *child)
{
    return &child->report.status;
}

static inline const struct sync_report *sync_child_report(const struct sync_child *child)
{
    return &child->report;
}

static inline const char *sync_child_last_push(const struct sync_child *child)
{
    return child->last_push;
}

static inline bool sync_child_missed_flush(const struct sync_child *child)
{
    return child->missed_flush;
}

static inline bool sync_child_has_order(const struct sync_child *child)
{
    return child->order.task != LEASE_SYNC_NONE;
}
