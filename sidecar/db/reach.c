#include "db/reach.h"

#include <stdio.h>

#include "db/facts.h"
#include "db/route_slow.h"
#include "db/route_stall.h"

#define TEST_SQL     "SELECT MAX(version), @@read_only FROM galera_lease.schema_version"
#define TEST_COLUMNS 2 /* a read of the lease has more */

#define TEST_INTERVAL_NS (3 * LEASE_NS_PER_S)  /* test interval; a failing endpoint is tested every second */
#define COMMIT_VALID_NS  (4 * LEASE_NS_PER_S)  /* the same for committed_ns, which may be one tick early */
#define IDLE_CLOSE_NS    (30 * LEASE_NS_PER_S) /* servers close connections that are idle for long */

static bool has_recent_commit(const struct reach *reach, const struct route *route)
{
    return reach->committed_ns != 0 &&
           route->now_ns - reach->committed_ns < COMMIT_VALID_NS + route_slow_extra_ns(route);
}

/*
 * A recent write replaces the test read only if the lease uses the same endpoint. Otherwise the connection
 * must stay open, because a controller start needs it.
 */
static bool commit_replaces_test(const struct reach *reach, const struct route *route)
{
    return has_recent_commit(reach, route) &&
           route->connections[CLIENT_LEASE].endpoint == route->config->controller;
}

static void record_timeout(struct reach *reach)
{
    reach->tested = true;
    reach->reachable = false;
    snprintf(reach->reason, sizeof(reach->reason), WORKER_TIMEOUT_TEXT);
}

void reach_tick(struct reach *reach, struct route *route, bool in_use)
{
    struct route_connection *c = &route->connections[CLIENT_CONTROLLER];

    if (in_use)
        return;
    if (commit_replaces_test(reach, route)) {
        if (route->now_ns - c->since_ns >= IDLE_CLOSE_NS)
            route_close_role(route, CLIENT_CONTROLLER);
        return;
    }
    if (c->worker && worker_busy(c->worker)) {
        /* Keep the connection: a late answer then counts at once. */
        if (route_slow_silence_ns(route, c) > route_slow_timeout_ns(route))
            record_timeout(reach);
        return;
    }
    if (!route_stall_has_room(route, CLIENT_CONTROLLER, route->config->controller)) {
        /* The background connection is on that server. Its next commit replaces the test. */
        if (route->now_ns - reach->committed_ns > COMMIT_VALID_NS + route_slow_timeout_ns(route))
            record_timeout(reach);
        return;
    }
    if (c->worker && reach->reachable && !reach->read_only &&
        route->now_ns - c->since_ns < TEST_INTERVAL_NS + route_slow_extra_ns(route))
        return;
    c->endpoint = route->config->controller;
    route_submit(route, CLIENT_CONTROLLER, 0, WORKER_READ, true, TEST_SQL);
}

void reach_record_read(struct reach *reach, const struct route *route, const struct worker_result *result)
{
    bool conflict = result->error && worker_error_scope(result->error) == WORKER_SCOPE_NONE;

    if (conflict || (!result->error && result->kind != WORKER_READ))
        return; /* a conflict or a connect says nothing about reads */
    reach->tested = true;
    reach->reachable = !result->error;
    snprintf(reach->reason, sizeof(reach->reason), "%s", result->text);
    if (result->table && result->table->columns == TEST_COLUMNS)
        reach->read_only =
            !facts_parse_writable(table_text(result->table, 0, 1)) && !has_recent_commit(reach, route);
}

void reach_record_background_result(struct reach *reach, const struct route *route,
                                    const struct worker_result *result)
{
    if (route->connections[CLIENT_BACKGROUND].endpoint != route->config->controller)
        return;
    if (answer_must_close(result->error))
        reach->committed_ns = 0; /* test at the next tick */
    if (result->kind != WORKER_WRITE || result->error || result->changed_rows == 0)
        return;
    reach->committed_ns = route->now_ns;
    reach->tested = reach->reachable = true;
    reach->read_only = false;
    reach->reason[0] = '\0';
}
