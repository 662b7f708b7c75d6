#include "database/client/rehearsal.h"

#include <stdio.h>
#include <string.h>

#include "database/client/route_slow.h"
#include "database/client/route_stall.h"
#include "database/link/remedy.h"
#include "database/link/resolver.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

/*
 * A broken claim must be reported within 20 s, and a broken login within 60 s. These intervals leave time for
 * the delay of our 1 s timer, and for the second rehearsal that confirms a failure.
 */
#define CLAIM_INTERVAL_NS (17 * NS_PER_S)
#define LOGIN_INTERVAL_NS (3 * CLAIM_INTERVAL_NS)

#define NEXT_TICK_NS 1
/* The least time before the first rehearsal. By then the member knows its rank, which sets the interval. */
#define FIRST_DELAY_NS (5 * NS_PER_S)
#define QUICK_RETRY_NS (3 * NS_PER_S)
/* Longer than CLIENT_PING_INTERVAL_NS, so that by the retry we know whether an old connection still works. */
#define LOGIN_RETRY_NS (11 * NS_PER_S)
/*
 * For members far back in the line, the interval grows by about this much for each member of the lease. So
 * their total rate of logins does not grow with their number.
 */
#define NS_PER_MEMBER (6 * NS_PER_S)
/* Without max_password_errors, as on MySQL, the account may have a limit that we cannot see. */
#define UNKNOWN_LIMIT_TRIES 20

#define REMEDY_BY_CHECK "run {check} on that host"
#define REMEDY_PASSWORD                                                                                      \
    "if the password was changed, that host needs the new password_file, and the database needs "            \
    "{init --change-password}. Then run {check} there: if its login works, the sidecar tries again"

static size_t endpoint_count(const struct rehearsal *r)
{
    return r->route->config->endpoint_count;
}

static bool is_running(const struct rehearsal_endpoint *e)
{
    return e->connection.worker && worker_busy(e->connection.worker);
}

static bool same_server(const struct rehearsal_endpoint *a, const struct rehearsal_endpoint *b)
{
    return a != b && a->facts.instance != 0 && a->facts.instance == b->facts.instance;
}

static bool has_passed(const struct rehearsal_endpoint *e)
{
    return e->verdict == REHEARSAL_PASSED;
}

/*
 * True if another endpoint has passed in place of @e, so that @e is rehearsed less often. If we hold the
 * lease, that is the endpoint on which we renew, because a restart would claim there. For other members, it
 * is an earlier endpoint of the same server: the local node is usually listed twice.
 */
static bool is_covered(const struct rehearsal *r, const struct rehearsal_endpoint *e)
{
    const struct rehearsal_endpoint *used = &r->endpoints[r->route->connections[CLIENT_LEASE].endpoint];

    if (r->plan.holds)
        return e != used && has_passed(used);
    for (const struct rehearsal_endpoint *other = r->endpoints; other < e; other++)
        if (same_server(e, other) && has_passed(other))
            return true;
    return false;
}

/* ------------------------------------------------------------------ verdicts */

static bool is_conflict(unsigned error)
{
    return error == ER_LOCK_DEADLOCK || error == ER_CHECKREAD || error == ER_TABLE_DEF_CHANGED;
}

bool rehearsal_is_refusal(const struct worker_result *result)
{
    unsigned error = result->error;
    bool joins_or_leaves =
        (error == WORKER_ERROR_NOT_GALERA || error == WORKER_ERROR_OTHER_CLUSTER) && !result->facts.primary;

    return error != 0 && !answer_connection_lost(error) && !is_conflict(error) &&
           !answer_interrupted(error) && !result->non_primary && !joins_or_leaves &&
           error != ER_LOCK_WAIT_TIMEOUT && error != ER_STATEMENT_TIMEOUT && error != WORKER_ERROR_STALLED &&
           !answer_closed_by_load(error);
}

/*
 * True if our last login got no connection, but the same server has since answered an old one, as behind a
 * new firewall rule. That fails the rehearsal; a node that is simply down does not.
 */
static bool answers_only_old_connections(const struct rehearsal *r, const struct rehearsal_endpoint *e)
{
    const struct route_server *server = &r->route->servers[e->connection.endpoint];

    return e->lost_ns != 0 && server->instance == e->lost_instance &&
           server->answered_ns > e->lost_ns + NS_PER_S / 2 && server->failed_ns == 0;
}

