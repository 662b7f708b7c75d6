#pragma once
/*
 * The queue for all statements except those on the lease row: heartbeat, members, requests, history. They run
 * one at a time on a separate connection. They must not delay the lease row, and history must not delay the
 * other entries. Thread: the loop's.
 */
#include <stddef.h>
#include <stdint.h>

#include "database/client/client.h"
#include "database/client/route.h"
#include "database/sql/shared_time.h"

struct background_queue_entry {
    enum client_kind kind;
    uint64_t request;
    unsigned tries;
    bool causal; /* a read that waits for what was committed before it on any node */
    /*
     * Set for writing, pruning and reading events. Also set for a request's outcome if we retry it, or if an
     * earlier run of the sidecar claimed the request.
     */
    bool low_priority;
    bool deferred; /* queued during background_queue_defer(true); waits until that ends */
    char *sql;
};

struct background_queue {
    struct route *route;
    const struct client_config *config;
    client_callback callback;
    void *userdata;
    /* The first entry is next or running. Low-priority entries are last. */
    struct background_queue_entry entries[CLIENT_QUEUE_MAX];
    size_t count;
    bool first_sent;                                /* the first entry is running */
    uint64_t sent_ms;                               /* ... since then, on CLOCK_BOOTTIME */
    bool deferred;                                  /* new entries wait (client_defer_background()) */
    bool paused;                                    /* send nothing until background_queue_tick() */
    bool low_priority_paused;                       /* the same, for low-priority entries only */
    uint64_t dropped;                               /* statements that found the queue full, or timed out */
    struct lease_member members[LEASE_MEMBERS_MAX]; /* as last read */
    struct rows_member member_rows[LEASE_MEMBERS_MAX];
    size_t member_count;
    struct sightings sightings;
    struct shared_time shared_time;
    bool can_read_pulse; /* the pulse table of our lease exists, and we may read it */
    struct rows_request requests[CLIENT_REQUESTS_MAX];
};

void background_queue_init(struct background_queue *queue, struct route *route, client_callback callback,
                           void *userdata);
void background_queue_deinit(struct background_queue *queue);

/*
 * Queues one statement. A heartbeat replaces an unsent heartbeat. Returns 0, -EALREADY (this kind is already
 * queued), -ENOBUFS or -ENOMEM.
 */
int background_queue_push(struct background_queue *queue, enum client_kind kind, uint64_t request,
                          bool causal, const char *sql);

/* Sends the first entry, if possible. */
void background_queue_send(struct background_queue *queue);

/* Handles a result from the background connection. */
void background_queue_on_result(struct background_queue *queue, struct worker_result *result);

/* Ends the running statement if its connection was closed. */
void background_queue_end_if_cut_off(struct background_queue *queue);

/* The number of history events and request outcomes that still wait to be written to the database. */
size_t background_queue_unstored_count(const struct background_queue *queue);

/* Handles timeouts and retries. */
void background_queue_tick(struct background_queue *queue);

void background_queue_defer(struct background_queue *queue, bool defer); /* true: new entries wait */
