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

struct node_probe {
    struct first_views *first_views;
    struct server_mutex *mutexes; /* shared; as many as there are endpoints */
    const struct collect_login *login;
    struct node_facts *node;
    struct thread thread;
    bool thread_started;
};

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

    blocking_keep_sightings(db, c->run_dir, lease_timing_heartbeat_ns(&c->timing),
                            lease_timing_slowest_renew_ns(&c->timing));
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

    /* It is sent as a read, which does not wait in a stall. Its answer has no table. */
    int r = blocking_query(db, false, FORMAT(256, NODE_ACCESS_SQL, lease, as_sidecar), &t, &error);

    if (r == BLOCKING_OK || r == BLOCKING_MALFORMED)
        return 0;
    if (!answer_absent(error.error) && error.error != ER_SIGNAL_EXCEPTION)
        keep_first_failure(failure, &error);
    return error.error ?: CR_UNKNOWN_ERROR;
}

/* No lease has the name "". */
static enum lease_access read_access(struct blocking *db, const char *lease, struct problem *failure)
{
    if (try_access(db, lease, true, failure) == ER_PROCACCESS_DENIED_ERROR)
        return LEASE_ACCESS_DENIED;
    switch (try_access(db, "", false, failure)) {
    case 0: return LEASE_ACCESS_OTHERS_TOO;
    case ER_PROCACCESS_DENIED_ERROR: return LEASE_ACCESS_CONFINED;
    default: return LEASE_ACCESS_UNKNOWN;
    }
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
    if (n->server.schema_age != SCHEMA_AGE_PREVIOUS && !c->schema_failure.text[0])
        c->access = read_access(db, lease, &c->grants_failure);
}

static void probe_catalog(void *userdata)
{
    const struct node_probe *p = userdata;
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
static void await_second_readings(const struct node_probe *p)
{
    const struct clock_sample *s = &p->node->samples[0];
    const struct wait wait = wait_for(min_u64(p->login->limit_ns / 4, READINGS_GAP_MAX_NS), OTHERS_POLL_NS);

    while (p->first_views->missing > 0)
        if (!wait_again(&wait))
            return;
    uint64_t needed_ns = max_u64(p->first_views->latest_ns + STEADY_OVERLAP_MIN_NS + OTHERS_POLL_NS,
                                 s->after_ns + CLOCK_GAP_ROUND_TRIPS * (s->after_ns - s->before_ns));

    wait_pause(clocks_until_ns(min_u64(needed_ns, wait.until_ns)));
}

static void probe_node(void *userdata)
{
    struct node_probe *p = userdata;
    struct node_facts *n = p->node;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct blocking_error error = {};
    int r = open_node(p->login, n, false, &db, &error);

    set_failure(&n->failure, &error);
    n->timed_out = r == BLOCKING_TIMEOUT;
    if (r != BLOCKING_OK) {
        p->first_views->missing--;
        return;
    }
    n->reached = true;
    n->server = *blocking_facts(db);
    query_clock(db, n);
    struct component_view first = query_view(db);

    p->first_views->latest_ns = clocks_boot_ns();
    p->first_views->missing--;
    query_values(db, n, NODE_SETTINGS_SQL);
    query_long_value(db, n, "init_connect", NODE_INIT_CONNECT_SQL);
    query_values(db, n, NODE_STATUS_SQL);
    query_values(db, n, NODE_CERTIFICATE_END_SQL);
    if (blocking_dialect(db)->has_wsrep)
        query_long_value(db, n, "wsrep_provider_options", NODE_PROVIDER_OPTIONS_SQL);
    await_second_readings(p);
    if (n->sample_count == 1)
        query_clock(db, n);
    struct component_view second = query_view(db);

    n->view = merge_views(&first, &second);
    if (n->server.primary && !schema_age_is_unusable(n->server.schema_age)) {
        read_stall_facts(db, p->login->config, n);
        if (!blocking_has_failed(db)) /* else it would wait for the same lock */
            n->connections = connections_read(db, p->login->config->user, 0);
    }
    if (!n->server.primary &&
        blocking_error(db)->non_primary) /* the missing quorum is a finding of its own */
        blocking_take_error(db);
    collect_take_failure(db, &n->unknown);
    n->blocked = n->unknown.code == ER_LOCK_WAIT_TIMEOUT || n->unknown.code == ER_STATEMENT_TIMEOUT ||
                 n->unknown.code == CR_SERVER_LOST;
    if (!n->blocked)
        read_catalog(db, p->login->config->name, n);
    db = blocking_close(db); /* one connection at a time */
    n->lookup_error = find_lookup_error(n->endpoint);
    if (n->freshness.stale_ms > 0)
        return; /* the test write would only hang */
    pthread_mutex_t *lock = find_or_assign_mutex(p->mutexes, n->server.instance);

    pthread_mutex_lock(lock);
    probe_replication(p->login, n);
    pthread_mutex_unlock(lock);
}

static void probe_all(const struct collect_login *l, struct check_facts *facts, void (*probe)(void *))
{
    struct node_probe node_probe[CONFIG_ENDPOINTS_MAX];
    struct server_mutex mutexes[CONFIG_ENDPOINTS_MAX];
    struct first_views first_views = {.missing = l->config->endpoint_count};

    for (size_t i = 0; i < CONFIG_ENDPOINTS_MAX; i++)
        mutexes[i] = (struct server_mutex){.lock = PTHREAD_MUTEX_INITIALIZER};
    facts->node_count = l->config->endpoint_count;
    for (size_t i = 0; i < facts->node_count; i++) {
        facts->nodes[i].endpoint = l->config->endpoints[i];
        node_probe[i] = (struct node_probe){
            .first_views = &first_views, .mutexes = mutexes, .login = l, .node = &facts->nodes[i]};
        node_probe[i].thread_started =
            thread_start(&node_probe[i].thread, probe, &node_probe[i], THREAD_DEFAULT_STACK) == 0;
        if (!node_probe[i].thread_started)
            probe(&node_probe[i]);
    }
    for (size_t i = 0; i < facts->node_count; i++)
        if (node_probe[i].thread_started)
            thread_stop_and_join(&node_probe[i].thread, THREAD_FOREVER);
}

void collect_nodes(const struct collect_login *l, struct check_facts *facts)
{
    facts->password_short = !password_tls_is_long_enough(l->password ?: "");
    facts->connector_old = !password_tls_is_supported();
    probe_all(l, facts, probe_node);
}

void collect_catalogs(const struct collect_login *l, struct check_facts *facts)
{
    probe_all(l, facts, probe_catalog);
}
