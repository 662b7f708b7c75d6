/*
 * The sidecar around the core: what daemon/sidecar.c and execute.c do, with simulated processes, disk and
 * database.
 *
 * Commands mean the same as in execute.c. An immediate result is queued, so steps never nest.
 */
#include "world.h"

#include "check.h"
#include "scenario_export.h"
#include "lease/trace/trace.h"

#define QUEUE             32
#define GUARDIAN_RETRY_NS (100 * MS)

/* Until when the process is stopped (SIGSTOP, or its whole host). */
uint64_t sidecar_blocked_until(const struct host *h, uint64_t now)
{
    uint64_t until = h->sidecar.paused_until > h->frozen_until ? h->sidecar.paused_until : h->frozen_until;

    return until > now ? until : 0;
}

static void random_nonce(struct world *w, uint8_t *bytes)
{
    uint64_t a = random_u64(w), b = random_u64(w);

    memcpy(bytes, &a, 8);
    memcpy(bytes + 8, &b, 8);
}

/*
 * Draws entropy as daemon/sidecar.c does. Two clones get the same numbers within one second, which is worse
 * than on a real kernel.
 */
static void draw_entropy(struct world *w, struct host *h, uint8_t *bytes)
{
    random_nonce(w, bytes);
    if (w->now < h->clone_random_until) {
        uint64_t same = (h->clone_random ^ w->now / S) * UINT64_C(0xda942042e4dd58b5);

        memcpy(bytes, &same, 8);
        memcpy(bytes + 8, &same, 8);
    }
    clocks_mix_into_random(h->sidecar.clocks.boot_ns, bytes);
}

/* ------------------------------------------------------------------ commands */

struct queue {
    unsigned count;
    struct lease_event list[QUEUE];
};

static struct lease_event *push(struct queue *q, enum lease_event_type type)
{
    if (q->count == QUEUE)
        check_sim_bug("the event queue is full");
    struct lease_event *e = &q->list[q->count++];

    memset(e, 0, sizeof *e);
    e->type = type;
    return e;
}

static void queue_guardian_event(struct queue *q, enum lease_guardian_event kind)
{
    push(q, LEASE_EVENT_GUARDIAN)->guardian.kind = kind;
}

static void arm(struct world *w, struct host *h, struct queue *q, const struct lease_command *c)
{
    struct sim_sidecar *s = &h->sidecar;

    s->armed_deadline_ns = c->guardian.deadline_ns;
    if (page_arm(&h->page, c->guardian.epoch, c->guardian.deadline_ns, &s->clocks) == PAGE_FENCING)
        queue_guardian_event(q, LEASE_GUARDIAN_FENCING);
    guardian_wake(w, h);
}

static void extend(struct world *w, struct host *h, struct queue *q, const struct lease_command *c)
{
    struct sim_sidecar *s = &h->sidecar;
    bool earlier = c->guardian.deadline_ns < s->armed_deadline_ns;

    s->armed_deadline_ns = c->guardian.deadline_ns;
    if (page_extend(&h->page, c->guardian.deadline_ns, &s->clocks) == PAGE_FENCING)
        queue_guardian_event(q, LEASE_GUARDIAN_FENCING);
    if (earlier)
        guardian_wake(w, h);
}

static void disarm(struct world *w, struct host *h, struct queue *q)
{
    if (page_disarm(&h->page) == PAGE_FENCING)
        queue_guardian_event(q, LEASE_GUARDIAN_FENCING);
    guardian_wake(w, h);
}

static void exit_sidecar(struct world *w, struct host *h)
{
    struct sim_sidecar *s = &h->sidecar;

    simlog(w, host_name(h->index), "the sidecar exits");
    heartbeat_send(w, h); /* the last heartbeat says that the sidecar has ended */
    s->alive = false;
    world_schedule(w, random_between(w, US, MS), EV_PARENT_DEAD, h->index, 0, h->guardian.gen, 0);
    world_schedule(w, random_between(w, 100 * MS, 2 * w->options.timing.ttl_ns), EV_SIDECAR_UP, h->index, 0,
                   0, 0);
}

