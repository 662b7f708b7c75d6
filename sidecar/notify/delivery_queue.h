#pragma once
/*
 * A courier carries notices to one receiver, in their order, in a thread of its own. It may be as slow as it
 * likes: delivery_queue_put() copies into a bounded queue and returns. When the queue is full the oldest that
 * waits is dropped, because the newest says where things stand.
 *
 * What fails is tried again with pauses that double; then it is given up, and the next one has its turn.
 */
#include <stdbool.h>
#include <stdint.h>

#include "notify/notice.h"

#define DELIVERY_QUEUE_MAX 32

enum delivery_result {
    DELIVERY_DONE,
    DELIVERY_AGAIN,  /* maybe later */
    DELIVERY_REFUSED /* never: no use in trying again */
};

/* Runs in the courier's thread; must end by itself. */
typedef enum delivery_result (*delivery_queue_deliver_fn)(void *userdata, const struct notice *notice);

/* One that was given up, with how often it was tried; in the courier's thread. */
typedef void (*delivery_queue_failed_fn)(void *userdata, const struct notice *notice, unsigned tries);

struct delivery_queue_config {
    delivery_queue_deliver_fn deliver;
    delivery_queue_failed_fn failed; /* NULL: nobody asks */
    void *userdata;
    unsigned tries;                  /* at least 1 */
    uint64_t pause_ns, pause_max_ns; /* after the first failure; at most */
};

/* Every notice that was put is, in the end, delivered, failed or dropped. */
struct delivery_queue_counts {
    uint64_t put, delivered, failed, dropped;
    uint64_t retries; /* deliveries that were tried again */
    unsigned waiting; /* ... and the one under way */
};

struct delivery_queue;

int delivery_queue_new(const struct delivery_queue_config *config, struct delivery_queue **ret);

/* Never waits. True: it had to drop the oldest one, whose number is in @ret_dropped. */
bool delivery_queue_put(struct delivery_queue *delivery_queue, const struct notice *notice,
                        uint64_t *ret_dropped);

void delivery_queue_counts(struct delivery_queue *delivery_queue, struct delivery_queue_counts *ret);

/* Does nobody wait any more? A delivery that takes long and asks breaks off then. Thread: any. */
bool delivery_queue_ending(struct delivery_queue *delivery_queue);

/* From now on each is tried once, without a pause before; delivery_queue_end() is to follow. To end several
 * at once.
 */
void delivery_queue_stop(struct delivery_queue *delivery_queue);

/*
 * Lets what waits go out, each tried once, for @patience_ns at most, and a moment for a delivery that asks
 * delivery_queue_ending(). True: all is over and freed. False: its
 * thread still hangs in a delivery; it is left to the end of the process, with all that it uses.
 */
bool delivery_queue_end(struct delivery_queue *delivery_queue, uint64_t patience_ns);
