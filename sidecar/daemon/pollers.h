#pragma once
/* Connects a poller (util/poller.h) to the loop. */
#include "daemon/context.h"
#include "lease/core/timing.h"
#include "util/loop.h"
#include "util/poller.h"

#define POLLERS_END_TIMEOUT_NS (100 * LEASE_NS_PER_MS) /* the wait for a poller to end */

/* Runs @check every check_interval, and calls @on_result in the loop. Logs if that cannot start. */
void pollers_start(struct context *ctx, const char *what, poller_check_fn check, loop_fn on_result,
                   void *userdata, struct poller **ret);
