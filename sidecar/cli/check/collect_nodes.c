/* Queries every endpoint: settings, state, catalog, and two readings of its clock and its component. */
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "cli/check/collect.h"
#include "database/blocking/blocking.h"
#include "database/blocking/report_read.h"
#include "database/link/password_tls.h"
#include "database/link/remedy.h"
#include "database/link/resolver.h"
#include "database/schema/schema.h"
#include "database/sql/node_sql.h"
#include "database/sql/pulse.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/thread.h"
#include "util/utf8.h"
#include "util/wait.h"

/* Between two readings of a clock. After that many round trips, its rate is known to 0.35 %. */
#define CLOCK_GAP_ROUND_TRIPS 600
#define READINGS_GAP_MAX_NS   (600 * LEASE_NS_PER_MS)
#define OTHERS_POLL_NS        (10 * LEASE_NS_PER_MS)

/* Serialises the test writes to one server. In parallel, two could pass database/link/admission.h and then
 * hang. */
struct server_mutex {
    _Atomic uint64_t instance; /* 0: unused */
    pthread_mutex_t lock;
};

/* Shared by the probes, so that their views overlap. */
struct first_views {
    _Atomic size_t missing; /* probes that have neither read one nor failed */
    _Atomic uint64_t latest_ns;
};

/* One lease's facts about the node. */
struct node_job {
    const struct collect_login *login;
    struct node_facts *node;
    const struct node_job *first; /* of the jobs with this login */
};

/* One thread for each endpoint. */
struct node_probe {
    struct first_views *first_views;
    struct server_mutex *mutexes; /* shared; as many as there are endpoints */
    struct node_job *jobs;
    size_t job_count;
    bool has_first_view;
    const struct node_facts *examined, *silent; /* what an earlier login has found; else NULL */
    struct thread thread;
    bool thread_started;
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @job
#define JOBS_FOREACH(job, p, first_job)                                                                      \
    HEAP_FOREACH (job, (p)->jobs, (p)->job_count)                                                            \
        if ((job)->first == (first_job))
// NOLINTEND(bugprone-macro-parentheses)

static const char *find_lookup_error(const char *text)
{
    struct endpoint endpoint = {};

    endpoint_parse(text, &endpoint);
    return resolver_is_waiting(endpoint.host, true) ? RESOLVER_SILENT_TEXT : resolver_failure(endpoint.host);
}

static void set_failure(struct problem *ret, const struct blocking_error *error)
{
    problem_set(ret, "%s", error->text);
    ret->code = error->error;
}

static void keep_first_failure(struct problem *failure, const struct blocking_error *error)
{
    if (!failure->text[0])
        facts_set_read_failure(failure, error->error, error->stage, error->text);
}

void collect_take_failure(struct blocking *db, struct problem *ret)
{
    if (blocking_has_failed(db))
        keep_first_failure(ret, blocking_error(db));
    blocking_take_error(db);
}

static void query_text(struct blocking *db, const char *sql, char *buf, size_t size)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, "%s", sql);

    utf8_copy(buf, size, table_text(t, 0, 0));
}

static void add_value(struct node_facts *n, const char *name, const char *text)
{
    *HEAP_ADD(n->values, n->value_count) = (struct node_value){heap_printable(name), heap_printable(text)};
}

/* @sql gives a name and a value in each row. */
static void query_values(struct blocking *db, struct node_facts *n, const char *sql)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, "%s", sql);

    for (size_t i = 0; t && t->columns == 2 && i < t->rows; i++)
        add_value(n, table_text(t, i, 0), table_text(t, i, 1));
}

/* @sql gives one value, in one or more columns. */
static void query_long_value(struct blocking *db, struct node_facts *n, const char *name, const char *sql)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, "%s", sql);
    _cleanup_(freep) char *text = NULL;

    for (size_t i = 0; t && i < t->columns; i++)
        heap_append(&text, "%s", table_text(t, 0, i));
    add_value(n, name, text);
}

/* Reads the view once. It is not steady if a condition is not met or the query fails. */
static struct component_view query_view(struct blocking *db)
{
    struct component_view v = {.from_ns = clocks_boot_ns()};
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, NODE_VIEW_SQL);
    bool primary = false, synced = false, empty = false;

    if (!t)
        return v;
    for (size_t i = 0; i < t->rows; i++) {
        const char *name = table_text(t, i, 0), *text = table_text(t, i, 1);

        primary = primary || (strcasecmp(name, "wsrep_cluster_status") == 0 && strcmp(text, "Primary") == 0);
        synced =
            synced || (strcasecmp(name, "wsrep_local_state_comment") == 0 && strcmp(text, "Synced") == 0);
        empty = empty || (strcasecmp(name, "wsrep_local_recv_queue") == 0 && strcmp(text, "0") == 0);
        if (strcasecmp(name, "wsrep_cluster_conf_id") == 0)
            table_u64(t, i, 1, &v.conf_id);
        if (strcasecmp(name, "wsrep_cluster_size") == 0)
            table_u64(t, i, 1, &v.size);
    }
    v.steady = primary && synced && empty;
    v.to_ns = clocks_boot_ns();
    return v;
}

