#include "lease/core/timing.h"

#include "lease/core/internal.h"

#define TTL_MIN_NS     (1 * LEASE_NS_PER_S)
#define TTL_MAX_NS     (3600 * LEASE_NS_PER_S)
#define PROMOTE_MIN_NS (60 * LEASE_NS_PER_S) /* a short ttl does not make a controller start faster */
#define NODE_DEATH_STALL_NS                                                                                  \
    (6500 * LEASE_NS_PER_MS) /* the write stall when a node dies, with Galera's defaults */

/*
 * The defaults for these ttls. Values in between are interpolated linearly. Outside this range they are
 * proportional to the first or last entry.
 */
static const struct lease_timing default_anchors[] = {
    {.ttl_ns = 4000 * LEASE_NS_PER_MS,
     .renew_ns = 200 * LEASE_NS_PER_MS,
     .demote_budget_ns = 200 * LEASE_NS_PER_MS,
     .kill_budget_ns = 750 * LEASE_NS_PER_MS, /* a shell script needs this long on a busy host */
     .margin_ns = 250 * LEASE_NS_PER_MS,
     .poll_ns = 200 * LEASE_NS_PER_MS,
     .check_interval_ns = 2000 * LEASE_NS_PER_MS,
     .check_budget_ns = 800 * LEASE_NS_PER_MS},
    {.ttl_ns = 10000 * LEASE_NS_PER_MS,
     .renew_ns = 500 * LEASE_NS_PER_MS,
     .demote_budget_ns = 500 * LEASE_NS_PER_MS,
     .kill_budget_ns = 1000 * LEASE_NS_PER_MS,
     .margin_ns = 500 * LEASE_NS_PER_MS,
     .poll_ns = 500 * LEASE_NS_PER_MS,
     .check_interval_ns = 5000 * LEASE_NS_PER_MS,
     .check_budget_ns = 2000 * LEASE_NS_PER_MS},
    {.ttl_ns = 20000 * LEASE_NS_PER_MS,
     .renew_ns = 2000 * LEASE_NS_PER_MS,
     .demote_budget_ns = 5000 * LEASE_NS_PER_MS,
     .kill_budget_ns = 2000 * LEASE_NS_PER_MS,
     .margin_ns = 1000 * LEASE_NS_PER_MS,
     .poll_ns = 500 * LEASE_NS_PER_MS,
     .check_interval_ns = 5000 * LEASE_NS_PER_MS,
     .check_budget_ns = 2000 * LEASE_NS_PER_MS},
};

enum { ANCHOR_COUNT = sizeof default_anchors / sizeof default_anchors[0] };

/* Interpolates between (x0, y0) and (x1, y1), where y1 >= y0. Gives whole ms, which are easy to read. */
static uint64_t interpolate(uint64_t ttl_ns, uint64_t x0, uint64_t y0, uint64_t x1, uint64_t y1)
{
    uint64_t ms = LEASE_NS_PER_MS;

    return y0 + (y1 - y0) / ms * ((ttl_ns - x0) / ms) / ((x1 - x0) / ms) * ms;
}

void lease_timing_defaults(uint64_t ttl_ns, struct lease_timing *ret_t)
{
    static const struct lease_timing zero = {};
    const struct lease_timing *low = &zero, *high = &default_anchors[0];

    for (size_t i = 0; i < ANCHOR_COUNT && ttl_ns > default_anchors[i].ttl_ns; i++) {
        low = &default_anchors[i];
        high = i + 1 < ANCHOR_COUNT ? &default_anchors[i + 1] : NULL;
    }
    if (!high) { /* above the last anchor: scale its values in proportion to the ttl */
        high = low;
        low = &zero;
    }
#define INTERPOLATE(field) interpolate(ttl_ns, low->ttl_ns, low->field, high->ttl_ns, high->field)
    *ret_t = (struct lease_timing){
        .ttl_ns = ttl_ns,
        .renew_ns = INTERPOLATE(renew_ns),
        .demote_budget_ns = INTERPOLATE(demote_budget_ns),
        .kill_budget_ns = INTERPOLATE(kill_budget_ns),
        .margin_ns = INTERPOLATE(margin_ns),
        .promote_budget_ns = max_u64(3 * ttl_ns, PROMOTE_MIN_NS),
        .poll_ns = INTERPOLATE(poll_ns),
        .check_interval_ns = INTERPOLATE(check_interval_ns),
        .check_budget_ns = INTERPOLATE(check_budget_ns),
    };
#undef INTERPOLATE
}

