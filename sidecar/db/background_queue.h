#pragma once
/*
 * Bookkeeping: a queue of statements that are not the lease's own (heartbeat, members, requests, history),
 * one after the other on a connection of their own. Nothing here may delay the lease row, and history may not
 * delay the rest. Thread: the loop's.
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
    bool causal; /* a read that waits for what was committed before it on any node */
    bool late;   /* waits behind all that is not: an event, an outcome said again or of an earlier run,
                  what people look at */
    char *sql;
};

struct background_queue {
    struct route *route;
    const struct client_config *config;
    client_callback callback;
    void *userdata;
    struct background_queue_entry
        queue[CLIENT_QUEUE_MAX]; /* the first is next, or under way; late ones are last */
    size_t count;
    bool sent;                                      /* the first is with its worker */
    bool wait;                                      /* not before the next tick */
    bool late_wait;                                 /* ... but for those that are not late */
    uint64_t dropped;                               /* found no room, or timed out */
    struct lease_member members[LEASE_MEMBERS_MAX]; /* as last read ... */
    struct client_place places[LEASE_MEMBERS_MAX];
    size_t member_count;
    char namesake[ROWS_ADDRESS_MAX + 1];
    char drift[ROWS_TEXT_MAX + 1]; /* of our own row, if it was there */
    bool drift_known;
    bool stranger;
    struct rows_request requests[CLIENT_REQUESTS_MAX];
};

void background_queue_init(struct background_queue *background, struct route *route, client_callback callback,
                           void *userdata);
void background_queue_deinit(struct background_queue *background);

/* Queues one statement; a heartbeat takes the place of one that has not left yet. 0, -EALREADY (one of such a
 * kind is there already), -ENOBUFS, -ENOMEM. */
int background_queue_push(struct background_queue *background, enum client_kind kind, uint64_t request,
                          bool causal, const char *sql);

/* Sends the first if it can go now. */
void background_queue_send(struct background_queue *background);

/* Something was answered on the bookkeeping connection. */
void background_queue_result(struct background_queue *background, struct worker_result *result);

/* See client_place(). */
const struct client_place *background_queue_place(const struct background_queue *background,
                                                  const char *member);

/* No pause any more: the first goes now, if it can. */
void background_queue_hurry(struct background_queue *background);

/* See client_untold(). */
size_t background_queue_untold(const struct background_queue *background);

/* Limits and retries. */
void background_queue_tick(struct background_queue *background);
