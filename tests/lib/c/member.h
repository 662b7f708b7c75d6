#pragma once
/*
 * A scripted member: it starts, takes the free lease, leads, and reads the member table. For tests and
 * benchmarks that need realistic steps but no particular scenario.
 */
#include "lease/core/lease.h"

struct member {
    struct lease lease;
    struct lease_row row;
    struct lease_now now;
    uint64_t steps;
    bool follows; /* another member holds the lease */
    size_t others;
    struct lease_member list[LEASE_MEMBERS_MAX];
};

void member_init(struct member *member);

/* Makes the next event: an answer to a command, sometimes the member list, or else a tick of 0.5 s. */
void member_event(struct member *member, struct lease_event *ret);
