/*
 * The end of a run: all faults end, and the promises of R17 are tried one after the other.
 *
 * 1. If the lease is stopped, the stop must get confirmed (L6). Then the operator starts it.
 * 2. A member must lead (L1). The drills of file sync follow (files_fault.c).
 * 3. The operator ends a hold, and the leader's host is lost. Another member must replace it (L4).
 *
 * L1 applies again whenever a leader leaves before that loss. outage.c has its limit.
 */
#include "check.h"
#include "profile.h"
#include "world.h"

#define FAULTS_MIN       10
#define STEP_NS          (50 * MS)
#define SIDECARS_BACK_NS S
#define ENDING_MAX_NS    (3600 * S) /* ends a run in which leaders come and go for ever */

/* A sidecar from before R15 cannot take a marked row. */
bool heal_competes(const struct world *w, const struct host *h)
{
    return w->options.priority[h->name] != 0 && !files_block_host(w, h) && !h->sidecar.old_version;
}

/* A host that boots from a copied disk has the original's name. One of the two sidecars exits (R10). */
static bool has_duplicate_name(const struct world *w, const struct host *h)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (i != h->index && w->hosts[i].name == h->name)
            return true;
    return false;
}

/* ------------------------------------------------------------------ holds */

/* A member remembers a higher epoch than the row has. Then even a free row is watched first (R8). */
static bool row_went_back(const struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].cache.exists && w->hosts[i].cache.epoch_seen > database_head(w)->row.version.epoch)
            return true;
    return false;
}

static bool has_write_under_way(const struct world *w, unsigned host)
{
    for (const struct statement *s = w->db.stmts; s < w->db.stmts + STMTS_MAX; s++)
        if (s->used && s->is_write && !s->guarded && s->host == host)
            return true;
    return false;
}

/*
 * The holder's host is about to boot. It will recognize the row as its own, and release it (R7). But a
 * renewal that lands after the boot looks like one from a copy of the host. And on a marked row, a ttl that
 * was raised by hand looks like the length of that copy's pulses (R15.8): only a hold names a shorter one.
 */
static bool releases_after_reboot(const struct world *w)
{
    const struct lease_row *row = &database_head(w)->row;

    if (row->marked && row->pulse_ttl_ms == 0 && row->ttl_ms * MS > w->options.timing.ttl_ns)
        return false;
    for (unsigned i = 0; i < w->options.members && !row_went_back(w); i++) {
        const struct host *h = &w->hosts[i];
        const struct state_file *f = &h->cache;

        if (!h->up && f->exists && f->machine == i && !nonce_is_zero(&f->nonce) &&
            nonces_equal(&f->nonce, &database_head(w)->row.version.nonce) &&
            (w->options.downgraded & 1u << i) == 0 && !has_duplicate_name(w, h) && !has_write_under_way(w, i))
            return true;
    }
    return false;
}

static bool is_hold(const struct world *w, const struct lease_row *row)
{
    return row->state != LEASE_ROW_FREE && row->ttl_ms * MS > w->options.timing.ttl_ns;
}

/* Also one whose write is still under way. */
bool heal_hold_lasts(const struct world *w)
{
    for (const struct statement *s = w->db.stmts; s < w->db.stmts + STMTS_MAX; s++)
        if (s->used && s->is_write && !s->guarded && is_hold(w, &s->row) &&
            s->expected.counter == database_head(w)->row.version.counter)
            return true;
    return is_hold(w, &database_head(w)->row);
}

/* ------------------------------------------------------------------ the steps */

/* Only the holder confirms a stop, and a released sidecar does not do so in every case. */
static bool holder_can_confirm(const struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (strcmp(host_name(w->hosts[i].name), database_head(w)->row.holder) == 0)
            return !w->hosts[i].sidecar.old_version;
    return false;
}

static void await_stop(struct world *w)
{
    if (database_head(w)->row.state != LEASE_ROW_FREE && holder_can_confirm(w)) {
        if (outage_overdue(w))
            check_stop_confirmed(w);
        return;
    }
    stats.confirmed_stops += database_head(w)->row.state == LEASE_ROW_FREE;
    block_start(w);
    outage_restart(w);
    w->ending.step = ENDING_LEADER;
}

/* NULL: no member leads now. The operator comes only when the members have used up their time, and only once.
 */
static struct host *require_leader(struct world *w)
{
    struct host *leader = check_leader(w);

    if (leader) {
        w->outage.reboot_ends_hold = false;
        outage_restart(w);
        return leader;
    }
    if (w->ending.operator_called && files_head_is_ahead(w))
        outage_restart(w);
    bool overdue = outage_overdue(w);

    if (overdue && !w->ending.operator_called && files_need_operator(w)) {
        w->ending.operator_called = true;
        outage_count(w, DELAY_OPERATOR);
        outage_restart(w);
    } else if (overdue) {
        check_liveness(w);
    }
    if (w->ending.operator_called && w->files)
        files_repair(w);
    return NULL;
}

static void await_files(struct world *w)
{
    const struct lease_timing *t = &w->options.timing;

    if (edits_cause_outage(w)) /* F9 limits this one */
        outage_restart(w);
    else
        require_leader(w);
    if (!files_drill(w))
        return;
    w->ending.step = ENDING_UNHOLD;
    /* Members read again only when a statement that a fault has swallowed is out of time. */
    w->ending.unhold_at =
        max_u64(w->now, w->outage.healthy_at + check_slewed_ns(w, lease_timing_endpoint_timeout_ns(t)));
    w->ending.loss_at = w->ending.unhold_at + random_below(w, t->ttl_ns);
}

