/*
 * The nodes of the cluster, for R15: stalls, views, pulses, and the probes that ask for them.
 *
 * Endpoint n leads to node n. A node whose applier is blocked, or that has left, keeps its old row and view,
 * and still says Primary. A world without nodes behaves like one node that gets no probes.
 */
#include "world.h"

static void install_view(struct cluster *c)
{
    uint8_t size = 0;

    for (unsigned n = 0; n < NODES_MAX; n++)
        size += c->nodes[n].state == NODE_SYNCED || c->nodes[n].state == NODE_BLOCKED;
    c->view = (struct view){.id = c->view.id + 1, .size = size};
}

void cluster_init(struct world *w)
{
    for (unsigned n = 0; n == 0 || n < spec->nodes; n++)
        w->cluster.nodes[n] = (struct cluster_node){.state = NODE_SYNCED, .pulse = FIRST_PULSE};
    for (unsigned i = 0; i < spec->hosts && i < spec->nodes; i++)
        w->hosts[i].node = (uint8_t)i;
    install_view(&w->cluster);
}

static bool is_stale(const struct cluster_node *node)
{
    return node->state == NODE_BLOCKED || node->state == NODE_LEFT;
}

uint64_t cluster_instance(const struct world *w, unsigned n)
{
    return (2 * w->instance + w->cluster.nodes[n].restarted) * NODES_MAX + n;
}

struct lease_row cluster_row(const struct world *w, unsigned n)
{
    const struct cluster_node *node = &w->cluster.nodes[n];
    struct lease_row row = is_stale(node) ? node->row : w->head;

    row.pulse = spec->nodes != 0 ? node->pulse : 0;
    return row;
}

/* On a blocked node a write still commits for the other nodes. Only its answer waits. */
bool cluster_delays(const struct world *w, unsigned i)
{
    const struct statement *s = &w->hosts[i].statement;
    bool blocked = w->cluster.nodes[w->hosts[i].node].state == NODE_BLOCKED;

    if (s->state == STATEMENT_ANSWERED)
        return s->is_write && blocked;
    return s->is_write ? w->cluster.stalled : s->causal && (w->cluster.stalled || blocked);
}

/* Keeps long searches small. Other worlds cover faults that last while no controller runs. */
bool cluster_allows_tick(const struct world *w)
{
    bool faulty = w->cluster.stalled || w->hosts[0].cut != 0 || w->hosts[0].paused || w->hosts[1].paused;

    return !spec->stalled || w->hosts[0].controller.alive || !faulty;
}

/* ------------------------------------------------------------------ probes */

void cluster_send_probe(struct world *w, unsigned i, const struct lease_command *c)
{
    struct probe *p = &w->hosts[i].probe;

    *p = (struct probe){.id = c->probe.id, .pulse = c->probe.pulse, .nonce = c->probe.nonce};
    for (unsigned n = 0; n < NODES_MAX; n++)
        if (c->probe.endpoints & 1u << n)
            p->parts[n].state = STATEMENT_SENT;
}

unsigned cluster_pending_probes(const struct host *h)
{
    unsigned nodes = 0;

    for (unsigned n = 0; n < NODES_MAX; n++)
        nodes |= (unsigned)(h->probe.parts[n].state == STATEMENT_SENT) << n;
    return nodes;
}

/*
 * Keeps the worlds quick* small. The next node answers a pending probe before anything else happens. Then a
 * follower gets the answer to its plain read.
 */
bool cluster_allows_move(const struct world *w, struct action a)
{
    for (unsigned i = 0; spec->quick && i < spec->hosts; i++) {
        unsigned pending = cluster_pending_probes(&w->hosts[i]) & ~(unsigned)w->hosts[i].cut;
        bool is_for_probe = a.move == MOVE_PROBE || a.move == MOVE_FAULT + FAULT_CUT ||
                            a.move == MOVE_FAULT + FAULT_SLOW_PULSE;

        if (pending != 0)
            return is_for_probe && a.host == i && a.variant == __builtin_ctz(pending);
    }
    for (unsigned i = 0; spec->quick && i < spec->hosts; i++) {
        const struct host *h = &w->hosts[i];

        if (w->leases[i].role == LEASE_FOLLOWER && h->statement.state == STATEMENT_SENT && !h->silent &&
            !h->statement.is_write && !h->statement.causal)
            return a.move == MOVE_EXECUTE && a.host == i;
    }
    return true;
}

static void probe_execute(struct world *w, struct probe *p, unsigned n)
{
    struct cluster_node *node = &w->cluster.nodes[n];
    struct probe_part *part = &p->parts[n];
    struct lease_row row = cluster_row(w, n);

    part->state = STATEMENT_ANSWERED;
    if (node->state == NODE_ABSENT)
        return;
    part->instance = (uint8_t)cluster_instance(w, n);
    part->view = is_stale(node) ? node->view : w->cluster.view;
    part->ok = !p->pulse || (row.marked && memcmp(&row.version.nonce, &p->nonce, sizeof p->nonce) == 0);
    if (spec->quick && !p->pulse) {
        part->pulse = row.pulse;
        part->version = row.version;
    }
    if (p->pulse && part->ok)
        node->pulse = FIRST_PULSE + ++w->draws;
}

static bool probe_answer(struct world *w, unsigned i, unsigned n)
{
    struct host *h = &w->hosts[i];
    struct probe_part *part = &h->probe.parts[n];

    if (part->state == STATEMENT_NONE || h->cut & 1u << n || (part->state == STATEMENT_ANSWERED && h->paused))
        return false;
    if (part->state == STATEMENT_SENT)
        probe_execute(w, &h->probe, n);
    if (h->paused)
        return true;
    struct lease_event e = {.type = LEASE_EVENT_PROBE,
                            .probe = {.id = h->probe.id,
                                      .endpoint = n,
                                      .ok = part->ok,
                                      .instance = part->instance,
                                      .view = part->view.id,
                                      .size = part->view.size,
                                      .pulse = part->pulse,
                                      .version = part->version}};

    memset(part, 0, sizeof *part);
    member_feed(w, i, &e);
    return true;
}

