/* Reports the lease's state, for display and to decide on a failback. Who may lead does not depend on it. */
#include "lease/core/internal.h"

/*
 * When the database last answered us. That is normally our last read. But a leader only writes, so its last
 * read is old when it becomes a follower. If the database has confirmed its release, we therefore use the
 * time of that role change.
 */
static uint64_t last_response_fast_ns(const struct lease *l)
{
    bool released = nonce_is_zero(&l->abandoned.nonce) && l->reason != LEASE_REASON_ROGUE;

    return released ? max_u64(l->watch.read_fast_ns, l->role_since_fast_ns) : l->watch.read_fast_ns;
}

static enum lease_status follower_status(const struct lease *l)
{
    if (l->name.state == LEASE_NAME_DUPLICATE)
        return LEASE_STATUS_DUPLICATE;
    if (l->shutting_down)
        return LEASE_STATUS_SHUTTING_DOWN;
    if (l->config.settings.priority == 0)
        return LEASE_STATUS_PRIORITY_ZERO;
    if (l->election.drifted && l->config.settings.require_match)
        return LEASE_STATUS_DRIFTED;
    if (!l->guardian.up)
        return LEASE_STATUS_NO_GUARDIAN;
    if (l->watch.row_missing)
        return LEASE_STATUS_NO_ROW;
    if (!l->watch.row_known)
        return LEASE_STATUS_ROW_UNREAD;
    if (sub_ns(l->now.fast_ns, last_response_fast_ns(l)) > l->config.timing.ttl_ns)
        return LEASE_STATUS_DATABASE_SILENT;
    if (watch_demands_sync(l))
        return LEASE_STATUS_NO_SYNC;
    if (watch_blocked(l))
        return l->row.stopped ? LEASE_STATUS_STOPPED : LEASE_STATUS_RETIRED;
    if (!l->election.fit)
        return LEASE_STATUS_UNFIT;
    if (l->name.state == LEASE_NAME_UNKNOWN)
        return LEASE_STATUS_NAME_UNKNOWN;
    if (lease_backoff_left_ns(l) != 0)
        return LEASE_STATUS_BACKOFF;
    if (l->election.cannot_claim)
        return LEASE_STATUS_CANNOT_CLAIM;
    if (l->row.state == LEASE_ROW_FREE)
        return l->watch.may_lack_commits ? LEASE_STATUS_MAY_LACK_COMMITS : LEASE_STATUS_FREE;
    return l->row.marked && l->row.pulse == 0 ? LEASE_STATUS_PULSE_UNREADABLE : LEASE_STATUS_HELD;
}

enum lease_status lease_status(const struct lease *l)
{
    switch (l->role) {
    case LEASE_LEADER: return LEASE_STATUS_LEADER;
    case LEASE_BOOT: return l->adoption.until_fast_ns != 0 ? LEASE_STATUS_ADOPTING : LEASE_STATUS_BOOTING;
    case LEASE_ACQUIRING: return LEASE_STATUS_ACQUIRING;
    case LEASE_PROMOTING: return LEASE_STATUS_PROMOTING;
    case LEASE_DEMOTING: return LEASE_STATUS_DEMOTING;
    case LEASE_FENCED: return LEASE_STATUS_FENCED;
    case LEASE_FOLLOWER:
    case LEASE_ROLES: break;
    }
    return follower_status(l);
}

uint64_t lease_takeover_ns(const struct lease *l)
{
    enum lease_status status = lease_status(l);
    bool competes = status == LEASE_STATUS_HELD || status == LEASE_STATUS_FREE ||
                    status == LEASE_STATUS_MAY_LACK_COMMITS || status == LEASE_STATUS_BACKOFF;
    uint64_t wait_ns = max_u64(sub_ns(watch_expiry_slow_ns(l), l->now.slow_ns), lease_backoff_left_ns(l));

    if (!competes || (l->row.marked && l->row.pulse == 0))
        return LEASE_NEVER;
    if (l->row.state == LEASE_ROW_FREE)
        return wait_ns;
    if (quick_watch_is_ready(l))
        return max_u64(sub_ns(watch_trusted_slow_ns(l), l->now.slow_ns),
                       l->config.timing.poll_ns + lease_timing_watch_ns(l->config.timing.quick_ttl_ns));
    return max_u64(wait_ns, l->config.timing.poll_ns + lease_timing_watch_ns(l->watch.ttl_ns));
}

