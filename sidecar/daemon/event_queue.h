#pragma once
/*
 * The events that wait for the core. The daemon's parts only push. sidecar.c pops them and steps the core
 * when the loop's current callback has returned. So a part never sees the core's state change during a call.
 * The one exception is endpoints_reload(), which can end a statement at once.
 *
 * Thread: the loop's.
 */
#include <stdbool.h>

#include "lease/core/lease.h"

#define EVENT_QUEUE_MAX 32

struct event_queue {
    struct lease_event list[EVENT_QUEUE_MAX];
    unsigned count;
};

/* Appends a copy of @event. sidecar.c fills in its `now` and `entropy` when it passes it to the core. */
void event_queue_push(struct event_queue *queue, const struct lease_event *event);
bool event_queue_pop(struct event_queue *queue, struct lease_event *ret); /* the oldest; false: none */

static inline bool event_queue_is_empty(const struct event_queue *queue)
{
    return queue->count == 0;
}
