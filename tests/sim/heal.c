/*
 * The end of a run: all faults end, and the promises of R17 are tried one after the other.
 *
 * 1. If the lease is stopped, the stop must get confirmed (L6). Then the operator starts it.
 * 2. A member must lead (L1). The drills of file sync follow (files_fault.c).
 * 3. The operator ends a hold, and the leader's host is lost. Another member must replace it (L4).
 *
 * The limits come from the configured times and from what the world has seen, never from a core's state.
 */
#include "check.h"
#include "profile.h"
#include "world.h"

#define FAULTS_MIN       10
#define STEP_NS          (50 * MS)
#define SIDECARS_BACK_NS S
#define BACKOFF_MAX_TTLS 16

/* A sidecar from before R15 cannot take a marked row. */
static bool surely_competes(const struct world *w, unsigned host)
{
    return w->options.priority[w->hosts[host].name] != 0 &&
           ((w->options.downgraded | w->options.without_sync) & 1u << host) == 0;
}

/* A host that boots from a copied disk has the original's name. One of the two sidecars exits (R10). */
static bool has_duplicate_name(const struct world *w, const struct host *h)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (i != h->index && w->hosts[i].name == h->name)
            return true;
    return false;
}

/* ------------------------------------------------------------------ what excuses a wait */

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
 * renewal that lands after the boot looks like one from a copy of the host.
 */
static bool releases_after_reboot(const struct world *w)
{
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

static bool hold_lasts(const struct world *w)
{
    const struct lease_row *row = &database_head(w)->row;

    return row->ttl_ms * MS > w->options.timing.ttl_ns;
}

/* Members wait for the ttl that the row names. If the row has lost a hold, they wait for the one they saw. */
static uint64_t hold_wait_ns(const struct world *w)
{
    if (w->ending.reboot_ends_hold)
        return 0;
    if (w->db.went_back && w->db.longest_ttl_ns > w->options.timing.ttl_ns)
        return w->db.longest_ttl_ns;
    return hold_lasts(w) ? database_head(w)->row.ttl_ms * MS : 0;
}

/* Until when every member that can lead may back off, because its promote hook has failed (R9). */
static uint64_t backoff_end(const struct world *w)
{
    uint64_t first = UINT64_MAX;

    for (unsigned i = 0; i < w->options.members; i++) {
        uint64_t failed_at = w->check->promote_failed_at[i];

        if (surely_competes(w, i))
            first = min_u64(
                first,
                failed_at ? failed_at + check_slewed_ns(w, BACKOFF_MAX_TTLS * w->options.timing.ttl_ns) : 0);
    }
    return first;
}

static bool controller_runs_starts_or_stops(const struct world *w)
{
    for (const struct host *h = w->hosts; h < w->hosts + w->options.members; h++) {
        const struct sim_hook *hook = &h->hooks[SLOT_SIDECAR];

        if (h->controller.alive || h->promote.alive || (hook->active && hook->kind == LEASE_HOOK_DEMOTE))
            return true;
    }
    return false;
}

/*
 * The limit of L1 and L6: twice the promised failover, because a fault may have left a start half done. It
 * counts while nothing runs. A hook that hung before the healing may use its budget, but only once.
 */
static bool overdue(struct world *w)
{
    struct ending *e = &w->ending;
    const struct lease_timing *t = &w->options.timing;
    uint64_t hooks_ns = t->promote_budget_ns + w->options.stop_timeout_ns + w->options.start_timeout_ns;
    uint64_t from = max_u64(e->began_at, backoff_end(w));

    if (w->files) /* R18: a failed start keeps its member unfit for a minute */
        from += 60 * S;
    e->hold_ns = max_u64(e->hold_ns, hold_wait_ns(w));
    if (controller_runs_starts_or_stops(w) &&
        w->now < e->began_at + check_slewed_ns(w, e->hold_ns + hooks_ns))
        e->busy_at = w->now;
    return w->now > max_u64(from, e->busy_at) +
                        check_slewed_ns(w, 2 * lease_timing_failover_ns(t) + e->hold_ns + e->hold_ns / 50);
}

/* ------------------------------------------------------------------ the steps */

static void begin_step(struct world *w, enum ending_step step)
{
    w->ending.step = step;
    w->ending.began_at = w->now;
}

/* Only the holder confirms a stop, and a released sidecar does not do so in every case. */
static bool holder_can_confirm(const struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (strcmp(host_name(w->hosts[i].name), database_head(w)->row.holder) == 0)
            return (w->options.downgraded & 1u << i) == 0;
    return false;
}

static void await_stop(struct world *w)
{
    if (database_head(w)->row.state != LEASE_ROW_FREE && holder_can_confirm(w)) {
        if (overdue(w))
            check_stop_confirmed(w);
        return;
    }
    stats.confirmed_stops += database_head(w)->row.state == LEASE_ROW_FREE;
    bar_start(w);
    begin_step(w, ENDING_LEADER);
}

static void await_files(struct world *w)
{
    const struct lease_timing *t = &w->options.timing;

    if (!files_drill(w))
        return;
    begin_step(w, ENDING_UNHOLD);
    /* Members read again only when a statement that a fault has swallowed is out of time. */
    w->ending.loss_at =
        w->now + random_below(w, t->ttl_ns) + check_slewed_ns(w, lease_timing_endpoint_timeout_ns(t));
}

static void await_leader(struct world *w)
{
    if (check_leader(w)) {
        stats.heal_ns_max = max_u64(stats.heal_ns_max, w->now - w->check->healed_at);
        begin_step(w, ENDING_FILES);
        await_files(w);
        return;
    }
    files_repair(w);
    if (overdue(w))
        check_liveness(w);
}

static bool has_successor(const struct world *w, const struct host *leader)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (i != leader->index && surely_competes(w, i) && w->hosts[i].sidecar.alive &&
            !has_duplicate_name(w, &w->hosts[i]))
            return true;
    return false;
}

