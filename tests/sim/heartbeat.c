/* The member table: a sidecar writes its own row, and reads all rows. */
#include "world.h"

void heartbeat_send(struct world *w, struct host *h)
{
    if (lease_heartbeat_mode(&h->sidecar.lease) != LEASE_HEARTBEAT_WAIT)
        h->sidecar.heartbeat++;
    world_schedule(w, w->options.network_ns / 2 + random_below(w, w->options.network_ns), EV_HEARTBEAT,
                   h->index, h->sidecar.heartbeat_endpoint, h->sidecar.gen, 0);
}

static void write_member_row(struct world *w, const struct host *h)
{
    const struct lease *l = &h->sidecar.lease;
    enum lease_heartbeat_mode mode = lease_heartbeat_mode(l);
    struct member_version *m = w->db.members[h->name];
    bool ours = m[0].exists && nonces_equal(&m[0].incarnation, &h->sidecar.incarnation);

    if (mode == LEASE_HEARTBEAT_WAIT ||
        (m[0].exists && !ours && (mode != LEASE_HEARTBEAT_OVERWRITE || l->exited)))
        return;
    memmove(&m[1], &m[0], (VERSIONS - 1) * sizeof *m);
    m[0] =
        (struct member_version){.at = w->now,
                                .exists = true,
                                .reads_pulse = !h->sidecar.old_version,
                                .incarnation = l->exited ? (struct lease_nonce){{0}} : h->sidecar.incarnation,
                                .heartbeat = h->sidecar.heartbeat,
                                .epoch_seen = l->epoch_seen,
                                .priority = lease_effective_priority(l)};
}

void heartbeat_on_arrival(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    const struct node *n = &w->db.nodes[e->b];
    bool works = w->to_node[e->a][e->b] && n->state == NODE_UP && n->primary && n->member &&
                 w->now >= n->blocked_until && w->now >= w->db.paused_until;

    if (h->sidecar.gen != e->gen)
        return;
    if (!works) {
        if (!w->options.local_only)
            h->sidecar.heartbeat_endpoint = (h->sidecar.heartbeat_endpoint + 1) % w->db.count;
        return;
    }
    if (w->now < w->db.stall_until) {
        world_schedule(w, w->db.stall_until - w->now + 1, EV_HEARTBEAT, e->a, e->b, e->gen, 0);
        return;
    }
    write_member_row(w, h);
    if (w->from_node[e->a][e->b] && h->sidecar.alive)
        world_schedule(w, w->options.network_ns, EV_HEARTBEAT_ANSWER, e->a, e->b, e->gen, 0);
}

/* The newest version of a row that the node has seen. */
static const struct member_version *version_at(const struct world *w, unsigned member, uint64_t seen)
{
    for (unsigned i = 0; i < VERSIONS; i++) {
        const struct member_version *m = &w->db.members[member][i];

        if (!m->exists || m->at <= seen)
            return m->exists ? m : NULL;
    }
    return NULL;
}

void heartbeat_on_answer(struct world *w, const struct event *e)
{
    static struct lease_member list[HOSTS_MAX];
    struct host *h = &w->hosts[e->a];
    const struct node *n = &w->db.nodes[e->b];
    uint64_t seen = w->now - (n->lag_ns < w->now ? n->lag_ns : 0);
    struct lease_event event;
    size_t count = 0;

    if (!h->sidecar.alive || h->sidecar.gen != e->gen)
        return;
    for (unsigned i = 0; i < w->options.members; i++) {
        const struct member_version *m = version_at(w, i, seen);

        if (!m)
            continue;
        struct lease_member *out = &list[count++];

        strcpy(out->name, host_name(i));
        out->incarnation = m->incarnation;
        out->heartbeat = m->heartbeat;
        out->epoch_seen = m->epoch_seen;
        out->priority = m->priority;
        out->reads_pulse = m->reads_pulse;
        out->drifted = false;
    }
    memset(&event, 0, sizeof event);
    event.type = LEASE_EVENT_MEMBERS;
    event.members.list = list;
    event.members.count = count;
    enum lease_heartbeat_mode before = lease_heartbeat_mode(&h->sidecar.lease);

    sidecar_feed(w, h, &event);
    if (h->sidecar.alive && before != LEASE_HEARTBEAT_OVERWRITE &&
        lease_heartbeat_mode(&h->sidecar.lease) == LEASE_HEARTBEAT_OVERWRITE)
        heartbeat_send(w, h);
}
