#pragma once
/*
 * The queue for all statements except those on the lease row: heartbeat, members, requests, history. They run
 * one at a time on a separate connection. They must not delay the lease row, and history must not delay the
 * other entries. Thread: the loop's.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "db/client.h"
#include "db/route.h"

struct background_queue_entry {
    enum client_kind kind;
    uint64_t request;
    unsigned tries;
    bool causal;       /* a read that waits for what was committed before it on any node */
    bool low_priority; /* low priority: events, retried outcomes or those of an earlier run, history reads */
    char *sql;
};

struct background_queue {
    struct route *route;
    const struct client_config *config;
    client_callback callback;
    void *userdata;
    struct background_queue_entry
        queue[CLIENT_QUEUE_MAX]; /* the first entry is next or running; late entries are last */
    size_t count;
    bool sent;                                      /* the worker has the first entry */
    bool wait;                                      /* send nothing until the next tick */
    bool low_priority_wait;                         /* the same, for late entries only */
    uint64_t dropped;                               /* queue full, or timed out */
    struct lease_member members[LEASE_MEMBERS_MAX]; /* as last read */
    struct client_member_info infos[LEASE_MEMBERS_MAX];
    size_t member_count;
    char duplicate_address[ROWS_ADDRESS_MAX + 1];
    char drift[ROWS_TEXT_MAX + 1]; /* of our own row, if it was there */
    bool drift_known;
    bool foreign_incarnation;
    bool pulse_column; /* see rows_member; as last read */
    struct rows_request requests[CLIENT_REQUESTS_MAX];
};

void background_queue_init(struct background_queue *background, struct route *route, client_callback callback,
                           void *userdata);
void background_queue_deinit(struct background_queue *background);

/*
 * Queues one statement. A heartbeat replaces an unsent heartbeat. Returns 0, -EALREADY (this kind is already
 * queued), -ENOBUFS or -ENOMEM.
 */
int background_queue_push(struct background_queue *background, enum client_kind kind, uint64_t request,
                          bool causal, const char *sql);

/* Sends the first entry, if possible. */
void background_queue_send(struct background_queue *background);

/* Handles a result from the background connection. */
void background_queue_on_result(struct background_queue *background, struct worker_result *result);

/* See client_member_info(). */
const struct client_member_info *background_queue_member_info(const struct background_queue *background,
                                                              const char *member);

/* Ends any pause and sends the first entry, if possible. */
void background_queue_flush(struct background_queue *background);

/* See client_pending_count(). */
size_t background_queue_pending_count(const struct background_queue *background);

/* Handles timeouts and retries. */
void background_queue_tick(struct background_queue *background);
