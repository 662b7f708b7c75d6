/* The sidecar around the core: what daemon/sidecar.c and execute.c do, a command at a time. */
#include "world.h"

#define QUEUE 8

struct queue {
    unsigned count;
    struct lease_event list[QUEUE];
};

static void queue_fencing_event(struct queue *q)
{
    struct lease_event *e = &q->list[q->count++];

    memset(e, 0, sizeof *e);
    e->type = LEASE_EVENT_GUARDIAN;
    e->guardian.kind = LEASE_GUARDIAN_FENCING;
}

static void save(struct host *h, const struct lease_command *c)
{
    struct state_file record = {.epoch_seen = c->save.epoch_seen,
                                .epoch = c->save.epoch,
                                .deadline_ns = c->save.deadline_ns,
                                .nonce = c->save.nonce,
                                .next = c->save.next};

    if (!c->save.durable) {
        h->file = record;
        return;
    }
    h->save.pending = true;
    h->save.id = c->save.id;
    h->save.record = record;
}

/* A dead sidecar can leave a pending write, a promote hook, and an orphaned guardian. */
void member_exit(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    h->alive = h->paused = false;
    database_abandon(w, i);
    for (unsigned k = 0; k < LATE_MAX; k++)
        if (w->late[k].used && w->late[k].host == i)
            w->late[k].orphan = true;
    memset(&h->save, 0, sizeof h->save);
    memset(&h->probe, 0, sizeof h->probe);
    memset(&h->hook, 0, sizeof h->hook);
    h->guardian.gone = h->guardian.event_pending = false;
    h->guardian.parent_dead = h->guardian.alive;
    h->demoted = h->demoted_slowly = false;
    h->shown_epoch = 0;
}

static void perform(struct world *w, unsigned i, struct queue *q, const struct lease_command *c)
{
    struct host *h = &w->hosts[i];

    check_command(w, i, c);
    switch (c->type) {
    case LEASE_COMMAND_READ:
    case LEASE_COMMAND_WRITE: database_send(w, i, c); break;
    case LEASE_COMMAND_PROBE: cluster_send_probe(w, i, c); break;
    case LEASE_COMMAND_CANCEL: database_abandon(w, i); break;
    case LEASE_COMMAND_HOOK: machine_start_hook(w, i, c); break;
    case LEASE_COMMAND_HOOK_KILL:
        if (h->hook.active && h->hook.id == c->hook_kill.id)
            machine_kill_hook(w, i);
        break;
    case LEASE_COMMAND_ARM:
        if (machine_arm(w, i, c))
            queue_fencing_event(q);
        break;
    case LEASE_COMMAND_EXTEND:
        if (machine_extend(w, i, c))
            queue_fencing_event(q);
        break;
    case LEASE_COMMAND_FENCE: machine_fence(w, i, c->guardian.epoch); break;
    case LEASE_COMMAND_DISARM:
        if (machine_disarm(w, i))
            queue_fencing_event(q);
        break;
    case LEASE_COMMAND_SAVE: save(h, c); break;
    case LEASE_COMMAND_NOTE: break;
    case LEASE_COMMAND_EXIT: member_exit(w, i); break;
    }
}

static void step(struct world *w, unsigned i, struct queue *q, struct lease_event *e)
{
    static struct lease_commands commands;
    struct host *h = &w->hosts[i];

    /* Each event in a tick gets its own instant. The challenger's (slow) clock stays exact. */
    e->now = (struct lease_now){.fast_ns = h->fast_ns + ++h->instant_ns, .slow_ns = h->slow_ns};
    w->draws++;
    memcpy(e->entropy, &w->draws, sizeof w->draws);
    if (report_enabled)
        report_event(w, i, e);
    verdict.host = i; /* in case an assertion fails in this step */
    lease_step(&w->leases[i], e, &commands);
    for (size_t k = 0; k < commands.count; k++) {
        if (report_enabled)
            report_command(&commands.list[k]);
        perform(w, i, q, &commands.list[k]);
    }
}

void member_feed(struct world *w, unsigned i, struct lease_event *first)
{
    static struct queue q;
    unsigned done = 0;

    q.count = 0;
    step(w, i, &q, first);
    while (done < q.count && w->hosts[i].alive)
        step(w, i, &q, &q.list[done++]);
}

bool member_due(const struct world *w, unsigned i)
{
    const struct host *h = &w->hosts[i];

    if (!h->alive)
        return false;
    struct lease_now wake = lease_next_wakeup(&w->leases[i]);

    return wake.fast_ns <= h->fast_ns || wake.slow_ns <= h->slow_ns;
}

static void start_guardian(struct world *w, unsigned i)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = LEASE_GUARDIAN_UP}};

    /* The previous guardian may have died after it set "stopped" but before it notified the sidecar. */
    w->hosts[i].guardian = (struct guardian){.alive = true, .event_pending = machine_is_fencing(w, i)};
    member_feed(w, i, &e);
}