void lease_timing_set_quick(uint64_t quick_ttl_ns, struct lease_timing *t)
{
    struct lease_timing quick;

    if (quick_ttl_ns == 0)
        return;
    lease_timing_defaults(quick_ttl_ns, &quick);
    t->quick_ttl_ns = quick_ttl_ns;
    t->renew_ns = quick.renew_ns;
    t->demote_budget_ns = quick.demote_budget_ns;
    t->kill_budget_ns = quick.kill_budget_ns;
    t->margin_ns = quick.margin_ns;
    t->poll_ns = quick.poll_ns;
}

struct lease_timing lease_timing_shortest(const struct lease_timing *t)
{
    struct lease_timing shortest = *t;

    shortest.ttl_ns = t->quick_ttl_ns != 0 ? t->quick_ttl_ns : t->ttl_ns;
    return shortest;
}

uint64_t lease_timing_slowest_renew_ns(const struct lease_timing *t)
{
    struct lease_timing without;

    lease_timing_defaults(t->ttl_ns, &without);
    return t->quick_ttl_ns != 0 ? max_u64(t->renew_ns, without.renew_ns) : t->renew_ns;
}

uint64_t lease_timing_valid_ns(uint64_t ttl_ns)
{
    return ttl_ns - ttl_ns / LEASE_EPSILON_DIVISOR - (ttl_ns % LEASE_EPSILON_DIVISOR ? 1 : 0);
}

uint64_t lease_timing_ttl_for_ns(uint64_t valid_ns)
{
    return valid_ns + valid_ns / (LEASE_EPSILON_DIVISOR - 1);
}

uint64_t lease_timing_watch_ns(uint64_t ttl_ns)
{
    return ttl_ns + ttl_ns / LEASE_EPSILON_DIVISOR + (ttl_ns % LEASE_EPSILON_DIVISOR ? 1 : 0);
}

uint64_t lease_timing_fence_lead_ns(const struct lease_timing *t)
{
    return t->kill_budget_ns + t->margin_ns;
}

uint64_t lease_timing_demote_lead_ns(const struct lease_timing *t)
{
    return t->demote_budget_ns + lease_timing_fence_lead_ns(t);
}

uint64_t lease_timing_failover_ns(const struct lease_timing *t)
{
    return t->ttl_ns + t->ttl_ns / 10 + 3 * t->poll_ns + LEASE_NS_PER_S;
}

uint64_t lease_timing_quick_failover_ns(const struct lease_timing *t)
{
    const struct lease_timing shortest = lease_timing_shortest(t);

    return min_u64(lease_timing_failover_ns(&shortest) + shortest.ttl_ns / 3, lease_timing_failover_ns(t));
}

uint64_t lease_timing_heartbeat_ns(const struct lease_timing *t)
{
    return max_u64(min_u64(t->ttl_ns / 5, 2 * LEASE_NS_PER_S), t->renew_ns);
}

uint64_t lease_timing_peer_timeout_ns(const struct lease_timing *t)
{
    uint64_t beat = lease_timing_heartbeat_ns(t), missed = 3 * beat + t->ttl_ns / 10;
    uint64_t stalled = 2 * beat + min_u64(NODE_DEATH_STALL_NS, t->ttl_ns * 13 / 20);

    return max_u64(missed, stalled);
}

uint64_t lease_timing_silence_ns(const struct lease_timing *t)
{
    return sub_ns(lease_timing_valid_ns(t->ttl_ns), lease_timing_demote_lead_ns(t) + t->renew_ns);
}

uint64_t lease_timing_overdue_ns(const struct lease_timing *t)
{
    return t->renew_ns + min_u64(t->ttl_ns * 3 / 20, lease_timing_silence_ns(t) / 4);
}

