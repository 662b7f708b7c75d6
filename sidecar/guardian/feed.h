#pragma once
/*
 * Plans the feeding of a watchdog (R5): which time-out, and when to feed next. Pure.
 *
 * A device resets the host a whole number of seconds after it was fed. When the last process that has it open
 * is killed, the kernel feeds it once more. So the current time-out must always be shorter than the rest of
 * the lease. The time-out is long after a renewal, and shrinks every second while no renewal is confirmed.
 * The last time-out is the device's shortest. It expires no earlier than deadline - FEED_EARLY_NS - that
 * time-out. By then the guardian has tried to fence the controller.
 *
 * Not covered: processes that are frozen first, and then killed before the reset. The reset then comes one
 * time-out later.
 */
#include <stdint.h>

/* The host is reset this long before the deadline. Part of this time allows for a late guardian. */
#define FEED_EARLY_NS UINT64_C(300000000)

struct feed {
    uint32_t timeout_s; /* 0: do not feed now */
    uint64_t next_ns;   /* look again then, at the latest */
};

/* @left_ns: time until the deadline. @least_s, @most_s: the device's range of time-outs. */
struct feed feed_plan(uint64_t left_ns, uint32_t least_s, uint32_t most_s);

/* The margin M that gives a fence its full K before the host is reset. */
uint64_t feed_margin_ns(uint32_t least_s);

/*
 * The upper limit for a device's shortest time-out. That time-out must fit into the margin. It must also
 * allow feeding at @healthy_ns, the least lease time that a healthy leader has left. 0: no device fits.
 */
uint32_t feed_least_s(uint64_t margin_ns, uint64_t healthy_ns);
