#include "daemon/event_queue.h"

#include <string.h>

void event_queue_push(struct event_queue *q, const struct lease_event *event)
{
    if (q->count == EVENT_QUEUE_MAX) /* cannot happen: only one lease statement runs at a time */
        lease_assert_failed("q->count < EVENT_QUEUE_MAX", __FILE__, __LINE__); /* never drop an event */
    q->list[q->count++] = *event;
}

bool event_queue_pop(struct event_queue *q, struct lease_event *ret)
{
    if (q->count == 0)
        return false;
    *ret = q->list[0];
    memmove(q->list, q->list + 1, --q->count * sizeof *ret);
    return true;
}
