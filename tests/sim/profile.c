#include "guardian/feed.h"
#include "profile.h"

#include <stdio.h>

#include "check.h"

#define PROCESS_FAULTS                                                                                       \
    [FAULT_SIDECAR_KILL] = 3, [FAULT_SIDECAR_PAUSE] = 3, [FAULT_BOTH_PAUSE] = 2, [FAULT_HOST_FREEZE] = 2,    \
    [FAULT_HOST_SUSPEND] = 2, [FAULT_HOST_CRASH] = 2, [FAULT_DISK_LOST] = 1, [FAULT_GUARDIAN_KILL] = 3,      \
    [FAULT_BOTH_RESTART] = 2, [FAULT_CONTROLLER_DIES] = 3, [FAULT_ROGUE] = 1, [FAULT_HOOKS] = 4,             \
    [FAULT_CHECK_BROKEN] = 1, [FAULT_DISK] = 2, [FAULT_STOP] = 2
#define CLOCK_FAULTS   [FAULT_CLOCK] = 3, [FAULT_WALL_CLOCK] = 1
#define NETWORK_FAULTS [FAULT_LINK] = 3, [FAULT_CUT_OFF] = 3, [FAULT_ANSWERS] = 3, [FAULT_REFUSALS] = 2
#define NODE_FAULTS                                                                                          \
    [FAULT_NODE_KILL] = 3, [FAULT_NODE_STOP] = 2, [FAULT_NODE_FREEZE] = 2, [FAULT_PARTITION] = 3,            \
    [FAULT_STALL] = 2, [FAULT_LAG] = 3
#define LOSS_FAULTS   [FAULT_CLUSTER_CRASH] = 2, [FAULT_STALE_BOOTSTRAP] = 1, [FAULT_REWIND] = 3
#define EDIT_FAULTS   [FAULT_EDIT_TTL] = 1, [FAULT_EDIT_EPOCH] = 1, [FAULT_ROW_DELETED] = 1
#define PEOPLE_FAULTS [FAULT_STEP_DOWN] = 2, [FAULT_SWITCHOVER] = 2, [FAULT_HOLD] = 1, [FAULT_UNHOLD] = 1

