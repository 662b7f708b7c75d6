#pragma once
/*
 * The events that wait for the core. sidecar.c pops them and runs the core when the loop's current callback
 * has returned. All other modules only push, so they never see the lease's state change during a call. The
 * one exception is endpoints_reload(): it can abort a database statement, and the core then handles that
 * result at once.
 *
 * Use it only in the event loop's thread.
 */

#include "lease/core/lease.h"

#define EVENT_QUEUE_MAX 32

struct event_queue {
    struct lease_event list[EVENT_QUEUE_MAX];
    unsigned count;
};

/* Appends a copy of @event. Leave `now` and `entropy` unset: sidecar.c fills them in. */
void event_queue_push(struct event_queue *queue, const struct lease_event *event);
bool event_queue_pop(struct event_queue *queue, struct lease_event *ret); /* the oldest; false: none */

static inline bool event_queue_is_empty(const struct event_queue *queue)
{
    return queue->count == 0;
}
