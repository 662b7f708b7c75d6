/* The end of all faults, and how long it may then take until a member leads. */
#include "check.h"
#include "profile.h"
#include "world.h"

#define FAULTS_MIN 10

static bool hung_promote(const struct host *h)
{
    return h->sidecar.alive && h->hooks[SLOT_SIDECAR].active &&
           h->hooks[SLOT_SIDECAR].kind == LEASE_HOOK_PROMOTE;
}

/* A planned stop is running or announced. It may take its full time while renewals succeed. */
static bool stops_slowly(const struct host *h)
{
    const struct lease *l = &h->sidecar.lease;

    return h->sidecar.alive && l->holding && (l->handover.active || l->shutting_down);
}

/* A sidecar from before R15 cannot take a marked row. */
static bool surely_competes(const struct world *w, unsigned host)
{
    return w->options.priority[w->hosts[host].name] != 0 && (w->options.downgraded & 1u << host) == 0;
}

/* The shortest remaining back-off among the members that can lead. */
static uint64_t shortest_backoff(const struct world *w)
{
    uint64_t shortest = UINT64_MAX, cap = 16 * w->options.timing.ttl_ns;

    for (unsigned i = 0; i < w->options.members; i++) {
        const struct lease *l = &w->hosts[i].sidecar.lease;
        uint64_t left = 0;

        if (!surely_competes(w, i))
            continue;
        if (hung_promote(&w->hosts[i]))
            left = w->options.timing.ttl_ns
                   << (l->controller.promote_failures < 3 ? l->controller.promote_failures + 1 : 4);
        if (w->hosts[i].sidecar.alive && l->election.backoff_until_fast_ns > l->now.fast_ns)
            left = l->election.backoff_until_fast_ns - l->now.fast_ns;
        if (w->hosts[i].sidecar.alive && l->role == LEASE_DEMOTING &&
            l->reason == LEASE_REASON_PROMOTE_FAILED)
            left = w->options.timing.ttl_ns
                   << (l->controller.promote_failures < 4 ? l->controller.promote_failures
                                                          : 4); /* counts from the end of the stop */
        if (left < shortest)
            shortest = left;
    }
    return shortest < cap ? shortest : cap;
}

/* A host that boots from a copied disk has the original's name. One of the two sidecars exits (R10). */
static bool has_duplicate_name(const struct world *w, const struct host *h)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (i != h->index && w->hosts[i].name == h->name)
            return true;
    return false;
}

/* A member remembers a higher epoch than the row has. Then even a free row is watched first (R8). */
static bool row_went_back(const struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].cache.exists && w->hosts[i].cache.epoch_seen > database_head(w)->row.version.epoch)
            return true;
    return false;
}

/* The holder has rebooted and will recognize the row as its own, so it will release the lease. */
static bool releases_after_reboot(const struct world *w)
{
    const struct lease_nonce *nonce = &database_head(w)->row.version.nonce;

    if (row_went_back(w))
        return false;
    for (unsigned i = 0; i < w->options.members; i++) {
        const struct host *h = &w->hosts[i];
        const struct state_file *f = &h->cache;
        bool has_saved_nonce =
            f->exists && f->boot != h->boot && f->machine == i && nonces_equal(&f->nonce, nonce);

        if (has_saved_nonce && (w->options.downgraded & 1u << i) == 0 && !has_duplicate_name(w, h) &&
            database_head(w)->row.state != LEASE_ROW_FREE &&
            (!h->sidecar.alive || nonces_equal(&h->sidecar.lease.abandoned.nonce, nonce)))
            return true;
    }
    return false;
}

/* The longest lease that the row, or a statement on its way to it, may still show. */
static uint64_t longest_ttl(const struct world *w)
{
    uint64_t longest_ns = releases_after_reboot(w) ? 0 : (uint64_t)database_head(w)->row.ttl_ms * MS;

    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].sidecar.alive && w->hosts[i].sidecar.lease.writes.ttl_ns > longest_ns)
            longest_ns = w->hosts[i].sidecar.lease.writes.ttl_ns;
    for (unsigned i = 0; i < STMTS_MAX; i++)
        if (w->db.stmts[i].used && w->db.stmts[i].is_write &&
            (uint64_t)w->db.stmts[i].row.ttl_ms * MS > longest_ns)
            longest_ns = (uint64_t)w->db.stmts[i].row.ttl_ms * MS;
    return longest_ns;
}

/*
 * After a restart or a loss of quorum, a member waits for the longest ttl that it saw (R4). Returns the
 * shortest remaining wait among the members that may lead. The L1 limit already includes one ttl.
 */
