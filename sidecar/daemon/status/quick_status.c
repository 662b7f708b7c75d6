#include "daemon/status/quick_status.h"

#include "daemon/reload.h"
#include "daemon/status/condition.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/format.h"

#define TURN_OFF ". Or turn it off on each host: {enable --quick-ttl 0}"

static const struct problem own_reasons[] = {
    [LEASE_QUICK_NO_PULSES] = {"its stall_timeout is shorter than the ttl, or its server is standalone",
                               "raise stall_timeout, and reload" TURN_OFF},
    [LEASE_QUICK_OLD_MEMBER] = {"the server, the schema or another member has no pulses",
                                "run {check} on that host: it names the cause" TURN_OFF},
    [LEASE_QUICK_NO_NODE_LIST] = {"it cannot pulse on each member of the cluster, as with garbd, a proxy or "
                                  "one endpoint",
                                  "run {check} on that host: it names the cause" TURN_OFF},
    [LEASE_QUICK_FEW_NODES] = {"the cluster has fewer than three nodes",
                               "start or add a third database node" TURN_OFF},
    [LEASE_QUICK_NOT_SERVED] =
        {"the schema lacks a column or a privilege, or a node has a thread pool",
         "run {init} there, and wait a minute. With a thread pool, turn it off on each "
         "host: {enable --quick-ttl 0}"},
    [LEASE_QUICK_NOT_OFFERED] =
        {"the leader does not offer it",
         "upgrade the leader's host if it needs that, and give it quick_ttl, too" TURN_OFF},
    [LEASE_QUICK_UNREAD_NODES] = {"it reaches too few of the leader's database nodes",
                                  "list every node in its endpoints. If they are listed, run there: {check}"},
};

static const struct problem no_standby = {
    "no standby uses it", "upgrade the standbys if they need that, and give them quick_ttl, too" TURN_OFF};

/* A member that has published this condition gives its own cause. */
static bool all_standbys_are_slow(const struct quick_status *s)
{
    uint64_t limit_ms = lease_timing_quick_failover_ns(&s->ctx->config->timing) / LEASE_NS_PER_MS;
    const struct lease *l = s->ctx->lease;
    bool any = false;

    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++) {
        const struct rows_member *m = client_member_info(s->ctx->client, p->member.name);

        if (!m || !lease_peer_alive(l, p) || !rows_member_has_role(m, "follower") || !m->has_takeover)
            continue;
        if (m->takeover_ms <= limit_ms || member_detail_has(&m->detail, CONDITION_QUICK_UNUSED))
            return false;
        any = true;
    }
    return any;
}

/* NULL: the quick ttl is used, or a hold or another member's finding explains why not. */
static const struct problem *find_reason(const struct quick_status *s)
{
    const struct lease *l = s->ctx->lease;
    const struct rows_member *holder = client_member_info(s->ctx->client, l->row.holder);
    enum lease_quick_cause cause = lease_quick_cause(l);
    bool in_hold = l->row.pulse_ttl_ms != 0 || l->row.ttl_ms * LEASE_NS_PER_MS > l->config.timing.ttl_ns;

    if (in_hold || lease_stalled(l))
        return NULL;
    if (cause == LEASE_QUICK_NOT_OFFERED && (!holder || !rows_member_has_role(holder, "leader") ||
                                             member_detail_has(&holder->detail, CONDITION_QUICK_UNUSED)))
        return NULL;
    if (cause != LEASE_QUICK_USED)
        return &own_reasons[cause];
    /* A leader that waits for its restart may be the last to have a quick ttl. It advises the handover. */
    return l->role == LEASE_LEADER && !reload_wants_restart(s->uses.reload) && all_standbys_are_slow(s)
               ? &no_standby
               : NULL;
}

void quick_status_update(struct quick_status *s)
{
    const struct lease_timing *t = &s->ctx->config->timing;
    const struct problem *reason = t->quick_ttl_ns != 0 ? find_reason(s) : NULL;
    uint64_t now_ns = clocks_boot_ns(), patience_ns = 2 * lease_timing_heartbeat_ns(t);

    if (!reason) {
        s->unused_since_ns = 0;
        condition_clear(s->ctx, CONDITION_QUICK_UNUSED);
        return;
    }
    s->unused_since_ns = s->unused_since_ns ?: now_ns;
    if (reason == &own_reasons[LEASE_QUICK_NOT_OFFERED])
        patience_ns *= 3; /* the leader goes first, if it knows a cause */
    /* A new leader needs a moment for its first offer, and the standbys' rows show it a heartbeat later. */
    if (now_ns - s->unused_since_ns >= patience_ns + t->quick_ttl_ns / 2)
        condition_set(
            s->ctx, CONDITION_QUICK_UNUSED,
            FORMAT(PROBLEM_TEXT_SIZE, "%.1f s: %s", (double)lease_timing_failover_ns(t) / 1e9, reason->text),
            advise(reason->remedy));
}
