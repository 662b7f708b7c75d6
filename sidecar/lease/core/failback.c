/*
 * When a member with a higher priority may ask for the lease (R20). daemon/failback.c then requests a
 * switchover, as an operator would.
 */
#include "lease/core/internal.h"

#define DOUBLINGS_MAX 6

static uint32_t holder_priority(const struct lease *l)
{
    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        if (strcmp(p->member.name, l->row.holder) == 0)
            return p->member.priority;
    return 0;
}

/*
 * Have we seen the holder renew the row recently? False whenever Galera stalls writes, even if the holder
 * keeps leading.
 */
static bool renewals_commit(const struct lease *l)
{
    const struct lease_timing *t = &l->config.timing;

    return sub_ns(l->now.slow_ns, l->watch.since_slow_ns) <= t->renew_ns + t->poll_ns + t->ttl_ns / 5;
}

bool lease_failback_possible(const struct lease *l, uint32_t listed_priority)
{
    uint32_t priority = holder_priority(l) != 0 ? holder_priority(l) : listed_priority;
    bool ready = lease_status(l) == LEASE_STATUS_HELD && !l->election.drifted && !l->election.differs &&
                 !lease_must_watch_free_row(l);

    return ready && l->row.state == LEASE_ROW_HELD && renewals_commit(l) && priority != 0 &&
           priority < l->config.settings.priority;
}

uint64_t lease_failback_wait_ns(uint64_t failback_after_ns, uint64_t failures)
{
    return failback_after_ns << min_u64(failures, DOUBLINGS_MAX);
}