bool lease_must_watch_free_row(const struct lease *l)
{
    return l->now.slow_ns < max_u64(l->watch.instance_ok_slow_ns, l->watch.quorum_ok_slow_ns);
}

bool lease_controller_starting(const struct lease *l)
{
    return l->role == LEASE_LEADER && l->startup.active && l->startup.failure_noted;
}

bool lease_waits_for_holder(const struct lease *l, uint64_t *ret_unchanged_ns, uint64_t *ret_left_ns)
{
    uint64_t now = l->now.slow_ns;

    *ret_unchanged_ns = sub_ns(now, l->watch.since_slow_ns);
    *ret_left_ns = sub_ns(min_u64(watch_expiry_slow_ns(l), quick_watch_expected_slow_ns(l)), now);
    return l->role == LEASE_FOLLOWER && l->watch.row_known && l->row.state != LEASE_ROW_FREE &&
           *ret_unchanged_ns > 2 * lease_timing_slowest_renew_ns(&l->config.timing) &&
           !watch_pulse_seen_recently(l) && !watch_blocked(l) && peers_poll_pause_ns(l) == 0;
}

enum lease_stall_cover lease_stall_cover(const struct lease *l)
{
    if (l->config.settings.stall_timeout_ns == 0 || l->config.endpoint_count == 0)
        return LEASE_COVER_OFF;
    if (l->node_list.endpoints != 0)
        return LEASE_COVER_READY;
    if (!l->all_read_pulse)
        return LEASE_COVER_NEEDS_UPGRADE;
    return l->holding ? LEASE_COVER_NEEDS_NODES : LEASE_COVER_NOT_HOLDER;
}

enum lease_quick_cause lease_quick_cause(const struct lease *l)
{
    if (l->config.timing.quick_ttl_ns == 0)
        return LEASE_QUICK_USED;
    if (l->role == LEASE_LEADER || l->role == LEASE_PROMOTING)
        return quick_offer_obstacle(l);
    if (!quick_watch_is_wanted(l) || l->row.state != LEASE_ROW_HELD || quick_watch_is_ready(l))
        return LEASE_QUICK_USED;
    if (!quick_watch_is_offered(l))
        return LEASE_QUICK_NOT_OFFERED;
    return quick_pulse_obstacle(l) != LEASE_QUICK_USED ? quick_pulse_obstacle(l) : LEASE_QUICK_UNREAD_NODES;
}

uint64_t lease_adoption_watch_left_ns(const struct lease *l)
{
    return l->adoption.until_fast_ns != 0 && l->watch.row_known
               ? sub_ns(watch_takeable_slow_ns(l), l->now.slow_ns)
               : 0;
}

const char *lease_adoption_refusal(const struct lease *l)
{
    static const char *const texts[LEASE_ADOPTION_STATES] = {
        [LEASE_ADOPTION_CONTESTED] = "another member has the lease, or may take it",
        [LEASE_ADOPTION_ROW_UNREAD] = "the lease cannot be read",
        [LEASE_ADOPTION_UNCLAIMED] = "the lease could not be claimed",
        [LEASE_ADOPTION_UNELECTABLE] = "this member may not lead",
        [LEASE_ADOPTION_NOT_RUNNING] = "its check does not report it as running",
        [LEASE_ADOPTION_INTERRUPTED] = "the sidecar was told to end",
        [LEASE_ADOPTION_BLOCKED] = "the lease is stopped or retired, or needs the option sync",
        [LEASE_ADOPTION_OUTDATED] = "its epoch is no longer the highest",
    };

    return texts[l->adoption.state];
}
