/*
 * The canonical form of a world. Two worlds are equal if no future step can distinguish them. Times are
 * relative to now, and all very old times are equal. For a statement or hook id, it matters only whether it
 * is current. Epochs and counters are compared with each other; nonces only for equality.
 */
#include "canon.h"

#define WORDS_MAX 2048

/* ------------------------------------------------------------------ a host */

static void add_file(struct state_file *f, uint64_t fast)
{
    if (f->deadline_ns <= fast) { /* nothing to resume */
        f->deadline_ns = f->epoch = 0;
        memset(&f->nonce, 0, sizeof f->nonce);
        memset(&f->next, 0, sizeof f->next);
    }
    canon_due_time(&f->deadline_ns, fast);
    canon_add_epoch(&f->epoch_seen);
    canon_add_epoch(&f->epoch);
    canon_add_nonce(&f->nonce);
    canon_add_nonce(&f->next);
}

static void clean_page(struct host *h)
{
    uint64_t state = h->page.word & 3, deadline_ns = page_deadline_ns(h->page.word);

    if (state == 0 || h->unattended)
        canon_deadline(&deadline_ns, h->fast_ns);
    else
        deadline_ns = 0;
    if (state == 0 && deadline_ns == 0)
        h->page.epoch = 0;
    h->guardian.view_word = h->guardian.fences ? 1 + (h->guardian.view_word == h->page.word) : 0;
    h->page.word = deadline_ns << 2 | state;
    h->page.anchor_seq = h->page.anchor_seq != 0;
    canon_add_epoch(&h->page.epoch);
}

static void add_host(struct host *h)
{
    uint64_t *seen[] = {&h->promote.epoch, &h->controller.epoch,    &h->shown_epoch,
                        &h->epoch_seen,    &h->epoch_seen_at_claim, &h->disk_epoch_seen};

    for (size_t i = 0; i < sizeof seen / sizeof seen[0]; i++)
        canon_add_epoch(seen[i]);
    canon_add_version(&h->statement.expected);
    canon_add_version(&h->statement.row.version);
    canon_add_epoch(&h->statement.row.epoch_table);
    canon_add_pulse(&h->statement.row.pulse);
    canon_offer(&h->statement.row);
    for (struct probe_part *part = h->probe.parts; part < h->probe.parts + NODES_MAX; part++)
        if (part->pulse != 0) {
            canon_add_pulse(&part->pulse);
            canon_add_version(&part->version);
        }
    if (cluster_pending_probes(h) == 0) {
        h->probe.pulse = false;
        h->probe.nonce = (struct lease_nonce){{0}};
    }
    canon_add_nonce(&h->probe.nonce);
    add_file(&h->file, h->fast_ns);
    add_file(&h->save.record, h->fast_ns);
    clean_page(h);
    if (h->guardian.fences)
        canon_age(&h->guardian.started_fast_ns, h->fast_ns, FAR_NS);
}

/* ------------------------------------------------------------------ all of it as words */

static uint64_t words[WORDS_MAX];
static size_t word_count;

static void put(uint64_t v)
{
    words[word_count++] = v;
}

static void put_bytes(const void *from, size_t size)
{
    words[word_count + size / 8] = 0;
    memcpy(&words[word_count], from, size);
    word_count += (size + 7) / 8;
}

static void put_version(const struct lease_version *v)
{
    put(v->epoch << 32 | v->counter << 8 | v->nonce.bytes[0]);
}

static void put_row(const struct lease_row *r)
{
    put_version(&r->version);
    put(r->epoch_table << 32 | (uint64_t)r->ttl_ms << 8 | r->state);
    put(r->offer.version.counter << 32 | r->pulse << 2 | r->stopped << 1 | r->marked);
    if (r->offer.ttl_ms != 0)
        put_bytes(r->offer.instance, NODES_MAX * sizeof r->offer.instance[0]);
    put((uint64_t)(uint8_t)r->holder[1] << 8 | (uint8_t)r->target[1]); /* m1, m2, m3 */
}

