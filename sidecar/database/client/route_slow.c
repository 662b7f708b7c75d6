#include "database/client/route_slow.h"

#include "util/macro.h"

#define ROUND_TRIPS    16 /* a login and a first write need about so many round trips */
#define TIMEOUT_FACTOR 4

/*
 * The estimated time of a read rises at once, but falls only by half with each result. One quick answer
 * proves little: even an overloaded node is quick for a moment when all members pause.
 */
void route_slow_record_result(struct route *route, const struct worker_result *result)
{
    struct route_latency *l = &route->latency;

    if (result->took_ns != 0 && result->kind == WORKER_READ)
        l->read_ns = max_u64(result->took_ns, l->read_ns / 2);
    if (result->took_ns != 0 && result->kind == WORKER_WRITE) {
        l->earlier_write_ns = l->write_ns;
        l->write_ns = result->took_ns;
    }
    /* A timeout's result has no kind, so its caller must use route_slow_set_write_hangs() instead. */
    if (result->kind == WORKER_WRITE || result->kind == WORKER_LEASE_WRITE)
        l->write_hangs = result->error == WORKER_ERROR_STALLED;
}

void route_slow_set_write_hangs(struct route *route, bool hangs)
{
    route->latency.write_hangs = hangs;
}

/*
 * Estimates a round trip. A write takes two of them. We use the faster of the last two writes, because a
 * single slow one may only have waited for the end of a stall.
 */
static uint64_t round_trip_ns(const struct route_latency *l)
{
    return max_u64(l->read_ns, min_u64(l->write_ns, l->earlier_write_ns) / 2);
}

uint64_t route_slow_timeout_ns(const struct route *route)
{
    uint64_t silence_ns = route->config->silence_ns;

    return max_u64(silence_ns,
                   min_u64(ROUND_TRIPS * round_trip_ns(&route->latency), TIMEOUT_FACTOR * silence_ns));
}

uint64_t route_slow_extra_ns(const struct route *route)
{
    return route_slow_timeout_ns(route) - route->config->silence_ns;
}

uint64_t route_slow_silence_ns(const struct route *route, const struct route_connection *c)
{
    return min_u64(route->now_ns - c->since_ns, c->worker ? worker_login_silence_ns(c->worker) : UINT64_MAX);
}

uint64_t route_slow_pause_ns(const struct route *route)
{
    uint64_t longest_ns = (TIMEOUT_FACTOR - 1) * route->config->silence_ns;

    return (route->latency.write_hangs ? longest_ns : route_slow_extra_ns(route)) / 2;
}
