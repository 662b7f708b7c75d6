#include "db/reach.h"

#include <stdio.h>

#define WELL_NS (3 * LEASE_NS_PER_S)  /* one that answers is asked this often, any other once a second */
#define TOLD_NS (4 * LEASE_NS_PER_S)  /* the same, for what was noted with the time of the tick before */
#define IDLE_NS (30 * LEASE_NS_PER_S) /* servers close connections that are idle for long */

/* The connection to it must stand when a start needs it, which is when the lease goes through another
 * endpoint. */
static bool told_lately(const struct reach *reach, const struct route *route)
{
    return reach->told_ns != 0 && route->now_ns - reach->told_ns < TOLD_NS &&
           route->connections[CLIENT_LEASE].endpoint == route->config->controller;
}

void reach_tick(struct reach *reach, struct route *route, bool in_use)
{
    struct route_connection *own = &route->connections[CLIENT_CONTROLLER];

    if (in_use)
        return;
    if (told_lately(reach, route)) {
        if (route->now_ns - own->since_ns >= IDLE_NS)
            route_drop(route, CLIENT_CONTROLLER);
        return;
    }
    if (own->worker && worker_busy(own->worker)) {
        /* It stays: should the answer come late, it counts at once. */
        if (route->now_ns - own->since_ns > route->config->silence_ns) {
            reach->asked = true;
            reach->answers = false;
            snprintf(reach->why, sizeof(reach->why), "no answer in time");
        }
        return;
    }
    if (own->worker && reach->answers && route->now_ns - own->since_ns < WELL_NS)
        return;
    own->endpoint = route->config->controller;
    route_submit(route, CLIENT_CONTROLLER, 0, WORKER_READ, true,
                 "SELECT MAX(version) FROM galera_lease.schema_version");
}

void reach_result(struct reach *reach, const struct worker_result *result)
{
    bool conflict = result->error && worker_error_blame(result->error) == WORKER_BLAME_NOBODY;

    if (conflict || (!result->error && result->kind != WORKER_READ))
        return; /* says nothing: a connection alone is no answer to a read */
    reach->asked = true;
    reach->answers = !result->error;
    snprintf(reach->why, sizeof(reach->why), "%s", result->text);
}

void reach_overhear(struct reach *reach, const struct route *route, const struct worker_result *result)
{
    if (route->connections[CLIENT_BACKGROUND].endpoint != route->config->controller)
        return;
    if (answer_closes(result->error))
        reach->told_ns = 0; /* asked at the next tick */
    if (result->kind != WORKER_WRITE || result->error || result->changed == 0)
        return;
    reach->told_ns = route->now_ns;
    reach->asked = reach->answers = true;
    reach->why[0] = '\0';
}
