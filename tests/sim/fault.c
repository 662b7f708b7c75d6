/*
 * Faults of hosts, processes, clocks and hooks, and the choice of the next fault.
 *
 * Faults stay within the promised limits. A guardian (or a host with an armed page) is delayed for less than
 * M, and at most once per ttl. Sidecar and guardian are not lost together. The control-… profiles break these
 * limits on purpose.
 */
#include "check.h"
#include "profile.h"
#include "world.h"

static const char *const names[FAULTS] = {
    [FAULT_SIDECAR_KILL] = "sidecar killed",
    [FAULT_SIDECAR_PAUSE] = "sidecar paused",
    [FAULT_BOTH_PAUSE] = "sidecar and guardian paused",
    [FAULT_BOTH_RESTART] = "sidecar and guardian killed, back at once",
    [FAULT_BOTH_KILL] = "sidecar and guardian killed",
    [FAULT_HOST_FREEZE] = "host frozen, clocks run",
    [FAULT_HOST_SUSPEND] = "host suspended",
    [FAULT_HOST_HYPERVISOR] = "guest stopped with its clocks",
    [FAULT_HOST_CRASH] = "host crashed",
    [FAULT_DISK_LOST] = "host crashed, state file lost",
    [FAULT_CLONE] = "guest cloned with its memory",
    [FAULT_DISK_COPY] = "host booted from a copy of the leader's disk",
    [FAULT_GUARDIAN_KILL] = "guardian killed",
    [FAULT_CONTROLLER_DIES] = "controller died",
    [FAULT_MAIN_DIES] = "main process died, children left",
    [FAULT_CONTROLLER_STUCK] = "controller can't be killed",
    [FAULT_SUPERVISORS_KILL] = "supervisors killed",
    [FAULT_ROGUE] = "controller started by hand",
    [FAULT_CLOCK] = "clock rates changed",
    [FAULT_WALL_CLOCK] = "wall clock jumped",
    [FAULT_HOOKS] = "hooks slow, failing or hung",
    [FAULT_CHECK_BROKEN] = "every check fails",
    [FAULT_DISK] = "disk slow or failing",
    [FAULT_LINK] = "link cut, one way",
    [FAULT_CUT_OFF] = "member cut off",
    [FAULT_LOST_ANSWERS] = "answers lost",
    [FAULT_LATE_ANSWERS] = "answers late",
    [FAULT_REFUSALS] = "statements refused",
    [FAULT_NODE_KILL] = "node killed",
    [FAULT_NODE_STOP] = "node shut down",
    [FAULT_NODE_FREEZE] = "node frozen",
    [FAULT_PARTITION] = "nodes partitioned",
    [FAULT_STALL] = "commits stalled",
    [FAULT_LAG] = "node applies late",
    [FAULT_NO_REPLICATION] = "writes not replicated",
    [FAULT_CLUSTER_CRASH] = "cluster crashed, commits lost",
    [FAULT_STALE_BOOTSTRAP] = "bootstrap from a stale node",
    [FAULT_REWIND] = "commits lost that a member missed",
    [FAULT_ISOLATION] = "cut off until a takeover is lost",
    [FAULT_SILENT_LOSS] = "commits lost silently",
    [FAULT_EDIT_TTL] = "ttl edited",
    [FAULT_EDIT_EPOCH] = "epoch lowered",
    [FAULT_ROW_DELETED] = "row deleted and recreated",
    [FAULT_STEP_DOWN] = "step-down requested",
    [FAULT_SWITCHOVER] = "switchover requested",
    [FAULT_RESTART] = "restart requested",
    [FAULT_HOLD] = "hold requested",
    [FAULT_UNHOLD] = "unhold requested",
    [FAULT_HOLD_RESET] = "leader reset during a hold",
    [FAULT_SIGTERM] = "SIGTERM for the sidecar",
    [FAULT_ENABLE] = "enabled with a running controller",
    [FAULT_DDL] = "DDL blocks all nodes",
    [FAULT_FLOW_CONTROL] = "flow control",
    [FAULT_EVICTION] = "node has left, and still answers",
    [FAULT_ARBITRATOR] = "garbd joins or leaves",
    [FAULT_LEASE_HANGS] = "only probes get through",
    [FAULT_DENIED] = "writes denied",
    [FAULT_SLOW] = "statements and probes slow",
    [FAULT_RECONNECTS] = "each read on another node",
    [FAULT_PULSE_REFUSED] = "node refuses pulses",
    [FAULT_PULSE_UNREADABLE] = "pulse unreadable",
    [FAULT_EDIT_MARK] = "mark removed",
    [FAULT_PULSE_GAP] = "longest gap between two pulses",
    [FAULT_DOWNGRADE] = "sidecar replaced by another version",
    [FAULT_RELOAD] = "stall_timeout turned off or on",
    [FAULT_LEADER_LOST] = "leader's host lost, nothing else",
    [FAULT_BLOCK] = "lease stopped",
    [FAULT_RETIRE] = "lease retired",
    [FAULT_WORKER_KILL] = "worker for files killed",
    [FAULT_FILES_FAIL] = "synced paths fail",
    [FAULT_FILES_SLOW] = "synced paths slow",
    [FAULT_REINSTALL] = "host reinstalled",
    [FAULT_ROLLBACK] = "host rolled back",
    [FAULT_FILES_COPY] = "host made from a copy of another",
    [FAULT_DUMP_RESTORED] = "database restored",
    [FAULT_CHUNK_DAMAGED] = "chunk damaged",
    [FAULT_HEAD_FORGED] = "head forged or deleted",
    [FAULT_HEAD_REPLAYED] = "head replayed",
    [FAULT_FILES_PUSH] = "files push",
    [FAULT_FILES_RESTORE] = "files restore",
    [FAULT_FILES_SEED] = "files seed",
    [FAULT_FILES_OFF] = "files off",
    [FAULT_PATH_ADDED] = "synced path added",
    [FAULT_FILES_EDIT] = "synced file edited",
    [FAULT_FILES_TYPO] = "typo in a synced file",
};

