/* A *failback* here is the return of the lease connection to the first endpoint. */
#include "database/client/route.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#include "database/client/route_slow.h"
#include "database/client/route_stall.h"
#include "database/link/admission.h"
#include "database/sql/version.h"
#include "util/macro.h"

/* A day, because route_replace_suspect() may keep a hanging connection through a whole write stall. */
#define LEASE_IO_TIMEOUT_S     86400
#define FAILBACK_DOUBLINGS_MAX 4
/*
 * How often we try to return to a recovered node without the usual pause. One try is too few, because a node
 * answers reads before it is synced.
 */
#define EARLY_FAILBACKS 3

static uint64_t shortest_failback_pause_ns(const struct route *route)
{
    return route->config->silence_ns * 8;
}

/*
 * The pause before a return to the first endpoint: a few times the ttl, doubled if that endpoint keeps
 * failing.
 */
static uint64_t failback_pause_ns(const struct route *route)
{
    return shortest_failback_pause_ns(route) << route->failback_doublings;
}

size_t route_next_endpoint(const struct route *route, size_t endpoint)
{
    return (endpoint + 1) % route->config->endpoint_count;
}

void route_close(struct route *route, struct route_connection *c)
{
    if (c->worker) {
        epoll_ctl(route->epoll_fd, EPOLL_CTL_DEL, worker_fd(c->worker), NULL);
        c->worker = worker_abandon(c->worker);
    }
}

void route_close_role(struct route *route, enum client_connection_role role)
{
    route_close(route, &route->connections[role]);
}

static struct worker_config make_config(const struct route *route, enum client_connection_role role,
                                        size_t endpoint)
{
    struct worker_config config = {.endpoint = route->config->endpoints[endpoint],
                                   .require_lease_support = true,
                                   .for_background_queue = role == CLIENT_BACKGROUND,
                                   .standalone = route->config->standalone,
                                   .experimental_pxc = route->config->experimental_pxc};
    bool for_lease = role != CLIENT_BACKGROUND && role != CLIENT_CONTROLLER && role != CLIENT_DASHBOARD;
    uint64_t limit_s = (route_slow_timeout_ns(route) + LEASE_NS_PER_S - 1) / LEASE_NS_PER_S;

    strcpy(config.user, route->config->user);
    strcpy(config.password_file, route->config->password_file);
    strcpy(config.extra_condition, route->extra_condition);
    admission_format_tag(config.tag, route->config->lease, route->config->member,
                         for_lease ? ADMISSION_LEASE : ADMISSION_OTHER);
    config.admission_wait_ns =
        role == CLIENT_CONTROLLER ? route->config->silence_ns * 2 : route->config->silence_ns / 4;
    config.admission_poll_ns = for_lease ? 0 : route->config->silence_ns / 4;
    config.admission_valid_ns = route->config->silence_ns;
    strcpy(config.backoff_dir, route->config->run_dir);
    config.tls = route->config->tls;
    config.connect_timeout_s = (uint32_t)max_u64(limit_s, 1);
    config.io_timeout_s = config.connect_timeout_s * 5; /* the loop's timeouts expire first */
    if (for_lease)
        config.io_timeout_s = LEASE_IO_TIMEOUT_S;
    return config;
}

static int open_connection(struct route *route, struct route_connection *c, size_t endpoint,
                           const struct worker_config *config)
{
    struct epoll_event event = {.events = EPOLLIN};

    route_close(route, c);
    c->endpoint = endpoint;
    c->since_ns = route->now_ns;
    int r = worker_new(config, &c->worker);
    if (r < 0)
        return r;
    if (epoll_ctl(route->epoll_fd, EPOLL_CTL_ADD, worker_fd(c->worker), &event) < 0) {
        r = -errno;
        c->worker = worker_abandon(c->worker);
    }
    return r;
}