static struct component_view merge_views(const struct component_view *first,
                                         const struct component_view *second)
{
    return (struct component_view){.steady = first->steady && second->steady &&
                                             first->conf_id == second->conf_id && first->size == second->size,
                                   .conf_id = first->conf_id,
                                   .size = first->size,
                                   .from_ns = first->to_ns,
                                   .to_ns = second->from_ns};
}

static void query_clock(struct blocking *db, struct node_facts *n)
{
    struct clock_sample s = {.before_ns = clocks_boot_ns(), .wall_us = (int64_t)clocks_wall_us()};
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, NODE_CLOCK_SQL);
    uint64_t us;

    s.after_ns = clocks_boot_ns();
    if (!t || !table_u64(t, 0, 0, &us))
        return;
    s.wall_us += (int64_t)(s.after_ns - s.before_ns) / 2000;
    s.server_us = (int64_t)us;
    n->samples[n->sample_count++] = s;
}

/*
 * Unless @as_sidecar, accepts any node that allows a login, even without a quorum. Returns BLOCKING_TIMEOUT
 * if the node was silent.
 */
static int open_node(const struct collect_login *l, const struct node_facts *n, bool as_sidecar,
                     struct blocking **ret, struct blocking_error *ret_error)
{
    struct blocking_error attempt = {};
    struct blocking_config k;

    config_get_connection(l->config, n->endpoint, &k);
    k.password = l->password;
    k.limit_ns = l->limit_ns;
    k.require_lease_support = as_sidecar;
    k.dirty_reads = !as_sidecar;
    k.errors = &attempt;
    int r = blocking_open(&k, ret, ret_error);

    return attempt.result == BLOCKING_TIMEOUT ? BLOCKING_TIMEOUT : r;
}

/* Tests only writable nodes: a node without a quorum would block. */
static void probe_replication(const struct collect_login *l, struct node_facts *n)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct blocking_error error = {};

    if (!n->server.galera || !n->server.primary || !n->server.synced || !n->server.writable ||
        schema_age_is_unusable(n->server.schema_age))
        return;
    if (open_node(l, n, true, &db, &error) == BLOCKING_OK)
        do {
            (void)blocking_check_replication(db, l->limit_ns / 4);
            error = blocking_take_error(db);
        } while (error.error == ER_LOCK_DEADLOCK);
    bool unconnected = !db && error.error >= CR_MIN_ERROR && error.error <= CR_MAX_ERROR;

    if (error.error != WORKER_ERROR_NOT_REPLICATED && error.error != WORKER_ERROR_ENGINE &&
        error.error != WORKER_ERROR_OTHER_CLUSTER && (unconnected || !remedy_at(error.stage, error.error))) {
        if (error.error != 0)
            keep_first_failure(&n->unknown, &error);
        return;
    }
    set_failure(&n->unusable, &error);
}

static pthread_mutex_t *find_or_assign_mutex(struct server_mutex *mutex, uint64_t instance)
{
    for (;; mutex++) {
        uint64_t found = 0;

        if (atomic_compare_exchange_strong(&mutex->instance, &found, instance) || found == instance)
            return &mutex->lock;
    }
}

/*
 * Tests whether the node would accept a pulse, with the statement that the leader uses. It changes nothing.
 */
static void probe_pulse(struct blocking *db, const char *lease, struct node_facts *n)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};
    char sql[WORKER_SQL_MAX];

    if (pulse_statement(sql, sizeof sql, lease, NULL, false) < 0)
        return;
    if (blocking_query(db, false, sql, &t, &error) != BLOCKING_OK &&
        (answer_disconnected(error.error) || answer_interrupted(error.error) ||
         error.error == ER_STATEMENT_TIMEOUT)) {
        keep_first_failure(&n->unknown, &error);
        return;
    }
    pulse_decode_view(t, &n->survey);
    n->pulse_refused = !pulse_decode(t).ok;
    set_failure(&n->pulse_failure, &error);
}