static void set_verdict(struct rehearsal *r, struct rehearsal_endpoint *e, enum rehearsal_verdict verdict)
{
    e->verdict = verdict;
    e->misses = verdict == REHEARSAL_PASSED ? 0 : e->misses + 1;
    e->judged_ns = r->route->now_ns;
    r->route->servers[e->connection.endpoint].refuses_logins = verdict == REHEARSAL_FAILED && e->lost_ns != 0;
}

static void record_result(struct rehearsal *r, struct rehearsal_endpoint *e,
                          const struct worker_result *result)
{
    bool lost = answer_connection_lost(result->error), refused = rehearsal_is_refusal(result);
    bool confirmed = lost ? answers_only_old_connections(r, e) : refused && e->failure.error != 0;
    bool retries_soon = lost ? e->lost_ns == 0 : confirmed && result->connected;

    if (!refused && !confirmed)
        e->failure.error = 0;
    else if (result->error != e->failure.error || result->connected)
        /*
         * Keep the old text of a repeated login error. A number in it changes, and each change would be
         * published.
         */
        e->failure = *result;
    e->lost_ns = lost ? r->route->now_ns : 0;
    e->lost_instance = r->route->servers[e->connection.endpoint].instance;
    set_verdict(r, e, confirmed ? REHEARSAL_FAILED : result->error ? REHEARSAL_UNKNOWN : REHEARSAL_PASSED);
    if (refused && !confirmed)
        e->retry_ns = NEXT_TICK_NS;
    else if (result->error && r->plan.often)
        e->retry_ns = retries_soon ? QUICK_RETRY_NS : LOGIN_RETRY_NS;
}

/* 0: unknown. A node that we have not logged in to yet counts as set up like that of the lease connection. */
static uint32_t max_password_errors(const struct rehearsal *r, const struct rehearsal_endpoint *e)
{
    const struct worker *lease = r->route->connections[CLIENT_LEASE].worker;

    return e->facts.max_password_errors ?: lease ? worker_facts(lease)->max_password_errors : 0;
}

/*
 * How many refused passwords the rehearsals on @e may cause (R36.6). After max_password_errors refusals in a
 * row, a node blocks the account that all members use. So one less than that is divided among the live
 * members, who may all try a changed password at once, and then among our endpoints for that node.
 */
static uint32_t password_tries(const struct rehearsal *r, const struct rehearsal_endpoint *e)
{
    uint32_t endpoints = 1, limit = max_password_errors(r, e);

    if (limit == WORKER_NO_PASSWORD_LIMIT)
        return limit;
    if (limit == 0)
        return UNKNOWN_LIMIT_TRIES;
    for (size_t i = 0; i < endpoint_count(r); i++)
        endpoints += same_server(e, &r->endpoints[i]);
    return (limit - 1) / (r->plan.others_alive + 1) / endpoints;
}

/*
 * Only a member that may not log in again keeps the connection for its next rehearsal, and only if no real
 * connection may need that slot.
 */
static bool keeps_connection(const struct rehearsal *r, const struct rehearsal_endpoint *e)
{
    return password_tries(r, e) == 0 && r->plan.often && !is_covered(r, e) && !e->facts.limits_connections &&
           !route_stall_any_full(r->route) && worker_connected(e->connection.worker);
}

static void finish(struct rehearsal *r, struct rehearsal_endpoint *e, const struct worker_result *result)
{
    bool reused = e->login_ns != e->began_ns; /* the server may have closed the idle connection */

    if (is_conflict(result->error) || (reused && answer_disconnected(result->error)))
        e->retry_ns = NEXT_TICK_NS;
    else
        record_result(r, e, result);
    if (!keeps_connection(r, e))
        route_close(r->route, &e->connection);
}

/*
 * A login that gets no answer counts like a connection that cannot be made. It does not in a stall or an
 * overload (@paused), nor once the server has let us in.
 */
static void time_out(struct rehearsal *r, struct rehearsal_endpoint *e, bool paused)
{
    static const struct worker_result silent = {.error = CR_SERVER_LOST,
                                                .text = "a new connection got " WORKER_TIMEOUT_TEXT};
    const struct worker *worker = e->connection.worker;

    if (!paused && worker_stage(worker) == ANSWER_STAGE_CONNECT &&
        worker_login_silence_ns(worker) == UINT64_MAX) {
        record_result(r, e, &silent);
        if (e->retry_ns == LOGIN_RETRY_NS)
            e->began_ns = r->route->now_ns;
    } else {
        e->failure.error = 0;
        e->lost_ns = 0;
        set_verdict(r, e, REHEARSAL_UNKNOWN);
    }
    route_close(r->route, &e->connection);
}

