#include "daemon/heartbeats.h"

#include "daemon/command/turn.h"
#include "daemon/controller/packages.h"
#include "daemon/members.h"
#include "daemon/status/detail.h"
#include "daemon/status/why_not.h"
#include "daemon/web/http_child.h"
#include "daemon/web/monitors.h"
#include "util/build_version.h"
#include "util/clocks.h"

static bool can_take_over_in_time(const struct lease *l)
{
    return lease_takeover_ns(l) <= lease_timing_failover_ns(&l->config.timing);
}

/* A newer heartbeat must not be dropped: it may be the last one, which says that the sidecar has ended. */
static void queue_heartbeat(struct heartbeats *h, const struct statement_heartbeat *beat)
{
    const struct client_statement s = {.userdata = h, .if_queued = CLIENT_REPLACE, .is_heartbeat = true};
    const struct config *c = h->ctx->config;

    CLIENT_QUEUE(h->ctx->client, &s, statement_write_heartbeat, c->name, c->member,
                 &h->ctx->lease->config.incarnation, beat);
}

void heartbeats_send(struct heartbeats *h)
{
    const struct problem why = why_not_explain(h->uses.why_not);
    enum lease_heartbeat_mode mode = lease_heartbeat_mode(h->ctx->lease);
    bool ended = h->ctx->lease->exited;
    struct statement_heartbeat beat = {
        .heartbeat = ++h->count,
        .epoch_seen = h->ctx->lease->epoch_seen,
        .priority = turn_priority(h->uses.turn, lease_effective_priority(h->ctx->lease)),
        .takeover_ns = ended ? LEASE_NEVER : lease_takeover_ns(h->ctx->lease),
        .port = (uint16_t)h->ctx->config->controller_port,
        .http_port = http_child_port(h->uses.http_child),
        .take_over = mode == LEASE_HEARTBEAT_OVERWRITE && !ended,
        .ended = ended,
        .reads_pulse = client_can_read_pulse(h->ctx->client),
        .shared_ms = client_shared_now_ms(h->ctx->client),
        .address = h->ctx->config->address,
        .role = ended ? "ended" : lease_role_name(h->ctx->lease->role),
        .why_not = lease_controller_starting(h->ctx->lease) ? ROWS_STARTING_TEXT : why.text,
        .reason_code = rows_reason_code(why.code),
        .version = packages_version(h->uses.packages),
        .digest = monitors_digest(h->uses.monitors),
        .sidecar = build_version};

    h->ctx->heartbeat_due = false;
    h->priority = lease_effective_priority(h->ctx->lease);
    h->awaits_package = lease_awaits_package(h->ctx->lease);
    h->watches = why.code == ROWS_REASON_WATCHES;
    h->ready = can_take_over_in_time(h->ctx->lease);
    if (mode == LEASE_HEARTBEAT_WAIT || h->ctx->is_unlisted)
        return;
    detail_publish(h->uses.detail); /* before the heartbeat: the details explain the new role */
    queue_heartbeat(h, &beat);
}

/*
 * Sends a heartbeat and reads the member table. These cause most of the load in a large group: each heartbeat
 * is replicated, and each member reads all rows. So a follower skips them while the database nodes are
 * overloaded, to leave room for a claim of the lease.
 */
void heartbeats_exchange(struct heartbeats *h)
{
    uint64_t now_ns = clocks_boot_ns(),
             pause_ns = h->ctx->lease->holding ? 0 : client_overload_pause_ns(h->ctx->client);

    if (pause_ns != 0 &&
        now_ns - h->exchanged_ns < lease_timing_heartbeat_ns(&h->ctx->config->timing) + pause_ns)
        return;
    h->exchanged_ns = now_ns;
    heartbeats_send(h);
    members_read(h->uses.members);
}

/*
 * Asks for a heartbeat now if this member's priority or readiness has changed. Old values would mislead: a
 * switchover to a member with priority 0 is refused, and `check` warns until a follower is ready.
 */
void heartbeats_announce_priority(struct heartbeats *h)
{
    if (!h->ctx->lease->exited &&
        (lease_effective_priority(h->ctx->lease) != h->priority ||
         lease_awaits_package(h->ctx->lease) != h->awaits_package ||
         (why_not_explain(h->uses.why_not).code == ROWS_REASON_WATCHES) != h->watches ||
         (!h->ready && can_take_over_in_time(h->ctx->lease))))
        h->ctx->heartbeat_due = true;
}
