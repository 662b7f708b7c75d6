/* Simulated time and the event queue. */
#include "world.h"

#include <stdlib.h>

#include "check.h"

/* ------------------------------------------------------------------ the queue */

static inline bool is_earlier(const struct event *a, const struct event *b)
{
    return a->at != b->at ? a->at < b->at : a->order < b->order;
}

void world_schedule(struct world *w, uint64_t delay, enum event_kind kind, unsigned a, unsigned b,
                    uint32_t gen, uint64_t arg)
{
    struct event e = {.at = w->now + delay,
                      .order = w->order++,
                      .kind = (uint16_t)kind,
                      .a = (uint8_t)a,
                      .b = (uint8_t)b,
                      .gen = gen,
                      .arg = arg};

    if (w->heap_count == w->heap_size) {
        w->heap_size = w->heap_size ? 2 * w->heap_size : 1024;
        /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): a failure ends the program */
        w->heap = realloc(w->heap, w->heap_size * sizeof *w->heap);
        if (!w->heap)
            abort();
    }
    size_t i = w->heap_count++;

    while (i > 0 && is_earlier(&e, &w->heap[(i - 1) / 2])) {
        w->heap[i] = w->heap[(i - 1) / 2];
        i = (i - 1) / 2;
    }
    w->heap[i] = e;
}

static struct event next_event(struct world *w)
{
    struct event top = w->heap[0], last = w->heap[--w->heap_count];
    size_t i = 0;

    for (;;) {
        size_t child = 2 * i + 1;

        if (child >= w->heap_count)
            break;
        if (child + 1 < w->heap_count && is_earlier(&w->heap[child + 1], &w->heap[child]))
            child++;
        if (!is_earlier(&w->heap[child], &last))
            break;
        w->heap[i] = w->heap[child];
        i = child;
    }
    w->heap[i] = last;
    return top;
}

/* ------------------------------------------------------------------ dispatch */

/* Returns when the target process can handle this event; 0 means at once. */
static uint64_t blocked_until(const struct world *w, const struct event *e)
{
    const struct host *h = &w->hosts[e->a];

    switch ((enum event_kind)e->kind) {
    case EV_TIMER: return e->b == TIMER_GUARDIAN_WAKE ? h->frozen_until : sidecar_blocked_until(h, w->now);
    case EV_GUARDIAN_EVENT:
    case EV_PROBE_ANSWER:
    case EV_SAVED:
    case EV_HEALTH:
    case EV_CONTROLLER_ENDED:
    case EV_GUARDIAN_GONE:
    case EV_FILES_REPORT:
    case EV_WORKER_UP:
    case EV_HEARTBEAT_ANSWER: return sidecar_blocked_until(h, w->now);
    case EV_HOOK_END: return e->b == SLOT_SIDECAR ? sidecar_blocked_until(h, w->now) : h->frozen_until;
    case EV_WORKER:
    case EV_FILES_ANSWER:
    case EV_FILES_WRITE:
    case EV_SIDECAR_UP:
    case EV_HOOK_RUN:
    case EV_HOOK_ACT:
    case EV_CONTROLLER_UP:
    case EV_CONTROLLER_DIES:
    case EV_CONTROLLER_WRITES: return h->frozen_until;
    case EV_GUARDIAN:
    case EV_WATCHDOG:
    case EV_PARENT_DEAD:
        return h->guardian.paused_until > h->frozen_until ? h->guardian.paused_until : h->frozen_until;
    case EV_STMT_ANSWER:
        return w->db.stmts[e->arg].guarded
                   ? 0
                   : sidecar_blocked_until(&w->hosts[w->db.stmts[e->arg].host], w->now);
    case EV_HOST_UP:
    case EV_RESET:
    case EV_THAW:
    case EV_STMT:
    case EV_STMT_ORDER:
    case EV_HEARTBEAT:
    case EV_PROBE:
    case EV_VIEW_APPLIED:
    case EV_VIEW:
    case EV_NODE_UP:
    case EV_NODE_THAW:
    case EV_FAULT:
    case EV_UNDO:
    case EV_REQUEST:
    case EV_HEAL:
    case EV_RECREATE_ROW:
    case EV_CLONES:
    case EV_FILES_STMT:
    case EV_FILES_ORDER:
    case EV_ENDING: break;
    }
    return 0;
}

