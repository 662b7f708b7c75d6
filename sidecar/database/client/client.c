/* Runs the statements on the lease row. */
#include "database/client/client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "database/client/client_internal.h"
#include "database/client/route_slow.h"
#include "database/client/route_stall.h"
#include "database/link/remedy.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"

/* ------------------------------------------------------------------ hedged reads */

static bool awaits_mark_expiry(const struct client *client)
{
    return pulse_mark_is_stagnant(&client->pulse_mark, client->route.now_ns, client->config.silence_ns);
}

static void hedge_set_timer(struct client *client, uint64_t ns)
{
    struct itimerspec time = {.it_value = clocks_timespec(ns)};

    timerfd_settime(client->hedge_fd, 0, &time, NULL);
}

/*
 * Starts the timer for a *hedged* read: if the answer is late, the same read also goes to the spare
 * connection. A follower may read through the leader's host. If that host dies, the follower must soon see
 * the last renewal on another node, because it counts the ttl from that read (R4). Only non-causal reads are
 * hedged. They do not wait for the cluster, so a late answer means a problem with the endpoint.
 */
static void hedge_begin(struct client *client)
{
    struct client_lease_op *op = &client->op;
    size_t endpoint = client->route.connections[CLIENT_LEASE].endpoint;

    if (op->is_write || op->causal || op->role != CLIENT_LEASE || awaits_mark_expiry(client) ||
        client->config.endpoints[endpoint].socket[0])
        return;
    op->hedge = HEDGE_ARMED;
    hedge_set_timer(client, client->config.hedge_ns + route_slow_extra_ns(&client->route));
}

static void hedge_end(struct client *client)
{
    if (client->op.hedge == HEDGE_ARMED)
        hedge_set_timer(client, 0);
    client->op.hedge = HEDGE_NONE;
}

static void hedge_send_if_due(struct client *client)
{
    struct client_lease_op *op = &client->op;
    uint64_t count;

    if (op->hedge != HEDGE_ARMED || read(client->hedge_fd, &count, sizeof count) < 0)
        return;
    bool sent = route_connected(&client->route, CLIENT_SPARE) &&
                route_submit(&client->route, CLIENT_SPARE, op->id, WORKER_READ, false, op->sql) == 0;

    op->hedge = sent ? HEDGE_SENT : HEDGE_NONE;
}

/* ------------------------------------------------------------------ the lease statement */

static void op_end(struct client *client)
{
    hedge_end(client);
    client->op.active = false;
}

static void set_malformed(struct client_answer *answer)
{
    answer->outcome = LEASE_RESULT_REFUSED;
    answer->error = WORKER_ERROR_MALFORMED;
    answer->text = ROWS_MALFORMED_TEXT;
}

static void op_send(struct client *client);

/*
 * Moves back to the first endpoint, the preferred one, and repeats the read there, but only if @answer shows
 * a renewal. Before a takeover, a follower must see an unchanged row for a ttl. A change of server restarts
 * that wait if the row is marked for pulses (R15) or the server has just started (R4), which would delay a
 * failover (R17). A renewal restarts the wait anyway, so the move then costs nothing. A causal read is never
 * moved, because it may be meant for the database node that the controller uses (R9).
 */
static bool repeat_on_first_endpoint(struct client *client, const struct client_answer *answer)
{
    if (answer->kind != CLIENT_READ || answer->outcome != LEASE_RESULT_OK || client->op.causal ||
        answer->row.version.counter == client->pulse_mark.counter || !route_fail_back(&client->route))
        return false;
    hedge_end(client);
    client->op.sent = false;
    op_send(client);
    return true;
}

