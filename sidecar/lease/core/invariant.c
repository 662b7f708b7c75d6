/* What must be true after the core has handled any event. Release builds assert it, too. */
#include "lease/core/internal.h"

static void check_promoting_or_leader(const struct lease *l)
{
    bool acting = l->role == LEASE_PROMOTING || l->role == LEASE_LEADER;

    if (!acting)
        return;
    lease_assert(l->holding && l->guardian.armed && !l->controller.stopped);
    lease_assert(l->own.epoch != 0 && l->guardian.epoch == l->own.epoch);
    lease_assert(l->now.fast_ns < deadline_demote_fast_ns(l)); /* R5.1: the stop begins in time */
    lease_assert(l->disk.epoch >= l->own.epoch);               /* R8: a start's epoch is on disk */
}

static void check_holding_and_stop(const struct lease *l)
{
    if (l->role == LEASE_FOLLOWER)
        lease_assert(l->controller.stopped && !l->holding && l->stop.phase == LEASE_STOP_NONE);
    if (!l->holding) /* R15: only a holder extends the lease in a write stall */
        lease_assert(!l->probe.pulse && l->node_list.endpoints == 0 && !quick_is_bound(l));
    if (l->stop.phase == LEASE_STOP_CONFIRMED)
        lease_assert(l->controller.stopped);
    if (!l->controller.stopped && l->started && l->role == LEASE_DEMOTING)
        lease_assert(l->stop.phase != LEASE_STOP_NONE);
}

static void check_write(const struct lease *l, const struct lease_command *c)
{
    /* R6.1, R7.5: a release needs a stopped controller, and no deadline in the state file. */
    if (c->write.kind == LEASE_WRITE_RELEASE)
        lease_assert(l->controller.stopped && l->disk.deadline_erased);
    if (c->write.kind == LEASE_WRITE_ACQUIRE)
        lease_assert(!watch_blocked(l)); /* R16: never take a stopped or retired lease */
    lease_assert(c->write.wanted.version.counter == c->write.expected.counter + 1 &&
                 c->write.wanted.version.epoch >= c->write.expected.epoch);
}

static void check_commands(const struct lease *l, const struct lease_commands *out)
{
    for (size_t i = 0; i < out->count; i++) {
        const struct lease_command *c = &out->list[i];

        if (c->type == LEASE_COMMAND_WRITE)
            check_write(l, c);
        if (c->type == LEASE_COMMAND_HOOK && c->hook.hook == LEASE_HOOK_PROMOTE)
            lease_assert(l->role == LEASE_PROMOTING);
        if (c->type == LEASE_COMMAND_EXIT)
            lease_assert((l->controller.stopped || !l->stop.required) && !l->holding);
    }
}

void invariant_check(const struct lease *l, const struct lease_commands *out)
{
    struct lease_now wake = lease_next_wakeup(l);

    check_promoting_or_leader(l);
    check_holding_and_stop(l);
    check_commands(l, out);
    lease_assert(wake.fast_ns > l->now.fast_ns && wake.slow_ns > l->now.slow_ns); /* no busy loop */
    if (l->holding && l->deadline_ns != 0) /* R1: the deadline is at most the last written ttl away */
        lease_assert(l->deadline_ns <= from_now(l, l->writes.ttl_ns));
}