const struct profile profiles[] = {
    {.name = "all",
     .aims = "everything at once",
     .weight = {PROCESS_FAULTS, CLOCK_FAULTS, NETWORK_FAULTS, NODE_FAULTS, LOSS_FAULTS, EDIT_FAULTS,
                PEOPLE_FAULTS, [FAULT_WRITES_STAY] = 2}},
    {.name = "drift",
     .aims = "R1, R4: clocks at the bound, stops that take all of K, answers lost",
     .weight = {[FAULT_CLOCK] = 3,
                [FAULT_SIDECAR_PAUSE] = 4,
                [FAULT_CUT_OFF] = 6,
                [FAULT_HOOKS] = 6,
                [FAULT_ANSWERS] = 4,
                [FAULT_HOST_SUSPEND] = 1,
                [FAULT_LINK] = 2},
     .drift_ppm_low = 9000},
    {.name = "process",
     .aims = "R5, R6, R7, R9: sidecar, guardian, hooks and controllers die or hang",
     .weight = {PROCESS_FAULTS, [FAULT_CUT_OFF] = 2, [FAULT_ANSWERS] = 1}},
    {.name = "unknown",
     .aims = "R2, R3: outcomes that nobody knows, statements that land late",
     .weight = {[FAULT_ANSWERS] = 6,
                [FAULT_LINK] = 5,
                [FAULT_NODE_FREEZE] = 4,
                [FAULT_PARTITION] = 3,
                [FAULT_STALL] = 4,
                [FAULT_LAG] = 3,
                [FAULT_REFUSALS] = 2,
                [FAULT_WRITES_STAY] = 3,
                [FAULT_SIDECAR_KILL] = 2,
                [FAULT_STEP_DOWN] = 2}},
    {.name = "loss",
     .aims = "R4, R8: acknowledged commits are lost",
     .weight = {[FAULT_CLUSTER_CRASH] = 6,
                [FAULT_STALE_BOOTSTRAP] = 3, [FAULT_REWIND] = 6,
                [FAULT_SIDECAR_PAUSE] = 3,
                [FAULT_CUT_OFF] = 3,
                [FAULT_STEP_DOWN] = 3,
                [FAULT_HOST_CRASH] = 2,
                [FAULT_SIDECAR_KILL] = 2,
                [FAULT_LAG] = 2,
                [FAULT_HOOKS] = 2}},
    {.name = "edits",
     .aims = "R2, R4, R8: hands on the row",
     .weight = {[FAULT_EDIT_TTL] = 4,
                [FAULT_EDIT_EPOCH] = 4,
                [FAULT_ROW_DELETED] = 4,
                [FAULT_CUT_OFF] = 2,
                [FAULT_SIDECAR_KILL] = 1,
                [FAULT_HOOKS] = 2,
                [FAULT_STEP_DOWN] = 1,
                [FAULT_LAG] = 1}},
    {.name = "crowd",
     .aims = "R11: many members, many elections",
     .weight = {PEOPLE_FAULTS, [FAULT_SIDECAR_KILL] = 4, [FAULT_STOP] = 4, [FAULT_CUT_OFF] = 2,
                [FAULT_CONTROLLER_DIES] = 3, [FAULT_LAG] = 2},
     .members_min = 5,
     .members_max = HOSTS_MAX},
    {.name = "fencing",
     .aims = "section 5: guarded work against takeovers under lag",
     .weight = {[FAULT_LAG] = 8,
                [FAULT_CUT_OFF] = 5,
                [FAULT_STEP_DOWN] = 3,
                [FAULT_PARTITION] = 4,
                [FAULT_SIDECAR_KILL] = 2,
                [FAULT_NODE_FREEZE] = 2}},
    {.name = "hold",
     .aims = "R12: longer leases, in the middle of faults",
     .weight = {[FAULT_HOLD] = 6,
                [FAULT_UNHOLD] = 4,
                [FAULT_STEP_DOWN] = 2,
                [FAULT_SIDECAR_KILL] = 2,
                [FAULT_STOP] = 2,
                [FAULT_CUT_OFF] = 3,
                [FAULT_HOST_CRASH] = 1,
                [FAULT_CLUSTER_CRASH] = 1,
                [FAULT_ANSWERS] = 2,
                [FAULT_DISK_COPY] = 1,
                [FAULT_HOLD_RESET] = 4,
                [FAULT_SIDECAR_PAUSE] = 2}},
    {.name = "calm",
     .aims = "L2: one node at a time fails, stalls within bounds: nobody stops leading",
     .weight = {[FAULT_NODE_KILL] = 4,
                [FAULT_NODE_STOP] = 3,
                [FAULT_NODE_FREEZE] = 3,
                [FAULT_STALL] = 3,
                CLOCK_FAULTS,
                [FAULT_SWITCHOVER] = 1},
     .reigns_last = true},
    {.name = "clones",
     .aims = "R2: a guest that leads is cloned with its memory",
     .weight = {[FAULT_CLONE] = 6,
                [FAULT_ANSWERS] = 3,
                [FAULT_CONTROLLER_DIES] = 2,
                [FAULT_STEP_DOWN] = 2,
                CLOCK_FAULTS},
     .members_min = 3},
    {.name = "stops",
     .aims = "R5, R6: planned stops that take long, while the database falls silent or the guardian dies",
     .weight = {[FAULT_STEP_DOWN] = 8,
                [FAULT_SWITCHOVER] = 8,
                [FAULT_STOP] = 4,
                [FAULT_CUT_OFF] = 6,
                [FAULT_ANSWERS] = 4,
                [FAULT_GUARDIAN_KILL] = 3,
                [FAULT_SIDECAR_KILL] = 2,
                [FAULT_SIDECAR_PAUSE] = 2,
                [FAULT_NODE_FREEZE] = 2},
     .members_min = 2,
     .long_stops = true},
    {.name = "rewind",
     .aims = "R3, R4: a member is cut off in the middle of a step, and a crash loses all that it has missed",
     .weight = {[FAULT_REWIND] = 20, [FAULT_CUT_OFF] = 10, [FAULT_STEP_DOWN] = 2, [FAULT_CHECK_BROKEN] = 3,
                [FAULT_CONTROLLER_DIES] = 2, [FAULT_SIDECAR_PAUSE] = 1, [FAULT_SIDECAR_KILL] = 1},
     .members_min = 2,
     .aim_percent = 35},
    /* asked for by name */
    {.name = "namesakes",
     .aims = "R10: two members with one name",
     .weight = {PROCESS_FAULTS, NETWORK_FAULTS},
     .members_min = 3,
     .members_max = 5,
     .namesakes = true},
    {.name = "edge",
     .aims =
         "R1, R3, R4, two clocks: every bound used up at once; clocks, K, M, answers that are late or lost",
     .weight = {[FAULT_CLOCK] = 4,
                [FAULT_CUT_OFF] = 8,
                [FAULT_ANSWERS] = 8,
                [FAULT_LATE_ANSWERS] = 8,
                [FAULT_HOLD] = 6,
                [FAULT_UNHOLD] = 6},
     .drift_ppm_low = 10000,
     .members_min = 2,
     .members_max = 3,
     .edge = true},
    {.name = "watchdog",
     .aims = "R5: sidecar and guardian killed, controllers that cannot be: the host is reset in time",
     .weight = {[FAULT_BOTH_KILL] = 6,
                [FAULT_CONTROLLER_STUCK] = 4,
                [FAULT_GUARDIAN_KILL] = 2,
                [FAULT_SIDECAR_KILL] = 3,
                [FAULT_BOTH_RESTART] = 2,
                [FAULT_CUT_OFF] = 4,
                [FAULT_STEP_DOWN] = 2,
                [FAULT_HOLD] = 2},
     .members_min = 2,
     .watchdog = true},
    {.name = "deaths",
     .aims = "R6, R9: a controller dies, and leaves processes that pass its check",
     .weight = {PROCESS_FAULTS, PEOPLE_FAULTS, [FAULT_CUT_OFF] = 2, [FAULT_MAIN_DIES] = 15}},
    {.name = "adoption",
     .aims = "R14: hosts are enabled while their controller runs, and faults hit the claim",
     .weight = {PROCESS_FAULTS, NETWORK_FAULTS, NODE_FAULTS, LOSS_FAULTS, EDIT_FAULTS,
                CLOCK_FAULTS, [FAULT_ENABLE] = 40},
     .members_max = 3},
    /* controls: what is not promised must be seen to break */
    {.name = "control-drift",
     .aims = "clocks far beyond epsilon",
     .weight = {[FAULT_CLOCK] = 3, [FAULT_CUT_OFF] = 6, [FAULT_HOOKS] = 6, [FAULT_SIDECAR_PAUSE] = 4},
     .drift_ppm_low = 150000,
     .drift_ppm_high = 250000,
     .not_promised = RULE(S1) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2},
    {.name = "control-both-killed",
     .aims = "sidecar and guardian killed, no watchdog",
     .weight = {[FAULT_BOTH_KILL] = 3, [FAULT_STEP_DOWN] = 1},
     .not_promised = RULE(S1) | RULE(S2) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2},
    {.name = "control-unkillable",
     .aims = "a controller that can't be killed",
     .weight = {[FAULT_CONTROLLER_STUCK] = 3, [FAULT_CUT_OFF] = 3, [FAULT_SIDECAR_KILL] = 3},
     .not_promised = RULE(S1) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2},
    {.name = "control-supervisors",
     .aims = "both supervisors killed from outside, of a controller that no hook finds",
     .weight = {[FAULT_SUPERVISORS_KILL] = 3, [FAULT_CUT_OFF] = 3, [FAULT_SIDECAR_KILL] = 3},
     .not_promised = RULE(S1) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2,
     .hidden = true},
    {.name = "control-hypervisor",
     .aims = "a hypervisor stops a guest and all its clocks",
     .weight = {[FAULT_HOST_HYPERVISOR] = 3, [FAULT_STEP_DOWN] = 1},
     .not_promised = RULE(S1) | RULE(S2) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2},
    {.name = "control-one-machine",
     .aims =
         "a copy of the leader's disk boots on what looks like the same machine, in a hold that its original "
         "sits out",
     .weight = {[FAULT_DISK_COPY] = 6, [FAULT_HOLD] = 6, [FAULT_CUT_OFF] = 6},
     .not_promised = RULE(S1) | RULE(S2) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2,
     .one_machine = true},
    {.name = "control-secret-loss",
     .aims = "acknowledged commits are lost, and no server says that it was restarted",
     .weight =
         {[FAULT_SECRET_LOSS] = 4, [FAULT_STEP_DOWN] = 6, [FAULT_CUT_OFF] = 3, [FAULT_SIDECAR_PAUSE] = 2},
     .not_promised = RULE(S1) | RULE(S2) | RULE(S5) | RULE(L1),
     .must_break = RULE(S1),
     .members_min = 2},
};
const unsigned profile_count = sizeof profiles / sizeof profiles[0];
const unsigned profile_swarm = 13;
const unsigned profile_controls = 18; /* the first of them */