static void op_complete(struct client *client, size_t endpoint, struct worker_result *result, bool blocked)
{
    struct client_answer answer = {.kind = client->op.is_write ? CLIENT_WRITE : CLIENT_READ,
                                   .id = client->op.id,
                                   .requests_known = result->extra_condition_known,
                                   .requests_open = result->extra_condition};

    route_fill_answer(&client->route, endpoint, result, &answer);
    if (!client->op.is_write && result->outcome == LEASE_RESULT_OK) {
        if (!result->table || result->table->rows == 0)
            answer.outcome = LEASE_RESULT_NO_ROW;
        else if (!rows_lease_decode(result->table, 0, &answer.row))
            set_malformed(&answer);
    }
    if (repeat_on_first_endpoint(client, &answer))
        return;
    answer.denied = blocked || worker_error_scope(result->error) == WORKER_SCOPE_DATABASE;
    if (answer.kind == CLIENT_READ && answer.outcome == LEASE_RESULT_OK &&
        answer.row.version.counter != client->pulse_mark.counter)
        route_slow_set_write_hangs(&client->route, false);
    pulse_mark_record_answer(&client->pulse_mark, &answer, client->route.now_ns);
    if (answer.kind == CLIENT_READ && answer.outcome == LEASE_RESULT_OK)
        client->background.can_read_pulse = answer.row.pulse != 0;
    op_end(client);
    client->callback(&answer, client->userdata);
}

static void op_send(struct client *client)
{
    struct client_lease_op *op = &client->op;
    enum worker_kind write = op->write.step == WRITE_STEP_PROBE ? WORKER_EMPTY_WRITE : WORKER_LEASE_WRITE;
    enum worker_kind kind = op->is_write ? write : WORKER_READ;

    if (!op->active || op->sent || op->submit_failed)
        return;
    /* Connect first: an unsent statement can still use another endpoint. */
    bool ready = route_connected(&client->route, op->role);
    int r = route_submit(&client->route, op->role, op->id, ready ? kind : WORKER_CONNECT, op->causal,
                         ready ? op->sql : NULL);
    if (r == -EBUSY)
        return; /* still connecting; we send the statement afterwards */
    op->sent = ready && r == 0;
    op->submit_failed = r < 0;
    if (op->sent)
        hedge_begin(client);
    if (op->submit_failed)
        client_wake(client);
}

static bool should_switch(const struct client *client, const struct worker_result *result)
{
    if (worker_result_suspects_node(result))
        return true;
    switch (worker_error_scope(result->error)) {
    case WORKER_SCOPE_NONE: return false;
    case WORKER_SCOPE_ENDPOINT: return true;
    case WORKER_SCOPE_DATABASE: break;
    }
    return route_worth_switching(&client->route) ||
           rehearsal_knows_better(&client->rehearsal, client->route.connections[CLIENT_LEASE].endpoint);
}

static bool send_next_statement(struct client *client, const struct worker_result *result)
{
    struct client_lease_op *op = &client->op;

    if (!op->is_write || !op->sent || !write_plan_advance(&op->write, result->outcome, result->error) ||
        write_plan_statement(&op->write, client->config.lease, op->sql, sizeof op->sql) < 0)
        return false;
    op->sent = false;
    op_send(client);
    return true;
}

/* R31: sessions from before would still work on an unusable schema, and their heartbeats would mislead. */
static void close_older_sessions(struct route *route, size_t endpoint)
{
    static const enum client_connection_role roles[] = {CLIENT_SPARE, CLIENT_BACKGROUND, CLIENT_CONTROLLER};

    for (size_t i = 0; i < ARRAY_SIZE(roles); i++)
        if (route->connections[roles[i]].endpoint == endpoint && route_connected(route, roles[i]))
            route_close_role(route, roles[i]);
}

static void on_lease_result(struct client *client, enum client_connection_role role,
                            struct worker_result *result)
{
    size_t endpoint = client->route.connections[role].endpoint;
    bool ours = client->op.active && client->op.role == role;
    bool blocked = answer_blocked(result->error, result->text);

