#pragma once
/* Reports why a lease does not use its quick ttl, and how long a failover takes instead (R15.23). */
#include <stdint.h>

struct sidecar;

struct quick_status {
    uint64_t unused_since_ns; /* 0: it is used */
};

/* Call after each read of the members. Sets or clears CONDITION_QUICK_UNUSED. */
void quick_status_update(struct sidecar *sidecar);