static void read_stall_facts(struct blocking *db, const struct config *c, struct node_facts *n)
{
    struct lease_row row;
    bool found = false;

    if (blocking_read_lease(db, false, c->name, &row, &found) != BLOCKING_OK || !found)
        return;
    n->freshness = freshness_read(db, c->name, &row, c->timing.ttl_ns / LEASE_NS_PER_MS);
    if (c->stall_timeout_ns != 0 && blocking_dialect(db)->has_pulses)
        probe_pulse(db, c->name, n);
}

static void read_grants(struct blocking *db, struct catalog_facts *c)
{
    _cleanup_(table_freep) struct table *grants = blocking_query_or_null(db, NODE_GRANTS_SQL);

    query_text(db, NODE_ROLE_SQL, c->role, sizeof c->role);
    for (size_t i = 0; grants && i < grants->rows; i++)
        if (!strstr(table_text(grants, i, 0), "`galera_lease`.`pulse_"))
            *HEAP_ADD(c->grants, c->grant_count) = heap_printable(table_text(grants, i, 0));
}

/* Returns the error of the entries' own test, or 0. Other findings report a load, and a missing routine. */
static unsigned try_access(struct blocking *db, const char *lease, bool as_sidecar, struct problem *failure)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};

    /* It is sent as a read, which does not wait in a stall. */
    const char *sql = blocking_dialect(db)->block_begin[0]
                          ? FORMAT(256, NODE_ACCESS_IN_BLOCK_SQL, lease, as_sidecar)
                          : FORMAT(256, NODE_ACCESS_SQL, lease, as_sidecar);
    int r = blocking_query(db, false, sql, &t, &error);

    if (r == BLOCKING_OK || r == BLOCKING_MALFORMED)
        return 0;
    if (!answer_absent(error.error) && error.error != ER_SIGNAL_EXCEPTION)
        keep_first_failure(failure, &error);
    return error.error ?: CR_UNKNOWN_ERROR;
}

/* No lease has the name "". @of_account: the result for another lease, if there is one. */
static enum lease_access read_access(struct blocking *db, const char *lease, enum lease_access of_account,
                                     struct problem *failure)
{
    if (try_access(db, lease, true, failure) == ER_PROCACCESS_DENIED_ERROR)
        return LEASE_ACCESS_DENIED;
    if (of_account == LEASE_ACCESS_CONFINED || of_account == LEASE_ACCESS_OTHERS_TOO)
        return of_account;
    switch (try_access(db, "", false, failure)) {
    case 0: return LEASE_ACCESS_OTHERS_TOO;
    case ER_PROCACCESS_DENIED_ERROR: return LEASE_ACCESS_CONFINED;
    default: return LEASE_ACCESS_UNKNOWN;
    }
}

static void read_access_if_known(struct blocking *db, const char *lease, struct node_facts *n)
{
    struct catalog_facts *c = &n->catalog;

    if (c->read && n->server.schema != WORKER_SCHEMA_NONE && n->server.schema_age != SCHEMA_AGE_PREVIOUS &&
        !c->schema_failure.text[0])
        c->access = read_access(db, lease, c->access, &c->grants_failure);
}

static void read_catalog(struct blocking *db, const char *lease, struct node_facts *n)
{
    struct catalog_facts *c = &n->catalog;

    c->read = n->server.schema <= SCHEMA_VERSION && !schema_age_is_unusable(n->server.schema_age) &&
              (!n->server.galera || (n->server.primary && n->server.synced));
    if (!c->read || n->server.schema == WORKER_SCHEMA_NONE)
        return;
    read_grants(db, c);
    collect_take_failure(db, &c->grants_failure);
    schema_inventory_read(db, &c->schema);
    collect_take_failure(db, &c->schema_failure);
    read_access_if_known(db, lease, n);
}

static void probe_catalog(void *userdata)
{
    const struct node_job *p = ((const struct node_probe *)userdata)->jobs;
    struct node_facts *n = p->node;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};
    struct blocking_config k;

    config_get_connection(p->login->config, n->endpoint, &k);
    k.password = p->login->password;
    k.limit_ns = p->login->limit_ns;
    k.require_lease_support = false;
    k.lease = k.run_dir = NULL; /* a refused login must not make the sidecar back off */
    n->reached = blocking_open(&k, &db, &error) == BLOCKING_OK &&
                 blocking_query(db, true, NODE_CATCH_UP_SQL, &t, &error) == BLOCKING_OK;
    set_failure(&n->failure, &error);
    if (!n->reached)
        return;
    n->server = *blocking_facts(db);
    query_values(db, n, NODE_SETTINGS_SQL);
    collect_take_failure(db, &n->unknown);
    read_catalog(db, p->login->config->name, n);
}