static int open_role(struct route *route, enum client_connection_role role, size_t endpoint)
{
    struct worker_config config = make_config(route, role, endpoint);

    config.local_socket = endpoint_first_socket(route->config->endpoints, route->config->endpoint_count);
    return open_connection(route, &route->connections[role], endpoint, &config);
}

int route_open_probe(struct route *route, struct route_connection *c, size_t endpoint)
{
    /* This connection commits nothing, so the spare's settings will do. */
    struct worker_config config = make_config(route, CLIENT_SPARE, endpoint);

    return open_connection(route, c, endpoint, &config);
}

int route_open_rehearsal(struct route *route, struct route_connection *c, size_t endpoint,
                         uint32_t password_tries)
{
    struct worker_config config = make_config(route, CLIENT_SPARE, endpoint);

    config.for_rehearsal = true;
    config.password_tries = password_tries;
    /* Let our own timeout expire first. That of the connector would look like a refused connection. */
    config.connect_timeout_s += 2;
    config.io_timeout_s = config.connect_timeout_s;
    return open_connection(route, c, endpoint, &config);
}

int route_submit(struct route *route, enum client_connection_role role, uint32_t id, enum worker_kind kind,
                 bool causal, const char *sql)
{
    struct route_connection *c = &route->connections[role];
    if (!c->worker) {
        int r = open_role(route, role, c->endpoint);
        if (r < 0)
            return r;
    }
    int r = worker_submit(c->worker, id, kind, causal, sql);
    if (r == 0) {
        c->since_ns = route->now_ns;
        route->status.statements += kind != WORKER_CONNECT;
    }
    return r;
}

bool route_connected(const struct route *route, enum client_connection_role role)
{
    const struct worker *worker = route->connections[role].worker;
    return worker && worker_connected(worker) && !worker_busy(worker);
}

bool route_worth_switching(const struct route *route)
{
    return route_connected(route, CLIENT_SPARE) &&
           route->now_ns - route->lease_moved_ns >= failback_pause_ns(route);
}

static void connect_to(struct route *route, enum client_connection_role role, size_t endpoint)
{
    if (!route_stall_has_room(route, role, endpoint)) {
        route_close_role(route, role);
        route->connections[role].endpoint = route_next_endpoint(route, endpoint);
    } else if (open_role(route, role, endpoint) == 0) {
        route_submit(route, role, 0, WORKER_CONNECT, false, NULL);
    }
}

/* Connected, but maybe busy. */
static bool is_established(const struct route *route, enum client_connection_role role)
{
    return route->connections[role].worker && worker_connected(route->connections[role].worker);
}

/*
 * Opens the spare, if possible not on the lease connection's endpoint. That endpoint is allowed while the
 * spare races with an established lease connection, because the node may be fine and only that connection
 * dead.
 */
static void open_spare(struct route *route, size_t endpoint)
{
    bool replaces_suspect = route->racing_with_spare && is_established(route, CLIENT_LEASE);

    if (endpoint == route->connections[CLIENT_LEASE].endpoint && !replaces_suspect)
        endpoint = route_next_endpoint(route, endpoint);
    connect_to(route, CLIENT_SPARE, endpoint);
}

static void swap_roles(struct route *route, enum client_connection_role a, enum client_connection_role b)
{
    struct route_connection swap = route->connections[a];
    route->connections[a] = route->connections[b];
    route->connections[b] = swap;
}

/* ------------------------------------------------------------------ away from an endpoint */

/* The ping reads a table. SELECT 1 would also succeed on a node without a quorum. */
static void ping(struct route *route, enum client_connection_role role)
{
    route_submit(route, role, 0, WORKER_READ, false, SCHEMA_VERSION_SQL);
}

/*
 * The spare's host may have just died, and that may be why the other nodes do not answer. So try the spare's
 * endpoint and one more in parallel. With only two endpoints, that is the one that has just failed.
 */
