#pragma once
/*
 * Watches running units for their end, and follows the processes that leave their cgroups.
 *
 * A pidfd shows the end of a main process at once. Members without one are polled twice a second. There is no
 * subscription: systemd would queue its signals for a frozen sidecar.
 */
#include "systemd/health.h"

enum watch_result {
    WATCH_CANCELLED,
    WATCH_DEAD,                /* the health says why */
    WATCH_LEGACY_CGROUP_EMPTY, /* a copied hook of 0.1.0 runs the unit, and its cgroup has emptied: that hook
                                  decides */
};

/* Blocks until the units in the list @names end, or @cancel_fd is readable or hung up. */
enum watch_result watch_units(const char *names, const char *run_dir, int cancel_fd, struct health *ret);
