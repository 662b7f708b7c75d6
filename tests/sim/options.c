/* The options that a seed chooses within its profile. */
#include <stdio.h>

#include "controller/guardian/feed.h"
#include "profile.h"

/* A separate random stream, so that a new option does not change the other random choices. */
static uint64_t draw(uint64_t *state, uint64_t low, uint64_t high)
{
    uint64_t z = random_splitmix(state);

    return high <= low ? low : low + z % (high - low + 1);
}

/* Uses the tightest valid times, so that slack cannot hide a timing error. */
static void use_tightest_times(uint64_t seed, struct options *o)
{
    lease_timing_defaults(30 * S, &o->timing);
    o->timing.margin_ns = o->timing.kill_budget_ns = o->timing.ttl_ns / 50;
    o->timing.check_budget_ns = 60 * MS;
    o->timing.poll_ns = 50 * MS;
    for (unsigned i = 0; i < o->members; i++)
        o->priority[i] = 100;
    o->max_restarts = 0;
    o->supervised = o->escaped = o->own_nodes = false; /* a fence takes all of its share */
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

static void choose_aim(uint64_t *r, struct options *o)
{
    const struct profile *p = o->profile;

    o->aim_percent = p->aim_percent;
    if (draw(r, 0, 1) == 0 && p->aim_percent == 0 && !p->stable_leader)
        o->aim_percent = 10;
    for (unsigned i = 0; p->weight[FAULT_LEADER_LOST] != 0 && i < o->members; i++)
        o->priority[i] = 100; /* so that each leader has a successor */
}

/* In most runs the leader can pulse through a stall (R15). In the others, some option prevents that. */
static void choose_stall_options(uint64_t *r, struct options *o)
{
    const struct profile *p = o->profile;

    o->stall_timeout_ns = 3600 * S;
    o->endpoints = o->nodes;
    if (p->can_pulse)
        return;
    if (draw(r, 0, 2) == 0)
        o->stall_timeout_ns = draw(r, 0, 4) * o->timing.ttl_ns;
    if (draw(r, 0, 9) == 0)
        o->endpoints = (unsigned)draw(r, 1, o->nodes + 2);
    o->proxy = draw(r, 0, 9) == 0;
    o->arbitrator = draw(r, 0, 9) == 0;
    o->mixed_ttl = draw(r, 0, p->edge ? 3 : 7) == 0 && !p->stable_leader && !p->watchdog;
    if (draw(r, 0, 5) != 0 || p->duplicate_name || p->weight[FAULT_CLONE] != 0)
        return;
    o->downgraded = (uint32_t)draw(r, 0, (1u << o->members) - 1);
    for (unsigned i = 0; i < o->members; i++)
        if (o->priority[i] != 0) { /* one member must be able to take a marked row */
            o->downgraded &= ~(1u << i);
            break;
        }
}

static void choose_local_only(uint64_t *r, struct options *o)
{
    o->local_only = draw(r, 0, 7) == 0 && !o->profile->stable_leader;
    if (o->local_only)
        o->endpoints = 1;
}

/* The drills need a controller that gets healthy in time, and commits that can be lost. */
static void choose_file_options(uint64_t *r, struct options *o)
{
    if (o->profile->weight[FAULT_WORKER_KILL] == 0)
        return;
    o->downgraded = 0;
    o->mixed_ttl = false;
    o->answer_ns /= 5;
    o->start_timeout_ns = o->answer_ns ? 2 * o->answer_ns + 20 * o->timing.check_interval_ns : 0;
    for (unsigned i = 1; i < o->members && o->priority[0] != 0; i++)
        o->without_sync |= (uint32_t)(draw(r, 0, 11) == 0) << i;
}

/* A quarter to a half of the ttl, mostly with three to five nodes. */
void options_add_quick_ttl(struct options *o)
{
    const struct profile *p = o->profile;
    uint64_t r = ~o->seed;
    uint64_t quick_ns = max_u64(o->timing.ttl_ns / 100 * draw(&r, 25, 50), (p->watchdog ? 3 : 2) * S);
    unsigned nodes = (unsigned)draw(&r, 3, NODES_MAX);

    if (o->timing.quick_ttl_ns != 0)
        return;
    if (p->edge) {
        o->timing.quick_ttl_ns = quick_ns;
        o->timing.renew_ns = o->timing.demote_budget_ns = quick_ns / 20;
        o->timing.margin_ns = o->timing.kill_budget_ns = quick_ns / 50;
    } else {
        lease_timing_set_quick(quick_ns, &o->timing);
        o->hook_ns = min_u64(o->hook_ns, quick_ns / 10);
    }
    if (p->stable_leader) /* not promised: a proxy can move the pulses off a majority */
        o->proxy = false;
    if (p->watchdog)
        o->timing.margin_ns = max_u64(o->timing.margin_ns, feed_margin_ns(1, 1));
    if (draw(&r, 0, 1) == 0 && o->endpoints == o->nodes)
        o->endpoints = o->nodes = nodes;
    if (draw(&r, 0, 2) == 0 && !p->can_pulse)
        o->without_quick = (uint32_t)draw(&r, 0, (1u << o->members) - 1);
}

struct lease_timing options_timing(const struct options *o, unsigned host)
{
    struct lease_timing t = o->timing;

    if (o->mixed_ttl)
        t.ttl_ns -= t.ttl_ns / 100 * 17 * (host % 3);
    return t;
}

static bool is_address_only(uint64_t seed, const struct profile *p)
{
    return seed % 4 == 1 && p->weight[FAULT_WORKER_KILL] == 0; /* such a lease cannot sync */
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
    for (unsigned i = 0; p->duplicate_name && i < HOSTS_MAX; i++)
        o->priority[i] = 100; /* so that one of each name can lead */
    o->max_restarts = (uint32_t)draw(&r, 0, 3);
    o->max_check_failures = (uint32_t)draw(&r, 1, 3);
    o->restart_window_ns = draw(&r, 10, 120) * S;
    o->drift_ppm = (uint32_t)draw(&r, p->drift_ppm_low, p->drift_ppm_high ? p->drift_ppm_high : 10000);
    o->slew_ppm = (uint32_t)(draw(&r, 0, 2) == 0 ? draw(&r, 0, 80000) : draw(&r, 0, 500));
    o->supervised = draw(&r, 0, 3) != 0 || p->escaped;
    o->duplicate_name = p->duplicate_name;
    /* At the defaults a lost member stalls the others for 6.0 to 6.4 s; tuned, 1.1 to 2.2 s. */
    bool tuned = ttl < 10 * S;

    o->stall_min_ns = tuned ? 1100 * MS : 6000 * MS;
    o->stall_max_ns = tuned ? 2200 * MS : 6500 * MS;
    if (p->stable_leader) {
        o->nodes = (unsigned)max_u64(o->nodes, 3);
        o->slew_ppm = (uint32_t)draw(&r, 0, 500);
    }
    o->network_ns = draw(&r, 100 * US, 3 * MS);
    o->hook_ns = draw(&r, 20 * MS, ttl / 10);
    if (p->edge)
        use_tightest_times(seed, o);
    if (p->watchdog && o->timing.margin_ns < feed_margin_ns(1, 1))
        o->timing.margin_ns = feed_margin_ns(1, 1);
    o->chaos_ns = draw(&r, 600, 900) * S;
    o->fault_gap_ns = o->chaos_ns / draw(&r, 15, 60);
    o->escaped = o->supervised && (draw(&r, 0, 1) == 0 || p->escaped);
    o->own_nodes = !p->edge && draw(&r, 0, 1) == 0;
    if (draw(&r, 0, 1) == 0) {
        o->answer_ns = draw(&r, 1, 90) * S;
        /* If the leader must not change, the timeout is long enough for two more checks, even on a fast
         * clock. */
        o->start_timeout_ns =
            p->stable_leader ? 2 * o->answer_ns + 5 * o->timing.check_interval_ns : draw(&r, 1, 120) * S;
        o->address_only = is_address_only(seed, p);
    }
    o->stop_timeout_ns = draw(&r, 5, 90) * S;
    o->stop_ns = draw(&r, 0, 1) == 0 || p->long_stops ? o->stop_timeout_ns + o->stop_timeout_ns / 10 : 0;
    choose_aim(&r, o);
    choose_stall_options(&r, o);
    choose_local_only(&r, o);
    choose_file_options(&r, o);
    if (p->quick)
        options_add_quick_ttl(o);
}

void options_print(const struct options *o)
{
    printf("seed=%" PRIu64
           " profile=%s members=%u nodes=%u ttl=%gs restarts=%u check_failures=%u restart_window=%gs "
           "stop_timeout=%gs stop=%gs "
           "drift_ppm=%u slew_ppm=%u supervised=%d hidden=%d own_nodes=%d stall=%g..%gs network=%gms "
           "hooks=%gms answers_after=%gs start_timeout=%gs chaos=%gs fault_gap=%gs "
           "priorities=",
           o->seed, o->profile->name, o->members, o->nodes, (double)o->timing.ttl_ns / 1e9, o->max_restarts,
           o->max_check_failures, (double)o->restart_window_ns / 1e9, (double)o->stop_timeout_ns / 1e9,
           (double)o->stop_ns / 1e9, o->drift_ppm, o->slew_ppm, o->supervised, o->escaped, o->own_nodes,
           (double)o->stall_min_ns / 1e9, (double)o->stall_max_ns / 1e9, (double)o->network_ns / 1e6,
           (double)o->hook_ns / 1e6, (double)o->answer_ns / 1e9, (double)o->start_timeout_ns / 1e9,
           (double)o->chaos_ns / 1e9, (double)o->fault_gap_ns / 1e9);
    for (unsigned i = 0; i < o->members; i++)
        printf("%s%u", i ? "," : "", o->priority[i]);
    printf(" aim=%u%% stall_timeout=%gs endpoints=%u proxy=%d garbd=%d downgraded=%x mixed_ttl=%d "
           "local_only=%d without_sync=%x quick_ttl=%gs without_quick=%x\n",
           o->aim_percent, (double)o->stall_timeout_ns / 1e9, o->endpoints, o->proxy, o->arbitrator,
           o->downgraded, o->mixed_ttl, o->local_only, o->without_sync, (double)o->timing.quick_ttl_ns / 1e9,
           o->without_quick);
}