const char *fault_name(enum fault fault)
{
    return names[fault];
}

void fault_undo_later(struct world *w, uint64_t delay, enum fault fault, unsigned target, uint64_t arg)
{
    world_schedule(w, delay, EV_UNDO, (unsigned)fault, target, 0, arg);
}

static uint64_t draw_duration(struct world *w)
{
    uint64_t ttl = w->options.timing.ttl_ns;

    return random_chance(w, 50) ? random_below(w, ttl) : random_below(w, 3 * ttl);
}

static bool armed(const struct host *h)
{
    return atomic_load(&h->page.word) != 0 || h->controller.alive || h->promote.alive;
}

/* Sidecar and guardian must never be missing at the same time. */
static bool both_running(const struct world *w, const struct host *h)
{
    return h->up && h->sidecar.alive && h->guardian.alive && h->sidecar.paused_until <= w->now &&
           h->guardian.paused_until <= w->now && h->frozen_until <= w->now;
}

/* ------------------------------------------------------------------ hosts */

/* Crashes the host, and its database node if it has one. */
static bool crash(struct world *w, struct host *h, bool disk_lost)
{
    struct node *n = &w->db.nodes[h->index];

    if (!h->up)
        return false;
    host_crash(w, h, disk_lost);
    if (w->options.own_nodes && h->index < w->db.count && n->state == NODE_UP) {
        database_node_down(w, h->index, false);
        world_schedule(w, random_between(w, 3 * S, 2 * w->options.timing.ttl_ns + 10 * S), EV_NODE_UP,
                       h->index, 0, n->gen, 0);
    }
    return true;
}

/*
 * Resets the holder during a hold. Only its own sidecar can know that the controller is dead. Healing comes
 * long before the hold ends.
 */
static bool reset_in_hold(struct world *w)
{
    for (unsigned i = 0; i < w->options.members; i++) {
        struct host *h = &w->hosts[i];
        const struct lease *l = &h->sidecar.lease;

        if (!h->sidecar.alive || l->role != LEASE_LEADER || !l->hold.confirmed ||
            lease_hold_left_ns(l) < 5 * w->options.timing.ttl_ns)
            continue;
        world_schedule(w, random_below(w, w->options.timing.ttl_ns), EV_HEAL, 0, 0, 0, 0);
        return crash(w, h, false);
    }
    return false;
}

static bool pause_host(struct world *w, struct host *h, enum fault fault)
{
    const struct lease_timing *t = &w->options.timing;
    uint64_t duration_ns = draw_duration(w);

    if (!both_running(w, h) || h->next_delay_at > w->now)
        return false;
    if (fault != FAULT_HOST_HYPERVISOR && armed(h))
        duration_ns = random_below(w, t->margin_ns / 2);
    h->next_delay_at = w->now + duration_ns + t->ttl_ns;
    if (fault != FAULT_HOST_FREEZE) {
        clock_rebase(h, w->now);
        h->clock.asleep = true;
        h->clock.stopped = fault == FAULT_HOST_HYPERVISOR;
    }
    host_freeze(w, h, duration_ns);
    return true;
}

