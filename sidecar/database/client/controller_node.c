/* Tests by a regular read that the database node which the controller uses answers, and is writable. */
#include "database/client/controller_node.h"

#include <stdio.h>

#include "database/client/route_slow.h"
#include "database/client/route_stall.h"
#include "database/link/session.h"

#define TEST_SQL     "SELECT MAX(version), @@read_only FROM galera_lease.schema_version"
#define TEST_COLUMNS 2 /* tells the test's result from a read of the lease, which has more columns */

#define TEST_INTERVAL_NS (3 * LEASE_NS_PER_S)  /* test interval; a failing endpoint is tested every second */
#define COMMIT_VALID_NS  (4 * LEASE_NS_PER_S)  /* a commit there replaces the test this long, plus a tick */
#define IDLE_CLOSE_NS    (30 * LEASE_NS_PER_S) /* servers close connections that are idle for long */

static bool has_recent_commit(const struct controller_node *node, const struct route *route)
{
    return node->committed_ns != 0 &&
           route->now_ns - node->committed_ns < COMMIT_VALID_NS + route_slow_extra_ns(route);
}

/*
 * A recent write replaces the test read only if the lease uses the same endpoint. Otherwise the test reads
 * must keep their connection open, because the sidecar reads the new epoch through it before it starts the
 * controller.
 */
static bool commit_replaces_test(const struct controller_node *node, const struct route *route)
{
    return has_recent_commit(node, route) &&
           route->connections[CLIENT_LEASE].endpoint == route->config->controller;
}

static bool lease_connection_stands_in(const struct route *route, const struct worker_result *result)
{
    const struct route_connection *lease = &route->connections[CLIENT_LEASE];
    const struct route_server *server = &route->servers[lease->endpoint];

    return result->stage == ANSWER_STAGE_CONNECT && answer_connection_lost(result->error) &&
           lease->endpoint == route->config->controller && lease->worker && worker_connected(lease->worker) &&
           route->now_ns - server->answered_ns < route->config->silence_ns;
}

static void record(struct controller_node *node, const struct route *route,
                   const struct worker_result *result)
{
    node->tested = result->error != WORKER_ERROR_OLD_SCHEMA; /* that is no fault of this node */
    node->reachable = !result->error || lease_connection_stands_in(route, result);
    node->error = result->error;
    node->stage = result->stage;
    snprintf(node->reason, sizeof(node->reason), "%s", result->text);
}

static void record_timeout(struct controller_node *node, const struct route *route,
                           enum client_connection_role role)
{
    const struct worker_result result = worker_timeout_result(route->connections[role].worker, false);

    record(node, route, &result);
}

void controller_node_tick(struct controller_node *node, struct route *route, bool in_use)
{
    struct route_connection *c = &route->connections[CLIENT_CONTROLLER];

    if (route->config->controller == CLIENT_ANY_ENDPOINT)
        node->tested = node->reachable = true;
    if (in_use || route->config->controller == CLIENT_ANY_ENDPOINT)
        return;
    if (commit_replaces_test(node, route)) {
        if (route->now_ns - c->since_ns >= IDLE_CLOSE_NS)
            route_close_role(route, CLIENT_CONTROLLER);
        return;
    }
    if (c->worker && worker_busy(c->worker)) {
        /* Keep the connection after a timeout, so that a late answer shows at once that the node is back. */
        if (route_slow_silence_ns(route, c) > route_slow_timeout_ns(route))
            record_timeout(node, route, CLIENT_CONTROLLER);
        return;
    }
    if (!route_stall_has_room(route, CLIENT_CONTROLLER, route->config->controller)) {
        /*
         * The server is stalled, so we may open no further connection to it. The background connection is
         * already there, so judge the node by that connection's last commit.
         */
        if (route->now_ns - node->committed_ns > COMMIT_VALID_NS + route_slow_timeout_ns(route))
            record_timeout(node, route, CLIENT_BACKGROUND);
        return;
    }
    if (c->worker && node->reachable && !node->read_only &&
        route->now_ns - c->since_ns < TEST_INTERVAL_NS + route_slow_extra_ns(route))
        return;
    c->endpoint = route->config->controller;
    route_submit(route, CLIENT_CONTROLLER, 0, WORKER_READ, true, TEST_SQL);
}

void controller_node_record_read(struct controller_node *node, const struct route *route,
                                 const struct worker_result *result)
{
    bool conflict = result->error && worker_error_scope(result->error) == WORKER_SCOPE_NONE;

    if (conflict || (!result->error && result->kind != WORKER_READ))
        return; /* a conflict or a connect says nothing about reads */
    record(node, route, result);
    if (result->table && result->table->columns == TEST_COLUMNS)
        node->read_only =
            !session_parse_writable(table_text(result->table, 0, 1)) && !has_recent_commit(node, route);
}

void controller_node_record_first_read(struct controller_node *node, const struct route *route,
                                       size_t endpoint, const struct worker_result *result)
{
    bool is_own = endpoint == route->config->controller || route->config->controller == CLIENT_ANY_ENDPOINT;

    if (route->now_ns == 0 && is_own && result->kind == WORKER_READ && !result->error &&
        result->facts.writable)
        node->tested = node->reachable = true;
}

void controller_node_record_background_result(struct controller_node *node, const struct route *route,
                                              const struct worker_result *result)
{
    if (route->connections[CLIENT_BACKGROUND].endpoint != route->config->controller)
        return;
    if (answer_must_close(result->error))
        node->committed_ns = 0; /* so the next controller_node_tick() tests the node */
    if (result->kind != WORKER_WRITE || result->error || result->changed_rows == 0)
        return;
    node->committed_ns = route->now_ns;
    node->tested = node->reachable = true;
    node->read_only = false;
    node->reason[0] = '\0';
}