    if (ours && send_next_statement(client, result))
        return;
    if (blocked) { /* R16: an operator has closed the lease to claims, so this refusal is no error */
        result->error = 0;
        result->text[0] = '\0';
    }
    route_record_result(&client->route, endpoint, result);
    if (result->error == WORKER_ERROR_OLD_SCHEMA)
        close_older_sessions(&client->route, endpoint);
    if (ours && client->op.is_write && rehearsal_is_refusal(result))
        rehearsal_suspect(&client->rehearsal, endpoint);
    if (role == CLIENT_CONTROLLER)
        controller_node_record_read(&client->controller_node, &client->route, result);
    else
        controller_node_record_first_read(&client->controller_node, &client->route, endpoint, result);
    /*
     * The lease connection has answered first. If it is still open, even after a conflict, the spare does not
     * replace it.
     */
    if (role == CLIENT_LEASE && result->connected)
        client->route.racing_with_spare = false;
    if (ours && client->op.sent)
        client->outcome_unknown = result->outcome == LEASE_RESULT_UNKNOWN;
    if (ours && !client->op.sent && !result->error) {
        /* The result is that of a connect, or of a ping from this connection's time as the spare. */
        op_send(client);
        return;
    }
    if (result->error == WORKER_ERROR_STALLED) {
        if (role == CLIENT_LEASE)
            route_swap_with_spare(&client->route);
    } else if (should_switch(client, result)) {
        if (role != CLIENT_LEASE)
            route_close_role(&client->route, role);
        else if (ours || route_connected(&client->route, CLIENT_SPARE))
            route_replace_suspect(&client->route);
        else
            route_defer_reconnect(&client->route);
    }
    if (ours)
        op_complete(client, endpoint, result, blocked);
}

static void on_spare_result(struct client *client, struct worker_result *result)
{
    if (client->op.hedge == HEDGE_SENT && result->id == client->op.id && !result->error) {
        route_replace_with_spare(&client->route);
        on_lease_result(client, CLIENT_LEASE, result);
    } else if (route_on_spare_result(&client->route, result)) {
        op_send(client);
    }
}

/*
 * May the lease connection change its server between two statements? Not while the last one has an unknown
 * outcome. Nor while we wait for a row that is marked for pulses to expire: that wait would restart (R15).
 */
static bool can_switch_safely(const struct client *client)
{
    return !client->outcome_unknown && !awaits_mark_expiry(client);
}

static void op_report_submit_failure(struct client *client)
{
    struct worker_result result = {.outcome = LEASE_RESULT_REFUSED,
                                   .error = CR_OUT_OF_MEMORY,
                                   .text = "no database thread could be started"};
    size_t endpoint = client->route.connections[client->op.role].endpoint;

    op_complete(client, endpoint, &result, false);
}

/* ------------------------------------------------------------------ dispatch and time */

static void record_facts(struct client *client, enum client_connection_role role,
                         const struct worker_result *result)
{
    if (result->connected && result->facts.schema_age != SCHEMA_AGE_UNKNOWN && role == CLIENT_BACKGROUND)
        client->schema_age = result->facts.schema_age;
    if (result->facts.selftest_read_ns <= client->selftest_read_ns)
        return;
    client->selftest_read_ns = result->facts.selftest_read_ns;
    client->lacks_selftest = result->facts.lacks_selftest;
}

int client_dispatch(struct client *client)
{
    struct worker_result result;
    eventfd_t count;

    eventfd_read(client->wake_fd, &count);
    for (enum client_connection_role role = 0; role < CLIENT_CONNECTIONS; role++) {
        struct worker *worker = client->route.connections[role].worker;
        if (!worker || worker_take_result(worker, &result) == 0)
            continue;
        client->route.connections[role].since_ns = client->route.now_ns;
        record_facts(client, role, &result);
        if (role == CLIENT_BACKGROUND) {
            controller_node_record_background_result(&client->controller_node, &client->route, &result);
            background_queue_on_result(&client->background, &result);
        } else if (role == CLIENT_DASHBOARD) {
            dashboard_reads_on_result(&client->dashboard_reads, &result);
        } else if (role == CLIENT_FAILBACK) {
            route_on_failback_result(&client->route, &result);
        } else if (role == CLIENT_SPARE) {
            on_spare_result(client, &result);
        } else {
            on_lease_result(client, role, &result);
        }
        worker_result_deinit(&result);
    }
    if (client->op.active && client->op.submit_failed)
        op_report_submit_failure(client);
    /* While we follow a held lease, repeat_on_first_endpoint() chooses the moment to move back. */
    if (!client->op.active && can_switch_safely(client) && !client->pulse_mark.held)
        route_fail_back(&client->route);
    if (client->background.count == 0)
        route_fail_back_background(&client->route);
    hedge_send_if_due(client);
    pulse_sender_dispatch(&client->pulse_sender);
    rehearsal_dispatch(&client->rehearsal);
    background_queue_send(&client->background);
    route_stall_close_excess(&client->route, client->op.active && client->op.role == CLIENT_CONTROLLER);
    return 0;
}