const struct profile *profile_find(const char *name)
{
    for (unsigned i = 0; i < profile_count; i++)
        if (strcmp(profiles[i].name, name) == 0)
            return &profiles[i];
    return NULL;
}

const struct profile *profile_of_seed(uint64_t seed)
{
    return &profiles[seed % profile_swarm];
}

/* A separate random stream, so that a new option does not change the other random choices. */
static uint64_t draw(uint64_t *state, uint64_t low, uint64_t high)
{
    uint64_t z = *state += UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    z ^= z >> 31;
    return high <= low ? low : low + z % (high - low + 1);
}

/* Uses the tightest valid times, so that slack cannot hide a timing error. */
static void tighten(uint64_t seed, struct options *o)
{
    lease_timing_defaults(30 * S, &o->timing);
    o->timing.margin_ns = o->timing.kill_budget_ns = o->timing.ttl_ns / 50;
    o->timing.check_budget_ns = 60 * MS;
    o->timing.poll_ns = 50 * MS;
    for (unsigned i = 0; i < o->members; i++)
        o->priority[i] = 100;
    o->restarts = 0;
    o->supervised = o->hidden = o->own_nodes = false; /* a fence takes all of its share */
    o->slew_ppm = seed % 2 ? 80000 : 0;
    o->network_ns = 500 * US;
    o->hook_ns = 20 * MS;
}

