/* Faults of the database and its network, and manual edits of the row. */
#include "check.h"
#include "profile.h"
#include "world.h"

static uint64_t draw_duration(struct world *w)
{
    uint64_t ttl = w->options.timing.ttl_ns;

    return random_chance(w, 60) ? random_below(w, ttl) : random_below(w, 3 * ttl);
}

static bool cluster_degraded(const struct world *w)
{
    for (unsigned i = 0; i < w->db.count; i++)
        if (w->db.nodes[i].state != NODE_UP || !w->db.nodes[i].primary)
            return true;
    /* Two stalls in a row act as one longer stall, so a renewal must succeed between them. */
    return w->now < w->db.stall_until + 2 * w->options.timing.renew_ns;
}

/* ------------------------------------------------------------------ nodes */

static bool lose_node(struct world *w, enum fault fault)
{
    unsigned i = (unsigned)random_below(w, w->db.count);
    struct node *n = &w->db.nodes[i];
    uint64_t duration_ns = draw_duration(w) + S;

    if (n->state != NODE_UP || (w->options.profile->stable_leader && cluster_degraded(w)))
        return false;
    /* Its return stalls the others too: a second stall on top of the first is another fault. */
    if (w->options.profile->stable_leader)
        duration_ns += w->options.timing.ttl_ns;
    simlog(w, "db", "node %u", i);
    if (fault == FAULT_NODE_FREEZE) {
        database_applied(w, i);
        n->state = NODE_FROZEN;
        database_members_changed(w, database_stall_ns(w));
        world_schedule(w, duration_ns, EV_NODE_THAW, i, 0, n->gen, 0);
        return true;
    }
    database_node_down(w, i, fault == FAULT_NODE_STOP);
    world_schedule(w, duration_ns, EV_NODE_UP, i, 0, n->gen, 0);
    return true;
}

static bool partition(struct world *w)
{
    struct database *db = &w->db;
    uint32_t side = (uint32_t)random_between(w, 1, (1u << db->count) - 1);
    bool single_link = db->count > 2 && random_chance(w, 25);
    unsigned x = (unsigned)random_below(w, db->count), y = (unsigned)random_below(w, db->count);

    for (unsigned a = 0; a < db->count; a++)
        for (unsigned b = 0; b < db->count; b++)
            if (single_link ? a == x && b == y && x != y : ((side >> a ^ side >> b) & 1) != 0)
                db->cut[a][b] = true;
    simlog(w, "db",
           single_link ? "nodes %u and %u do not see each other" : "side %x is cut from the rest (%u)",
           single_link ? x : side, y);
    database_members_changed(w, single_link ? 4 * S : database_stall_ns(w));
    fault_undo_later(w, draw_duration(w) + S, FAULT_PARTITION, 0, 0);
    return true;
}

/* All nodes crash at once, and lose the commits that were not yet on disk. */
void fault_database_crash_cluster(struct world *w, uint64_t lost, bool stale)
{
    struct database *db = &w->db;
    uint64_t oldest = db->head;

    for (unsigned i = 0; i < db->count; i++) {
        database_applied(w, i);
        if (db->nodes[i].applied < oldest)
            oldest = db->nodes[i].applied;
    }
    if (stale)
        lost = db->head - oldest;
    for (unsigned i = 0; i < db->count; i++)
        if (db->nodes[i].state != NODE_DOWN)
            database_node_down(w, i, false);
    database_lose_commits(w, lost);
    db->stall_until = w->now; /* no node is left to wait for a view */
    db->paused_until = db->write_stall_until = 0;
    uint64_t back = random_between(w, S, 4 * S);

    for (unsigned i = 0; i < db->count; i++)
        world_schedule(w, back + random_below(w, 2 * S), EV_NODE_UP, i, 0, db->nodes[i].gen, 0);
}