static void on_note(struct world *w, struct host *h, const struct lease_command *c)
{
    if (c->note.note == LEASE_NOTE_STOPPED)
        watchdog_on_stop_confirmed(w, h);
    stats.stalls += c->note.note == LEASE_NOTE_STALLED;
    stats.stalls_survived += c->note.note == LEASE_NOTE_STALL_ENDED;
    stats.stall_timeouts += c->note.note == LEASE_NOTE_STALL_TIMEOUT;
    if (c->note.note == LEASE_NOTE_STALLED && !w->options.profile->stable_leader)
        aim_at(w, h, 3 * w->options.aim_percent);
    if (c->note.note == LEASE_NOTE_REGRESSION)
        check_regression_alarm(w, h);
    if (c->note.note != LEASE_NOTE_ROLE) {
        simlog(w, host_name(h->index), "note %s: %s, epoch %" PRIu64, lease_note_name(c->note.note),
               lease_reason_name(c->note.reason), c->note.epoch);
        return;
    }
    role_coverage_count(&stats.coverage, c);
    simlog(w, host_name(h->index), "role %s -> %s: %s, epoch %" PRIu64, lease_role_name(c->note.from),
           lease_role_name(c->note.role), lease_reason_name(c->note.reason), c->note.epoch);
    check_role(w, h, c->note.from, c->note.role, c->note.reason);
    if (c->note.role != LEASE_ACQUIRING && c->note.role != LEASE_FOLLOWER)
        aim_at(w, h, w->options.aim_percent);
    heartbeat_send(w, h);
}

static void perform(struct world *w, struct host *h, struct queue *q, const struct lease_command *c)
{
    struct sim_sidecar *s = &h->sidecar;

    outage_on_command(w, h, c);
    switch (c->type) {
    case LEASE_COMMAND_READ: statement_send(w, h, c); break;
    case LEASE_COMMAND_WRITE:
        simlog(w, host_name(h->index), "writes %s, epoch %" PRIu64 " counter %" PRIu64 " ttl %u ms",
               lease_write_name(c->write.kind), c->write.wanted.version.epoch,
               c->write.wanted.version.counter, c->write.wanted.ttl_ms);
        check_write(w, h, c);
        stats.offers += c->write.wanted.offer.ttl_ms != 0;
        stats.early_claims += c->write.kind == LEASE_WRITE_ACQUIRE && s->lease.quick.ended;
        if (s->lease.role == LEASE_ACQUIRING || c->write.kind == LEASE_WRITE_RELEASE)
            aim_at(w, h, w->options.aim_percent * (c->write.kind == LEASE_WRITE_RENEW ? 3 : 1));
        if (c->write.kind == LEASE_WRITE_ACQUIRE)
            enable_claim_sent(w, h, &c->write.wanted);
        statement_send(w, h, c);
        break;
    case LEASE_COMMAND_PROBE: pulse_sender_send(w, h, c); break;
    case LEASE_COMMAND_CANCEL: statement_cancel(w, h); break;
    case LEASE_COMMAND_HOOK:
        check_hook(w, h, c);
        hook_start(w, h, SLOT_SIDECAR, (int)c->hook.hook, c->hook.id, c->hook.epoch);
        h->hooks[SLOT_SIDECAR].budget_ns = c->hook.budget_ns;
        break;
    case LEASE_COMMAND_HOOK_KILL:
        if (h->hooks[SLOT_SIDECAR].active && h->hooks[SLOT_SIDECAR].id == c->hook_kill.id)
            hook_cancel(w, h, SLOT_SIDECAR);
        break;
    case LEASE_COMMAND_ARM: arm(w, h, q, c); break;
    case LEASE_COMMAND_EXTEND: extend(w, h, q, c); break;
    case LEASE_COMMAND_FENCE:
        page_order_fence(&h->page, c->guardian.epoch);
        guardian_wake(w, h);
        break;
    case LEASE_COMMAND_DISARM: disarm(w, h, q); break;
    case LEASE_COMMAND_SAVE: state_save(w, h, c); break;
    case LEASE_COMMAND_NOTE: on_note(w, h, c); break;
    case LEASE_COMMAND_EXIT: exit_sidecar(w, h); break;
    }
}