static void connect_in_parallel(struct route *route, size_t failed)
{
    struct route_connection *spare = &route->connections[CLIENT_SPARE];
    size_t other = route_next_endpoint(route, failed);

    if (spare->worker && other == spare->endpoint)
        other = route_next_endpoint(route, other);
    if (spare->worker && other == failed) {
        swap_roles(route, CLIENT_LEASE, CLIENT_SPARE);
        connect_to(route, CLIENT_SPARE, failed);
    } else {
        connect_to(route, CLIENT_LEASE, other);
        if (!spare->worker)
            open_spare(route, route_next_endpoint(route, other));
    }
    route->racing_with_spare = true;
}

/* If the first endpoint fails again soon after we returned to it, wait longer next time. */
static void adjust_failback_pause(struct route *route)
{
    if (route->failback_ns == 0 || route->now_ns - route->failback_ns > 2 * failback_pause_ns(route))
        route->failback_doublings = 0;
    else if (route->failback_doublings < FAILBACK_DOUBLINGS_MAX)
        route->failback_doublings++;
}

/* Records that the lease connection leaves its endpoint, and returns that endpoint. */
static size_t note_move(struct route *route)
{
    size_t failed = route->connections[CLIENT_LEASE].endpoint;

    if (failed == 0)
        adjust_failback_pause(route);
    route_close_role(route, CLIENT_FAILBACK);
    route->status.switches++;
    route->lease_moved_ns = route->now_ns; /* delays the return to the first endpoint */
    return failed;
}

static size_t leave_endpoint(struct route *route)
{
    route_close_role(route, CLIENT_LEASE);
    return note_move(route);
}

void route_replace_with_spare(struct route *route)
{
    route->status.endpoints[note_move(route)].failures++;
    swap_roles(route, CLIENT_LEASE, CLIENT_SPARE);
}

bool route_spare_can_decide(const struct route *route)
{
    return !route->racing_with_spare && is_established(route, CLIENT_LEASE) &&
           is_established(route, CLIENT_SPARE) &&
           route->connections[CLIENT_SPARE].endpoint != route->connections[CLIENT_LEASE].endpoint;
}

void route_race_with_spare(struct route *route)
{
    if (!route->racing_with_spare)
        note_move(route);
    if (route_connected(route, CLIENT_SPARE))
        ping(route, CLIENT_SPARE);
    route->racing_with_spare = true;
}

void route_defer_reconnect(struct route *route)
{
    const struct route_connection *spare = &route->connections[CLIENT_SPARE];
    size_t next = route_next_endpoint(route, leave_endpoint(route));

    if (spare->worker && next == spare->endpoint)
        next = route_next_endpoint(route, next);
    route->connections[CLIENT_LEASE].endpoint = next;
}

void route_swap_with_spare(struct route *route)
{
    if (!route_connected(route, CLIENT_SPARE))
        return;
    swap_roles(route, CLIENT_LEASE, CLIENT_SPARE);
    route->status.switches++;
    route->lease_moved_ns = route->now_ns;
}

void route_replace_suspect(struct route *route)
{
    if (route_stall_any_full(route) && is_established(route, CLIENT_LEASE) &&
        !is_established(route, CLIENT_SPARE)) {
        /* Keep the connection: we may get no new one. If it is idle, no race is needed to use it again. */
        route->racing_with_spare = worker_busy(route->connections[CLIENT_LEASE].worker);
        return;
    }
    size_t failed = leave_endpoint(route);

    if (route_connected(route, CLIENT_SPARE))
        ping(route, CLIENT_SPARE);
    connect_in_parallel(route, failed);
}

bool route_on_spare_result(struct route *route, const struct worker_result *result)
{
    size_t endpoint = route->connections[CLIENT_SPARE].endpoint;

    route_record_result(route, endpoint, result);
    if (result->error) {
        /* The next tick reopens the spare on the next endpoint. */
        route_close_role(route, CLIENT_SPARE);
        route->connections[CLIENT_SPARE].endpoint = route_next_endpoint(route, endpoint);
        return false;
    }
    if (!route->racing_with_spare)
        return false;
    swap_roles(route, CLIENT_LEASE, CLIENT_SPARE);
    route->racing_with_spare = false;
    return true;
}

