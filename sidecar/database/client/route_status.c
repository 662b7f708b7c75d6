/* What the route remembers about each endpoint: its last error, and why it is unusable. */
#include <stdio.h>
#include <string.h>

#include "database/client/route.h"
#include "database/client/route_slow.h"
#include "database/client/route_stall.h"
#include "database/link/remedy.h"

/* Every connect to such a node fails. */
static bool is_wrong_database(unsigned error)
{
    return error == WORKER_ERROR_OTHER_CLUSTER || error == WORKER_ERROR_OLD_SCHEMA;
}

/* Our own tests have found that no member can lead through this node. */
static bool is_own_refusal(unsigned error)
{
    return error == WORKER_ERROR_NOT_REPLICATED || error == WORKER_ERROR_ENGINE || is_wrong_database(error);
}

/*
 * Has the server rejected us for a reason that an operator must fix? A lost connection or quorum does not
 * count: it is temporary, and the lease logic handles it anyway. The load of a dump is no fault of a server.
 */
static bool is_rejection(const struct worker_result *result)
{
    return !result->non_primary && !answer_disconnected(result->error) &&
           !answer_closed_by_load(result->error) && remedy_for(result->error) != NULL;
}

/*
 * Sets or clears the reason why an endpoint is unusable. Only a success of the kind that has failed clears
 * it. For example, heartbeats may replicate while the lease table does not. Any success clears
 * is_wrong_database().
 */
static void update_unusable(struct route *route, size_t endpoint, const struct worker_result *result)
{
    struct route_unusable *unusable = &route->unusable[endpoint];
    bool writes_lease = result->kind == WORKER_LEASE_WRITE || result->kind == WORKER_EMPTY_WRITE;
    bool writes = writes_lease || result->kind == WORKER_WRITE;
    bool clears = result->kind == WORKER_LEASE_WRITE || !unusable->on_write ||
                  (result->kind == WORKER_WRITE && !unusable->on_lease);

    if (is_own_refusal(result->error) || is_rejection(result)) {
        *unusable = (struct route_unusable){.error = result->error,
                                            .at_ns = route->now_ns,
                                            .on_write = !is_wrong_database(result->error) &&
                                                        (writes || is_own_refusal(result->error)),
                                            .on_lease = result->error == WORKER_ERROR_ENGINE ||
                                                        (writes_lease && answer_permanent(result->error))};
        if (!is_own_refusal(result->error))
            unusable->prefix_length = (size_t)snprintf(unusable->text, sizeof(unusable->text),
                                                       "%s: ", route->config->endpoints[endpoint].text);
        snprintf(unusable->text + unusable->prefix_length, sizeof(unusable->text) - unusable->prefix_length,
                 "%s", result->text);
    } else if (!result->error && clears) {
        unusable->error = 0;
    }
}

/*
 * Why the endpoint is unusable, or NULL. The reason expires after five endpoint time-outs (silence_ns),
 * because a follower makes no lease write that could clear it.
 */
static const char *recent_unusable_reason(const struct route *route, size_t endpoint)
{
    const struct route_unusable *unusable = &route->unusable[endpoint];

    return unusable->error && route->now_ns - unusable->at_ns < route->config->silence_ns * 5 ? unusable->text
                                                                                              : NULL;
}

void route_record_node(struct route *route, size_t endpoint, const struct worker_result *result)
{
    const struct worker_facts *f = &result->facts;

    if (result->connected)
        route->servers[endpoint].node = (struct route_node){f->instance, f->on_this_host, f->proxied};
}

void route_record_result(struct route *route, size_t endpoint, const struct worker_result *result)
{
    route_record_node(route, endpoint, result);
    update_unusable(route, endpoint, result);
    route_slow_record_result(route, result);
    route_stall_record_result(route, endpoint, result);
    if (answer_closed_by_load(result->error)) /* that is no fault of the endpoint */
        return;
    route->status.endpoints[endpoint].error = result->error;
    memcpy(route->status.endpoints[endpoint].error_text, result->text, sizeof(result->text));
    route->status.endpoints[endpoint].failures += result->error != 0;
}

const struct route_unusable *route_why_unusable(const struct route *route)
{
    const struct route_unusable *first = NULL;
    size_t used = route->connections[CLIENT_LEASE].endpoint;

    /* The other nodes have the same schema, and we may never try some of them. */
    if (recent_unusable_reason(route, used) && route->unusable[used].error == WORKER_ERROR_OLD_SCHEMA)
        return &route->unusable[used];
    for (size_t i = 0; i < route->config->endpoint_count; i++) {
        bool unusable = recent_unusable_reason(route, i) != NULL;

        if (unusable && route->unusable[i].error == WORKER_ERROR_ENGINE)
            return &route->unusable[i]; /* the table's engine is the same on every node */
        if (!unusable && !route->status.endpoints[i].error)
            return NULL;
        first = first || !unusable ? first : &route->unusable[i];
    }
    return first;
}

void route_fill_answer(const struct route *route, size_t endpoint, const struct worker_result *result,
                       struct client_answer *answer)
{
    answer->outcome = result->outcome;
    answer->non_primary = result->non_primary;
    answer->stage = result->stage;
    answer->error = result->error;
    answer->text = result->text;
    answer->endpoint = route->config->endpoints[endpoint].text;
    answer->instance = result->facts.instance;
    answer->instance_up_ns = result->facts.up_ns;
    answer->view = result->facts.view;
}

void route_get_status(const struct route *route, struct client_status *ret_status)
{
    *ret_status = route->status;
    ret_status->endpoint_count = route->config->endpoint_count;
    for (size_t i = 0; i < route->config->endpoint_count; i++) {
        const char *unusable = recent_unusable_reason(route, i);

        memcpy(ret_status->endpoints[i].text, route->config->endpoints[i].text, ENDPOINT_TEXT_MAX + 1);
        snprintf(ret_status->endpoints[i].unusable, sizeof(ret_status->endpoints[i].unusable), "%s",
                 unusable ? unusable + route->unusable[i].prefix_length : "");
    }
    for (size_t i = 0; i < CLIENT_CONNECTIONS; i++) {
        const struct route_connection *c = &route->connections[i];
        ret_status->connections[i].endpoint = c->endpoint;
        ret_status->connections[i].open = c->worker != NULL;
        if (!c->worker)
            continue;
        const struct worker_facts *facts = worker_facts(c->worker);
        ret_status->connections[i].connected = worker_connected(c->worker);
        ret_status->connections[i].busy = worker_busy(c->worker);
        memcpy(ret_status->connections[i].version, facts->version, sizeof(facts->version));
    }
}