static bool lose_commits(struct world *w, enum fault fault)
{
    uint64_t lost = random_chance(w, 30) ? 0 : random_below(w, random_chance(w, 50) ? 4 : 40);

    if (fault == FAULT_SILENT_LOSS) {
        const struct write_set *head = database_head(w);
        uint64_t back = 0;

        /* back to a free row, if there is one */
        while (back < 60 && back < w->db.head &&
               w->db.history[(w->db.head - back) % HISTORY_MAX].row.state != LEASE_ROW_FREE)
            back++;
        if (head->row.state == LEASE_ROW_FREE || back >= 60)
            return false;
        database_lose_commits(w, back);
        return true;
    }
    fault_database_crash_cluster(w, lost, fault == FAULT_STALE_BOOTSTRAP);
    return true;
}

/* ------------------------------------------------------------------ network */

static void set_link(struct world *w, unsigned host, unsigned node, bool to, bool from, bool up)
{
    if (to)
        w->to_node[host][node] = up;
    if (from)
        w->from_node[host][node] = up;
}

static void cut_off(struct world *w, unsigned host)
{
    bool both = !w->options.profile->edge || random_chance(w, 50);
    bool with_node = w->options.own_nodes && host < w->db.count && random_chance(w, 50);

    simlog(w, "fault", "%s%s", host_name(host), both ? "" : ", what it sends");
    for (unsigned i = 0; i < w->db.count; i++)
        if (!with_node || i != host) /* it still talks to its own node, which has lost the others */
            set_link(w, host, i, true, both, false);
    for (unsigned i = 0; with_node && i < w->db.count; i++)
        w->db.cut[host][i] = i != host;
    if (with_node)
        database_members_changed(w, database_stall_ns(w));
    /* Time for a copy to settle its name, and to watch. */
    fault_undo_later(w, (w->options.profile->one_machine ? 5 : 1) * draw_duration(w), FAULT_CUT_OFF, host,
                     with_node);
}

static bool inject_network_fault(struct world *w, enum fault fault)
{
    unsigned host = aim_pick_host(w)->index, node = (unsigned)random_below(w, w->db.count);

    if (fault == FAULT_LINK) {
        unsigned directions = (unsigned)random_between(w, 1, 3);

        simlog(w, "fault", "%s and node %u, ways %u", host_name(host), node, directions);
        set_link(w, host, node, directions & 1, directions & 2, false);
        fault_undo_later(w, draw_duration(w), FAULT_LINK, host, node << 8 | directions);
    } else if (fault == FAULT_CUT_OFF) {
        cut_off(w, host);
    } else if (fault == FAULT_LOST_ANSWERS) {
        if (w->now < w->check->clones_until) /* a cut-off clone cannot notice the original */
            return false;
        simlog(w, "fault", "%s", host_name(host));
        w->drop_answers[host] = true;
        fault_undo_later(w, random_below(w, w->options.timing.ttl_ns), FAULT_LOST_ANSWERS, host, 0);
    } else if (fault == FAULT_LATE_ANSWERS) {
        simlog(w, "fault", "%s", host_name(host));
        w->delay_answers[host] = true;
        fault_undo_later(w, w->options.timing.ttl_ns, FAULT_LATE_ANSWERS, host, 0);
    } else {
        w->refuse_until = w->now + random_below(w, w->options.timing.ttl_ns / 2);
    }
    return true;
}

/* ------------------------------------------------------------------ manual edits */

