/* Operator requests: step-down, switchover, hold, unhold and restart. */
#include "profile.h"
#include "world.h"

bool request_schedule(struct world *w, enum fault fault)
{
    bool long_hold = w->options.profile->one_machine ||
                     (w->options.profile->weight[FAULT_HOLD_RESET] > 0 && random_chance(w, 30));

    world_schedule(w, random_below(w, w->options.timing.poll_ns), EV_REQUEST, (unsigned)fault,
                   (unsigned)random_below(w, w->options.members), 8,
                   random_below(w, (long_hold ? 20 : 3) * w->options.timing.ttl_ns));
    return true;
}

void request_unhold(struct world *w)
{
    request_deliver(w, &(struct event){.a = FAULT_UNHOLD, .gen = 1});
}

/* The leader claims the request. Without a leader, the request is repeated a little later. */
void request_deliver(struct world *w, const struct event *e)
{
    struct lease_event event = {.type = LEASE_EVENT_REQUEST};
    bool ends_run = e->a == FAULT_BLOCK || e->a == FAULT_UNHOLD;

    if ((w->healed && !ends_run) || e->gen == 0 || (e->a == FAULT_BLOCK && !database_head(w)->row.stopped))
        return;
    for (unsigned i = 0; i < w->options.members; i++) {
        struct host *h = &w->hosts[i];
        const struct node *n = &w->db.nodes[h->sidecar.heartbeat_endpoint];
        bool connected =
            w->to_node[i][h->sidecar.heartbeat_endpoint] && w->from_node[i][h->sidecar.heartbeat_endpoint];

        if (!h->sidecar.alive ||
            (h->sidecar.lease.role != LEASE_LEADER && !lease_awaits_package(&h->sidecar.lease)) ||
            h->sidecar.lease.handover.active || sidecar_blocked_until(h, w->now) || !n->primary ||
            n->state != NODE_UP || !connected || database_wait_ns(w, h->sidecar.heartbeat_endpoint) != 0)
            continue;
        event.request.id = ++w->request_id;
        event.request.reason = LEASE_REASON_STEP_DOWN;
        if (e->a == FAULT_SWITCHOVER) {
            event.request.reason = LEASE_REASON_SWITCHOVER;
            strcpy(event.request.target, host_name(e->b));
        } else if (e->a == FAULT_HOLD) {
            event.request.kind = LEASE_REQUEST_HOLD;
            event.request.hold_ns = e->arg;
        } else if (e->a == FAULT_UNHOLD) {
            if (lease_hold_left_ns(&h->sidecar.lease) == 0)
                return;
            event.request.kind = LEASE_REQUEST_UNHOLD;
        } else if (e->a == FAULT_RESTART && e->arg % 2 == 0) {
            event.request.kind = LEASE_REQUEST_RESTART;
            event.request.forced = e->arg % 4 == 0;
        } else if (e->a == FAULT_RESTART) { /* the driver sees that systemd begins to stop the controller */
            event = (struct lease_event){
                .type = LEASE_EVENT_PART_ENDED,
                .ended = {.parts_left = true, .requested = true, .upgrading = e->arg % 8 == 1}};
            h->sidecar.upgrade_until_ns = w->now + e->arg;
        }
        event.request.forced |=
            w->files && event.type == LEASE_EVENT_REQUEST && (ends_run || e->arg % 4 == 0);
        if ((e->a == FAULT_STEP_DOWN || e->a == FAULT_SWITCHOVER) && !event.request.forced &&
            files_refuse_handover(w, h))
            return;
        simlog(w, host_name(i), "gets a request: %s", fault_name((enum fault)e->a));
        sidecar_feed(w, h, &event);
        return;
    }
    world_schedule(w, S, EV_REQUEST, e->a, e->b, e->gen - 1, e->arg);
}