/* ------------------------------------------------------------------ back to the first endpoint */

/* The old lease connection becomes the spare. */
bool route_fail_back(struct route *route)
{
    if (!route_connected(route, CLIENT_FAILBACK) || route->racing_with_spare ||
        route->connections[CLIENT_LEASE].endpoint == 0)
        return false;
    route_close_role(route, CLIENT_SPARE);
    swap_roles(route, CLIENT_SPARE, CLIENT_LEASE);
    swap_roles(route, CLIENT_LEASE, CLIENT_FAILBACK);
    route->failback_ns = route->now_ns;
    route->early_failbacks = 0;
    route->status.switches++;
    return true;
}

/*
 * The background connection follows the lease connection back to the first endpoint. It pauses between its
 * own tries, because that node may have read_only on. A follower's reads of the lease then work there, but
 * each try loses a heartbeat.
 */
void route_fail_back_background(struct route *route)
{
    struct route_connection *background = &route->connections[CLIENT_BACKGROUND];

    if (background->endpoint != 0 && !route_stall_known(route, 0) &&
        route->connections[CLIENT_LEASE].endpoint == 0 && !route->status.endpoints[0].error &&
        route_slow_extra_ns(route) == 0 &&
        route->now_ns - max_u64(route->lease_moved_ns, route->background_back_ns) >=
            failback_pause_ns(route)) {
        route_close_role(route, CLIENT_BACKGROUND);
        route->background_back_ns = route->now_ns;
        background->endpoint = 0;
    }
}

void route_on_failback_result(struct route *route, const struct worker_result *result)
{
    const struct worker_facts *facts = &result->facts;
    /*
     * Do not skip the pause for a server that has just started. It may have lost commits, so there we would
     * have to wait a ttl before taking a free lease (R4.3).
     */
    bool too_early = route->early_failbacks > 0 && facts->up_ns < shortest_failback_pause_ns(route);

    route->early_failbacks -= route->early_failbacks > 0;
    route_record_result(route, 0, result);
    route->lease_moved_ns = route->now_ns; /* the pause before the next try starts now */
    if (result->error || !facts->primary || !facts->synced || !facts->writable || too_early)
        route_close_role(route, CLIENT_FAILBACK);
}

/*
 * Lets a follower return to its first endpoint without the usual pause, once that node has recovered (R17.8).
 * The follower's current node may be on the leader's host. If that host died, the follower would have to
 * change servers, which restarts its wait for the lease's expiry (R15.4). The pause stays if the first
 * endpoint failed right after our last return.
 */
void route_track_recovery(struct route *route, bool is_down, bool follows)
{
    bool flaps =
        route->failback_ns != 0 && route->now_ns - route->failback_ns < shortest_failback_pause_ns(route) / 2;

    if (is_down || !follows || flaps || route->config->controller != 0 ||
        route->connections[CLIENT_LEASE].endpoint == 0) {
        route->early_failbacks = 0;
    } else if (route->first_was_down) {
        route->early_failbacks = EARLY_FAILBACKS;
        route->servers[0].stalled_ns = 0; /* the node has just shown that it applies commits */
    }
    route->first_was_down = is_down;
}

/* Tests the first endpoint on a separate connection, so that the spare stays available. */
static void tick_failback(struct route *route, bool can_move)
{
    struct route_connection *failback = &route->connections[CLIENT_FAILBACK];

    if (failback->worker) {
        if (route->now_ns - failback->since_ns > route->config->silence_ns) {
            route_close_role(route, CLIENT_FAILBACK);
            route->lease_moved_ns = route->now_ns;
            route->early_failbacks = 0;
        }
    } else if (route->connections[CLIENT_LEASE].endpoint != 0 && can_move && !route_stall_known(route, 0) &&
               route_slow_extra_ns(route) == 0 &&
               (route->early_failbacks > 0 ||
                route->now_ns - route->lease_moved_ns >= failback_pause_ns(route))) {
        connect_to(route, CLIENT_FAILBACK, 0);
    }
}

