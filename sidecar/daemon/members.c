#include "daemon/members.h"

#include <stdio.h>

#include "daemon/sidecar.h"
#include "daemon/status/why_not.h"
#include "util/build_version.h"
#include "util/clocks.h"

static bool can_take_over_in_time(const struct lease *l)
{
    return lease_takeover_ns(l) <= lease_timing_failover_ns(&l->config.timing);
}

void members_send_heartbeat(struct node *n)
{
    const struct why_not why = why_not_explain(n);
    enum lease_heartbeat_mode mode = lease_heartbeat_mode(&n->lease);
    bool ended = n->lease.exited;
    struct statement_heartbeat beat = {.heartbeat = ++n->members.heartbeat,
                                       .epoch_seen = n->lease.epoch_seen,
                                       .priority = lease_effective_priority(&n->lease),
                                       .takeover_ns = ended ? LEASE_NEVER : lease_takeover_ns(&n->lease),
                                       .port = (uint16_t)n->config->controller_port,
                                       .http_port = http_child_port(n),
                                       .take_over = mode == LEASE_HEARTBEAT_OVERWRITE && !ended,
                                       .ended = ended,
                                       .address = n->config->address,
                                       .role = ended ? "ended" : lease_role_name(n->lease.role),
                                       .why_not = lease_controller_starting(&n->lease) ? ROWS_STARTING_TEXT
                                                                                       : why.reason,
                                       .reason_code = rows_reason_code(why.code),
                                       .version = packages_version(n),
                                       .digest = n->monitors.digest,
                                       .sidecar = build_version};

    n->heartbeat_due = false;
    n->members.priority = beat.priority;
    n->members.awaits_package = lease_awaits_package(&n->lease);
    n->members.watches = why.code == ROWS_REASON_WATCHES;
    n->members.ready = can_take_over_in_time(&n->lease);
    if (mode == LEASE_HEARTBEAT_WAIT)
        return;
    detail_publish(n); /* before the heartbeat: the details explain the new role */
    client_send_heartbeat(n->client, &beat);
}

/*
 * R10: a lagging endpoint shows old versions of our member row, one after another. That looks like a live
 * sidecar with our name, so only a causal read may prove a duplicate. All reads are causal until the name is
 * known to be ours. Later, a read is causal only after another incarnation was seen.
 */
void members_read(struct node *n)
{
    client_read_members(n->client,
                        n->members.read_causally || lease_heartbeat_mode(&n->lease) == LEASE_HEARTBEAT_WAIT);
}

/*
 * Heartbeats and reads of the members are most of the load of a large group: each heartbeat is replicated,
 * and each member reads all rows. So a follower skips them while the nodes are overloaded, and a claim gets
 * through.
 */
void members_exchange(struct node *n)
{
    uint64_t now_ns = clocks_boot_ns(), pause_ns = n->lease.holding ? 0 : client_overload_pause_ns(n->client);

    if (pause_ns != 0 &&
        now_ns - n->members.exchanged_ns < lease_timing_heartbeat_ns(&n->config->timing) + pause_ns)
        return;
    n->members.exchanged_ns = now_ns;
    members_send_heartbeat(n);
    members_read(n);
}

bool members_accept_list(struct node *n, const struct client_answer *a)
{
    struct members *m = &n->members;

    m->read_causally = a->foreign_incarnation;
    if (a->foreign_incarnation && !a->causal) {
        members_read(n);
        return false;
    }
    if (a->duplicate_address)
        snprintf(m->duplicate_address, sizeof m->duplicate_address, "%s", a->duplicate_address);
    if (a->lacks_details)
        members_read(n);
    monitors_set_drift(n, a->drift);
    return true;
}

void members_record_sightings(struct node *n, const struct client_answer *a)
{
    struct sightings *s = client_sightings(n->client);

    if (a->outcome != LEASE_RESULT_OK)
        return;
    sightings_set_timing(s, lease_timing_heartbeat_ns(&n->config->timing), n->config->timing.renew_ns);
    if (a->kind == CLIENT_READ || a->kind == CLIENT_WRITE)
        sightings_record_lease(s, &n->lease.row, clocks_boot_ns() / LEASE_NS_PER_MS);
    if (a->kind != CLIENT_MEMBERS)
        return;
    sightings_save(s, n->config->run_dir);
    if (n->http_child.double_buffer)
        double_buffer_write(n->http_child.double_buffer, BUFFER_SIGHTINGS, s, sizeof *s);
}

/*
 * A switchover to a member with priority 0 is refused, and `check` warns until a follower is ready. So these
 * changes must not wait for the next heartbeat.
 */
void members_announce_priority(struct node *n)
{
    if (!n->lease.exited && (lease_effective_priority(&n->lease) != n->members.priority ||
                             lease_awaits_package(&n->lease) != n->members.awaits_package ||
                             (why_not_explain(n).code == ROWS_REASON_WATCHES) != n->members.watches ||
                             (!n->members.ready && can_take_over_in_time(&n->lease))))
        n->heartbeat_due = true;
}
