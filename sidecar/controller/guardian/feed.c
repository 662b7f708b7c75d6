#include "controller/guardian/feed.h"

#include "util/clocks.h"
#include "util/macro.h"

#define POLL_NS UINT64_C(50000000) /* a renewal may come at any time */
#define FEED_DELAY_MAX_NS                                                                                    \
    UINT64_C(200000000) /* part of FEED_RESET_LEAD_NS: allowed delay of the last feeding */

static uint32_t clamp(uint64_t value, uint32_t min, uint32_t max)
{
    return value < min ? min : value > max ? max : (uint32_t)value;
}

struct feed feed_plan(uint64_t left_ns, const struct feed_device *d)
{
    uint64_t left = sub_u64(left_ns, FEED_RESET_LEAD_NS);
    /* The longest time to the reset for each second of time-out. */
    uint64_t second = NS_PER_S * d->expiries;
    /*
     * The time that must be left at the last feeding. It is doubled, because the kernel feeds the device once
     * more if the guardian is killed.
     */
    uint64_t last = 2 * second * d->min_timeout_s;

    if (left + FEED_DELAY_MAX_NS < last)
        return (struct feed){.wait_ns = POLL_NS};
    /* The time-out shrinks with the lease, and is the shortest one at the last feeding. */
    uint32_t timeout_s =
        clamp(d->min_timeout_s + sub_u64(left, last) / second, d->min_timeout_s, d->max_timeout_s);
    uint64_t until = timeout_s * second > last ? timeout_s * second : last;
    uint64_t next = left > until + POLL_NS ? left - until : POLL_NS;

    /* With a long lease, feed well before the time-out expires. */
    if (next > timeout_s * NS_PER_S / 3)
        next = timeout_s * NS_PER_S / 3;
    return (struct feed){.timeout_s = timeout_s, .wait_ns = next};
}

/*
 * How many of the shortest time-outs the margin must cover. The last feeding comes 2 * @expiries of them
 * before the deadline. The host may be reset once the first has expired, so the margin covers all others.
 */
static uint64_t timeouts_in_margin(uint32_t expiries)
{
    return 2 * (uint64_t)expiries - 1;
}

uint64_t feed_margin_ns(uint32_t min_timeout_s, uint32_t expiries)
{
    return timeouts_in_margin(expiries) * min_timeout_s * NS_PER_S + FEED_RESET_LEAD_NS;
}

uint32_t feed_min_timeout_limit_s(const struct feed_lease *lease, uint32_t expiries)
{
    if (lease->margin_ns < FEED_RESET_LEAD_NS || lease->healthy_left_ns < FEED_RESET_LEAD_NS)
        return 0;
    return clamp(
        (lease->healthy_left_ns - FEED_RESET_LEAD_NS) / (2 * NS_PER_S * expiries), 0,
        (uint32_t)((lease->margin_ns - FEED_RESET_LEAD_NS) / (NS_PER_S * timeouts_in_margin(expiries))));
}