static void put_file(const struct state_file *f)
{
    put(f->epoch_seen << 40 | f->epoch << 16 | (uint64_t)f->next.bytes[0] << 8 | f->nonce.bytes[0]);
    put(f->deadline_ns);
}

static void put_host(const struct host *h, bool wakes)
{
    const struct statement *s = &h->statement;
    const struct guardian *g = &h->guardian;

    put(wakes | (unsigned)h->unattended << 1 | s->slow << 2 | h->hook.migrates << 3 | h->probe.pulse << 4 |
        h->node << 5 | h->cut << 8 | h->probe.nonce.bytes[0] << 16 | h->lost << 24);
    for (const struct probe_part *p = h->probe.parts; p < h->probe.parts + NODES_MAX; p++) {
        put(p->pulse << 40 | (uint64_t)p->view.id << 32 | p->view.size << 24 | p->instance << 8 | p->ok << 4 |
            p->state);
        if (p->pulse != 0)
            put_version(&p->version);
    }
    put(h->alive | h->paused << 1 | h->silent << 2 | h->restarts_at_once << 3 | h->save.pending << 4 |
        h->hook.active << 5 | h->hook.slow << 6 | h->hook.kind << 7 | (unsigned)h->promote.state << 11 |
        h->promote.began << 13 | h->controller.alive << 14 | h->controller.ours << 15 | g->alive << 16 |
        g->gone << 17 | g->parent_dead << 18 | g->fences << 19 | g->event_pending << 20 | s->state << 21 |
        s->is_write << 23 | s->causal << 24 | s->own_node << 25 | s->kind << 26 | s->answer << 29);
    if (s->state != STATEMENT_NONE) {
        put_version(&s->expected);
        put_row(&s->row);
    }
    put_file(&h->file);
    put_file(&h->save.record);
    put(h->disk_epoch_seen << 40 | h->promote.epoch << 20 | h->controller.epoch);
    put(h->shown_epoch << 40 | h->epoch_seen << 20 | h->epoch_seen_at_claim);
    put(h->page.epoch << 9 | h->page.promote << 3 | h->page.anchor_seq << 2 | h->demoted_slowly << 1 |
        h->demoted);
    put(h->page.word);
    put(g->view_word << 60 | g->started_fast_ns);
}

/* Clears the state that no remaining fault can make relevant again. */
static void clear_irrelevant_state(struct world *w)
{
    bool host_may_die =
        w->budget[FAULT_REBOOT] + w->budget[FAULT_DISK_LOST] + w->budget[FAULT_BOTH_PERMANENT] > 0;
    bool sidecar_may_end =
        host_may_die || w->budget[FAULT_KILL] + w->budget[FAULT_BOTH] + w->budget[FAULT_STOP] > 0;

    if (w->budget[FAULT_LAG] + w->budget[FAULT_LOSS] == 0)
        w->before = (struct lease_row){};
    for (unsigned i = 0; i < spec->hosts; i++) {
        struct host *h = &w->hosts[i];

        if (!host_may_die && !h->unattended)
            h->disk_epoch_seen = 0;
        if (!sidecar_may_end && h->alive && !w->leases[i].shutting_down)
            h->file = (struct state_file){};
        if (spec->quick && !spec->downgrades && w->leases[i].bond.quick_deadline_ns != 0 &&
            !h->save.pending && w->leases[i].disk.deadline_ns <= w->leases[i].bond.quick_deadline_ns)
            w->leases[i].disk.deadline_ns = 0; /* it decides only when the file is written again */
        if (w->budget[FAULT_LOSS] == 0 && w->lost_epoch == 0)
            h->epoch_seen = h->epoch_seen_at_claim = w->leases[i].epoch_started = 0;
    }
}

static void put_cluster(const struct cluster *c)
{
    put(c->view.id << 1 | c->stalled);
    for (unsigned n = 0; n < NODES_MAX; n++) {
        const struct cluster_node *node = &c->nodes[n];

        put(node->pulse << 24 | node->view.size << 16 | node->view.id << 8 | node->restarted << 4 |
            node->state);
        if (node->state != NODE_ABSENT)
            put_row(&node->row);
    }
}

