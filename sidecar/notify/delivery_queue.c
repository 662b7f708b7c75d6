#include "notify/delivery_queue.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "util/thread.h"

#define GRACE_NS 150000000u /* time for a delivery to notice that it should abort */

struct delivery_queue {
    struct delivery_queue_config config;
    struct thread thread;
    struct notice queue[DELIVERY_QUEUE_MAX];
    unsigned count;
    bool under_way;
    atomic_bool abandoned; /* the owner has stopped waiting */
    struct delivery_queue_counts counts;
};

/* Called with the lock held. Releases it during the delivery. */
static void carry(struct delivery_queue *c, const struct notice *notice)
{
    uint64_t pause = c->config.pause_ns;
    enum delivery_result result;
    unsigned tries = 0;

    for (;;) {
        thread_unlock(&c->thread);
        result = c->config.deliver(c->config.userdata, notice);
        thread_lock(&c->thread);
        tries++;
        if (result != DELIVERY_AGAIN || tries >= c->config.tries || c->thread.stopping)
            break;
        c->counts.retries++;
        thread_sleep(&c->thread, pause);
        pause = 2 * pause < c->config.pause_max_ns ? 2 * pause : c->config.pause_max_ns;
    }
    if (result == DELIVERY_DONE)
        c->counts.delivered++;
    else
        c->counts.failed++;
    if (result != DELIVERY_DONE && c->config.failed) {
        thread_unlock(&c->thread);
        c->config.failed(c->config.userdata, notice, tries);
        thread_lock(&c->thread);
    }
}

static void work(void *userdata)
{
    struct delivery_queue *c = userdata;

    thread_lock(&c->thread);
    for (;;) {
        while (c->count == 0 && !c->thread.stopping)
            thread_wait(&c->thread);
        if (c->count == 0 || atomic_load(&c->abandoned))
            break;
        struct notice notice = c->queue[0];

        memmove(c->queue, c->queue + 1, --c->count * sizeof notice);
        c->under_way = true;
        carry(c, &notice);
        c->under_way = false;
    }
    thread_unlock(&c->thread);
}

int delivery_queue_new(const struct delivery_queue_config *config, struct delivery_queue **ret)
{
    struct delivery_queue *c = calloc(1, sizeof *c);

    if (!c)
        return -ENOMEM;
    c->config = *config;
    int r = thread_start(&c->thread, work, c, THREAD_DEFAULT_STACK);

    if (r < 0) {
        free(c);
        return r;
    }
    *ret = c;
    return 0;
}

bool delivery_queue_put(struct delivery_queue *c, const struct notice *notice, uint64_t *ret_dropped)
{
    bool full;

    thread_lock(&c->thread);
    full = c->count == DELIVERY_QUEUE_MAX;
    if (full) {
        *ret_dropped = c->queue[0].number;
        memmove(c->queue, c->queue + 1, --c->count * sizeof *notice);
        c->counts.dropped++;
    }
    c->queue[c->count++] = *notice;
    c->counts.put++;
    thread_wake(&c->thread);
    thread_unlock(&c->thread);
    return full;
}

void delivery_queue_counts(struct delivery_queue *c, struct delivery_queue_counts *ret)
{
    thread_lock(&c->thread);
    *ret = c->counts;
    ret->waiting = c->count + c->under_way;
    thread_unlock(&c->thread);
}

bool delivery_queue_ending(struct delivery_queue *c)
{
    return atomic_load(&c->abandoned);
}

void delivery_queue_stop(struct delivery_queue *c)
{
    thread_stop(&c->thread);
}

bool delivery_queue_end(struct delivery_queue *c, uint64_t patience_ns)
{
    thread_stop(&c->thread);
    thread_await(&c->thread, patience_ns);
    atomic_store(&c->abandoned, true);
    if (!thread_end(&c->thread, GRACE_NS))
        return false;
    free(c);
    return true;
}