static void log_event(struct world *w, const struct host *h, const struct lease_event *e)
{
    char text[TRACE_LINE_MAX];
    bool routine = e->type == LEASE_EVENT_TICK || e->type == LEASE_EVENT_READ ||
                   e->type == LEASE_EVENT_PROBE || e->type == LEASE_EVENT_MEMBERS ||
                   (e->type == LEASE_EVENT_HEALTH && e->health.healthy) ||
                   (e->type == LEASE_EVENT_WRITE && e->write.result == LEASE_RESULT_OK) ||
                   (e->type == LEASE_EVENT_HOOK && h->sidecar.lease.hook.kind == LEASE_HOOK_CHECK);

    if ((!routine || w->verbose) && trace_event_print(e, text, sizeof text) > 0)
        simlog(w, host_name(h->index), "< %s", text);
}

static void set_wake(struct world *w, struct host *h)
{
    const struct lease *l = &h->sidecar.lease;
    struct lease_now wake = lease_next_wakeup(l);
    uint64_t fast = wake.fast_ns == LEASE_NEVER ? LEASE_NEVER : wake.fast_ns - l->now.fast_ns;
    uint64_t slow = wake.slow_ns == LEASE_NEVER ? LEASE_NEVER : wake.slow_ns - l->now.slow_ns;
    uint64_t delay = fast < slow ? fast : slow;

    if (delay == LEASE_NEVER)
        return;
    clock_arm_timer(w, h, TIMER_WAKE, delay > S ? delay / 10 * 9 : delay);
}

void sidecar_feed(struct world *w, struct host *h, struct lease_event *first)
{
    static struct queue q;
    struct sim_sidecar *s = &h->sidecar;
    struct lease_event *e = first;
    unsigned done = 0;

    q.count = 0;
    if (!s->alive || s->lease.exited)
        return;
    for (;;) {
        clock_sample(h, w->now, &s->clocks);
        e->now = (struct lease_now){.fast_ns = s->clocks.fast_ns, .slow_ns = s->clocks.slow_ns};
        draw_entropy(w, h, e->entropy);
        stats.steps++;
        if (w->logging)
            log_event(w, h, e);
        if (w->recording)
            scenario_export_record(h->index, &s->lease.config, e);
        check_stepping(w, h);
        check_event(w, h, e);
        outage_on_event(w, h, e);
        lease_step(&s->lease, e, &w->commands);
        files_on_core_step(w, h, e);
        for (size_t i = 0; i < w->commands.count; i++)
            perform(w, h, &q, &w->commands.list[i]);
        if (!s->alive || s->lease.exited || done == q.count)
            break;
        e = &q.list[done++];
    }
    if (s->alive && !s->lease.exited)
        set_wake(w, h);
}

/* ------------------------------------------------------------------ events */

static void start_guardian(struct world *w, struct host *h)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = LEASE_GUARDIAN_UP}};

    guardian_start(w, h);
    h->sidecar.guardian_started = w->now;
    sidecar_feed(w, h, &e);
}

void sidecar_on_guardian_gone(struct world *w, struct host *h)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = LEASE_GUARDIAN_DOWN}};

    if (!h->sidecar.alive)
        return;
    sidecar_feed(w, h, &e);
    if (w->now - h->sidecar.guardian_started > GUARDIAN_RETRY_NS)
        start_guardian(w, h);
    else
        clock_arm_timer(w, h, TIMER_GUARDIAN_RESTART, GUARDIAN_RETRY_NS / 2);
}

void sidecar_on_guardian_event(struct world *w, struct host *h)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN};
    uint64_t epoch;

    if (!h->sidecar.alive || !page_is_fencing(&h->page))
        return;
    if (!h->sidecar.lease.guardian.fencing) {
        e.guardian.kind = LEASE_GUARDIAN_FENCING;
        sidecar_feed(w, h, &e);
    }
    if (page_is_stopped(&h->page, &epoch)) {
        e.guardian.kind = LEASE_GUARDIAN_STOPPED;
        e.guardian.epoch = epoch;
        sidecar_feed(w, h, &e);
    }
}