/* ------------------------------------------------------------------ processes */

static bool kill_both(struct world *w, struct host *h)
{
    if (!h->controller.alive)
        return false;
    h->no_restart = true;
    sidecar_kill(w, h);
    guardian_kill(w, h);
    return true;
}

/* Kills sidecar and guardian, and restarts them long before a fence is due. The sidecar resumes (R7). */
static bool restart_both(struct world *w, struct host *h)
{
    const struct lease *l = &h->sidecar.lease;
    uint64_t needed = lease_timing_demote_lead_ns(&w->options.timing) + 2 * S;

    if (!both_running(w, h) || h->next_delay_at > w->now || l->deadline_ns < l->now.fast_ns + needed ||
        h->sidecar.clocks.fast_ns > l->now.fast_ns + S || h->no_restart)
        return false;
    h->next_delay_at = w->now + w->options.timing.ttl_ns;
    sidecar_kill(w, h);
    guardian_kill(w, h);
    world_schedule(w, random_between(w, 50 * MS, S), EV_SIDECAR_UP, h->index, 0, 0, 0);
    return true;
}

static bool restart_sidecar(struct world *w, struct host *h)
{
    if (h->next_delay_at > w->now)
        return false;
    h->next_delay_at = w->now + w->options.timing.ttl_ns;
    sidecar_kill(w, h);
    world_schedule(w, random_below(w, w->options.timing.ttl_ns / 10), EV_SIDECAR_UP, h->index, 0, 0, 0);
    return true;
}

static bool inject_process_fault(struct world *w, struct host *h, enum fault fault)
{
    const struct lease_timing *t = &w->options.timing;
    bool running = both_running(w, h);
    struct lease_event stop = {.type = LEASE_EVENT_SHUTDOWN};

    switch ((unsigned)fault) {
    case FAULT_SIDECAR_KILL:
        if (!running)
            return false;
        if (w->options.profile->restarts_soon)
            return restart_sidecar(w, h);
        sidecar_kill(w, h);
        world_schedule(w, random_chance(w, 50) ? random_below(w, S) : random_below(w, 2 * t->ttl_ns),
                       EV_SIDECAR_UP, h->index, 0, 0, 0);
        return true;
    case FAULT_SIDECAR_PAUSE:
        if (!running || h->next_delay_at > w->now)
            return false;
        h->sidecar.paused_until = w->now + draw_duration(w);
        h->next_delay_at = h->sidecar.paused_until;
        return true;
    case FAULT_BOTH_PAUSE:
        if (!running || h->next_delay_at > w->now)
            return false;
        h->sidecar.paused_until = h->guardian.paused_until = w->now + random_below(w, t->margin_ns / 2);
        h->next_delay_at = h->sidecar.paused_until + t->ttl_ns;
        return true;
    case FAULT_GUARDIAN_KILL:
        if (!running || h->next_delay_at > w->now)
            return false;
        guardian_kill(w, h);
        h->next_delay_at = w->now + (random_chance(w, 30) ? 300 * MS : t->ttl_ns);
        return true;
    case FAULT_BOTH_KILL: return kill_both(w, h);
    case FAULT_BOTH_RESTART: return restart_both(w, h);
    case FAULT_SIGTERM:
        if (!running)
            return false;
        sidecar_feed(w, h, &stop);
        return true;
    default: return false;
    }
}

static bool inject_hook_fault(struct world *w, struct host *h)
{
    uint64_t duration_ns = random_between(w, S, 4 * w->options.timing.ttl_ns);

    for (unsigned i = 0; i < HOOK_KINDS; i++)
        if (random_chance(w, 60))
            h->hook_mode[i] = (enum hook_mode)random_between(w, HOOKS_SLOW, HOOKS_LIE);
    fault_undo_later(w, duration_ns, FAULT_HOOKS, h->index, 0);
    return true;
}