static void await_leader(struct world *w)
{
    if (!require_leader(w))
        return;
    stats.heal_ns_max = max_u64(stats.heal_ns_max, w->now - w->check->healed_at);
    w->ending.step = ENDING_FILES;
}

static bool has_successor(const struct world *w, const struct host *leader, bool ready)
{
    for (const struct host *h = w->hosts; h < w->hosts + w->options.members; h++) {
        const struct outage_member *m = &w->outage.members[h->index];

        if (h->name != leader->name && heal_competes(w, h) &&
            (!ready || (!m->told_to_end && w->now >= m->unfit_until)))
            return true;
    }
    return false;
}

static void lose_leader(struct world *w)
{
    struct ending *e = &w->ending;

    request_unhold(w);
    struct host *h = require_leader(w);

    if (!h) {
        e->unhold_at = w->now;
    } else if (heal_hold_lasts(w)) {
        if (w->now > e->unhold_at + lease_timing_failover_ns(&w->options.timing))
            check_fail(w->check, RULE_L1, (int)h->index, "%s does not end its hold", host_name(h->index));
    } else if (w->now >= e->loss_at && !has_successor(w, h, false)) {
        stats.without_successor++;
        w->ended = true;
    } else if (w->now >= e->loss_at && has_successor(w, h, true)) {
        check_leader_lost(w, h);
        h->no_restart = true;
        host_crash(w, h, false);
        e->step = ENDING_FAILOVER;
    }
}

void heal_step(struct world *w)
{
    check_epoch_is_unique(w);
    switch (w->ending.step) {
    case ENDING_HEALTHY:
        if (random_chance(w, 25))
            block_stop(w);
        outage_restart(w);
        w->ending.step = database_head(w)->row.stopped ? ENDING_STOP : ENDING_LEADER;
        break;
    case ENDING_STOP: await_stop(w); break;
    case ENDING_LEADER: await_leader(w); break;
    case ENDING_FILES: await_files(w); break;
    case ENDING_UNHOLD: lose_leader(w); break;
    case ENDING_FAILOVER:
        w->ended = w->check->leader_lost_at == 0;
        check_failover(w);
        break;
    }
    if (w->now > w->check->healed_at + ENDING_MAX_NS)
        check_fail(w->check, RULE_L1, 0, "the members do not come to rest after healing");
    w->ended |= (w->check->fired & (RULE(L1) | RULE(L4) | RULE(L6) | RULE(F7))) != 0;
    world_schedule(w, STEP_NS, EV_ENDING, 0, 0, 0, 0);
}

/* ------------------------------------------------------------------ the end of all faults */

static uint64_t longest_pause(const struct world *w)
{
    uint64_t until = 0;

    for (const struct host *h = w->hosts; h < w->hosts + w->options.members; h++)
        until = max_u64(max_u64(until, h->frozen_until),
                        max_u64(h->sidecar.paused_until, h->guardian.paused_until));
    return until;
}

static void heal_hosts(struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++) {
        struct host *h = &w->hosts[i];

        h->disk_bad_until = 0;
        memset(h->fault_until, 0, sizeof h->fault_until);
        host_repair_hooks(h);
        files_end_slow_step(w, h);
        h->controller.unkillable = false;
        h->no_restart = false;
        w->outage.members[i].told_to_end |= !h->sidecar.alive;
        w->drop_answers[i] = w->delay_answers[i] = false;
        if (!h->up)
            world_schedule(w, random_below(w, SIDECARS_BACK_NS), EV_HOST_UP, i, 0, 0, 0);
        else if (!h->sidecar.alive)
            world_schedule(w, random_below(w, SIDECARS_BACK_NS), EV_SIDECAR_UP, i, 0, 0, 0);
    }
}

static void heal_database(struct world *w)
{
    struct database *db = &w->db;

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
}

void heal_all(struct world *w)
{
    if (w->healed)
        return;
    if (w->faults_done < FAULTS_MIN || w->retirement.host) { /* a run needs enough faults to be useful */
        world_schedule(w, w->options.fault_gap_ns, EV_HEAL, 0, 0, 0, 0);
        return;
    }
    uint64_t paused_until = longest_pause(w);

    if (w->options.profile->stable_leader) /* starting controllers count on the length of a stall */
        paused_until = max_u64(paused_until, w->db.write_stall_until);
    if (paused_until > w->now) { /* a paused process gets its events when it continues */
        world_schedule(w, paused_until - w->now, EV_HEAL, 0, 0, 0, 0);
        return;
    }
    w->healed = true;
    w->check->healed_at = w->now;
    w->check->leader_lost_at = 0;
    w->outage.reboot_ends_hold = releases_after_reboot(w);
    simlog(w, "fault", "all faults are healed");
    heal_database(w);
    heal_hosts(w);
    w->outage.healthy_at = max_u64(w->db.stall_until, w->now + SIDECARS_BACK_NS);
    world_schedule(w, w->outage.healthy_at - w->now, EV_ENDING, 0, 0, 0, 0);
}
