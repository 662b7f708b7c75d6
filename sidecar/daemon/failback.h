#pragma once
/*
 * Failback: with the option failback_after, a follower that ranks above the leader asks for a switchover to
 * itself (R20).
 */
#include "daemon/context.h"
#include "database/client/client.h"
#include "database/sql/failback.h"
#include "report/view.h"

struct failback {
    struct context *ctx;
    struct {
        struct timers *timers;
    } uses;

    char holder[LEASE_NAME_MAX + 1];
    uint64_t since_slow_ns;      /* since when a failback from `holder` is possible; 0: it is not */
    struct failback_facts facts; /* as last read */
};

/* Times the wait for a failback, and then asks the database whether one is allowed. Call once a second. */
void failback_supervise(struct failback *failback);
struct view_failback failback_status(const struct failback *failback);
