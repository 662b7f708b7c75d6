/* Surveys and rounds of pulses (R15). A node answers them at once, from what it has applied. */
#include "check.h"
#include "world.h"

static uint64_t travel_ns(struct world *w, const struct host *h)
{
    return statement_hop_ns(w) + statement_delay_ns(w, h);
}

/* A proxy may lead any endpoint to any node. It chooses again when a connection ends. */
static unsigned node_of(struct world *w, struct host *h, unsigned endpoint)
{
    if (!w->options.proxy)
        return (h->index + endpoint) % w->db.count;
    if (random_chance(w, h->sidecar.lease.node_list.endpoints != 0 ? 1 : 50))
        h->proxied[endpoint] = (uint8_t)random_below(w, w->db.count);
    return h->proxied[endpoint];
}

void pulse_sender_send(struct world *w, struct host *h, const struct lease_command *c)
{
    if (c->probe.pulse)
        check_stall_timeout(w, h);
    for (unsigned endpoint = 0; endpoint < w->options.endpoints; endpoint++) {
        int id = c->probe.endpoints & 1u << endpoint ? statement_new(w) : -1;

        if (id < 0)
            continue;
        struct statement *s = &w->db.stmts[id];

        s->node = (uint8_t)node_of(w, h, endpoint);
        s->op = c->probe.id;
        s->pulses = c->probe.pulse;
        s->expected.nonce = c->probe.nonce;
        s->give_up_at = w->now + random_below(w, w->options.timing.ttl_ns);
        world_schedule(w, travel_ns(w, h), EV_PROBE, h->index, endpoint, h->sidecar.gen, (uint64_t)id);
    }
}

static bool has_mark(struct world *w, const struct statement *s, const struct write_set *applied)
{
    struct lease_row row = database_row(w, s->node, applied);

    return applied->exists && row.marked && nonces_equal(&row.version.nonce, &s->expected.nonce);
}

void probe_on_arrival(struct world *w, const struct event *e)
{
    struct statement *s = &w->db.stmts[e->arg];
    struct node *n = &w->db.nodes[s->node];

    if (!w->to_node[e->a][s->node] || n->state == NODE_FROZEN) {
        if (w->now < s->give_up_at)
            world_schedule(w, w->options.timing.ttl_ns / 20, EV_PROBE, e->a, e->b, e->gen, e->arg);
        else
            statement_free(w, (unsigned)e->arg);
        return;
    }
    const struct write_set *applied = database_applied(w, s->node);
    bool ok = n->primary && w->now >= n->no_pulse_until && (!s->pulses || has_mark(w, s, applied));

    if (ok && s->pulses) {
        n->pulse++;
        stats.pulses++;
    }
    if (!s->pulses && w->hosts[e->a].sidecar.lease.config.timing.quick_ttl_ns != 0) {
        s->row = database_row(w, s->node, applied);
        s->row.pulse = fault_active(w, &w->hosts[e->a], FAULT_PULSE_UNREADABLE) ? 0 : n->pulse;
        ok = ok && applied->exists;
    }
    s->answer = ok ? LEASE_RESULT_OK : LEASE_RESULT_REFUSED;
    s->instance = n->state == NODE_UP ? n->instance : 0;
    s->cluster = applied->cluster;
    world_schedule(w, travel_ns(w, &w->hosts[e->a]), EV_PROBE_ANSWER, e->a, e->b, e->gen, e->arg);
}

void probe_on_answer(struct world *w, const struct event *e)
{
    const struct statement *s = &w->db.stmts[e->arg];
    struct host *h = &w->hosts[e->a];
    struct lease_event event = {.type = LEASE_EVENT_PROBE,
                                .probe = {.id = s->op,
                                          .endpoint = e->b,
                                          .ok = s->answer == LEASE_RESULT_OK,
                                          .instance = s->instance,
                                          .view = s->cluster.id,
                                          .size = s->cluster.size,
                                          .pulse = s->row.pulse,
                                          .version = s->row.version}};
    bool arrives = h->sidecar.gen == e->gen && w->from_node[e->a][s->node] && !w->drop_answers[e->a];

    statement_free(w, (unsigned)e->arg);
    if (arrives)
        sidecar_feed(w, h, &event);
}