/*
 * Sometimes polls the health of the leader's controller. The answer may come long after that controller has
 * ended.
 */
static void poll_health(struct world *w, struct host *h)
{
    const struct lease *l = &h->sidecar.lease;

    if (l->role == LEASE_LEADER && random_chance(w, 50))
        world_schedule(w, random_below(w, 2 * w->options.timing.check_interval_ns), EV_HEALTH, h->index, 0,
                       h->sidecar.gen, l->own.epoch);
}

/* R25: a package has stopped the controller, and now starts it. */
static void end_upgrade_if_due(struct world *w, struct host *h)
{
    const struct lease *l = &h->sidecar.lease;
    struct lease_event e = {.type = LEASE_EVENT_FITNESS,
                            .fitness = {.fit = l->election.fit, .cannot_start = l->restart.impossible}};

    if (l->restart.upgrading && (w->healed || w->now >= h->sidecar.upgrade_until_ns))
        sidecar_feed(w, h, &e);
}

/*
 * A member whose own database node is down is unfit (R11, database/client/controller_node.h). Only L4 relies
 * on that. The other profiles let such a member win, because the daemon notices a failure some seconds late.
 */
static void check_local_node(struct world *w, struct host *h)
{
    bool fit = w->db.nodes[h->index % w->db.count].primary;
    struct lease_event e = {.type = LEASE_EVENT_FITNESS, .fitness = {.fit = fit, .cannot_start = !fit}};

    if (w->options.profile->weight[FAULT_LEADER_LOST] != 0 && fit != h->sidecar.lease.election.fit)
        sidecar_feed(w, h, &e);
}

void sidecar_on_health(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct lease_event event = {.type = LEASE_EVENT_HEALTH,
                                .health = {.epoch = e->arg, .healthy = hook_url_healthy(w, h)}};

    if (h->sidecar.alive && h->sidecar.gen == e->gen)
        sidecar_feed(w, h, &event);
}

void sidecar_on_controller_ended(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    bool dead = h->controller.alive && h->controller.dead;
    struct lease_event event = {.type = LEASE_EVENT_PART_ENDED, .ended = {.parts_left = dead, .dead = dead}};

    if (h->sidecar.alive && h->sidecar.gen == e->gen)
        sidecar_feed(w, h, &event);
}

void sidecar_report_death(struct world *w, const struct host *h)
{
    if (h->controller.alive && h->controller.dead)
        world_schedule(w, MS, EV_CONTROLLER_ENDED, h->index, 0, h->sidecar.gen, 0);
}

void sidecar_on_timer(struct world *w, struct host *h, enum timer timer)
{
    struct lease_event e = {.type = LEASE_EVENT_TICK};

    if (!h->sidecar.alive)
        return;
    if (timer == TIMER_WAKE) {
        sidecar_feed(w, h, &e);
    } else if (timer == TIMER_GUARDIAN_RESTART) {
        start_guardian(w, h);
    } else if (timer == TIMER_HEARTBEAT) {
        end_upgrade_if_due(w, h);
        check_local_node(w, h);
        heartbeat_send(w, h);
        check_failover(w);
        poll_health(w, h);
        sidecar_report_death(w, h);
        clock_arm_timer(w, h, TIMER_HEARTBEAT, lease_timing_heartbeat_ns(&w->options.timing));
    }
}

/* ------------------------------------------------------------------ start and kill */

static void make_page(struct world *w, struct host *h)
{
    const struct lease_timing *t = &w->options.timing;

    memset(&h->page, 0, sizeof h->page);
    h->page.config.kill_budget_ns = t->kill_budget_ns;
    h->page.config.margin_ns = t->margin_ns;
    h->page.config.check_budget_ns = t->check_budget_ns;
}

