#include "optional/web/notify/delivery_queue.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "util/thread.h"

#define ABORT_WAIT_NS 150000000u /* time for a delivery to notice that it should abort */

struct delivery_queue {
    struct delivery_queue_config config;
    struct thread thread;
    struct notice queue[DELIVERY_QUEUE_MAX];
    unsigned count;
    bool delivering;
    atomic_bool abandoned; /* the owner has stopped waiting */
    struct delivery_queue_counts counts;
};

/* Called with the lock held. Releases it during the delivery. */
static void deliver_with_retries(struct delivery_queue *q, const struct notice *notice)
{
    uint64_t pause = q->config.pause_ns;
    enum delivery_result result;
    unsigned tries = 0;

    for (;;) {
        thread_unlock(&q->thread);
        result = q->config.deliver(q->config.userdata, notice);
        thread_lock(&q->thread);
        tries++;
        if (result != DELIVERY_RETRY || tries >= q->config.tries || q->thread.stopping)
            break;
        q->counts.retries++;
        thread_sleep(&q->thread, pause);
        pause = 2 * pause < q->config.pause_max_ns ? 2 * pause : q->config.pause_max_ns;
    }
    if (result == DELIVERY_DONE)
        q->counts.delivered++;
    else
        q->counts.failed++;
    if (result != DELIVERY_DONE && q->config.failed) {
        thread_unlock(&q->thread);
        q->config.failed(q->config.userdata, notice, tries);
        thread_lock(&q->thread);
    }
}

static void delivery_thread(void *userdata)
{
    struct delivery_queue *q = userdata;

    thread_lock(&q->thread);
    for (;;) {
        while (q->count == 0 && !q->thread.stopping)
            thread_wait_for_wake(&q->thread);
        if (q->count == 0 || atomic_load(&q->abandoned))
            break;
        struct notice notice = q->queue[0];

        memmove(q->queue, q->queue + 1, --q->count * sizeof notice);
        q->delivering = true;
        deliver_with_retries(q, &notice);
        q->delivering = false;
    }
    thread_unlock(&q->thread);
}

int delivery_queue_new(const struct delivery_queue_config *config, struct delivery_queue **ret)
{
    struct delivery_queue *q = calloc(1, sizeof *q);

    if (!q)
        return -ENOMEM;
    q->config = *config;
    int r = thread_start(&q->thread, delivery_thread, q, THREAD_DEFAULT_STACK);

    if (r < 0) {
        free(q);
        return r;
    }
    *ret = q;
    return 0;
}

bool delivery_queue_put(struct delivery_queue *q, const struct notice *notice, uint64_t *ret_dropped)
{
    bool full;

    thread_lock(&q->thread);
    full = q->count == DELIVERY_QUEUE_MAX;
    if (full) {
        *ret_dropped = q->queue[0].number;
        memmove(q->queue, q->queue + 1, --q->count * sizeof *notice);
        q->counts.dropped++;
    }
    q->queue[q->count++] = *notice;
    q->counts.put++;
    thread_wake(&q->thread);
    thread_unlock(&q->thread);
    return full;
}

void delivery_queue_counts(struct delivery_queue *q, struct delivery_queue_counts *ret)
{
    thread_lock(&q->thread);
    *ret = q->counts;
    ret->waiting = q->count + q->delivering;
    thread_unlock(&q->thread);
}

bool delivery_queue_is_abandoned(struct delivery_queue *q)
{
    return atomic_load(&q->abandoned);
}

void delivery_queue_begin_drain(struct delivery_queue *q)
{
    thread_request_stop(&q->thread);
}

bool delivery_queue_drain_and_free(struct delivery_queue *q, uint64_t timeout_ns)
{
    thread_request_stop(&q->thread);
    thread_wait_for_return(&q->thread, timeout_ns);
    atomic_store(&q->abandoned, true);
    if (!thread_stop_and_join(&q->thread, ABORT_WAIT_NS))
        return false;
    free(q);
    return true;
}