/*
 * No work here may depend on a call that finds the connections idle: such a call might never come. Our timer
 * shares its wake-up with others, so every call can come just after a read or a heartbeat was sent.
 */
int client_tick(struct client *client, uint64_t now_ns)
{
    route_track_recovery(&client->route, !client->controller_node.reachable, client->pulse_mark.held);
    route_tick(&client->route, now_ns, can_switch_safely(client));
    controller_node_tick(&client->controller_node, &client->route,
                         client->op.active && client->op.role == CLIENT_CONTROLLER);
    background_queue_tick(&client->background);
    dashboard_reads_tick(&client->dashboard_reads);
    pulse_sender_tick(&client->pulse_sender);
    return 0;
}

/* ------------------------------------------------------------------ the caller's side */

int client_new(const struct client_config *config, client_callback callback, void *userdata,
               struct client **ret_client)
{
    struct epoll_event event = {.events = EPOLLIN};
    char has_requests[WORKER_CONDITION_MAX];

    if (config->endpoint_count == 0 || config->endpoint_count > CLIENT_ENDPOINTS_MAX ||
        (config->controller >= config->endpoint_count && config->controller != CLIENT_ANY_ENDPOINT) ||
        !rows_name_ok(config->lease) || !rows_name_ok(config->member) ||
        statement_has_requests(has_requests, sizeof(has_requests), config->lease) < 0)
        return -EINVAL;
    struct client *client = calloc(1, sizeof(*client));
    if (!client)
        return -ENOMEM;
    client->config = *config;
    client->callback = callback;
    client->userdata = userdata;
    client->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    client->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    client->hedge_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (client->epoll_fd < 0 || client->wake_fd < 0 || client->hedge_fd < 0 ||
        epoll_ctl(client->epoll_fd, EPOLL_CTL_ADD, client->hedge_fd, &event) < 0 ||
        epoll_ctl(client->epoll_fd, EPOLL_CTL_ADD, client->wake_fd, &event) < 0) {
        int r = -errno;
        client_free(client);
        return r;
    }
    route_init(&client->route, &client->config, client->epoll_fd, has_requests);
    background_queue_init(&client->background, &client->route, callback, userdata);
    client->dashboard_reads =
        (struct dashboard_reads){.route = &client->route, .callback = callback, .userdata = userdata};
    client->pulse_sender =
        (struct pulse_sender){.route = &client->route, .callback = callback, .userdata = userdata};
    client->rehearsal.route = &client->route;
    *ret_client = client;
    return 0;
}

struct client *client_free(struct client *client)
{
    if (!client)
        return NULL;
    pulse_sender_deinit(&client->pulse_sender);
    rehearsal_deinit(&client->rehearsal);
    route_deinit(&client->route);
    background_queue_deinit(&client->background);
    closep(&client->epoll_fd);
    closep(&client->wake_fd);
    closep(&client->hedge_fd);
    free(client);
    return NULL;
}

static bool same_tls(const struct endpoint_tls *a, const struct endpoint_tls *b)
{
    return strcmp(a->fingerprint, b->fingerprint) == 0 && strcmp(a->ca, b->ca) == 0 &&
           strcmp(a->cert, b->cert) == 0 && strcmp(a->key, b->key) == 0 && a->by_password == b->by_password &&
           strcmp(a->proof_for, b->proof_for) == 0;
}

size_t client_find_endpoint(const struct client *client, size_t index, const struct client_config *config)
{
    const struct endpoint *old = &client->config.endpoints[index];

    if (endpoint_is_remote(old) && !same_tls(&client->config.tls, &config->tls))
        return CLIENT_ENDPOINT_GONE;
    for (size_t i = 0; index < client->config.endpoint_count && i < config->endpoint_count; i++)
        if (strcmp(old->text, config->endpoints[i].text) == 0)
            return i;
    return CLIENT_ENDPOINT_GONE;
}