uint64_t lease_timing_endpoint_timeout_ns(const struct lease_timing *t)
{
    uint64_t silent = lease_timing_silence_ns(t);
    uint64_t limit = max_u64(silent / 2, sub_ns(silent, t->ttl_ns * 9 / 100));

    return min_u64(limit, t->ttl_ns * 2 / 5);
}

static bool duration_invalid(uint64_t ns)
{
    return ns == 0 || ns > 24 * TTL_MAX_NS;
}

static bool any_duration_invalid(const struct lease_timing *t)
{
    return duration_invalid(t->renew_ns) || duration_invalid(t->demote_budget_ns) ||
           duration_invalid(t->kill_budget_ns) || duration_invalid(t->margin_ns) ||
           duration_invalid(t->promote_budget_ns) || duration_invalid(t->poll_ns) ||
           duration_invalid(t->check_interval_ns) || duration_invalid(t->check_budget_ns);
}

bool lease_timing_violates(const struct lease_timing *t, enum lease_timing_problem problem)
{
    const struct lease_timing shortest = lease_timing_shortest(t);

    switch (problem) {
    case LEASE_TIMING_TTL_RANGE: return t->ttl_ns < TTL_MIN_NS || t->ttl_ns > TTL_MAX_NS;
    case LEASE_TIMING_QUICK_TTL_RANGE:
        return t->quick_ttl_ns != 0 && (t->quick_ttl_ns < TTL_MIN_NS || t->quick_ttl_ns >= t->ttl_ns);
    case LEASE_TIMING_DURATION_RANGE: return any_duration_invalid(t);
    case LEASE_TIMING_RENEW_TOO_SLOW: return t->renew_ns > shortest.ttl_ns / 3;
    case LEASE_TIMING_SILENCE_TOO_SHORT: return lease_timing_silence_ns(&shortest) < t->renew_ns;
    case LEASE_TIMING_POLL_TOO_SLOW: return t->poll_ns > shortest.ttl_ns / 4;
    case LEASE_TIMING_MARGIN_TOO_SMALL: return t->margin_ns < shortest.ttl_ns / 50;
    case LEASE_TIMING_CHECK_TOO_LONG:
        return t->check_budget_ns > t->kill_budget_ns && t->check_budget_ns > t->ttl_ns / 5;
    case LEASE_TIMING_OK:
    case LEASE_TIMING_PROBLEMS: break;
    }
    return false;
}

enum lease_timing_problem lease_timing_check(const struct lease_timing *t)
{
    for (enum lease_timing_problem problem = LEASE_TIMING_OK + 1; problem < LEASE_TIMING_PROBLEMS; problem++)
        if (lease_timing_violates(t, problem))
            return problem;
    return LEASE_TIMING_OK;
}

const char *lease_timing_problem_text(enum lease_timing_problem problem)
{
    switch (problem) {
    case LEASE_TIMING_OK: return "the times fit together";
    case LEASE_TIMING_TTL_RANGE: return "ttl must lie between 1s and 1h";
    case LEASE_TIMING_QUICK_TTL_RANGE: return "quick_ttl must be at least 1s, and shorter than ttl";
    case LEASE_TIMING_DURATION_RANGE: return "every duration must be above zero and below a day";
    case LEASE_TIMING_SILENCE_TOO_SHORT:
        return "ttl - ttl/100 - (demote_budget + kill_budget + margin) - renew must be at least one renew: "
               "otherwise a single lost renewal stops the controller";
    case LEASE_TIMING_RENEW_TOO_SLOW:
        return "renew must be at most ttl/3: otherwise one lost renewal is too many";
    case LEASE_TIMING_POLL_TOO_SLOW:
        return "poll must be at most ttl/4: followers would notice a free lease late";
    case LEASE_TIMING_MARGIN_TOO_SMALL:
        return "margin must be at least ttl/50: it covers scheduling delay before the deadline";
    case LEASE_TIMING_CHECK_TOO_LONG:
        return "check_budget must be at most kill_budget or ttl/5: otherwise a check that hangs is noticed "
               "late";
    case LEASE_TIMING_PROBLEMS: break;
    }
    return "unknown problem";
}