/* Always draws, so that --ttl does not shift the other choices of a seed. */
static uint64_t choose_ttl(uint64_t *r, uint64_t wanted_s)
{
    static const uint64_t ttls_s[] = {4, 6, 6, 10, 20, 20, 30};
    uint64_t drawn_s = ttls_s[draw(r, 0, 6)];

    return (wanted_s ? wanted_s : drawn_s) * S;
}

void options_of_seed(uint64_t seed, const struct profile *p, uint64_t ttl_s, struct options *o)
{
    uint64_t r = seed * UINT64_C(0xd1342543de82ef95) + 1;
    uint64_t ttl = choose_ttl(&r, ttl_s);

    memset(o, 0, sizeof *o);
    o->seed = seed;
    o->profile = p;
    o->members = (unsigned)draw(&r, p->members_min ? p->members_min : 1, p->members_max ? p->members_max : 5);
    o->nodes = (unsigned)draw(&r, 1, 10) <= 8 ? 3 : (unsigned)draw(&r, 1, NODES_MAX);
    lease_timing_defaults(ttl, &o->timing);
    for (unsigned i = 0; i < HOSTS_MAX; i++)
        o->priority[i] =
            draw(&r, 0, 9) == 0 ? 0 : (uint32_t)(draw(&r, 0, 2) == 0 ? draw(&r, 1, 3) * 50 : 100);
    o->priority[draw(&r, 0, o->members - 1)] = 100;
    for (unsigned i = 0; p->namesakes && i < HOSTS_MAX; i++)
        o->priority[i] = 100; /* so that one of each name can lead */
    o->restarts = (uint32_t)draw(&r, 0, 3);
    o->check_failures = (uint32_t)draw(&r, 1, 3);
    o->restart_window_ns = draw(&r, 10, 120) * S;
    o->drift_ppm = (uint32_t)draw(&r, p->drift_ppm_low, p->drift_ppm_high ? p->drift_ppm_high : 10000);
    o->slew_ppm = (uint32_t)(draw(&r, 0, 2) == 0 ? draw(&r, 0, 80000) : draw(&r, 0, 500));
    o->supervised = draw(&r, 0, 3) != 0 || p->hidden;
    o->namesakes = p->namesakes;
    /* At the defaults a lost member stalls the others for 6.0 to 6.4 s; tuned, 1.1 to 2.2 s. */
    bool tuned = ttl < 10 * S;

    o->stall_min_ns = tuned ? 1100 * MS : 6000 * MS;
    o->stall_max_ns = tuned ? 2200 * MS : 6500 * MS;
    if (p->reigns_last) {
        o->nodes = o->nodes < 3 ? 3 : o->nodes;
        o->slew_ppm = (uint32_t)draw(&r, 0, 500);
    }
    o->network_ns = draw(&r, 100 * US, 3 * MS);
    o->hook_ns = draw(&r, 20 * MS, ttl / 10);
    if (p->edge)
        tighten(seed, o);
    if (p->watchdog && o->timing.margin_ns < feed_margin_ns(1))
        o->timing.margin_ns = feed_margin_ns(1);
    o->chaos_ns = draw(&r, 600, 900) * S;
    o->fault_gap_ns = o->chaos_ns / draw(&r, 15, 60);
    o->hidden = o->supervised && (draw(&r, 0, 1) == 0 || p->hidden);
    o->own_nodes = !p->edge && draw(&r, 0, 1) == 0;
    if (draw(&r, 0, 1) == 0) {
        o->answer_ns = draw(&r, 1, 90) * S;
        /* If the leader must not change, the timeout is long enough for two more checks, even on a fast
         * clock. */
        o->start_timeout_ns =
            p->reigns_last ? 2 * o->answer_ns + 5 * o->timing.check_interval_ns : draw(&r, 1, 120) * S;
    }
    o->stop_timeout_ns = draw(&r, 5, 90) * S;
    o->stop_ns = draw(&r, 0, 1) == 0 || p->long_stops ? o->stop_timeout_ns + o->stop_timeout_ns / 10 : 0;
    o->aim_percent = p->aim_percent;
    if (draw(&r, 0, 1) == 0 && p->aim_percent == 0 && !p->reigns_last)
        o->aim_percent = 10;
}

