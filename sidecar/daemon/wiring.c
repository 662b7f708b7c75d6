/* Who uses whom. The compiler checks each line against the part's `uses`. */
#include "daemon/wiring.h"

#pragma GCC diagnostic error "-Wmissing-field-initializers" /* a part that is left out would be NULL */

#define WIRE_CONTEXT(part) (sc->part.ctx = &sc->ctx)
#define WIRE(part, ...)    (WIRE_CONTEXT(part), sc->part.uses = (typeof(sc->part.uses)){__VA_ARGS__})

void wiring_connect(struct sidecar *sc)
{
    sc->ctx.lease = &sc->lease;

    WIRE_CONTEXT(stall_status);
    WIRE(errors, &sc->stall_status);
    WIRE(guardian, &sc->errors);
    WIRE(http_child, &sc->errors, &sc->guardian);
    WIRE(history, &sc->http_child);
    WIRE_CONTEXT(notifications);
    WIRE(runs, &sc->notifications);
    WIRE_CONTEXT(key);
    WIRE_CONTEXT(known_nodes);
    WIRE(once, &sc->guardian, &sc->history, &sc->key, &sc->runs);
    WIRE_CONTEXT(shutdown);
    WIRE(tracing, &sc->guardian);
    WIRE_CONTEXT(own_address);
    WIRE(floating_ips, &sc->guardian);
    WIRE_CONTEXT(tracking);
    WIRE(pauses, &sc->errors, &sc->guardian);
    WIRE(sync, &sc->errors, &sc->history, &sc->notifications, &sc->pauses);
    WIRE(controller, &sc->guardian);
    WIRE(crashes, &sc->history);
    WIRE(late_fence, &sc->guardian, &sc->history, &sc->notifications);
    WIRE(packages, &sc->guardian);
    WIRE(job_results, &sc->runs);
    WIRE(timers, &sc->guardian, &sc->history, &sc->job_results, &sc->notifications);
    WIRE(unit_watch, &sc->packages, &sc->shutdown, &sc->timers);
    WIRE(monitors, &sc->unit_watch);
    WIRE(escapes, &sc->controller);
    WIRE(starts, &sc->monitors, &sc->sync);
    WIRE(stops, &sc->controller, &sc->history, &sc->starts);
    WIRE(copy_watch, &sc->escapes, &sc->starts);
    WIRE_CONTEXT(pid_directory);
    WIRE(force_stop, &sc->guardian, &sc->sync);
    WIRE(members, &sc->http_child, &sc->monitors);
    WIRE(execution, &sc->floating_ips, &sc->force_stop, &sc->members, &sc->packages, &sc->stops, &sc->sync,
         &sc->timers);
    WIRE(requests, &sc->execution, &sc->members);
    WIRE(unfinished, &sc->requests);
    WIRE(hooks, &sc->controller, &sc->escapes, &sc->floating_ips, &sc->guardian, &sc->key, &sc->once,
         &sc->own_address, &sc->requests, &sc->starts, &sc->stops, &sc->timers, &sc->unit_watch);
    WIRE(failback, &sc->timers);
    WIRE(reload, &sc->floating_ips, &sc->hooks, &sc->http_child, &sc->monitors, &sc->notifications,
         &sc->own_address, &sc->sync);
    WIRE(fitness, &sc->floating_ips, &sc->guardian, &sc->own_address, &sc->packages, &sc->sync,
         &sc->tracking);
    WIRE(quick_status, &sc->reload);
    WIRE(why_not, &sc->errors, &sc->escapes, &sc->guardian, &sc->hooks, &sc->members, &sc->monitors,
         &sc->packages, &sc->stall_status, &sc->starts, &sc->tracking);
    WIRE(turn, &sc->errors, &sc->key, &sc->members, &sc->once, &sc->why_not);
    WIRE(detail, &sc->escapes, &sc->fitness, &sc->floating_ips, &sc->hooks, &sc->packages, &sc->starts,
         &sc->sync, &sc->tracking);
    WIRE(heartbeats, &sc->detail, &sc->http_child, &sc->members, &sc->monitors, &sc->packages, &sc->turn,
         &sc->why_not);
    WIRE(facts, &sc->copy_watch, &sc->errors, &sc->history, &sc->runs);
    WIRE(announcements, &sc->history, &sc->http_child, &sc->notifications, &sc->starts);
    WIRE(status, &sc->announcements, &sc->errors, &sc->facts, &sc->failback, &sc->floating_ips, &sc->guardian,
         &sc->http_child, &sc->monitors, &sc->notifications, &sc->reload, &sc->stall_status, &sc->starts,
         &sc->stops, &sc->sync, &sc->why_not);
    WIRE_CONTEXT(warnings);
}
