#pragma once
/*
 * Plans the feeding of a watchdog (R5): which time-out, and when to feed next. Pure.
 *
 * A device resets the host a whole number of seconds after it was fed. When the last process that has it open
 * is killed, the kernel feeds it once more. So the current time-out must always be shorter than the rest of
 * the lease. The time-out is long after a renewal, and shrinks every second while no renewal is confirmed.
 * The last time-out is the device's shortest. It expires no earlier than deadline - feed_margin_ns(). By then
 * the guardian has tried to fence the controller.
 *
 * Some chips reset the host at the first expiry or at the second, and their driver does not say which. The
 * plan holds for both: the second expiry comes before the deadline, and the first one not before the margin
 * begins.
 *
 * Not covered: processes that are frozen first, and then killed before the reset. The reset then comes one
 * time-out later.
 */
#include <stdint.h>

/* The host is reset this long before the deadline. Part of this time allows for a late guardian. */
#define FEED_RESET_LEAD_NS UINT64_C(300000000)

struct feed {
    uint32_t timeout_s; /* 0: do not feed now */
    uint64_t wait_ns;   /* plan again then, at the latest */
};

struct feed_device {
    uint32_t min_timeout_s, max_timeout_s; /* its range of time-outs */
    uint32_t expiries;                     /* the reset comes after so many time-outs at the latest */
};

struct feed_lease {
    uint64_t margin_ns;
    uint64_t healthy_left_ns; /* the least lease time that a healthy leader has left */
};

/* @left_ns: time until the deadline. */
struct feed feed_plan(uint64_t left_ns, const struct feed_device *device);

/* The least value of the option margin that leaves a fence its whole kill_budget before the reset. */
uint64_t feed_margin_ns(uint32_t min_timeout_s, uint32_t expiries);

/*
 * The upper limit for a device's shortest time-out. That time-out must fit into the margin. It must also
 * allow a healthy leader to feed the device. 0: no device fits.
 */
uint32_t feed_min_timeout_limit_s(const struct feed_lease *lease, uint32_t expiries);