bool fault_inject(struct world *w, enum fault fault)
{
    struct host *h = aim_pick_host(w);

    switch ((unsigned)fault) {
    case FAULT_SIDECAR_KILL:
    case FAULT_SIDECAR_PAUSE:
    case FAULT_BOTH_PAUSE:
    case FAULT_GUARDIAN_KILL:
    case FAULT_BOTH_KILL:
    case FAULT_BOTH_RESTART:
    case FAULT_SIGTERM: return inject_process_fault(w, h, fault);
    case FAULT_HOST_FREEZE:
    case FAULT_HOST_SUSPEND:
    case FAULT_HOST_HYPERVISOR: return pause_host(w, h, fault);
    case FAULT_HOST_CRASH:
    case FAULT_DISK_LOST: return crash(w, h, fault == FAULT_DISK_LOST);
    case FAULT_HOLD_RESET: return reset_in_hold(w);
    case FAULT_ENABLE: return enable_prepare(w, h);
    case FAULT_BLOCK: return w->now >= w->db.stall_until && block_stop(w);
    case FAULT_RETIRE: return w->now >= w->db.stall_until && block_retire(w, h);
    case FAULT_CLONE: return clone_host(w, h);
    case FAULT_DISK_COPY: return clone_disk(w, h);
    case FAULT_CONTROLLER_DIES:
        if (!h->controller.alive)
            return false;
        controller_exit(w, h);
        return true;
    case FAULT_MAIN_DIES:
        h->controller.dead = true;
        sidecar_report_death(w, h);
        return h->controller.alive;
    case FAULT_CONTROLLER_STUCK: h->controller.unkillable = true; return h->controller.alive;
    case FAULT_SUPERVISORS_KILL:
        h->controller.supervised = h->controller.record_removed = false; /* their controller survives */
        return h->controller.alive;
    case FAULT_ROGUE:
        if (!h->up || h->controller.alive || h->promote.alive)
            return false;
        controller_start(w, h, 0, false);
        return true;
    case FAULT_CLOCK: clock_draw_rates(w, h); return true;
    case FAULT_WALL_CLOCK: return true; /* no decision reads the wall clock */
    case FAULT_HOOKS: return inject_hook_fault(w, h);
    case FAULT_CHECK_BROKEN:
        h->hook_mode[LEASE_HOOK_CHECK] = HOOKS_BROKEN;
        fault_undo_later(w, 2 * draw_duration(w), FAULT_HOOKS, h->index, 0);
        return true;
    case FAULT_ISOLATION: return aim_isolate(w, h);
    case FAULT_REWIND: return aim_rewind(w);
    case FAULT_DISK:
        h->disk_bad_until = w->now + draw_duration(w);
        h->disk_fails = random_chance(w, 50);
        return true;
    case FAULT_STEP_DOWN:
    case FAULT_SWITCHOVER:
    case FAULT_RESTART:
    case FAULT_HOLD:
    case FAULT_UNHOLD: return request_schedule(w, fault);
    default: return fault >= FAULT_WORKER_KILL ? files_inject(w, h, fault) : fault_stall_inject(w, h, fault);
    }
}

void fault_undo(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->b];

    if (w->healed)
        return;
    if (e->a == FAULT_HOOKS)
        host_repair_hooks(h);
    else if (e->a == FAULT_ISOLATION)
        aim_end_isolation(w, h);
    else if (e->a == FAULT_BLOCK)
        block_start(w);
    else if (e->a == FAULT_RETIRE)
        block_revive(w, h);
    else if (e->a == FAULT_FILES_SEED)
        files_repair(w);
    else if (e->a == FAULT_ENABLE)
        enable_host(w, h, e->arg);
    else
        fault_database_undo(w, e);
}

void fault_inject_random(struct world *w, struct host *target)
{
    const uint8_t *weight = w->options.profile->weight;
    unsigned total = 0;
    uint64_t gap = w->options.fault_gap_ns;

    if (w->healed)
        return;
    for (unsigned i = 0; i < FAULTS; i++)
        total += weight[i];
    for (unsigned attempt = 0; attempt < 10; attempt++) {
        uint64_t pick = random_below(w, total);
        unsigned f = 0;

        while (pick >= weight[f])
            pick -= weight[f++];
        simlog(w, "fault", "%s", names[f]);
        w->target = target;
        if (!fault_inject(w, (enum fault)f)) {
            simlog(w, "fault", "... not possible now");
            continue;
        }
        stats.faults[f]++;
        w->faults_done++;
        break;
    }
    if (target)
        return;
    world_schedule(w,
                   random_chance(w, 25) ? random_below(w, gap / 20) : random_between(w, gap / 3, gap * 5 / 3),
                   EV_FAULT, 0, 0, 0, 0);
}