static void dispatch_host(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];

    switch ((unsigned)e->kind) {
    case EV_TIMER:
        if (!clock_timer_due(w, h, e))
            break;
        if (e->b == TIMER_GUARDIAN_WAKE)
            world_schedule(w, 0, EV_GUARDIAN, e->a, 0, h->guardian.gen, 0);
        else
            sidecar_on_timer(w, h, (enum timer)e->b);
        break;
    case EV_SIDECAR_UP: sidecar_start(w, h); break;
    case EV_HOST_UP:
        h->up = true;
        sidecar_start(w, h);
        break;
    case EV_WATCHDOG: watchdog_on_poll(w, e); break;
    case EV_RESET: watchdog_on_expiry(w, e); break;
    case EV_THAW: host_thaw(w, h); break;
    case EV_PARENT_DEAD:
        if (h->guardian.gen == e->gen) {
            h->guardian.parent_dead = true;
            guardian_run(w, h);
        }
        break;
    case EV_GUARDIAN:
        if (h->guardian.gen == e->gen)
            guardian_run(w, h);
        break;
    case EV_GUARDIAN_GONE:
        if (h->sidecar.gen == e->gen)
            sidecar_on_guardian_gone(w, h);
        break;
    case EV_GUARDIAN_EVENT:
        if (h->sidecar.gen == e->gen)
            sidecar_on_guardian_event(w, h);
        break;
    case EV_SAVED: state_on_saved(w, e); break;
    case EV_HEALTH: sidecar_on_health(w, e); break;
    case EV_CONTROLLER_ENDED: sidecar_on_controller_ended(w, e); break;
    case EV_HEARTBEAT: heartbeat_on_arrival(w, e); break;
    case EV_HEARTBEAT_ANSWER: heartbeat_on_answer(w, e); break;
    case EV_PROBE: probe_on_arrival(w, e); break;
    case EV_PROBE_ANSWER: probe_on_answer(w, e); break;
    case EV_HOOK_RUN: hook_on_run(w, e); break;
    case EV_HOOK_ACT: hook_on_act(w, e); break;
    case EV_HOOK_END: hook_on_end(w, e); break;
    case EV_CONTROLLER_UP:
        if (h->promote.alive && h->promote.gen == e->gen)
            controller_start(w, h, h->promote.epoch, true);
        break;
    case EV_CONTROLLER_DIES:
        if (h->controller.alive && h->controller.gen == e->gen)
            controller_exit(w, h);
        break;
    case EV_CONTROLLER_WRITES: controller_on_write(w, e); break;
    default: check_sim_bug("an event has no handler");
    }
}

static void dispatch(struct world *w, const struct event *e)
{
    uint64_t until = blocked_until(w, e);

    if (until > w->now) {
        world_schedule(w, until - w->now, (enum event_kind)e->kind, e->a, e->b, e->gen, e->arg);
        return;
    }
    switch ((unsigned)e->kind) {
    case EV_STMT: statement_on_arrival(w, (unsigned)e->arg); break;
    case EV_STMT_ORDER: statement_on_order(w, (unsigned)e->arg); break;
    case EV_STMT_ANSWER: statement_on_answer(w, (unsigned)e->arg); break;
    case EV_VIEW: database_on_view(w, e); break;
    case EV_VIEW_APPLIED: database_on_view_applied(w, e->gen); break;
    case EV_NODE_UP:
        if (w->db.nodes[e->a].gen == e->gen)
            database_node_up(w, e->a);
        break;
    case EV_NODE_THAW:
        if (w->db.nodes[e->a].gen == e->gen && w->db.nodes[e->a].state == NODE_FROZEN) {
            w->db.nodes[e->a].state = NODE_UP;
            database_members_changed(w, 300 * MS);
        }
        break;
    case EV_FAULT: fault_inject_random(w, e->arg ? &w->hosts[e->a] : NULL); break;
    case EV_UNDO: fault_undo(w, e); break;
    case EV_REQUEST: request_deliver(w, e); break;
    case EV_HEAL: heal_all(w); break;
    case EV_RECREATE_ROW: database_recreate_row(w); break;
    case EV_CLONES: check_acting(w); break;
    case EV_ENDING: heal_step(w); break;
    default: (e->kind >= EV_WORKER ? files_on_event : dispatch_host)(w, e);
    }
}

void world_run(struct world *w)
{
    while (!w->ended && w->heap_count > 0) {
        struct event e = next_event(w);

        w->now = e.at;
        stats.events++;
        dispatch(w, &e);
        check_end_on_failure(w);
    }
    stats.simulated_ns += w->now;
}

/* ------------------------------------------------------------------ setup */

void world_init(struct world *w, const struct options *o, bool logging)
{
    uint64_t seed = o->seed;

    memset(w, 0, sizeof *w);
    w->options = *o;
    w->logging = logging;
    w->random[0] = random_splitmix(&seed);
    w->random[1] = random_splitmix(&seed);
    w->now = S; /* zero means "never" in many places */
    if (logging)
        simlog_reset();
    memset(w->to_node, true, sizeof w->to_node);
    memset(w->from_node, true, sizeof w->from_node);
    if (o->timing.quick_ttl_ns !=
        0) /* new servers may have lost commits, and that wait is a whole ttl (R4) */
        w->recovered_at = 2 * o->timing.ttl_ns + 5 * S;
    database_init(w);
    files_init(w);
    for (unsigned i = 0; i < o->members; i++) {
        struct host *h = &w->hosts[i];

        h->index = i;
        h->name = o->duplicate_name && i == o->members - 1 && i > 0 ? i - 1 : i;
        h->up = true;
        h->boot = i << 24 | 1; /* boot ids differ between hosts */
        h->clock = (struct host_clock){.since = w->now,
                                       .mono_ns = random_between(w, 10 * S, 1000000 * S),
                                       .raw_ns = random_between(w, 10 * S, 1000000 * S),
                                       .asleep_ns = random_between(w, 0, 1000 * S)};
        clock_draw_rates(w, h);
        world_schedule(w, random_below(w, 3 * S), EV_SIDECAR_UP, i, 0, 0, 0);
    }
    world_schedule(w, random_between(w, 10 * S, o->timing.ttl_ns * 2), EV_FAULT, 0, 0, 0, 0);
    world_schedule(w, o->chaos_ns, EV_HEAL, 0, 0, 0, 0);
}

void world_deinit(struct world *w)
{
    free(w->heap);
    w->heap = NULL;
    free(w->files);
    w->files = NULL;
}
