/* Detects and logs write stalls (R15). */
#include "daemon/status/stall_status.h"

#include <inttypes.h>
#include <mysqld_error.h>
#include <string.h>

#include "database/link/answer.h"
#include "database/link/worker.h"
#include "util/log.h"

bool stall_status_is_stall_error(unsigned error)
{
    return error == CR_SERVER_LOST || error == WORKER_ERROR_STALLED || error == ER_LOCK_WAIT_TIMEOUT;
}

/*
 * When did the holder write its last heartbeat? Returns the earlier of two estimates, or 0. The time when we
 * saw it change may be long after the write. The age in its row depends on wall clocks, which may differ.
 */
static uint64_t holder_last_heartbeat_ns(const struct stall_status *s)
{
    const struct lease *l = s->ctx->lease;
    const struct rows_member *info = client_member_info(s->ctx->client, l->row.holder);

    if (!info || !rows_member_has_role(info, "leader") || info->seen_ms >= l->now.slow_ns / LEASE_NS_PER_MS)
        return 0;
    uint64_t written_ns = l->now.slow_ns - info->seen_ms * LEASE_NS_PER_MS;

    for (uint32_t i = 0; i < l->peer_count; i++)
        if (strcmp(l->peers[i].member.name, l->row.holder) == 0)
            return l->peers[i].heartbeat_slow_ns < written_ns ? l->peers[i].heartbeat_slow_ns : written_ns;
    return 0;
}

void stall_status_track_writes(struct stall_status *s, const struct client_answer *a)
{
    bool is_write = a->kind == CLIENT_WRITE || a->statement.is_heartbeat;

    if (s->written_fast_ns == 0 || (is_write && !stall_status_is_stall_error(a->error))) {
        clocks_sample(&s->ctx->clocks);
        s->written_fast_ns = s->ctx->clocks.fast_ns;
    }
}

void stall_status_track_holder(struct stall_status *s)
{
    s->holder_heartbeat_slow_ns = holder_last_heartbeat_ns(s);
}

uint64_t stall_status_holder_seen_ns(const struct stall_status *s)
{
    const struct lease *l = s->ctx->lease;
    uint64_t beat_ns = s->holder_heartbeat_slow_ns;
    uint64_t seen_ns =
        l->pulse.seen_slow_ns > l->watch.since_slow_ns ? l->pulse.seen_slow_ns : l->watch.since_slow_ns;

    /*
     * Use the heartbeat only if it is much newer than the last renewal or pulse that we saw. That means that
     * we read the lease on a node that lags.
     */
    return beat_ns > seen_ns + lease_timing_slowest_renew_ns(&l->config.timing) + l->config.timing.ttl_ns / 10
               ? beat_ns
               : seen_ns;
}

/* Pulses alone do not show that the holder leads: it also sends them while it stops its controller. */
static bool holder_leads_in_stall(const struct lease *l)
{
    if (!lease_stalled(l))
        return false;
    return l->holding ? l->role == LEASE_LEADER || l->role == LEASE_PROMOTING
                      : l->row.state == LEASE_ROW_HELD;
}

struct freshness stall_status_freshness(const struct stall_status *s)
{
    const struct lease *l = s->ctx->lease;
    const struct lease_timing *t = &l->config.timing;
    uint64_t overdue_ns = 2 * lease_timing_heartbeat_ns(t), written_ns = s->written_fast_ns;

    if (holder_leads_in_stall(l))
        return (struct freshness){.stale_ms = lease_stall_ns(l) / LEASE_NS_PER_MS,
                                  .evidence = EVIDENCE_PULSE};

    /* Reads work, but we see neither our own writes nor the holder's commit. */
    uint64_t unseen_ns = l->now.slow_ns - stall_status_holder_seen_ns(s);
    bool reads_work = l->watch.row_known && l->now.fast_ns - l->watch.read_fast_ns < t->ttl_ns;

    if (!l->holding && reads_work && written_ns != 0 && l->watch.read_fast_ns > written_ns + overdue_ns &&
        unseen_ns > overdue_ns)
        return (struct freshness){.stale_ms = (l->now.fast_ns - written_ns) / LEASE_NS_PER_MS};
    return (struct freshness){};
}

/*
 * Logs a stall at intervals. The holder skips the first line, because notes.c has logged the stall's
 * beginning.
 */
static void log_stall(struct stall_status *s)
{
    const struct lease *l = s->ctx->lease;
    bool first = s->logged_fast_ns == 0;

    if (!first && l->now.fast_ns - s->logged_fast_ns < STALL_LOG_REPEAT_NS)
        return;
    s->logged_fast_ns = l->now.fast_ns;
    if (!first || !l->holding)
        log_warning("write-stall", "Writes are stalled; the leader keeps leading", NULL,
                    "lease=%s leader=%s stalled_s=%" PRIu64, s->ctx->config->name, l->row.holder,
                    lease_stall_ns(l) / LEASE_NS_PER_S);
}

void stall_status_update(struct stall_status *s)
{
    const struct lease *l = s->ctx->lease;
    bool pulsing = holder_leads_in_stall(l);
    bool renewed = l->holding ? l->stall.since_fast_ns == 0 : l->pulse.seen_slow_ns == 0;

    if (l->stall.since_fast_ns != 0)
        s->began_fast_ns = l->stall.since_fast_ns;
    if (pulsing) {
        log_stall(s);
    } else if (renewed) {
        s->logged_fast_ns = 0;
    }
    if (pulsing != s->holder_pulsing && !l->exited) {
        s->holder_pulsing = pulsing;
        s->ctx->status_due = true;
    }
}