/* A leader that was told to leave may be gone again by now. The run then ends without this test. */
static void lose_leader(struct world *w)
{
    struct host *h = check_leader(w);

    request_unhold(w);
    if (!h || !has_successor(w, h) ||
        (w->options.without_sync & 1u << h->index)) { /* R18: none may be seeded */
        w->ended = true;
    } else if (hold_lasts(w)) {
        if (w->now > w->ending.loss_at + 2 * lease_timing_failover_ns(&w->options.timing))
            check_fail(w->check, RULE_L1, (int)h->index, "%s does not end its hold", host_name(h->index));
    } else if (w->now >= w->ending.loss_at) {
        check_leader_lost(w, h);
        h->no_restart = true;
        host_crash(w, h, false);
        begin_step(w, ENDING_FAILOVER);
    }
}

void heal_step(struct world *w)
{
    check_epoch_is_unique(w);
    switch (w->ending.step) {
    case ENDING_HEALTHY:
        if (random_chance(w, 25))
            bar_stop(w);
        begin_step(w, database_head(w)->row.stopped ? ENDING_STOP : ENDING_LEADER);
        break;
    case ENDING_STOP: await_stop(w); break;
    case ENDING_LEADER: await_leader(w); break;
    case ENDING_FILES: await_files(w); break;
    case ENDING_UNHOLD: lose_leader(w); break;
    case ENDING_FAILOVER:
        w->ended = w->check->leader_lost_at == 0 || hold_lasts(w); /* its last write may begin a hold */
        check_failover(w);
        break;
    }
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
    w->ending.reboot_ends_hold = releases_after_reboot(w);
    simlog(w, "fault", "all faults are healed");
    heal_database(w);
    heal_hosts(w);
    world_schedule(w, w->db.stall_until - w->now + SIDECARS_BACK_NS, EV_ENDING, 0, 0, 0, 0);
}