/* Only "do all members read pulses?" is kept of the table: world_copy() skips the peers. */
static void feed_members(struct world *w, unsigned i, bool with_old_sidecar)
{
    static const struct lease_member old_sidecar = {.name = "m2"};
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS,
                            .members = {.list = &old_sidecar, .count = with_old_sidecar}};

    member_feed(w, i, &e);
    w->leases[i].peer_count = 0;
}

struct lease_timing member_timing(void)
{
    static const uint64_t budget = TICK_NS, interval = TICK_NS / 10 * 9;
    /* A renewal is still due in every tick. This value allows enough silence for an answer that is one
     * tick late. */
    static const uint64_t renew = TICK_NS / 10 * 4;

    return (struct lease_timing){.ttl_ns = ttl_ticks() * TICK_NS,
                                 .quick_ttl_ns = spec->quick ? TTL_TICKS * TICK_NS : 0,
                                 .renew_ns = renew,
                                 .demote_budget_ns = budget,
                                 .kill_budget_ns = budget,
                                 .margin_ns = budget,
                                 .promote_budget_ns = 2 * budget,
                                 .poll_ns = interval,
                                 .check_interval_ns = spec->checks ? interval : 3600 * TICK_NS,
                                 .check_budget_ns = budget};
}

void member_start(struct world *w, unsigned i, bool adopt)
{
    struct host *h = &w->hosts[i];
    struct lease_event e = {.type = LEASE_EVENT_START, .start = {.adopt = adopt}};
    struct lease_config config = {.timing = member_timing(),
                                  .settings = {.priority = 100,
                                               .max_restarts = spec->max_restarts,
                                               .max_check_failures = spec->max_check_failures,
                                               .restart_window_ns = TTL_TICKS * TICK_NS,
                                               .stop_timeout_ns = spec->stop_ticks * TICK_NS}};

    if (spec->nodes != 0 && !is_old_sidecar(i)) {
        config.settings.stall_timeout_ns = 3600 * TICK_NS;
        config.endpoint_count = spec->nodes + spec->budget[FAULT_JOIN];
    }
    if (spec->one_endpoint && i == 1)
        config.endpoint_count = 1;
    if (is_old_sidecar(i) || (spec->downgrades && w->ticks != 0))
        config.timing.quick_ttl_ns = 0;
    h->alive = true;
    h->restarts_at_once = false;
    memset(&h->hook, 0, sizeof h->hook);
    if (h->promote.state == PROMOTE_LAUNCHED) /* it reads the previous sidecar's fenced page */
        memset(&h->promote, 0, sizeof h->promote);
    machine_clear_page(w, i);
    strcpy(config.member, host_name(i));
    lease_init(&w->leases[i], &config);
    e.start.epoch_seen = h->file.epoch_seen;
    e.start.nonce = h->file.nonce;
    e.start.next = h->file.next;
    e.start.epoch = h->file.epoch;
    e.start.remaining_ns = h->file.deadline_ns > h->fast_ns ? h->file.deadline_ns - h->fast_ns : 0;
    check_event(w, i, &e);
    member_feed(w, i, &e);
    start_guardian(w, i);
    if (config.endpoint_count != 0)
        feed_members(w, i, false);
}

static void finish_save(struct world *w, unsigned i, bool ok)
{
    struct host *h = &w->hosts[i];
    struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = h->save.id, .ok = ok}};

    if (ok) {
        h->file = h->save.record;
        h->disk_epoch_seen = h->file.epoch_seen;
    }
    memset(&h->save, 0, sizeof h->save);
    member_feed(w, i, &e);
}

static void deliver_guardian_event(struct world *w, unsigned i)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = LEASE_GUARDIAN_FENCING}};
    uint64_t epoch;

    w->hosts[i].guardian.event_pending = false;
    if (!machine_is_fencing(w, i))
        return;
    if (!w->leases[i].guardian.fencing)
        member_feed(w, i, &e);
    if (w->hosts[i].alive && machine_has_stopped(w, i, &epoch)) {
        e.guardian.kind = LEASE_GUARDIAN_STOPPED;
        e.guardian.epoch = epoch;
        member_feed(w, i, &e);
    }
}

static void restart_guardian(struct world *w, unsigned i)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = LEASE_GUARDIAN_DOWN}};

    w->hosts[i].guardian.gone = false;
    member_feed(w, i, &e);
    if (w->hosts[i].alive)
        start_guardian(w, i);
}

static bool operator_request(struct world *w, unsigned i, enum fault fault)
{
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}};
    const struct lease *l = &w->leases[i];

    if (fault == FAULT_STOP) {
        if (l->shutting_down || !world_spend_fault(w, fault))
            return false;
        e = (struct lease_event){.type = LEASE_EVENT_SHUTDOWN};
    } else if ((l->role != LEASE_LEADER && l->role != LEASE_PROMOTING) || !world_spend_fault(w, fault)) {
        return false;
    }
    if (fault == FAULT_SWITCHOVER) {
        e.request.reason = LEASE_REASON_SWITCHOVER;
        strcpy(e.request.target, host_name((i + 1) % spec->hosts));
    }
    member_feed(w, i, &e);
    return true;
}