/* ------------------------------------------------------------------ the statements */

static void send_step(struct rehearsal *r, struct rehearsal_endpoint *e, enum statement_rehearsal step)
{
    const struct client_config *config = r->route->config;
    enum worker_kind kind = step == REHEARSE_UPDATE ? WORKER_EMPTY_WRITE : WORKER_READ;
    char sql[1024];

    e->step = step;
    if (statement_rehearse(sql, sizeof sql, step, config->lease, config->member, r->plan.marks) > 0 &&
        worker_submit(e->connection.worker, 0, kind, false, sql) == 0)
        r->route->status.statements++;
}

static void on_result(struct rehearsal *r, struct rehearsal_endpoint *e, const struct worker_result *result)
{
    if (result->connected)
        e->facts = result->facts;
    route_record_node(r->route, e->connection.endpoint, result);
    if (e->step == REHEARSE_UPDATE && !result->error)
        send_step(r, e, REHEARSE_CALL);
    else
        finish(r, e, result);
}

bool rehearsal_is_running(const struct rehearsal *r)
{
    for (size_t i = 0; i < endpoint_count(r); i++)
        if (is_running(&r->endpoints[i]))
            return true;
    return false;
}

void rehearsal_dispatch(struct rehearsal *r)
{
    struct worker_result result;

    for (struct rehearsal_endpoint *e = r->endpoints; e < r->endpoints + endpoint_count(r); e++) {
        if (!is_running(e) || worker_take_result(e->connection.worker, &result) == 0)
            continue;
        on_result(r, e, &result);
        worker_result_deinit(&result);
    }
}

/* ------------------------------------------------------------------ the schedule */

/* A fraction of @ns that is fixed for each member, so that the members do not all log in at once. */
static uint64_t own_share_ns(const struct rehearsal *r, uint64_t ns)
{
    return ns / 256 * r->route->config->incarnation.bytes[LEASE_NONCE_SIZE - 1];
}

static uint64_t interval_ns(const struct rehearsal *r, const struct rehearsal_endpoint *e)
{
    uint64_t all_ns = r->plan.members * NS_PER_MEMBER;

    if (e->retry_ns != 0)
        return e->retry_ns;
    if (!r->plan.often)
        return max_u64(LOGIN_INTERVAL_NS, all_ns / 2) + own_share_ns(r, all_ns);
    return is_covered(r, e) ? LOGIN_INTERVAL_NS : CLAIM_INTERVAL_NS;
}

static void begin(struct rehearsal *r, size_t index)
{
    struct rehearsal_endpoint *e = &r->endpoints[index];
    uint64_t now_ns = r->route->now_ns;
    uint32_t tries = password_tries(r, e);
    bool wants_login = !e->connection.worker || now_ns - e->login_ns >= LOGIN_INTERVAL_NS - 2 * NS_PER_S;

    e->began_ns = now_ns;
    e->retry_ns = 0;
    /*
     * After a failure, ask for a login even if `tries` is 0: the pause after failed logins then limits them.
     */
    if (e->login_ns == 0 || (wants_login && (tries > 0 || e->failure.error))) {
        e->login_ns = now_ns;
        route_open_rehearsal(r->route, &e->connection, index, tries);
    }
    if (e->connection.worker)
        send_step(r, e, REHEARSE_UPDATE);
}

static void tick_endpoint(struct rehearsal *r, size_t index, bool paused)
{
    struct rehearsal_endpoint *e = &r->endpoints[index];
    uint64_t now_ns = r->route->now_ns;

    if (e->began_ns == 0)
        e->began_ns = now_ns - own_share_ns(r, CLAIM_INTERVAL_NS - FIRST_DELAY_NS);
    if (is_running(e) && now_ns - e->began_ns > route_slow_timeout_ns(r->route))
        time_out(r, e, paused);
    if (e->connection.worker && !is_running(e) && (paused || !keeps_connection(r, e)))
        route_close(r->route, &e->connection);
    if (!paused && !is_running(e) && now_ns + NS_PER_S / 2 - e->began_ns >= interval_ns(r, e))
        begin(r, index);
}

void rehearsal_tick(struct rehearsal *r, const struct client_rehearsal_plan *plan)
{
    bool paused = plan->paused || route_slow_pause_ns(r->route) != 0;

    r->plan = *plan;
    for (size_t i = 0; i < endpoint_count(r); i++)
        tick_endpoint(r, i, paused || route_stall_known(r->route, i));
}

