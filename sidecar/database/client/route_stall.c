#include "database/client/route_stall.h"

#define STALL_CONNECTIONS_MAX 2

static const enum client_connection_role roles_by_priority[CLIENT_CONNECTIONS] = {
    CLIENT_LEASE, CLIENT_BACKGROUND, CLIENT_CONTROLLER, CLIENT_SPARE, CLIENT_FAILBACK, CLIENT_DASHBOARD};

/*
 * Does a stall or failure that we saw at @at_ns still count? In a stall, each refused statement updates that
 * time. The limit must exceed the gap between two refusals, or we would forget a stall while it lasts.
 */
static bool is_recent(const struct route *route, uint64_t at_ns)
{
    return at_ns != 0 && route->now_ns - at_ns < 4 * route->config->silence_ns + 2 * LEASE_NS_PER_S;
}

static bool same_server(const struct route *route, size_t a, size_t b)
{
    return a == b ||
           (route->servers[a].instance != 0 && route->servers[a].instance == route->servers[b].instance);
}

void route_stall_set_suspect(struct route *route, size_t endpoint)
{
    struct route_server *server = &route->servers[endpoint];

    if (!is_recent(route, server->stalled_ns))
        server->stall_began_ns = route->now_ns;
    server->stalled_ns = route->now_ns;
}

void route_stall_record_result(struct route *route, size_t endpoint, const struct worker_result *result)
{
    bool committed = (result->kind == WORKER_LEASE_WRITE || result->kind == WORKER_WRITE) && !result->error &&
                     result->changed_rows > 0;

    if (result->facts.instance != 0)
        route->servers[endpoint].instance = result->facts.instance;
    route->servers[endpoint].failed_ns = answer_must_close(result->error) ? route->now_ns : 0;
    if (!result->error)
        route->servers[endpoint].answered_ns = route->now_ns;
    if (answer_server_full(result->error))
        route->server_full_ns = route->now_ns;
    if (result->error == WORKER_ERROR_STALLED)
        route_stall_set_suspect(route, endpoint);
    for (size_t i = 0; committed && i < route->config->endpoint_count; i++)
        if (same_server(route, i, endpoint))
            route->servers[i].stalled_ns = 0;
}

bool route_stall_known(const struct route *route, size_t endpoint)
{
    for (size_t i = 0; i < route->config->endpoint_count; i++)
        if (same_server(route, i, endpoint) && is_recent(route, route->servers[i].stalled_ns))
            return true;
    return false;
}

bool route_stall_any_full(const struct route *route)
{
    return is_recent(route, route->server_full_ns);
}

bool route_stall_any_refuses_logins(const struct route *route)
{
    for (size_t i = 0; i < route->config->endpoint_count; i++)
        if (route->servers[i].refuses_logins)
            return true;
    return false;
}

bool route_stall_is_long(const struct route *route, size_t endpoint)
{
    for (size_t i = 0; i < route->config->endpoint_count; i++)
        if (same_server(route, i, endpoint) && is_recent(route, route->servers[i].stalled_ns) &&
            route->now_ns - route->servers[i].stall_began_ns >= 3 * route->config->silence_ns)
            return true;
    return false;
}

bool route_stall_has_room(const struct route *route, enum client_connection_role role, size_t endpoint)
{
    unsigned ahead = 0;

    for (size_t i = 0; i < CLIENT_CONNECTIONS && roles_by_priority[i] != role; i++) {
        const struct route_connection *c = &route->connections[roles_by_priority[i]];

        ahead += c->worker && same_server(route, c->endpoint, endpoint);
    }
    return ahead < STALL_CONNECTIONS_MAX || !route_stall_known(route, endpoint);
}

void route_stall_close_excess(struct route *route, bool controller_in_use)
{
    if (route_stall_any_refuses_logins(route))
        return;
    for (size_t i = STALL_CONNECTIONS_MAX; i < CLIENT_CONNECTIONS; i++) {
        enum client_connection_role role = roles_by_priority[i];
        bool for_lease = (role == CLIENT_CONTROLLER && controller_in_use) ||
                         (role == CLIENT_SPARE && route->racing_with_spare);

        if (!for_lease && !route_stall_has_room(route, role, route->connections[role].endpoint))
            route_close_role(route, role);
    }
}

void route_stall_move_away(struct route *route, enum client_connection_role role)
{
    struct route_connection *c = &route->connections[role];

    if (!route_stall_known(route, c->endpoint) || route_stall_any_full(route) ||
        route_stall_any_refuses_logins(route))
        return;
    for (size_t i = route_next_endpoint(route, c->endpoint); i != c->endpoint;
         i = route_next_endpoint(route, i)) {
        bool taken = role == CLIENT_SPARE && same_server(route, i, route->connections[CLIENT_LEASE].endpoint);

        if (!taken && !route_stall_known(route, i) && !is_recent(route, route->servers[i].failed_ns)) {
            route_close_role(route, role);
            c->endpoint = i;
            return;
        }
    }
}
