#pragma once
/*
 * How a watchdog is fed (R5): for how long, and when the next time. Pure.
 *
 * A device resets the host a number of whole seconds after it was fed. When the last process that has it open
 * is killed, the kernel feeds it once more. So the time-out in force must at every moment be shorter than
 * what is left of the lease: it is long after a renewal, and becomes shorter from second to second while none
 * is confirmed. The last one is the shortest that the device takes, and ends FEED_EARLY_NS and that time-out
 * before the deadline at the earliest: until then the guardian has tried to stop the controller by force.
 *
 * Not covered: processes that are frozen first and killed before the host is reset. It then lasts one
 * time-out longer.
 */
#include <stdint.h>

/* The host is reset so long before the deadline. Some of it is for a guardian that is late. */
#define FEED_EARLY_NS UINT64_C(300000000)

struct feed {
    uint32_t timeout_s; /* 0: it must not be fed now */
    uint64_t next_ns;   /* look again then, at the latest */
};

/*
 * @left_ns: until the deadline. @least_s, @most_s: what the device takes.
 */
struct feed feed_plan(uint64_t left_ns, uint32_t least_s, uint32_t most_s);

/* The margin M with which a fence has K to itself before the host is reset. */
uint64_t feed_margin_ns(uint32_t least_s);

/* How long the shortest time-out of a device may be. It fits into the margin, and is still fed with
 * @healthy_ns, the least that a healthy leader has left. 0: no device will do. */
uint32_t feed_least_s(uint64_t margin_ns, uint64_t healthy_ns);