static bool deliver_stop_request(struct world *w, unsigned i)
{
    const struct lease *l = &w->leases[i];

    if (!w->head.stopped || w->head.state != LEASE_ROW_HELD || w->hosts[i].silent || l->handover.active ||
        (l->role != LEASE_LEADER && l->role != LEASE_PROMOTING))
        return false;
    member_feed(
        w, i,
        &(struct lease_event){.type = LEASE_EVENT_REQUEST,
                              .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}});
    return true;
}

/* Clears the state that a host loses in a power cut. */
static void power_off(struct host *h, bool disk_lost)
{
    memset(&h->controller, 0, sizeof h->controller);
    memset(&h->promote, 0, sizeof h->promote);
    h->file = (struct state_file){.epoch_seen = disk_lost ? 0 : h->disk_epoch_seen};
    h->disk_epoch_seen = h->file.epoch_seen;
    h->unattended = false;
}

static bool kill_sidecar(struct world *w, unsigned i, enum fault fault)
{
    struct host *h = &w->hosts[i];
    /* Not promised: both lost while a fence is under way, or a sidecar that is paused meanwhile. */
    bool fences = h->guardian.fences || h->guardian.gone || h->guardian.parent_dead;

    if (fault == FAULT_BOTH_PERMANENT && !machine_has_watchdog(w, i)) /* of no use: nothing runs here */
        return false;
    if ((fault == FAULT_BOTH && fences) || (fault == FAULT_KILL && h->guardian.gone) ||
        !world_spend_fault(w, fault))
        return false;
    member_exit(w, i);
    if (fault == FAULT_KILL)
        return true;
    memset(&h->guardian, 0, sizeof h->guardian);
    h->restarts_at_once = fault == FAULT_BOTH;
    h->unattended = fault == FAULT_BOTH_PERMANENT;
    h->lost = fault == FAULT_HOST_LOST;
    if (!h->restarts_at_once && !h->unattended)
        power_off(h, fault == FAULT_DISK_LOST);
    return true;
}

/* Not in the first tick, so that the election marks the row. */
static bool discover_old_sidecar(struct world *w, unsigned i)
{
    const struct host *h = &w->hosts[i];

    if (!spec->has_old_sidecar || w->ticks == 0 || !h->alive || h->paused || !w->leases[i].all_read_pulse)
        return false;
    feed_members(w, i, true);
    return true;
}

static bool inject_fault(struct world *w, unsigned i, enum fault fault)
{
    struct host *h = &w->hosts[i];
    bool runnable = h->alive && !h->paused;

    switch ((unsigned)fault) {
    case FAULT_PAUSE:
        if (!runnable || h->guardian.gone || (spec->quick && spec->budget_total > 1 && i != 0) ||
            !world_spend_fault(w, FAULT_PAUSE))
            return false;
        h->paused = true;
        return true;
    case FAULT_DISK:
        if (!runnable || !h->save.pending || !world_spend_fault(w, FAULT_DISK))
            return false;
        finish_save(w, i, false);
        return true;
    case FAULT_STEP_DOWN:
    case FAULT_SWITCHOVER:
    case FAULT_STOP: return runnable && operator_request(w, i, fault);
    case FAULT_KILL:
    case FAULT_BOTH:
    case FAULT_BOTH_PERMANENT:
    case FAULT_REBOOT:
    case FAULT_HOST_LOST:
    case FAULT_DISK_LOST: return h->alive && kill_sidecar(w, i, fault);
    default: return false;
    }
}

bool member_act(struct world *w, struct action a)
{
    unsigned i = a.host;
    struct host *h = &w->hosts[i];
    bool runnable = h->alive && !h->paused;

    if (a.variant != 0)
        return false;
    switch ((unsigned)a.move) {
    case MOVE_GUARDIAN_EVENT:
        if (!runnable || !h->guardian.event_pending)
            return false;
        deliver_guardian_event(w, i);
        return true;
    case MOVE_GUARDIAN_RESTART:
        if (!runnable || !h->guardian.gone)
            return false;
        restart_guardian(w, i);
        return true;
    case MOVE_SAVED:
        if (!runnable || !h->save.pending)
            return false;
        finish_save(w, i, true);
        return true;
    case MOVE_WAKE:
        if (!runnable || !member_due(w, i))
            return false;
        member_feed(w, i, &(struct lease_event){.type = LEASE_EVENT_TICK});
        return true;
    case MOVE_MEMBERS: return discover_old_sidecar(w, i);
    case MOVE_STOP_REQUEST: return runnable && deliver_stop_request(w, i);
    case MOVE_UNPAUSE:
        if (!h->paused)
            return false;
        h->paused = false;
        return true;
    case MOVE_START:
        if (h->alive || h->guardian.alive || h->unattended || h->lost)
            return false;
        member_start(w, i, false);
        return true;
    case MOVE_RESET:
        if (!h->unattended)
            return false;
        power_off(h, false);
        return true;
    default: return a.move >= MOVE_FAULT && inject_fault(w, i, (enum fault)(a.move - MOVE_FAULT));
    }
}
