#include "guardian/feed.h"

#define S_NS    UINT64_C(1000000000)
#define LOOK_NS UINT64_C(50000000)  /* a renewal may come at any time */
#define LATE_NS UINT64_C(200000000) /* part of FEED_EARLY_NS: allowed delay of the last feeding */

static uint32_t within(uint64_t value, uint32_t least, uint32_t most)
{
    return value < least ? least : value > most ? most : (uint32_t)value;
}

struct feed feed_plan(uint64_t left_ns, uint32_t least_s, uint32_t most_s)
{
    uint64_t left = left_ns > FEED_EARLY_NS ? left_ns - FEED_EARLY_NS : 0;
    uint64_t last = 2 * S_NS * least_s; /* a kill after the last feeding adds one more time-out */

    if (left + LATE_NS < last)
        return (struct feed){.next_ns = LOOK_NS};
    /* One second less than would fit, so that the time-out need not be shortened at once. */
    uint32_t timeout_s = within(left / S_NS > 0 ? left / S_NS - 1 : 0, least_s, most_s);
    uint64_t until = timeout_s * S_NS > last ? timeout_s * S_NS : last;
    uint64_t next = left > until + LOOK_NS ? left - until : LOOK_NS;

    /* With a long lease, feed well before the time-out expires. */
    if (next > timeout_s * S_NS / 3)
        next = timeout_s * S_NS / 3;
    return (struct feed){.timeout_s = timeout_s, .next_ns = next};
}

uint64_t feed_margin_ns(uint32_t least_s)
{
    return least_s * S_NS + FEED_EARLY_NS;
}

uint32_t feed_least_s(uint64_t margin_ns, uint64_t healthy_ns)
{
    if (margin_ns < FEED_EARLY_NS || healthy_ns < FEED_EARLY_NS)
        return 0;
    return within((healthy_ns - FEED_EARLY_NS) / (2 * S_NS), 0,
                  (uint32_t)((margin_ns - FEED_EARLY_NS) / S_NS));
}
