/* Write stalls, and the faults that aim at a leader's pulses (R15). */
#include "check.h"
#include "profile.h"
#include "world.h"

bool fault_active(const struct world *w, const struct host *h, enum fault fault)
{
    return w->now < h->fault_until[fault];
}

/* Does the controller wait for the database by now? Its promote hook then hangs, and its health fails. */
bool fault_stall_blocks_controller(const struct world *w, uint64_t tolerance_ns)
{
    return w->now < w->db.write_stall_until && w->now >= w->db.write_stall_since + tolerance_ns;
}

static uint64_t draw_duration(struct world *w)
{
    return random_below(w, random_chance(w, 90) ? 5 * w->options.timing.ttl_ns : 150 * S);
}

static void extend(uint64_t *until, uint64_t at_least)
{
    if (*until < at_least)
        *until = at_least;
}

/* Rounds fail soon after a view change, and while a node has not applied the leader's claim. */
static bool cluster_settled(const struct world *w)
{
    for (unsigned i = 0; i < w->db.count; i++)
        if (w->now < w->db.nodes[i].blocked_until)
            return false;
    return w->now >= w->recovered_at;
}

/* DDL blocks every applier, and the nodes may finish apart. Flow control stops the total order. */
static bool stall_writes(struct world *w, bool ddl)
{
    struct database *db = &w->db;
    uint64_t until = w->now + draw_duration(w), apart_ns = random_chance(w, 50) ? 30 * S : 0;
    uint64_t from = w->now > db->write_stall_until ? w->now : db->write_stall_until;

    if (until <= from || (w->options.profile->stable_leader && !cluster_settled(w)))
        return false;
    simlog(w, "db", "until %.1f", (double)until / 1e9);
    if (from == w->now)
        db->write_stall_since = w->now;
    db->write_stall_until = until;
    if (!ddl)
        db->paused_until = until;
    for (unsigned i = 0; ddl && i < db->count; i++) {
        struct node *n = &db->nodes[i];

        if (n->member && n->joins_at == 0 && n->state == NODE_UP && w->now >= n->blocked_until)
            n->applied = db->head; /* the DDL comes after these */
        extend(&n->blocked_until, until + random_below(w, apart_ns));
    }
    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].controller.healthy_at > w->now)
            w->hosts[i].controller.healthy_at += until - from;
    return true;
}

/* The node is cut off while its applier is blocked. It goes on answering with its old row and view. */
static bool evict(struct world *w, struct host *h, unsigned node)
{
    uint64_t duration_ns = draw_duration(w);

    simlog(w, "db", "node %u", node);
    database_applied(w, node);
    extend(&w->db.nodes[node].blocked_until, w->now + duration_ns);
    for (unsigned i = 0; i < w->db.count; i++)
        w->db.cut[node][i] = i != node;
    if (random_chance(w, 30)) /* so that its row stays the current one */
        h->fault_until[FAULT_LEASE_HANGS] = w->now + duration_ns;
    database_members_changed(w, random_chance(w, 50) ? database_stall_ns(w) : 300 * MS);
    fault_undo_later(w, duration_ns + random_below(w, 2 * w->options.timing.ttl_ns), FAULT_PARTITION, 0, 0);
    return true;
}

/* The leader pulses again just before its demote point, while the reads of the others are slow. */
static bool delay_pulse(struct world *w, struct host *h)
{
    const struct lease *l = &h->sidecar.lease;

    w->target = h;
    if (!h->controller.alive || !l->holding || !lease_stalled(l) || lease_hold_left_ns(l) != 0 ||
        !fault_inject(w, FAULT_SIDECAR_PAUSE))
        return false;
    uint64_t left_ns = l->deadline_ns - l->now.fast_ns - lease_timing_demote_lead_ns(&l->config.timing);

    h->next_delay_at = h->sidecar.paused_until = w->now + left_ns / 100 * 98;
    for (unsigned i = 0; i < w->options.members; i++)
        if (i != h->index)
            extend(&w->hosts[i].fault_until[FAULT_SLOW], h->sidecar.paused_until);
    return true;
}

/* sidecar_start() chooses the version. */
static bool replace_sidecar(struct world *w)
{
    unsigned host = (unsigned)random_below(w, w->options.members);

    if (((w->options.downgraded | w->options.without_quick) & 1u << host) == 0)
        return false;
    w->target = &w->hosts[host];
    return fault_inject(w, FAULT_SIDECAR_KILL);
}

/* An operator sets stall_timeout to 0, or back. */
static bool reload(struct world *w, struct host *h)
{
    struct lease_event e = {.type = LEASE_EVENT_SETTINGS, .settings = h->sidecar.lease.config.settings};

    e.settings.stall_timeout_ns = e.settings.stall_timeout_ns != 0 ? 0 : w->options.stall_timeout_ns;
    if (!h->sidecar.alive || h->sidecar.old_version || sidecar_blocked_until(h, w->now))
        return false;
    sidecar_feed(w, h, &e);
    return true;
}

/* The leader's host dies in a cluster that has no other fault. Flow control ends with it. */
static bool lose_leader(struct world *w, struct host *h)
{
    if (h->sidecar.lease.role != LEASE_LEADER || w->now < w->recovered_at)
        return false;
    w->recovered_at = w->now + 4 * w->options.timing.ttl_ns + 20 * S;
    w->db.paused_until = w->db.write_stall_until = 0;
    check_leader_lost(w, h);
    w->target = h;
    return fault_inject(w, FAULT_HOST_CRASH);
}

bool fault_stall_inject(struct world *w, struct host *h, enum fault fault)
{
    unsigned node = (unsigned)random_below(w, w->db.count);

    if (fault == FAULT_PULSE_UNREADABLE || fault == FAULT_RECONNECTS ||
        (fault == FAULT_SLOW && random_chance(w, 50)))
        h = &w->hosts[random_below(w, w->options.members)]; /* these matter on a challenger */
    switch ((unsigned)fault) {
    case FAULT_DDL:
    case FAULT_FLOW_CONTROL: return stall_writes(w, fault == FAULT_DDL);
    case FAULT_EVICTION: return evict(w, h, node);
    case FAULT_PULSE_GAP: return delay_pulse(w, h);
    case FAULT_DOWNGRADE: return replace_sidecar(w);
    case FAULT_RELOAD: return reload(w, h);
    case FAULT_LEADER_LOST: return lose_leader(w, h);
    case FAULT_PULSE_REFUSED: w->db.nodes[node].no_pulse_until = w->now + draw_duration(w) / 2; return true;
    case FAULT_ARBITRATOR:
        if (!w->options.arbitrator)
            return false;
        w->db.arbitrator = !w->db.arbitrator;
        database_members_changed(w, 300 * MS);
        return true;
    case FAULT_LEASE_HANGS:
    case FAULT_DENIED:
    case FAULT_SLOW:
    case FAULT_RECONNECTS:
    case FAULT_PULSE_UNREADABLE:
        h->fault_until[fault] = w->now + draw_duration(w);
        simlog(w, "fault", "%s, until %.1f", host_name(h->index), (double)h->fault_until[fault] / 1e9);
        return true;
    default: return fault_database_inject(w, fault);
    }
}
