/* The state file: written by a thread, readable at once, safe against a power cut only after fsync. */
#include "world.h"

static struct state_file pending_saves[HOSTS_MAX][64];
static unsigned next_save_slot[HOSTS_MAX];

#define ARG_FAILS   (UINT64_C(1) << 62)
#define ARG_DURABLE (UINT64_C(1) << 63)

void state_save(struct world *w, struct host *h, const struct lease_command *c)
{
    struct sim_sidecar *s = &h->sidecar;
    unsigned save_slot = next_save_slot[h->index]++ % 64;
    struct state_file *f = &pending_saves[h->index][save_slot];
    bool bad = w->now < h->disk_bad_until;
    uint64_t took = c->save.durable ? random_between(w, MS, 20 * MS) : random_between(w, 50 * US, 2 * MS);

    /* The saver writes only the newest of the states that wait. So a slow disk builds up no queue. */
    if (bad && !h->disk_fails && s->saved_at < w->now + w->options.timing.ttl_ns / 2)
        took += random_below(w, w->options.timing.ttl_ns / 2);
    *f = (struct state_file){.exists = true,
                             .boot = h->boot,
                             .machine = s->machine,
                             .epoch_seen = c->save.epoch_seen,
                             .epoch = c->save.epoch,
                             .nonce = c->save.nonce,
                             .next = c->save.next,
                             .at = clock_read(h, w->now)};
    if (c->save.deadline_ns > s->clocks.fast_ns)
        f->remaining_ns = c->save.deadline_ns - s->clocks.fast_ns;
    /* One thread: in order. */
    if (s->saved_at < w->now)
        s->saved_at = w->now;
    s->saved_at += took;
    uint64_t arg = c->save.id | (uint64_t)save_slot << 32;

    if (bad && h->disk_fails)
        arg |= ARG_FAILS;
    if (c->save.durable)
        arg |= ARG_DURABLE;
    world_schedule(w, s->saved_at - w->now, EV_SAVED, h->index, 0, s->gen, arg);
}

void state_on_saved(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct state_file *f = &pending_saves[e->a][e->arg >> 32 & 63];
    struct lease_event event = {.type = LEASE_EVENT_SAVED};

    if (!h->sidecar.alive || h->sidecar.gen != e->gen)
        return; /* the thread died with its process */
    if (!(e->arg & ARG_FAILS)) {
        bool starts = (e->arg & ARG_DURABLE) && f->epoch != 0;

        f->epoch_started = starts ? f->epoch : h->cache.epoch_started;
        f->started_by = starts ? h->name : h->cache.started_by;
        h->cache = *f;
        if (e->arg & ARG_DURABLE)
            h->disk = *f;
    }
    if (!(e->arg & ARG_DURABLE))
        return;
    event.saved.id = (uint32_t)e->arg;
    event.saved.ok = !(e->arg & ARG_FAILS);
    sidecar_feed(w, h, &event);
}

void state_load(struct world *w, struct host *h, struct lease_saved_state *ret)
{
    const struct state_file *f = &h->cache;
    struct clocks_instant now = clock_read(h, w->now);

    memset(ret, 0, sizeof *ret);
    if (!f->exists)
        return;
    ret->epoch_seen = f->epoch_seen;
    ret->epoch_started = f->started_by == h->name ? f->epoch_started : 0;
    if (f->boot != h->boot) { /* a copied disk has another machine's file */
        ret->rebooted = f->machine == h->sidecar.machine && !nonce_is_zero(&f->nonce);
        if (ret->rebooted)
            ret->nonce = f->nonce;
        return;
    }
    uint64_t elapsed = clocks_elapsed_fast_ns(&f->at, &now);

    ret->nonce = f->nonce;
    ret->next = f->next;
    ret->epoch = f->epoch;
    ret->remaining_ns = f->remaining_ns > elapsed ? f->remaining_ns - elapsed : 0;
}
