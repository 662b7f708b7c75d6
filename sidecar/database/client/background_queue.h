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
    struct client_statement statement; /* if its userdata is the queue, it reads the members */
    unsigned tries;
    bool low_priority; /* at present: a retry sets it, and background_queue_defer() clears it */
    bool deferred;     /* queued during background_queue_defer(true); waits until that ends */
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
};

void background_queue_init(struct background_queue *queue, struct route *route, client_callback callback,
                           void *userdata);
void background_queue_deinit(struct background_queue *queue);

/* See client_queue(). */
int background_queue_push(struct background_queue *queue, const struct client_statement *statement,
                          const char *sql);

/* Sends the first entry, if possible. */
void background_queue_send(struct background_queue *queue);

/* Handles a result from the background connection. */
void background_queue_on_result(struct background_queue *queue, struct worker_result *result);

/* Ends the running statement if its connection was closed. */
void background_queue_end_if_cut_off(struct background_queue *queue);

/* The number of queued statements that must be stored. */
size_t background_queue_unstored_count(const struct background_queue *queue);

/* Handles timeouts and retries. */
void background_queue_tick(struct background_queue *queue);

void background_queue_defer(struct background_queue *queue, bool defer); /* true: new entries wait */