void client_set_endpoints(struct client *client, const struct client_config *config)
{
    struct route *route = &client->route;
    struct client_lease_op *op = &client->op;
    size_t indexes[CLIENT_ENDPOINTS_MAX];

    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        indexes[i] = client_find_endpoint(client, i, config);
    size_t controller = client->config.controller;

    if ((controller == CLIENT_ANY_ENDPOINT ? controller : indexes[controller]) != config->controller) {
        client->controller_node = (struct controller_node){};
        route_close_role(route, CLIENT_CONTROLLER);
    }
    client->config = *config;
    route_renumber(route, indexes);
    pulse_sender_renumber(&client->pulse_sender, indexes);
    rehearsal_renumber(&client->rehearsal, indexes);
    /*
     * End a statement whose connection was closed, even an unsent one. A write that takes the lease must go
     * to the same server as the read on which it is based (R4).
     */
    if (op->active && !route->connections[op->role].worker) {
        struct worker_result result = worker_cut_off_result(op->is_write && op->sent);

        op_complete(client, route->connections[op->role].endpoint, &result, false);
    }
    background_queue_end_if_cut_off(&client->background);
}

static bool any_awaits_answer(const struct route_connection *connections, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (connections[i].worker && worker_awaits_answer(connections[i].worker))
            return true;
    return false;
}

bool client_awaits_answer(const struct client *client)
{
    return any_awaits_answer(client->route.connections, CLIENT_CONNECTIONS) ||
           any_awaits_answer(client->pulse_sender.connections, CLIENT_ENDPOINTS_MAX);
}

int client_fd(const struct client *client)
{
    return client->epoll_fd;
}

static int op_start(struct client *client, uint32_t id, bool is_write, bool causal, bool controller)
{
    struct route_connection *lease = &client->route.connections[CLIENT_LEASE],
                            *own = &client->route.connections[CLIENT_CONTROLLER];

    client->op.role = CLIENT_LEASE;
    if (controller && client->config.controller != CLIENT_ANY_ENDPOINT &&
        lease->endpoint != client->config.controller) {
        client->op.role = CLIENT_CONTROLLER;
        own->endpoint = client->config.controller;
    }
    client->op.active = true;
    client->op.sent = client->op.submit_failed = false;
    client->op.id = id;
    client->op.is_write = is_write;
    client->op.causal = causal;
    op_send(client);
    return 0;
}

int client_read_lease(struct client *client, uint32_t id, bool causal, bool controller_endpoint)
{
    if (client->op.active)
        return -EBUSY;
    int r = statement_read_lease(client->op.sql, sizeof(client->op.sql), client->config.lease,
                                 client->config.has_quick_ttl);
    return r < 0 ? r : op_start(client, id, false, causal, controller_endpoint);
}

int client_write_lease(struct client *client, uint32_t id, enum lease_write kind,
                       const struct lease_version *expected, const struct lease_row *wanted,
                       const char *hold_reason)
{
    if (client->op.active)
        return -EBUSY;
    client->pulse_mark.ever_marked = client->pulse_mark.ever_marked || wanted->marked;
    unsigned flags = client->pulse_mark.ever_marked ? STATEMENT_UNMARK : 0;

    client->op.write = write_plan_make(kind, expected, wanted, hold_reason, flags);
    int r =
        write_plan_statement(&client->op.write, client->config.lease, client->op.sql, sizeof client->op.sql);

    return r < 0 ? r : op_start(client, id, true, false, false);
}

int client_probe(struct client *client, uint32_t id, uint32_t endpoints, const struct lease_nonce *nonce)
{
    if (nonce && pulse_mark_locked_out(&client->pulse_mark, client->route.now_ns, client->config.silence_ns))
        return -EACCES;
    return pulse_sender_send(&client->pulse_sender, id, endpoints, nonce);
}

void client_rehearse(struct client *client, struct client_rehearsal_plan *plan)
{
    const struct route_unusable *unusable = route_why_unusable(&client->route);

    plan->paused = plan->paused || (unusable && unusable->error == WORKER_ERROR_OLD_SCHEMA);
    plan->marks = client->pulse_mark.ever_marked;
    rehearsal_tick(&client->rehearsal, plan);
}