static void put_lease_range(const struct lease *l, size_t from, size_t to)
{
    put_bytes((const char *)l + from, to - from);
}

static void put_lease(const struct lease *l)
{
    put(l->config.timing.quick_ttl_ns);
    put_lease_range(l, offsetof(struct lease, now), offsetof(struct lease, bond));
    /* Without a quick ttl, these two decide nothing. They are a third of the state. */
    if (spec->quick)
        put_lease_range(l, offsetof(struct lease, bond), offsetof(struct lease, name));
    put_lease_range(l, offsetof(struct lease, name), offsetof(struct lease, peers));
}

static void put_world(const struct world *w, const bool wakes[HOSTS_MAX])
{
    put_row(&w->head);
    put_row(&w->before);
    put(w->instance << 48 | w->lost_epoch << 32 | w->highest_started << 16 | w->highest_promoted);
    put_cluster(&w->cluster);
    put(w->row_age << 8 | w->budget_total);
    put_bytes(w->budget, sizeof w->budget);
    for (unsigned i = 0; i < LATE_MAX; i++) {
        const struct late_write *l = &w->late[i];

        put(l->used | l->orphan << 1 | l->host << 2 | l->kind << 6);
        if (l->used) {
            put_version(&l->expected);
            put_row(&l->wanted);
        }
    }
    for (unsigned i = 0; i < spec->hosts; i++) {
        put_host(&w->hosts[i], wakes[i]);
        if (w->hosts[i].alive)
            put_lease(&w->leases[i]);
    }
}

static struct fingerprint hash(void)
{
    uint64_t a = UINT64_C(0x9e3779b97f4a7c15), b = UINT64_C(0xd1b54a32d192ed03);

    for (size_t i = 0; i < word_count; i++) {
        unsigned __int128 p = (unsigned __int128)(words[i] ^ a) * UINT64_C(0xda942042e4dd58b5);

        a = (uint64_t)p ^ (uint64_t)(p >> 64) ^ b;
        b = (b ^ words[i]) * UINT64_C(0x2545f4914f6cdd1d);
        b ^= b >> 29;
    }
    return (struct fingerprint){.a = a ^ a >> 32, .b = b ^ word_count};
}

struct fingerprint canon_fingerprint(const struct world *original)
{
    static struct world w;
    bool wakes[HOSTS_MAX] = {false};

    world_copy(&w, original);
    for (unsigned i = 0; i < spec->hosts; i++)
        wakes[i] = member_due(original, i);
    word_count = 0;
    clear_irrelevant_state(&w);
    canon_offer(&w.head);
    canon_offer(&w.before);
    canon_add_version(&w.head.version);
    canon_add_epoch(&w.head.epoch_table);
    canon_add_version(&w.before.version);
    canon_add_epoch(&w.before.epoch_table);
    canon_add_epoch(&w.highest_started);
    canon_add_epoch(&w.highest_promoted);
    canon_add_epoch(&w.lost_epoch);
    for (unsigned n = 0; n < NODES_MAX; n++) {
        canon_add_version(&w.cluster.nodes[n].row.version);
        canon_add_epoch(&w.cluster.nodes[n].row.epoch_table);
        canon_add_pulse(&w.cluster.nodes[n].pulse);
        canon_offer(&w.cluster.nodes[n].row);
    }
    for (unsigned i = 0; i < LATE_MAX; i++)
        if (w.late[i].used) {
            canon_add_version(&w.late[i].expected);
            canon_add_version(&w.late[i].wanted.version);
            canon_offer(&w.late[i].wanted);
        }
    for (unsigned i = 0; i < spec->hosts; i++) {
        add_host(&w.hosts[i]);
        if (w.hosts[i].alive)
            canon_add_lease(&w.leases[i], &w.hosts[i]);
    }
    canon_rename_values();
    put_world(&w, wakes);
    return hash();
}
