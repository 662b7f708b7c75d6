#include "daemon/members.h"

#include <stdio.h>

#include "daemon/controller/packages.h"
#include "daemon/sidecar.h"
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

void members_send_heartbeat(struct sidecar *sc)
{
    const struct why_not why = why_not_explain(sc);
    enum lease_heartbeat_mode mode = lease_heartbeat_mode(&sc->lease);
    bool ended = sc->lease.exited;
    struct statement_heartbeat beat = {.heartbeat = ++sc->members.heartbeat,
                                       .epoch_seen = sc->lease.epoch_seen,
                                       .priority = lease_effective_priority(&sc->lease),
                                       .takeover_ns = ended ? LEASE_NEVER : lease_takeover_ns(&sc->lease),
                                       .port = (uint16_t)sc->config->controller_port,
                                       .http_port = http_child_port(sc),
                                       .take_over = mode == LEASE_HEARTBEAT_OVERWRITE && !ended,
                                       .ended = ended,
                                       .address = sc->config->address,
                                       .role = ended ? "ended" : lease_role_name(sc->lease.role),
                                       .why_not = lease_controller_starting(&sc->lease) ? ROWS_STARTING_TEXT
                                                                                        : why.reason,
                                       .reason_code = rows_reason_code(why.code),
                                       .version = packages_version(sc),
                                       .digest = monitors_digest(&sc->monitors),
                                       .sidecar = build_version};

    sc->heartbeat_due = false;
    sc->members.priority = beat.priority;
    sc->members.awaits_package = lease_awaits_package(&sc->lease);
    sc->members.watches = why.code == ROWS_REASON_WATCHES;
    sc->members.ready = can_take_over_in_time(&sc->lease);
    if (mode == LEASE_HEARTBEAT_WAIT)
        return;
    detail_publish(sc); /* before the heartbeat: the details explain the new role */
    client_send_heartbeat(sc->client, &beat);
}

/*
 * R10: a lagging endpoint shows old versions of our member row, one after another. That looks like a live
 * sidecar with our name, so only a causal read, which waits until its node has caught up, may prove a
 * duplicate. All reads are causal until the name is known to be ours. Later, a read is causal only after our
 * row has shown another sidecar's id.
 */
void members_read(struct sidecar *sc)
{
    client_read_members(sc->client, sc->members.read_causally ||
                                        lease_heartbeat_mode(&sc->lease) == LEASE_HEARTBEAT_WAIT);
}

/*
 * Sends a heartbeat and reads the member table. These cause most of the load in a large group: each heartbeat
 * is replicated, and each member reads all rows. So a follower skips them while the database nodes are
 * overloaded, to leave room for a claim of the lease.
 */
void members_exchange(struct sidecar *sc)
{
    uint64_t now_ns = clocks_boot_ns(),
             pause_ns = sc->lease.holding ? 0 : client_overload_pause_ns(sc->client);

    if (pause_ns != 0 &&
        now_ns - sc->members.exchanged_ns < lease_timing_heartbeat_ns(&sc->config->timing) + pause_ns)
        return;
    sc->members.exchanged_ns = now_ns;
    members_send_heartbeat(sc);
    members_read(sc);
}

bool members_accept_list(struct sidecar *sc, const struct client_answer *a)
{
    struct members *m = &sc->members;

    m->read_causally = a->foreign_incarnation;
    if (a->foreign_incarnation && !a->causal) {
        members_read(sc);
        return false;
    }
    if (a->duplicate_address)
        snprintf(m->duplicate_address, sizeof m->duplicate_address, "%s", a->duplicate_address);
    monitors_set_drift(sc, a->drift);
    return true;
}

void members_record_sightings(struct sidecar *sc, const struct client_answer *a)
{
    struct sightings *s = client_sightings(sc->client);

    if (a->kind == CLIENT_MEMBERS)
        sc->members.read_failed = a->outcome != LEASE_RESULT_OK;
    if (a->outcome != LEASE_RESULT_OK)
        return;
    sightings_set_timing(s, lease_timing_heartbeat_ns(&sc->config->timing),
                         lease_timing_slowest_renew_ns(&sc->config->timing));
    if (a->kind == CLIENT_READ || a->kind == CLIENT_WRITE)
        sightings_record_lease(s, &sc->lease.row, clocks_boot_ns() / LEASE_NS_PER_MS);
    if (a->kind != CLIENT_MEMBERS)
        return;
    sightings_save(s, sc->config->run_dir);
    if (http_child_buffer(&sc->http_child))
        double_buffer_write(http_child_buffer(&sc->http_child), BUFFER_SIGHTINGS, s, sizeof *s);
}

/*
 * Asks for a heartbeat now if this member's priority or readiness has changed. Old values would mislead: a
 * switchover to a member with priority 0 is refused, and `check` warns until a follower is ready.
 */
void members_announce_priority(struct sidecar *sc)
{
    if (!sc->lease.exited && (lease_effective_priority(&sc->lease) != sc->members.priority ||
                              lease_awaits_package(&sc->lease) != sc->members.awaits_package ||
                              (why_not_explain(sc).code == ROWS_REASON_WATCHES) != sc->members.watches ||
                              (!sc->members.ready && can_take_over_in_time(&sc->lease))))
        sc->heartbeat_due = true;
}
