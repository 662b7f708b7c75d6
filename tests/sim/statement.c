/*
 * The client's side of a statement. It goes to a node (statement_node.c), into the total order, and back.
 * Each stage can fail. The answer can differ from the outcome: a write continues after its client gives up.
 */
#include "world.h"

#include "database/link/answer.h"

uint64_t statement_hop_ns(struct world *w)
{
    uint64_t usual = w->options.network_ns;

    return random_chance(w, 1) ? random_below(w, 40 * usual) : usual / 2 + random_below(w, usual);
}

uint64_t statement_delay_ns(struct world *w, const struct host *h)
{
    return fault_active(w, h, FAULT_SLOW) && random_chance(w, 40)
               ? random_below(w, w->options.timing.ttl_ns * 2 / 5)
               : 0;
}

int statement_new(struct world *w)
{
    if (w->db.free_count == 0)
        return -1;
    int id = w->db.free_stmts[--w->db.free_count];

    memset(&w->db.stmts[id], 0, sizeof w->db.stmts[id]);
    w->db.stmts[id].used = true;
    return id;
}

void statement_free(struct world *w, unsigned id)
{
    w->db.stmts[id].used = false;
    w->db.free_stmts[w->db.free_count++] = (int)id;
}

/* ------------------------------------------------------------------ the sidecar's statements */

static bool answers_pings(const struct world *w, unsigned host, unsigned node)
{
    const struct node *n = &w->db.nodes[node];

    return n->state == NODE_UP && n->primary && w->to_node[host][node] && w->from_node[host][node];
}

/* Picks the endpoint that answers first: the spare connection, or a new connection to another endpoint. */
static void next_endpoint(struct world *w, struct host *h)
{
    struct sim_sidecar *s = &h->sidecar;
    unsigned spare = (s->endpoint + 1) % w->db.count, other = (s->endpoint + 2) % w->db.count;

    s->connected[s->endpoint] = 0; /* it is closed, and another one opened */
    if (w->options.local_only)
        return;
    s->endpoint = answers_pings(w, h->index, spare) || !answers_pings(w, h->index, other) ? spare : other;
    s->preferred_at = w->now;
}

static unsigned local_node(const struct world *w, const struct host *h)
{
    return h->index % w->db.count;
}

/* As in database/client/client.c: the next read will show the same held row as the last one. */
static bool watches_unchanged_row(struct world *w, const struct host *h)
{
    const struct lease *l = &h->sidecar.lease;

    return !l->holding && l->row.state != LEASE_ROW_FREE &&
           l->row.version.counter == database_applied(w, h->sidecar.endpoint)->row.version.counter;
}

void statement_send(struct world *w, struct host *h, const struct lease_command *c)
{
    int id = fault_active(w, h, FAULT_LEASE_HANGS) ? -1 : statement_new(w);
    uint64_t unchanged_ns, left_ns;
    bool is_write = c->type == LEASE_COMMAND_WRITE;

    if (id < 0) /* the statement is lost in the network */
        return;
    struct statement *s = &w->db.stmts[id];

    /* The daemon sends a claim from the callback of its read, so on the same connection (lease/core/lease.h).
     */
    bool claims = is_write && h->sidecar.lease.role == LEASE_ACQUIRING && h->sidecar.lease.deadline_ns == 0;

    /* Back to the preferred endpoint once it answers again, but not during a watch (R15). */
    if (!claims && !watches_unchanged_row(w, h) && h->sidecar.endpoint != local_node(w, h) &&
        w->now - h->sidecar.preferred_at > 30 * S && answers_pings(w, h->index, local_node(w, h)) &&
        !lease_waits_for_holder(&h->sidecar.lease, &unchanged_ns, &left_ns)) {
        h->sidecar.connected[h->sidecar.endpoint] = 0;
        h->sidecar.endpoint = local_node(w, h);
        h->sidecar.connected[h->sidecar.endpoint] = 0;
    }
    if (!is_write && fault_active(w, h, FAULT_RECONNECTS))
        next_endpoint(w, h);
    s->from_client = true;
    s->old_version = h->sidecar.old_version;
    s->host = (uint8_t)h->index;
    s->node = (uint8_t)h->sidecar.endpoint;
    s->sidecar_gen = h->sidecar.gen;
    s->is_write = is_write;
    s->give_up_at = w->now + 3 * w->options.timing.ttl_ns;
    if (is_write) {
        s->op = c->write.op;
        s->kind = c->write.kind;
        s->expected = c->write.expected;
        s->row = c->write.wanted;
    } else {
        s->op = c->read.op;
        s->causal = c->read.causal;
        if (c->read.controller_endpoint)
            s->node = (uint8_t)local_node(w, h);
    }
    s->connection = h->sidecar.connected[s->node];
    h->sidecar.stmt = id;
    world_schedule(w, statement_hop_ns(w) + statement_delay_ns(w, h), EV_STMT, 0, 0, 0, (uint64_t)id);
}

void statement_cancel(struct world *w, struct host *h)
{
    h->sidecar.connected[h->sidecar.endpoint] = 0;
    h->sidecar.stmt = -1;
    next_endpoint(w, h);
}

void statement_on_answer(struct world *w, unsigned id)
{
    struct statement s = w->db.stmts[id];
    struct host *h = &w->hosts[s.host];
    struct lease_event e;

    statement_free(w, id);
    if (!h->sidecar.alive || h->sidecar.gen != s.sidecar_gen || h->sidecar.stmt != (int)id)
        return; /* cancelled */
    if (!w->from_node[s.host][s.node] || w->drop_answers[s.host])
        return; /* the answer is lost */
    if (s.is_write && s.answer == LEASE_RESULT_OK)
        s.answer = answer_classify_ok(true, s.replicated);
    h->sidecar.stmt = -1;
    stats.answers[s.answer]++;
    if (s.answer == LEASE_RESULT_UNKNOWN || (s.answer == LEASE_RESULT_REFUSED && random_chance(w, 80)))
        next_endpoint(w, h);
    memset(&e, 0, sizeof e);
    if (s.is_write) {
        e.type = LEASE_EVENT_WRITE;
        e.write.op = s.op;
        e.write.result = s.answer;
        e.write.denied = s.denied;
    } else {
        e.type = LEASE_EVENT_READ;
        e.read.op = s.op;
        e.read.result = s.answer;
        e.read.non_primary = s.non_primary;
        stats.non_primary += s.non_primary;
        if (s.answer == LEASE_RESULT_OK) {
            e.read.instance = s.instance;
            e.read.instance_up_ns = s.up_ns;
            e.read.row = s.row;
        }
    }
    sidecar_feed(w, h, &e);
    if (!s.is_write && s.answer == LEASE_RESULT_OK && h->sidecar.alive &&
        lease_name_test_is_due(&h->sidecar.lease))
        heartbeat_send(w, h); /* without a name, this only reads the member table */
}

/* ------------------------------------------------------------------ the controller's guarded writes */

void statement_send_guarded(struct world *w, struct host *h)
{
    int id = fault_stall_blocks_controller(w, w->options.timing.ttl_ns / 2) ? -1 : statement_new(w);

    if (id < 0)
        return;
    struct statement *s = &w->db.stmts[id];

    s->guarded = true;
    s->is_write = true;
    s->host = (uint8_t)h->index;
    s->node = (uint8_t)local_node(w, h);
    s->epoch = h->controller.epoch;
    s->give_up_at = w->now + 3 * w->options.timing.ttl_ns;
    world_schedule(w, statement_hop_ns(w), EV_STMT, 0, 0, 0, (uint64_t)id);
}
