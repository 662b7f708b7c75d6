/* What can happen next, and when time may go on. */
#include "world.h"

#include "assert_trap.h"

#define ELECTION_MOVES 100

/* Fault-free moves try m1 first, so it wins. */
static void elect(struct world *w)
{
    struct action a;

    for (unsigned i = 0; i < ELECTION_MOVES && (w->ticks == 0 || !check_has_leader(w)); i++)
        world_act_fault_free(w, &a);
    /* The challenger has then read the offer's nodes once. */
    while (spec->quick && w->ticks < 2)
        world_act_fault_free(w, &a);
}

void world_init(struct world *w)
{
    memset(w, 0, sizeof *w);
    w->head.ttl_ms = ttl_ticks() * (uint32_t)(TICK_NS / LEASE_NS_PER_MS);
    w->before = w->head;
    w->instance = 1;
    cluster_init(w);
    memcpy(w->budget, spec->budget, sizeof w->budget);
    w->budget_total = spec->budget_total;
    for (unsigned i = 0; i < spec->hosts; i++)
        w->hosts[i].fast_ns = w->hosts[i].slow_ns = 1000 * TICK_NS;
    w->hosts[0].controller.alive = spec->adopts;
    for (unsigned i = 0; i < spec->hosts; i++)
        member_start(w, i, spec->adopts && i == 0);
    if (spec->starts_with_leader)
        elect(w);
    w->cluster.stalled = spec->stalled;
}

/* Skips the peers: the model has none, and they are the largest part of struct lease. */
void world_copy(struct world *to, const struct world *from)
{
    memcpy(to, from, offsetof(struct world, leases));
    for (unsigned i = 0; i < spec->hosts; i++)
        memcpy(&to->leases[i], &from->leases[i], offsetof(struct lease, peers));
}

bool world_spend_fault(struct world *w, enum fault fault)
{
    if (w->budget[fault] == 0 || w->budget_total == 0)
        return false;
    w->budget[fault]--;
    if (--w->budget_total == 0) /* merge states that differ only in unusable budget */
        memset(w->budget, 0, sizeof w->budget);
    return true;
}

/* True if the host has done all work that is due. */
static bool has_no_work_due(struct world *w, unsigned i)
{
    const struct host *h = &w->hosts[i];
    bool running = h->alive && !h->paused;

    if (h->restarts_at_once || (running && member_due(w, i)) ||
        (cluster_pending_probes(h) & ~(unsigned)h->cut) != 0)
        return false;
    if (!h->silent && !h->statement.slow && !cluster_delays(w, i) &&
        (h->statement.state == STATEMENT_SENT || (running && h->statement.state != STATEMENT_NONE)))
        return false;
    if (running && (h->save.pending || h->guardian.event_pending || h->guardian.gone))
        return false;
    return machine_allows_tick(w, i);
}

static bool tick(struct world *w)
{
    if (!cluster_allows_tick(w))
        return false;
    for (unsigned i = 0; i < spec->hosts; i++)
        if (!has_no_work_due(w, i))
            return false;
    for (unsigned i = 0; i < spec->hosts; i++) {
        w->hosts[i].fast_ns += spec->fast[i] * (TICK_NS / 1000);
        w->hosts[i].instant_ns = 0;
        w->hosts[i].slow_ns += spec->slow[i] * (TICK_NS / 1000);
    }
    w->ticks++;
    if (spec->nodes != 0 && w->row_age < ttl_ticks())
        w->row_age++;
    return true;
}

static bool act(struct world *w, struct action a)
{
    switch ((unsigned)a.move) {
    case MOVE_GUARDIAN_POLL:
    case MOVE_GUARDIAN_KILL:
    case MOVE_HOOK:
    case MOVE_LAUNCH:
    case MOVE_CONTROLLER_START:
    case MOVE_FAULT + FAULT_GUARDIAN:
    case MOVE_FAULT + FAULT_PROMOTE:
    case MOVE_FAULT + FAULT_MIGRATION:
    case MOVE_FAULT + FAULT_DEMOTE:
    case MOVE_FAULT + FAULT_CHECK:
    case MOVE_FAULT + FAULT_CONTROLLER_DIES:
    case MOVE_FAULT + FAULT_ROGUE: return machine_act(w, a);
    case MOVE_EXECUTE:
    case MOVE_DELIVER:
    case MOVE_LATE_COMMIT:
    case MOVE_FAULT + FAULT_UNKNOWN:
    case MOVE_FAULT + FAULT_REFUSED:
    case MOVE_FAULT + FAULT_LAG:
    case MOVE_FAULT + FAULT_LOSS:
    case MOVE_FAULT + FAULT_SILENCE:
    case MOVE_FAULT + FAULT_SLOW_READ:
    case MOVE_FAULT + FAULT_STOP_LEASE:
    case MOVE_START_LEASE:
    case MOVE_HEAL: return database_act(w, a);
    case MOVE_PROBE:
    case MOVE_UNSTALL:
    case MOVE_UNBLOCK:
    case MOVE_RECONNECT:
    case MOVE_FAULT + FAULT_STALL:
    case MOVE_FAULT + FAULT_BLOCK:
    case MOVE_FAULT + FAULT_LEAVE:
    case MOVE_FAULT + FAULT_JOIN:
    case MOVE_FAULT + FAULT_NODE_RESTART:
    case MOVE_FAULT + FAULT_CUT:
    case MOVE_FAULT + FAULT_SLOW_PULSE: return cluster_act(w, a);
    case MOVE_TICK: return a.host == 0 && a.variant == 0 && tick(w);
    default: return member_act(w, a);
    }
}

bool world_act(struct world *w, struct action a)
{
    unsigned before = verdict.host;

    if (a.move >= MOVE_FAULT && (w->budget[a.move - MOVE_FAULT] == 0 || w->budget_total == 0))
        return false;
    if (!cluster_allows_move(w, a))
        return false;
    if (setjmp(assert_trap_escape) != 0) {
        check_fail(RULE_CORE, verdict.host, "%s, in %s: %s", host_name(verdict.host),
                   lease_role_name(w->leases[verdict.host].role), assert_trap_text);
        return true;
    }
    bool done = act(w, a);

    if (!verdict.failed)
        verdict.host = before;
    return done;
}

unsigned world_variants(const struct world *w, unsigned move)
{
    if (move >= MOVE_FAULT)
        return w->budget[move - MOVE_FAULT] > 0 ? (spec->nodes > 3 ? VARIANTS : 4) : 0;
    if (move == MOVE_PROBE || move == MOVE_UNBLOCK)
        return spec->nodes + spec->budget[FAULT_JOIN];
    if (move == MOVE_STOP_REQUEST || move == MOVE_START_LEASE)
        return w->head.stopped;
    if (move == MOVE_UNSTALL || move == MOVE_RECONNECT || move == MOVE_MEMBERS)
        return spec->nodes != 0;
    return 1;
}

bool world_act_fault_free(struct world *w, struct action *ret_action)
{
    for (unsigned move = 0; move < MOVE_FAULT; move++)
        for (unsigned host = 0; host < spec->hosts; host++)
            for (unsigned variant = 0; variant < world_variants(w, move); variant++) {
                *ret_action = (struct action){(uint8_t)move, (uint8_t)host, (uint8_t)variant};
                if (world_act(w, *ret_action))
                    return true;
            }
    return false;
}
