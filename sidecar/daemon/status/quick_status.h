#pragma once
/* Reports why a lease does not use its quick ttl, and how long a failover takes instead (R15.23). */
#include <stdint.h>

#include "daemon/context.h"

struct quick_status {
    struct context *ctx;
    struct {
        const struct reload *reload;
    } uses;

    uint64_t unused_since_ns; /* 0: it is used */
};

/* Call after each read of the members. Sets or clears CONDITION_QUICK_UNUSED. */
void quick_status_update(struct quick_status *quick_status);