void client_repeat_rehearsal(struct client *client)
{
    rehearsal_repeat(&client->rehearsal);
}

bool client_rehearses(const struct client *client)
{
    return rehearsal_is_running(&client->rehearsal);
}

void client_get_rehearsal_result(const struct client *client, struct client_rehearsal_result *ret)
{
    rehearsal_get_result(&client->rehearsal, ret);
}

void client_read_for_dashboard(struct client *client, client_callback on_handovers,
                               client_callback on_history, void *userdata)
{
    client->dashboard_reads.handovers = (struct client_statement){on_handovers, userdata, .reads = true};
    client->dashboard_reads.history = (struct client_statement){on_history, userdata, .reads = true};
    dashboard_reads_start(&client->dashboard_reads);
}

/*
 * Should the lease connection stay open after a timeout? Yes, if it may be only slow: a new login would add
 * to the load, and would take longer than our caller waits. Another server would also restart the wait for
 * the expiry of a row that is marked for pulses (R15). But after a write or a causal read we close it,
 * because those may wait for something that blocks only this node.
 */
static bool is_worth_keeping(const struct client *client)
{
    const struct route *route = &client->route;
    const struct route_connection *c = &route->connections[CLIENT_LEASE];
    const struct client_lease_op *op = &client->op;

    if (op->role != CLIENT_LEASE || op->is_write || (op->sent && op->causal) || !c->worker ||
        !worker_busy(c->worker))
        return false;
    bool logs_in = worker_login_silence_ns(c->worker) < route->config->silence_ns / 2;
    bool overloaded =
        max_u64(route_slow_silence_ns(route, c), route->config->silence_ns) < route_slow_extra_ns(route);

    return logs_in || overloaded || route_spare_can_decide(route);
}

const char *client_cancel(struct client *client, uint32_t id, enum answer_stage *ret_stage)
{
    if (!client->op.active || client->op.id != id)
        return NULL;
    size_t endpoint = client->route.connections[client->op.role].endpoint;

    *ret_stage = worker_stage(client->route.connections[client->op.role].worker);
    op_end(client);
    client->outcome_unknown = true;
    client->pulse_mark.last_accepted_ns = client->route.now_ns;
    client->route.status.endpoints[endpoint].failures++;
    if (is_worth_keeping(client)) {
        route_race_with_spare(&client->route);
        return client->config.endpoints[endpoint].text;
    }
    route_stall_set_suspect(&client->route, endpoint);
    if (client->op.role == CLIENT_LEASE)
        route_replace_suspect(&client->route);
    else
        route_close_role(&client->route, client->op.role);
    return client->config.endpoints[endpoint].text;
}

uint64_t client_overload_pause_ns(const struct client *client)
{
    return route_slow_pause_ns(&client->route);
}

bool client_connected(const struct client *client)
{
    return route_connected(&client->route, CLIENT_LEASE);
}

const char *client_unreachable_reason(const struct client *client)
{
    if (client->controller_node.reachable)
        return NULL;
    return client->controller_node.tested ? client->controller_node.reason : "";
}

const char *client_unreachable_remedy(const struct client *client)
{
    return remedy_at(client->controller_node.stage, client->controller_node.error);
}

enum schema_age client_schema_age(const struct client *client)
{
    return client->schema_age;
}

bool client_lacks_selftest(const struct client *client)
{
    return client->lacks_selftest;
}

bool client_controller_node_read_only(const struct client *client)
{
    return client->controller_node.read_only;
}

const char *client_unusable_reason(const struct client *client)
{
    const struct route_unusable *unusable = route_why_unusable(&client->route);

    return unusable ? unusable->text : NULL;
}

const char *client_unusable_remedy(const struct client *client)
{
    const struct route_unusable *unusable = route_why_unusable(&client->route);

    return unusable ? remedy_for(unusable->error) : NULL;
}

size_t client_unstored_count(const struct client *client)
{
    return background_queue_unstored_count(&client->background);
}

void client_get_status(const struct client *client, struct client_status *ret_status)
{
    route_get_status(&client->route, ret_status);
    ret_status->dropped = client->background.dropped;
    ret_status->queued = client->background.count;
}
