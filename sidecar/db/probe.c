#include "db/probe.h"

#include "db/pulse.h"
#include "db/route_slow.h"

static bool is_busy(const struct route_connection *c)
{
    return c->worker && worker_busy(c->worker);
}

static void deliver_answer(struct probe *probe, size_t endpoint, const struct worker_result *result)
{
    struct client_answer a = {.kind = CLIENT_PROBE,
                              .id = result->id,
                              .probe = pulse_decode(result->error ? NULL : result->table),
                              .probe_endpoint = (uint32_t)endpoint};

    route_fill_answer(probe->route, endpoint, result, &a);
    probe->callback(&a, probe->userdata);
}

static void send_unsent(struct probe *probe)
{
    for (size_t i = 0; i < probe->route->config->endpoint_count; i++) {
        struct route_connection *c = &probe->connections[i];

        if (!(probe->unsent & 1u << i) || is_busy(c))
            continue;
        probe->unsent &= ~(1u << i);
        if (!c->worker && route_open_probe(probe->route, c, i) < 0)
            continue; /* the core's time-out ends the probe */
        c->since_ns = probe->route->now_ns;
        if (worker_submit(c->worker, probe->id, WORKER_READ, false, probe->sql) == 0)
            probe->route->status.statements++;
    }
}

int probe_send(struct probe *probe, uint32_t id, uint32_t endpoints, const struct lease_nonce *nonce)
{
    int r = pulse_statement(probe->sql, sizeof probe->sql, probe->route->config->lease, nonce);

    probe->id = id;
    probe->unsent = r < 0 ? 0 : endpoints;
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        if (!(endpoints & 1u << i))
            route_close(probe->route, &probe->connections[i]);
    send_unsent(probe);
    return r < 0 ? r : 0;
}

/* The survey counts only the first endpoint that answers for a node. */
static bool is_duplicate(const struct probe *probe, size_t endpoint, const struct worker_result *result)
{
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        const struct worker *other = probe->connections[i].worker;

        if (i != endpoint && other && worker_connected(other) && !worker_busy(other) &&
            worker_facts(other)->instance == result->facts.instance)
            return true;
    }
    return false;
}

void probe_dispatch(struct probe *probe)
{
    struct worker_result result;

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        struct route_connection *c = &probe->connections[i];
        bool reused = c->worker && worker_connected(c->worker);

        if (!c->worker || worker_take_result(c->worker, &result) == 0)
            continue;
        if (is_duplicate(probe, i, &result))
            route_close(probe->route, c);
        if (result.id == probe->id && reused && answer_disconnected(result.error))
            probe->unsent |= 1u << i; /* the server may have closed an idle connection: try a new one */
        else
            deliver_answer(probe, i, &result);
        worker_result_deinit(&result);
    }
    send_unsent(probe);
}

void probe_tick(struct probe *probe)
{
    const struct client_config *config = probe->route->config;

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        struct route_connection *c = &probe->connections[i];
        uint64_t limit_ns = is_busy(c) ? route_slow_timeout_ns(probe->route) : config->probe_idle_ns;

        if (route_slow_silence_ns(probe->route, c) > limit_ns + LEASE_NS_PER_S) /* it counts a tick early */
            route_close(probe->route, c);
    }
    send_unsent(probe);
}

void probe_renumber(struct probe *probe, const size_t indexes[CLIENT_ENDPOINTS_MAX])
{
    struct route_connection kept[CLIENT_ENDPOINTS_MAX] = {0};

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        probe->connections[i].endpoint = indexes[i];
        if (indexes[i] == CLIENT_ENDPOINT_GONE)
            route_close(probe->route, &probe->connections[i]);
        else
            kept[indexes[i]] = probe->connections[i];
    }
    memcpy(probe->connections, kept, sizeof kept);
    probe->id = probe->unsent = 0;
}

void probe_deinit(struct probe *probe)
{
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        route_close(probe->route, &probe->connections[i]);
}