/* ------------------------------------------------------------------ time */

static void tick_spare(struct route *route)
{
    struct route_connection *spare = &route->connections[CLIENT_SPARE];

    /* R36.9: a takeover often follows Galera's pause, and we may get no new connection. */
    if (route_connected(route, CLIENT_SPARE) && route_stall_is_long(route, spare->endpoint))
        route_stall_move_away(route, CLIENT_SPARE);
    if (!spare->worker) {
        open_spare(route, spare->endpoint);
    } else if (worker_busy(spare->worker)) {
        if (route_slow_silence_ns(route, spare) > route_slow_timeout_ns(route) + LEASE_NS_PER_S)
            open_spare(route, route_next_endpoint(route, spare->endpoint));
    } else if (route->now_ns - spare->since_ns >= CLIENT_PING_INTERVAL_NS) {
        ping(route, CLIENT_SPARE);
    }
}

void route_tick(struct route *route, uint64_t now_ns, bool can_move)
{
    if (route->now_ns == 0) { /* first tick: the stored times are not valid yet */
        route->lease_moved_ns = now_ns;
        for (size_t i = 0; i < CLIENT_CONNECTIONS; i++)
            route->connections[i].since_ns = now_ns;
    }
    route->now_ns = now_ns;
    tick_spare(route);
    tick_failback(route, can_move);
}

/* ------------------------------------------------------------------ begin and end */

void route_init(struct route *route, const struct client_config *config, int epoll_fd,
                const char *extra_condition)
{
    *route = (struct route){.config = config, .epoll_fd = epoll_fd};
    snprintf(route->extra_condition, sizeof(route->extra_condition), "%s", extra_condition);
    route->connections[CLIENT_SPARE].endpoint = route_next_endpoint(route, 0);
    if (!config->defers_spare)
        open_spare(route, route_next_endpoint(route, 0));
}

void route_renumber(struct route *route, const size_t indexes[CLIENT_ENDPOINTS_MAX])
{
    const struct route old = *route;
    size_t first_kept = CLIENT_ENDPOINT_GONE;

    memset(route->status.endpoints, 0, sizeof route->status.endpoints);
    memset(route->unusable, 0, sizeof route->unusable);
    memset(route->servers, 0, sizeof route->servers);
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        if (indexes[i] == CLIENT_ENDPOINT_GONE)
            continue;
        route->status.endpoints[indexes[i]] = old.status.endpoints[i];
        route->unusable[indexes[i]] = old.unusable[i];
        route->servers[indexes[i]] = old.servers[i];
        first_kept = min_u64(first_kept, indexes[i]);
    }
    route_close_role(route, CLIENT_FAILBACK);
    for (struct route_connection *c = route->connections; c < route->connections + CLIENT_CONNECTIONS; c++) {
        c->endpoint = indexes[c->endpoint];
        if (c->endpoint != CLIENT_ENDPOINT_GONE)
            continue;
        route_close(route, c);
        /* Prefer a known endpoint: a new one may have a typo. */
        c->endpoint = first_kept == CLIENT_ENDPOINT_GONE ? 0 : first_kept;
    }
    if (route->connections[CLIENT_SPARE].endpoint == route->connections[CLIENT_LEASE].endpoint)
        route_close_role(route, CLIENT_SPARE); /* the next tick may find another node for the spare */
}

void route_deinit(struct route *route)
{
    for (enum client_connection_role role = 0; role < CLIENT_CONNECTIONS; role++)
        route_close_role(route, role);
}