void rehearsal_repeat(struct rehearsal *r)
{
    for (struct rehearsal_endpoint *e = r->endpoints; e < r->endpoints + CLIENT_ENDPOINTS_MAX; e++) {
        route_close(r->route, &e->connection);
        e->login_ns = 0;
        e->retry_ns = NEXT_TICK_NS;
    }
}

void rehearsal_suspect(struct rehearsal *r, size_t endpoint)
{
    if (r->endpoints[endpoint].verdict != REHEARSAL_FAILED)
        r->endpoints[endpoint].retry_ns = NEXT_TICK_NS;
}

void rehearsal_renumber(struct rehearsal *r, const size_t indexes[CLIENT_ENDPOINTS_MAX])
{
    struct rehearsal_endpoint kept[CLIENT_ENDPOINTS_MAX] = {};

    rehearsal_deinit(r);
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        if (indexes[i] != CLIENT_ENDPOINT_GONE)
            kept[indexes[i]] = r->endpoints[i];
    memcpy(r->endpoints, kept, sizeof kept);
}

void rehearsal_deinit(struct rehearsal *r)
{
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++)
        route_close(r->route, &r->endpoints[i].connection);
}

/* ------------------------------------------------------------------ the report */

bool rehearsal_knows_better(const struct rehearsal *r, size_t endpoint)
{
    for (size_t i = 0; i < endpoint_count(r); i++)
        if (has_passed(&r->endpoints[i]))
            return r->endpoints[endpoint].verdict == REHEARSAL_FAILED;
    return false;
}

bool rehearsal_rules_out(const struct rehearsal *r, size_t endpoint)
{
    const struct rehearsal_endpoint *e = &r->endpoints[endpoint];

    return e->verdict == REHEARSAL_FAILED ||
           (e->misses >= 2 && r->route->servers[endpoint].answered_ns < e->judged_ns);
}

static const char *remedy_of(const struct worker_result *failure)
{
    unsigned error = failure->error;

    if (answer_password_refused(error) && failure->stage == ANSWER_STAGE_CONNECT)
        return advise(REMEDY_PASSWORD);
    if (answer_connection_lost(error))
        return "old connections to that node work, but new ones do not: check firewalls, proxies, the "
               "socket's file and the client's certificate";
    return remedy_at(failure->stage, error) ?: advise(REMEDY_BY_CHECK);
}

static bool has_failed_with(const struct rehearsal_endpoint *e, unsigned error)
{
    return e->verdict == REHEARSAL_FAILED && e->failure.error == error;
}

/*
 * Describes the error of endpoint @first, and lists all endpoints that have it. Returns false if an earlier
 * endpoint has that error, because it is then described already.
 */
static bool describe_failure(const struct rehearsal *r, size_t first, struct problem *ret)
{
    const struct worker_result *failure = &r->endpoints[first].failure;

    ret->text[0] = '\0';
    for (size_t i = 0; i < endpoint_count(r); i++) {
        if (!has_failed_with(&r->endpoints[i], failure->error))
            continue;
        if (i < first)
            return false;
        strbuf_append_item(ret->text, PROBLEM_TEXT_SIZE / 2, r->route->config->endpoints[i].text);
    }
    strbuf_append_or_cut(ret->text, PROBLEM_TEXT_SIZE, ": %s", failure->text);
    utf8_copy(ret->remedy, PROBLEM_TEXT_SIZE, remedy_of(failure));
    return true;
}

void rehearsal_get_result(const struct rehearsal *r, struct client_rehearsal_result *ret)
{
    const char *lookup_error = NULL;

    ret->count = 0;
    ret->all_failed = true;
    ret->lookup.text[0] = '\0';
    for (size_t i = 0; i < endpoint_count(r); i++) {
        const char *host = r->route->config->endpoints[i].host, *error = resolver_failure(host);
        bool failed = r->endpoints[i].verdict == REHEARSAL_FAILED;

        ret->all_failed = ret->all_failed && failed;
        if (failed && describe_failure(r, i, &ret->failures[ret->count]))
            ret->count++;
        if (error)
            strbuf_append_item(ret->lookup.text, PROBLEM_TEXT_SIZE / 2, host);
        lookup_error = lookup_error ?: error;
    }
    if (!lookup_error)
        return;
    strbuf_append_or_cut(ret->lookup.text, PROBLEM_TEXT_SIZE, ": %s", lookup_error);
    utf8_copy(ret->lookup.remedy, PROBLEM_TEXT_SIZE,
              "repair the name service of that host before its next boot, or add the names to /etc/hosts");
}