static uint64_t shortest_watch_ns(const struct world *w)
{
    uint64_t shortest = UINT64_MAX, ttl = w->options.timing.ttl_ns;

    for (unsigned i = 0; i < w->options.members; i++) {
        const struct lease *l = &w->hosts[i].sidecar.lease;
        uint64_t until = l->watch.instance_ok_slow_ns > l->watch.quorum_ok_slow_ns
                             ? l->watch.instance_ok_slow_ns
                             : l->watch.quorum_ok_slow_ns;
        uint64_t left = until > l->now.slow_ns ? until - l->now.slow_ns : 0;

        if (!surely_competes(w, i) || !w->hosts[i].sidecar.alive || l->name.state != LEASE_NAME_OURS)
            continue;
        const struct node *n = &w->db.nodes[i % w->db.count];

        if ((n->state != NODE_UP || n->instance != l->watch.instance) && l->watch.held_ttl_ns > left)
            left = l->watch.held_ttl_ns; /* the member will soon see a restart of its node */
        if (left < shortest)
            shortest = left;
    }
    return shortest == UINT64_MAX || shortest < ttl ? 0 : shortest - ttl;
}

static uint64_t longest_pause(const struct world *w)
{
    uint64_t until = 0;

    for (unsigned i = 0; i < w->options.members; i++) {
        const struct host *h = &w->hosts[i];

        if (h->sidecar.paused_until > until)
            until = h->sidecar.paused_until;
        if (h->guardian.paused_until > until)
            until = h->guardian.paused_until;
    }
    return until;
}

static void heal_hosts(struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++) {
        struct host *h = &w->hosts[i];

        h->disk_bad_until = 0;
        memset(h->fault_until, 0, sizeof h->fault_until);
        host_repair_hooks(h);
        h->controller.unkillable = false;
        h->no_restart = false;
        w->drop_answers[i] = w->delay_answers[i] = false;
        if (h->frozen_until > w->now) {
            h->frozen_until = w->now;
            host_thaw(w, h);
        }
        if (!h->up)
            world_schedule(w, random_below(w, S), EV_HOST_UP, i, 0, 0, 0);
        else if (!h->sidecar.alive)
            world_schedule(w, random_below(w, S), EV_SIDECAR_UP, i, 0, 0, 0);
    }
}

void heal_all(struct world *w)
{
    const struct lease_timing *t = &w->options.timing;
    struct database *db = &w->db;

    if (w->healed)
        return;
    if (w->faults_done < FAULTS_MIN) { /* a run needs enough faults to be useful */
        world_schedule(w, w->options.fault_gap_ns, EV_HEAL, 0, 0, 0, 0);
        return;
    }
    uint64_t paused_until = longest_pause(w);

    if (w->options.profile->stable_leader && db->write_stall_until > paused_until)
        paused_until = db->write_stall_until; /* starting controllers count on its length */
    if (paused_until > w->now) {              /* a paused process gets its events when it continues */
        world_schedule(w, paused_until - w->now, EV_HEAL, 0, 0, 0, 0);
        return;
    }
    uint64_t watch = shortest_watch_ns(w);

    w->healed = true;
    simlog(w, "fault", "all faults are healed");
    memset(w->to_node, true, sizeof w->to_node);
    memset(w->from_node, true, sizeof w->from_node);
    memset(db->cut, 0, sizeof db->cut);
    w->refuse_until = db->paused_until = db->write_stall_until = 0;
    for (unsigned i = 0; i < db->count; i++) {
        struct node *n = &db->nodes[i];

        n->lag_ns = MS;
        n->blocked_until = n->no_pulse_until = 0;
        n->skips_replication = false;
        if (n->state == NODE_FROZEN)
            n->state = NODE_UP;
        else if (n->state == NODE_DOWN)
            database_node_up(w, i);
    }
    database_members_changed(w, 200 * MS);
    database_recreate_row(w);
    heal_hosts(w);
    uint64_t longest = longest_ttl(w);
    uint64_t extra_ns = longest > t->ttl_ns ? longest - t->ttl_ns : 0;

    if (watch > extra_ns)
        extra_ns = watch;
    for (unsigned i = 0; i < w->options.members; i++)
        if (hung_promote(&w->hosts[i])) { /* it may hang for its whole budget */
            extra_ns += t->promote_budget_ns + lease_timing_demote_lead_ns(t);
            break;
        }
    for (unsigned i = 0; i < w->options.members; i++)
        if (stops_slowly(&w->hosts[i])) {
            extra_ns += w->options.stop_timeout_ns + lease_timing_demote_lead_ns(t);
            break;
        }

    /* The bound is 2 ttl and a promote, plus the rest of a longer lease and the backoff after a failed start.
     * Another 10 % covers clock drift (1 %) and slew (8 %). */
    uint64_t bound = 2 * t->ttl_ns + t->promote_budget_ns + extra_ns + shortest_backoff(w);

    check_healed(w, bound + bound / 10);
}