static bool edit_row(struct world *w, enum fault fault)
{
    struct lease_row row = database_head(w)->row;

    if (!database_head(w)->exists || w->now < w->db.stall_until || w->options.mixed_ttl)
        return false;
    w->db.went_back |= fault == FAULT_EDIT_EPOCH || fault == FAULT_ROW_DELETED;
    if (fault == FAULT_EDIT_MARK) {
        if (w->options.downgraded != 0)
            return false; /* not promised: only the mark stops an old sidecar */
        row.marked = false;
    } else if (fault == FAULT_EDIT_TTL) {
        if (row.ttl_ms != w->options.timing.ttl_ns / MS)
            return false; /* during a hold, the others could not know the holder's deadline */
        row.ttl_ms = (uint32_t)random_between(w, row.ttl_ms / 4 + 1, (uint64_t)row.ttl_ms * 2);
    } else if (fault == FAULT_EDIT_EPOCH) {
        if (row.version.epoch == 0)
            return false;
        row.version.epoch -= random_between(w, 1, row.version.epoch);
    } else {
        database_append(w, &row, false, false);
        world_schedule(w, random_chance(w, 50) ? random_below(w, S) : random_below(w, 10 * S),
                       EV_RECREATE_ROW, 0, 0, 0, 0);
        return true;
    }
    simlog(w, "admin", "ttl %u ms, epoch %" PRIu64, row.ttl_ms, row.version.epoch);
    database_append(w, &row, true, false);
    return true;
}

bool fault_database_inject(struct world *w, enum fault fault)
{
    unsigned node = (unsigned)random_below(w, w->db.count);

    switch ((unsigned)fault) {
    case FAULT_NODE_KILL:
    case FAULT_NODE_STOP:
    case FAULT_NODE_FREEZE: return lose_node(w, fault);
    case FAULT_PARTITION: return partition(w);
    case FAULT_STALL:
        if (w->options.profile->stable_leader && cluster_degraded(w))
            return false;
        w->db.stall_until = w->now + database_stall_ns(w);
        return true;
    case FAULT_LAG:
        database_applied(w, node);
        if (random_chance(w, 50))
            w->db.nodes[node].blocked_until = w->now + random_below(w, w->options.timing.ttl_ns);
        else
            w->db.nodes[node].lag_ns = random_below(w, w->options.timing.ttl_ns / 2);
        fault_undo_later(w, draw_duration(w), FAULT_LAG, node, 0);
        return true;
    case FAULT_NO_REPLICATION:
        simlog(w, "db", "node %u", node);
        w->db.nodes[node].skips_replication = true;
        fault_undo_later(w, random_below(w, 5 * w->options.timing.ttl_ns), FAULT_NO_REPLICATION, node, 0);
        return true;
    case FAULT_CLUSTER_CRASH:
    case FAULT_STALE_BOOTSTRAP:
    case FAULT_SILENT_LOSS: return lose_commits(w, fault);
    case FAULT_EDIT_MARK:
    case FAULT_EDIT_TTL:
    case FAULT_EDIT_EPOCH:
    case FAULT_ROW_DELETED: return edit_row(w, fault);
    default: return inject_network_fault(w, fault);
    }
}

void fault_database_undo(struct world *w, const struct event *e)
{
    switch ((unsigned)e->a) {
    case FAULT_LINK: set_link(w, e->b, (unsigned)(e->arg >> 8), e->arg & 1, e->arg & 2, true); break;
    case FAULT_CUT_OFF:
        for (unsigned i = 0; i < w->db.count; i++)
            set_link(w, e->b, i, true, true, true);
        if (e->arg) {
            memset(w->db.cut[e->b], 0, sizeof w->db.cut[e->b]);
            database_members_changed(w, random_between(w, 300 * MS, S));
        }
        break;
    case FAULT_NO_REPLICATION: w->db.nodes[e->b].skips_replication = false; break;
    case FAULT_LOST_ANSWERS: w->drop_answers[e->b] = false; break;
    case FAULT_LATE_ANSWERS: w->delay_answers[e->b] = false; break;
    case FAULT_LAG: w->db.nodes[e->b].lag_ns = random_below(w, 3 * MS); break;
    case FAULT_PARTITION:
        memset(w->db.cut, 0, sizeof w->db.cut);
        database_members_changed(w, random_between(w, 300 * MS, S));
        break;
    default: break;
    }
}