void sidecar_start(struct world *w, struct host *h)
{
    struct sim_sidecar *s = &h->sidecar;
    struct lease_event e = {.type = LEASE_EVENT_START};
    const struct options *o = &w->options;
    struct lease_config config = {.timing = options_timing(o, h->index),
                                  .endpoint_count = o->endpoints,
                                  .settings = {.priority = o->priority[h->name],
                                               .max_restarts = o->max_restarts,
                                               .max_check_failures = o->max_check_failures,
                                               .restart_window_ns = o->restart_window_ns,
                                               .start_timeout_ns = o->start_timeout_ns,
                                               .has_health_url = o->answer_ns != 0,
                                               .address_only = o->address_only,
                                               .stop_timeout_ns = o->stop_timeout_ns}};

    if (s->alive || !h->up || h->no_restart)
        return;
    /* R7.7. A host has only one guardian here, so the new one stands in for the old one. */
    bool fencing = h->guardian.alive && h->guardian.phase == GUARDIAN_RETRY && !o->profile->watchdog;

    if (h->guardian.alive && !fencing) { /* it has the lock until it has confirmed the stop (R7) */
        world_schedule(w, 20 * MS, EV_SIDECAR_UP, h->index, 0, 0, 0);
        return;
    }
    s->alive = true;
    s->old_version = (o->downgraded & 1u << h->index) && random_chance(w, 50);
    config.settings.stall_timeout_ns = s->old_version ? 0 : o->stall_timeout_ns;
    if (s->old_version || ((o->without_quick & 1u << h->index) && random_chance(w, 50)))
        config.timing.quick_ttl_ns = 0;
    s->gen++;
    s->clocks = (struct clocks){.fast_ns = S, .slow_ns = S};
    clock_sample(h, w->now, &s->clocks); /* the clocks count from the first sample */
    s->clocks.fast_ns = s->clocks.slow_ns = S;
    s->paused_until = 0;
    s->stmt = -1;
    s->heartbeat = 0;
    s->armed_deadline_ns = 0;
    s->endpoint = s->heartbeat_endpoint = h->index % w->db.count;
    memset(s->connected, 0, sizeof s->connected);
    random_nonce(w, s->incarnation.bytes);
    strcpy(config.member, host_name(h->name));
    config.incarnation = s->incarnation;
    config.settings.syncs = config.prechecked = files_host_syncs(w, h->index);
    lease_init(&s->lease, &config);
    files_on_sidecar_start(w, h);
    h->hooks[SLOT_SIDECAR].active = false;
    make_page(w, h);
    s->machine = o->profile->one_machine ? 0 : h->index;
    state_load(w, h, &e.start);
    e.start.fencing = fencing;
    e.start.incarnation = h->run_incarnation;
    h->run_incarnation = s->incarnation;
    e.start.mid_promote = h->promote.alive; /* recorded in run_dir */
    files_amend_saved_state(w, h, &e.start);
    e.start.adopt = h->adoption_requested;
    e.start.adopt_graceful = e.start.adopt && h->controller.gen % 3 != 0;
    e.start.adopt_restart = e.start.adopt && h->controller.gen % 3 == 1;
    h->adoption_requested = false;
    simlog(w, host_name(h->index), "the sidecar starts%s, %s", s->old_version ? " (released)" : "",
           e.start.remaining_ns ? "maybe to resume" : "no resume");
    sidecar_feed(w, h, &e);
    start_guardian(w, h);
    heartbeat_send(w, h);
    clock_arm_timer(w, h, TIMER_HEARTBEAT, lease_timing_heartbeat_ns(&o->timing));
}

void sidecar_kill(struct world *w, struct host *h)
{
    struct sim_sidecar *s = &h->sidecar;

    if (!s->alive)
        return;
    simlog(w, host_name(h->index), "the sidecar is killed");
    s->alive = false;
    s->gen++;
    s->stmt = -1;
    h->timers[TIMER_WAKE].set = h->timers[TIMER_HEARTBEAT].set = h->timers[TIMER_GUARDIAN_RESTART].set =
        false;
    h->hooks[SLOT_SIDECAR].active = false; /* its children continue without a report */
    if (h->guardian.alive)
        world_schedule(w, random_between(w, 10 * US, 2 * MS), EV_PARENT_DEAD, h->index, 0, h->guardian.gen,
                       0);
}
