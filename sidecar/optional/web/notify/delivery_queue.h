#pragma once
/*
 * A delivery queue sends notices to one receiver, in order, in its own thread. The receiver may be slow:
 * delivery_queue_put() only copies into a bounded queue. A full queue drops the oldest waiting notice,
 * because the newest describes the current state.
 *
 * A failed delivery is retried with pauses that double. After the last try, the next notice follows.
 */
#include <stdint.h>

#include "optional/web/notify/notice.h"

#define DELIVERY_QUEUE_MAX 32

enum delivery_result {
    DELIVERY_DONE,
    DELIVERY_RETRY,  /* temporary failure: retry */
    DELIVERY_REFUSED /* permanent failure: do not retry */
};

/* Runs in the queue's thread; must not block forever. */
typedef enum delivery_result (*delivery_queue_deliver_fn)(void *userdata, const struct notice *notice);

/* Called in the queue's thread when it gives up on a notice. */
typedef void (*delivery_queue_failed_fn)(void *userdata, const struct notice *notice, unsigned tries);

struct delivery_queue_config {
    delivery_queue_deliver_fn deliver;
    delivery_queue_failed_fn failed; /* may be NULL */
    void *userdata;
    unsigned tries;                  /* at least 1 */
    uint64_t pause_ns, pause_max_ns; /* the first pause, and the longest */
};

/* Every notice that was put is, in the end, delivered, failed or dropped. */
struct delivery_queue_counts {
    uint64_t put, delivered, failed, dropped;
    uint64_t retries; /* deliveries that were tried again */
    unsigned waiting; /* includes the running delivery */
};

struct delivery_queue;

int delivery_queue_new(const struct delivery_queue_config *config, struct delivery_queue **ret);

/* Never waits. True: it had to drop the oldest one, whose number is in @ret_dropped. */
bool delivery_queue_put(struct delivery_queue *delivery_queue, const struct notice *notice,
                        uint64_t *ret_dropped);

void delivery_queue_counts(struct delivery_queue *delivery_queue, struct delivery_queue_counts *ret);

/* True once the owner has stopped waiting. A slow delivery should then abort. Thread: any. */
bool delivery_queue_is_abandoned(struct delivery_queue *delivery_queue);

/*
 * From now on each notice is tried once, without a pause. Call delivery_queue_drain_and_free() next. This
 * lets several queues end in parallel.
 */
void delivery_queue_begin_drain(struct delivery_queue *delivery_queue);

/*
 * Tries each queued notice once. Waits at most @timeout_ns, plus a moment for a delivery to see
 * delivery_queue_is_abandoned(). True: ended and freed. False: the thread hangs in a delivery; the thread and
 * its data stay until the process exits.
 */
bool delivery_queue_drain_and_free(struct delivery_queue *delivery_queue, uint64_t timeout_ns);