static bool delay_pulse(struct world *w, struct probe *p, unsigned n)
{
    if (!p->pulse || p->parts[n].state != STATEMENT_SENT || !world_spend_fault(w, FAULT_SLOW_PULSE))
        return false;
    probe_execute(w, p, n);
    return true;
}

/* ------------------------------------------------------------------ faults */

/* The cut begins with the pulse that it holds up. Statements use another node, and are not affected. */
static bool cut_probes(struct world *w, struct host *h, unsigned n)
{
    bool is_next = spec->nodes <= 3 || h->cut == (1u << n) - 1; /* more nodes are cut in their order */

    if (!h->probe.pulse || h->probe.parts[n].state != STATEMENT_SENT || !is_next ||
        !world_spend_fault(w, FAULT_CUT))
        return false;
    h->cut |= (uint8_t)(1u << n);
    return true;
}

/* Node 0 never leaves: clients of a node that has left move there. */
static bool make_stale(struct world *w, unsigned n, enum fault fault)
{
    struct cluster_node *node = &w->cluster.nodes[n];

    if (node->state != NODE_SYNCED || n >= spec->nodes || (fault == FAULT_LEAVE && n == 0) ||
        !world_spend_fault(w, fault))
        return false;
    node->state = fault == FAULT_LEAVE ? NODE_LEFT : NODE_BLOCKED;
    node->row = w->head;
    node->view = w->cluster.view;
    if (fault == FAULT_LEAVE)
        install_view(&w->cluster);
    return true;
}

static bool unblock(struct cluster_node *node)
{
    if (node->state != NODE_BLOCKED)
        return false;
    *node = (struct cluster_node){.state = NODE_SYNCED, .pulse = node->pulse, .restarted = node->restarted};
    return true;
}

/* The donor shows the new view first. The state transfer was long, so R4 trusts the joiner at once. */
static bool join_node(struct world *w, unsigned i)
{
    bool has_donor = false;

    for (unsigned n = 0; n < spec->nodes; n++)
        has_donor = has_donor || w->cluster.nodes[n].state == NODE_SYNCED;
    if (!has_donor || w->leases[i].role != LEASE_FOLLOWER ||
        w->hosts[i].statement.state == STATEMENT_ANSWERED || !world_spend_fault(w, FAULT_JOIN))
        return false;
    w->cluster.nodes[spec->nodes] = (struct cluster_node){.state = NODE_SYNCED, .pulse = FIRST_PULSE};
    w->hosts[i].node = (uint8_t)spec->nodes;
    install_view(&w->cluster);
    return true;
}

/* Node 1 stands for node 2, too. */
static bool restart_node(struct world *w, unsigned n)
{
    struct cluster_node *node = &w->cluster.nodes[n];

    if (n > 1 || node->state != NODE_SYNCED || node->restarted || !world_spend_fault(w, FAULT_NODE_RESTART))
        return false;
    *node = (struct cluster_node){.state = NODE_SYNCED, .pulse = FIRST_PULSE, .restarted = true};
    install_view(&w->cluster);
    return true;
}

static bool begin_stall(struct world *w)
{
    if (!world_spend_fault(w, FAULT_STALL))
        return false;
    w->cluster.stalled = true;
    return true;
}

/* Keeps the worlds quick* small: a stall that is there from the start lasts until its end could matter. */
static bool stall_must_last(const struct world *w)
{
    return spec->quick && spec->stalled && w->leases[0].role == LEASE_LEADER && !w->leases[1].quick.ended &&
           w->leases[1].role == LEASE_FOLLOWER;
}

/* Later faults would meet no stall, so their budget is dropped. */
static bool end_stall(struct world *w)
{
    if (!w->cluster.stalled || stall_must_last(w))
        return false;
    w->cluster.stalled = false;
    w->budget_total = 0;
    memset(w->budget, 0, sizeof w->budget);
    return true;
}

bool cluster_act(struct world *w, struct action a)
{
    struct host *h = &w->hosts[a.host];
    unsigned n = a.variant;

    if (n >= NODES_MAX)
        return false;
    switch ((unsigned)a.move) {
    case MOVE_PROBE: return probe_answer(w, a.host, n);
    case MOVE_RECONNECT:
        if (h->cut == 0)
            return false;
        h->cut = 0;
        return true;
    case MOVE_UNBLOCK: return a.host == 0 && unblock(&w->cluster.nodes[n]);
    case MOVE_UNSTALL: return a.host == 0 && end_stall(w);
    case MOVE_FAULT + FAULT_STALL: return a.host == 0 && n == 0 && begin_stall(w);
    case MOVE_FAULT + FAULT_BLOCK: return a.host == 0 && make_stale(w, n, FAULT_BLOCK);
    case MOVE_FAULT + FAULT_LEAVE: return a.host == 0 && make_stale(w, n, FAULT_LEAVE);
    case MOVE_FAULT + FAULT_JOIN: return n == 0 && join_node(w, a.host);
    case MOVE_FAULT + FAULT_NODE_RESTART: return a.host == 0 && restart_node(w, n);
    case MOVE_FAULT + FAULT_CUT: return cut_probes(w, h, n);
    case MOVE_FAULT + FAULT_SLOW_PULSE: return h->cut == 0 && delay_pulse(w, &h->probe, n);
    default: return false;
    }
}