/* The second readings wait until the clock's rate shows, and the views of all nodes overlap. */
static void await_second_readings(const struct node_probe *p, const struct node_job *job)
{
    const struct clock_sample *s = &job->node->samples[0];
    const struct wait wait = wait_for(min_u64(job->login->limit_ns / 4, READINGS_GAP_MAX_NS), OTHERS_POLL_NS);

    while (p->first_views->missing > 0)
        if (!wait_again(&wait))
            return;
    uint64_t needed_ns = max_u64(p->first_views->latest_ns + STEADY_OVERLAP_MIN_NS + OTHERS_POLL_NS,
                                 s->after_ns + CLOCK_GAP_ROUND_TRIPS * (s->after_ns - s->before_ns));

    wait_pause(clocks_until_ns(min_u64(needed_ns, wait.until_ns)));
}

/* The other probes need not wait for this one any more. */
static void pass_first_view(struct node_probe *p)
{
    p->first_views->missing -= !p->has_first_view;
    p->has_first_view = true;
}

/* What is the same for each login. */
static void examine_server(struct blocking *db, struct node_probe *p, const struct node_job *job)
{
    struct node_facts *n = job->node;

    query_clock(db, n);
    struct component_view first = query_view(db);

    p->first_views->latest_ns = clocks_boot_ns();
    pass_first_view(p);
    query_values(db, n, NODE_SETTINGS_SQL);
    query_long_value(db, n, "init_connect", NODE_INIT_CONNECT_SQL);
    query_values(db, n, NODE_STATUS_SQL);
    query_values(db, n, NODE_CERTIFICATE_END_SQL);
    if (blocking_dialect(db)->has_wsrep)
        query_long_value(db, n, "wsrep_provider_options", NODE_PROVIDER_OPTIONS_SQL);
    await_second_readings(p, job);
    if (n->sample_count == 1)
        query_clock(db, n);
    struct component_view second = query_view(db);

    n->view = merge_views(&first, &second);
    p->examined = blocking_has_failed(db) ? NULL : n;
}

static bool can_show_leases(const struct node_facts *n)
{
    return n->server.primary && !schema_age_is_unusable(n->server.schema_age);
}

static void take_node_failure(struct blocking *db, struct node_facts *n)
{
    if (!n->server.primary &&
        blocking_error(db)->non_primary) /* the missing quorum is a finding of its own */
        blocking_take_error(db);
    collect_take_failure(db, &n->unknown);
    n->blocked = n->unknown.code == ER_LOCK_WAIT_TIMEOUT || n->unknown.code == ER_STATEMENT_TIMEOUT ||
                 n->unknown.code == CR_SERVER_LOST;
}

static void examine_first_lease(struct blocking *db, const struct config *c, struct node_facts *n)
{
    if (can_show_leases(n)) {
        read_stall_facts(db, c, n);
        if (!blocking_has_failed(db)) /* else it would wait for the same lock */
            n->connections = connections_read(db, c->user, 0);
    }
    take_node_failure(db, n);
    if (!n->blocked)
        read_catalog(db, c->name, n);
}

/* After a failure, the rest is unknown for this lease, too. */
static void examine_next_lease(struct blocking *db, const struct node_job *job,
                               const struct node_facts *previous)
{
    struct node_facts *n = job->node;

    facts_copy_node(n, previous);
    n->freshness = (struct freshness){};
    n->survey = (struct cluster_view){};
    n->pulse_refused = false;
    n->pulse_failure = (struct problem){};
    if (!n->reached || n->blocked) {
        n->catalog.access = LEASE_ACCESS_UNKNOWN;
        return;
    }
    blocking_set_timeout(db, job->login->limit_ns);
    if (can_show_leases(n))
        read_stall_facts(db, job->login->config, n);
    take_node_failure(db, n);
    if (!n->blocked)
        read_access_if_known(db, job->login->config->name, n);
    else
        n->catalog.access = LEASE_ACCESS_UNKNOWN;
}

static void test_write(const struct node_probe *p, const struct node_job *first)
{
    struct node_facts *n = first->node;

    JOBS_FOREACH (job, p, first)
        if (job->node->freshness.stale_ms > 0)
            return; /* it would only hang */
    pthread_mutex_t *lock = find_or_assign_mutex(p->mutexes, n->server.instance);

    pthread_mutex_lock(lock);
    probe_replication(first->login, n);
    pthread_mutex_unlock(lock);
    JOBS_FOREACH (job, p, first) {
        job->node->unusable = n->unusable;
        if (!job->node->unknown.text[0])
            job->node->unknown = n->unknown;
    }
}

