#include "database/client/pulse_sender.h"

#include "database/client/route_slow.h"
#include "database/sql/pulse.h"

static bool is_busy(const struct route_connection *c)
{
    return c->worker && worker_busy(c->worker);
}

static void deliver_answer(struct pulse_sender *sender, size_t endpoint, const struct worker_result *result)
{
    struct client_answer a = {.kind = CLIENT_PROBE,
                              .id = result->id,
                              .probe = pulse_decode(result->error ? NULL : result->table),
                              .probe_endpoint = (uint32_t)endpoint};

    if (result->id == sender->survey_id)
        pulse_decode_view(result->error ? NULL : result->table, &sender->views[endpoint]);
    route_record_node(sender->route, endpoint, result);
    route_fill_answer(sender->route, endpoint, result, &a);
    sender->callback(&a, sender->userdata);
}

static void send_unsent(struct pulse_sender *sender)
{
    for (size_t i = 0; i < sender->route->config->endpoint_count; i++) {
        struct route_connection *c = &sender->connections[i];

        if (!(sender->unsent & 1u << i) || is_busy(c))
            continue;
        sender->unsent &= ~(1u << i);
        if (!c->worker && route_open_probe(sender->route, c, i) < 0)
            continue; /* this endpoint gives no answer, and the caller's time-out handles that */
        c->since_ns = sender->route->now_ns;
        if (worker_submit(c->worker, sender->id, WORKER_READ, false, sender->sql) == 0)
            sender->route->status.statements++;
    }
}

int pulse_sender_send(struct pulse_sender *sender, uint32_t id, uint32_t endpoints,
                      const struct lease_nonce *nonce)
{
    const struct client_config *config = sender->route->config;
    int r = pulse_statement(sender->sql, sizeof sender->sql, config->lease, nonce, config->has_quick_ttl);

    sender->id = id;
    sender->survey_id = nonce ? sender->survey_id : id;
    sender->unsent = r < 0 ? 0 : endpoints;
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        if (!(endpoints & 1u << i))
            route_close(sender->route, &sender->connections[i]);
    send_unsent(sender);
    return r < 0 ? r : 0;
}

/* Does another connection lead to the same node? We need only one: the first that has answered. */
static bool is_duplicate(const struct pulse_sender *sender, size_t endpoint,
                         const struct worker_result *result)
{
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        const struct worker *other = sender->connections[i].worker;

        if (i != endpoint && other && worker_connected(other) && !worker_busy(other) &&
            worker_facts(other)->instance == result->facts.instance)
            return true;
    }
    return false;
}

void pulse_sender_dispatch(struct pulse_sender *sender)
{
    struct worker_result result;

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        struct route_connection *c = &sender->connections[i];
        bool reused = c->worker && worker_connected(c->worker);

        if (!c->worker || worker_take_result(c->worker, &result) == 0)
            continue;
        if (is_duplicate(sender, i, &result))
            route_close(sender->route, c);
        if (result.id == sender->id && reused && answer_disconnected(result.error))
            sender->unsent |= 1u << i; /* the server may have closed an idle connection: try a new one */
        else
            deliver_answer(sender, i, &result);
        worker_result_deinit(&result);
    }
    send_unsent(sender);
}

void pulse_sender_tick(struct pulse_sender *sender)
{
    const struct client_config *config = sender->route->config;

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        struct route_connection *c = &sender->connections[i];
        uint64_t limit_ns = is_busy(c) ? route_slow_timeout_ns(sender->route) : config->probe_idle_ns;

        /* Add a second: the start of the silence comes from a clock that we read once a second. */
        if (route_slow_silence_ns(sender->route, c) > limit_ns + LEASE_NS_PER_S)
            route_close(sender->route, c);
        if (sender->route->now_ns - c->since_ns > config->probe_idle_ns)
            sender->views[i].known = false;
    }
    send_unsent(sender);
}

void pulse_sender_renumber(struct pulse_sender *sender, const size_t indexes[CLIENT_ENDPOINTS_MAX])
{
    struct route_connection kept[CLIENT_ENDPOINTS_MAX] = {};

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        sender->connections[i].endpoint = indexes[i];
        if (indexes[i] == CLIENT_ENDPOINT_GONE)
            route_close(sender->route, &sender->connections[i]);
        else
            kept[indexes[i]] = sender->connections[i];
    }
    memcpy(sender->connections, kept, sizeof kept);
    memset(sender->views, 0, sizeof sender->views);
    sender->id = sender->unsent = 0;
}

void pulse_sender_deinit(struct pulse_sender *sender)
{
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        route_close(sender->route, &sender->connections[i]);
}
