/*
 * If two live sidecars have the same name, the newer sidecar exits (R10). Hosts with a cloned configuration
 * must not look like one member. Names only tell members apart: the nonce decides who holds the lease.
 *
 * Our row in the member table carries the incarnation that wrote it. We may take the row if it has no writer,
 * or if the writer exited cleanly or was the previous sidecar on this host. We may also take it if its
 * heartbeat has stopped for long enough. If the heartbeat changes, another sidecar is alive.
 */
#include "core/internal.h"

static const struct lease_member *own_row(const struct lease *l, const struct lease_event *e)
{
    for (size_t i = 0; i < e->members.count; i++)
        if (strncmp(e->members.list[i].name, l->config.member, sizeof l->config.member) == 0)
            return &e->members.list[i];
    return NULL;
}

static void accept_name(struct lease *l, bool take)
{
    l->name.state = LEASE_NAME_OURS;
    l->name.overwrite = take;
    l->name.other_slow_ns = 0;
}

static void handle_duplicate_name(struct lease *l, struct lease_commands *out)
{
    lease_emit_note(l, out, LEASE_NOTE_DUPLICATE, LEASE_REASON_DUPLICATE);
    if (l->holding) { /* the holder keeps the name; the other sidecar sees this and exits */
        accept_name(l, true);
        return;
    }
    l->name.state = LEASE_NAME_DUPLICATE;
    l->name.overwrite = false;
    l->shutting_down = true;
}

void check_own_name(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    const struct lease_member *m = own_row(l, e);

    if (nonce_is_zero(&l->config.incarnation) || l->name.state == LEASE_NAME_DUPLICATE)
        return;
    if (!m || nonce_is_zero(&m->incarnation) || nonce_equal(&m->incarnation, &l->name.previous)) {
        accept_name(l, true);
    } else if (nonce_equal(&m->incarnation, &l->config.incarnation)) {
        accept_name(l, false);
    } else if (l->name.other_slow_ns == 0) {
        l->name.overwrite = false;
        l->name.other = m->incarnation;
        l->name.other_heartbeat = m->heartbeat;
        l->name.other_slow_ns = l->now.slow_ns;
    } else if (l->name.other_heartbeat != m->heartbeat || !nonce_equal(&l->name.other, &m->incarnation)) {
        handle_duplicate_name(l, out);
    } else if (sub_ns(l->now.slow_ns, l->name.other_slow_ns) >
               lease_timing_peer_timeout_ns(&l->config.timing)) {
        accept_name(l, true);
    }
}

enum lease_heartbeat_mode lease_heartbeat_mode(const struct lease *l)
{
    if (nonce_is_zero(&l->config.incarnation))
        return LEASE_HEARTBEAT_OVERWRITE;
    if (l->name.state == LEASE_NAME_UNKNOWN)
        return LEASE_HEARTBEAT_WAIT;
    return l->name.overwrite ? LEASE_HEARTBEAT_OVERWRITE : LEASE_HEARTBEAT_IF_OURS;
}