void options_print(const struct options *o)
{
    printf("seed=%" PRIu64
           " profile=%s members=%u nodes=%u ttl=%gs restarts=%u check_failures=%u restart_window=%gs "
           "stop_timeout=%gs stop=%gs "
           "drift_ppm=%u slew_ppm=%u supervised=%d hidden=%d own_nodes=%d stall=%g..%gs network=%gms "
           "hooks=%gms answers_after=%gs start_timeout=%gs chaos=%gs fault_gap=%gs "
           "priorities=",
           o->seed, o->profile->name, o->members, o->nodes, (double)o->timing.ttl_ns / 1e9, o->restarts,
           o->check_failures, (double)o->restart_window_ns / 1e9, (double)o->stop_timeout_ns / 1e9,
           (double)o->stop_ns / 1e9, o->drift_ppm, o->slew_ppm, o->supervised, o->hidden, o->own_nodes,
           (double)o->stall_min_ns / 1e9, (double)o->stall_max_ns / 1e9, (double)o->network_ns / 1e6,
           (double)o->hook_ns / 1e6, (double)o->answer_ns / 1e9, (double)o->start_timeout_ns / 1e9,
           (double)o->chaos_ns / 1e9, (double)o->fault_gap_ns / 1e9);
    for (unsigned i = 0; i < o->members; i++)
        printf("%s%u", i ? "," : "", o->priority[i]);
    printf("\n");
}
