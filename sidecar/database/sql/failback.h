#pragma once
/*
 * The statements of a failback (R20). The reasons against a failback are read from the requests and events,
 * so a member still knows them after a reboot.
 */
#include "database/sql/rows.h"

struct failback_facts {
    uint64_t epoch;
    bool busy;   /* `galera-lease hold` or `drill` is in effect, or a request has no outcome yet */
    bool chosen; /* an operator's switchover or step-down has made the holder the leader */
    /*
     * How many failbacks this member has asked for in the last day. They count as failed until this member
     * releases the lease in a planned way (shutdown, step-down or switchover), which resets the count.
     */
    uint64_t failures;
};

/* Both return the length, or -E2BIG / -EINVAL. */
int failback_read_statement(char *buffer, size_t size, const char *lease, const char *member);
int failback_request_statement(char *buffer, size_t size, const char *lease, const char *member);

bool failback_decode(const struct table *table, struct failback_facts *ret);