/* NULL: the node's facts say why. */
static struct blocking *log_in(struct node_probe *p, const struct node_job *job)
{
    struct node_facts *n = job->node;
    struct blocking *db = NULL;
    struct blocking_error error = {};

    if (p->silent) {
        facts_copy_node(n, p->silent);
        return NULL;
    }
    n->timed_out = open_node(job->login, n, false, &db, &error) == BLOCKING_TIMEOUT;
    set_failure(&n->failure, &error);
    n->reached = db != NULL;
    p->silent =
        !db && (n->timed_out || error.error == CR_CONN_HOST_ERROR || error.error == CR_CONNECTION_ERROR)
            ? n
            : NULL;
    if (db)
        n->server = *blocking_facts(db);
    else
        pass_first_view(p);
    return db;
}

static void probe_login(struct node_probe *p, const struct node_job *first)
{
    _cleanup_(blocking_closep) struct blocking *db = log_in(p, first);
    struct node_facts *n = first->node;
    const struct node_facts *previous = n;

    if (db) {
        if (p->examined)
            facts_copy_readings(n, p->examined);
        else
            examine_server(db, p, first);
        JOBS_FOREACH (job, p, first)
            config_follow(job->login->config, db);
        examine_first_lease(db, first->login->config, n);
        n->lookup_error = find_lookup_error(n->endpoint);
    }
    JOBS_FOREACH (job, p, first)
        if (job != first) {
            examine_next_lease(db, job, previous);
            previous = job->node;
        }
    blocking_close(steal_ptr(db)); /* one connection at a time */
    if (n->reached)
        test_write(p, first);
}

static void probe_node(void *userdata)
{
    struct node_probe *p = userdata;

    HEAP_FOREACH (job, p->jobs, p->job_count)
        if (job->first == job)
            probe_login(p, job);
}

/* ---------------------------------------------------------------- all endpoints */

struct probes {
    struct node_probe *list;
    size_t count;
};

static void add_job(struct probes *probes, const struct collect_login *login, struct node_facts *n)
{
    size_t i = 0;

    while (i < probes->count && strcmp(probes->list[i].jobs->node->endpoint, n->endpoint) != 0)
        i++;
    struct node_probe *p = i < probes->count ? &probes->list[i] : HEAP_ADD(probes->list, probes->count);

    *HEAP_ADD(p->jobs, p->job_count) = (struct node_job){login, n};
}

static void join_logins(struct node_probe *p)
{
    for (struct node_job *job = p->jobs; job < p->jobs + p->job_count; job++) {
        job->first = p->jobs;
        while (!config_logs_in_alike(job->first->login->config, job->login->config))
            job->first++;
    }
}

static void probe_all(const struct collect_login logins[], struct check_facts facts[], size_t count,
                      void (*probe)(void *))
{
    struct probes probes = {};

    for (size_t i = 0; i < count; i++) {
        facts[i].node_count = logins[i].config->endpoint_count;
        for (size_t k = 0; k < facts[i].node_count; k++) {
            facts[i].nodes[k].endpoint = logins[i].config->endpoints[k];
            add_job(&probes, &logins[i], &facts[i].nodes[k]);
        }
    }
    _cleanup_(freep) struct server_mutex *mutexes = NULL;
    struct first_views first_views = {.missing = probes.count};

    for (size_t made = 0; made < probes.count;)
        HEAP_ADD(mutexes, made)->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    for (struct node_probe *p = probes.list; p && p < probes.list + probes.count; p++) {
        p->first_views = &first_views;
        p->mutexes = mutexes;
        join_logins(p);
        p->thread_started = thread_start(&p->thread, probe, p, THREAD_DEFAULT_STACK) == 0;
        if (!p->thread_started)
            probe(p);
    }
    for (struct node_probe *p = probes.list; p && p < probes.list + probes.count; p++) {
        if (p->thread_started)
            thread_stop_and_join(&p->thread, THREAD_FOREVER);
        free(p->jobs);
    }
    free(probes.list);
}

void collect_nodes(const struct collect_login logins[], struct check_facts facts[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        facts[i].password_short = !password_tls_is_long_enough(logins[i].password ?: "");
        facts[i].connector_old = !password_tls_is_supported();
    }
    probe_all(logins, facts, count, probe_node);
}

void collect_catalogs(const struct collect_login *l, struct check_facts *facts)
{
    probe_all(l, facts, 1, probe_catalog);
}
