#include "daemon/members.h"

#include <stdio.h>

#include "daemon/web/http_child.h"
#include "daemon/web/monitors.h"
#include "util/clocks.h"

/*
 * R10: a lagging endpoint shows old versions of our member row, one after another. That looks like a live
 * sidecar with our name, so only a causal read, which waits until its node has caught up, may prove a
 * duplicate. All reads are causal until the name is known to be ours. Later, a read is causal only after our
 * row has shown another sidecar's id.
 */
void members_read(struct members *m)
{
    client_read_members(m->ctx->client,
                        m->read_causally || lease_heartbeat_mode(m->ctx->lease) == LEASE_HEARTBEAT_WAIT);
}

bool members_accept_list(struct members *m, const struct client_answer *a)
{
    m->read_causally = a->foreign_incarnation;
    if (a->foreign_incarnation && !a->statement.causal) {
        members_read(m);
        return false;
    }
    if (a->duplicate_address)
        snprintf(m->duplicate_address, sizeof m->duplicate_address, "%s", a->duplicate_address);
    monitors_set_drift(m->uses.monitors, a->drift);
    return true;
}

void members_record_sightings(struct members *m, const struct client_answer *a)
{
    struct sightings *s = client_sightings(m->ctx->client);

    if (a->kind == CLIENT_MEMBERS)
        m->read_failed = a->outcome != LEASE_RESULT_OK;
    if (a->outcome != LEASE_RESULT_OK)
        return;
    sightings_set_timing(s, lease_timing_heartbeat_ns(&m->ctx->config->timing),
                         lease_timing_slowest_renew_ns(&m->ctx->config->timing));
    if (a->kind == CLIENT_READ || a->kind == CLIENT_WRITE)
        sightings_record_lease(s, &m->ctx->lease->row, clocks_boot_ns() / LEASE_NS_PER_MS);
    if (a->kind != CLIENT_MEMBERS)
        return;
    sightings_save(s, m->ctx->config->run_dir);
    if (http_child_buffer(m->uses.http_child))
        double_buffer_write(http_child_buffer(m->uses.http_child), BUFFER_SIGHTINGS, s, sizeof *s);
}
