/* Reads the contents of the database: lease, members, tables, rights. */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/check/collect.h"
#include "cli/inspect/lease_facts.h"
#include "controller/hook/hook.h"
#include "database/blocking/blocking.h"
#include "database/blocking/cluster.h"
#include "database/blocking/report_read.h"
#include "database/link/answer.h"
#include "database/sql/drill.h"
#include "database/sql/pulse.h"
#include "database/sql/verb_sql.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/heap.h"
#include "util/macro.h"

#define CONNECT_TIMEOUT_NS LEASE_NS_PER_S

/*
 * Prefers a healthy node, then a stale or faulty one. A node whose reads hang, as in DDL on our tables, comes
 * last: it shows nothing, while the others at least show the stall.
 */
static const struct node_facts *choose_node(const struct check_facts *facts)
{
    const struct node_facts *impaired = NULL, *blocked = NULL;

    FACTS_FOREACH_NODE (n, facts) {
        if (!facts_node_usable(facts, n))
            continue;
        if (n->blocked)
            blocked = blocked ?: n;
        else if (n->freshness.stale_ms > 0 || n->catalog.schema_failure.text[0])
            impaired = impaired ?: n;
        else
            return n;
    }
    return impaired ?: blocked;
}

static bool shows_schema(const struct catalog_facts *c)
{
    return c->read && !c->schema_failure.text[0] && !c->schema.lacks_list;
}

static const struct schema_inventory *choose_schema(const struct check_facts *facts,
                                                    const struct node_facts *chosen)
{
    if (shows_schema(&chosen->catalog))
        return &chosen->catalog.schema;
    FACTS_FOREACH_NODE (n, facts)
        if (facts_node_usable(facts, n) && shows_schema(&n->catalog))
            return &n->catalog.schema;
    return NULL;
}

/* Call this after the reads of @part. */
static void finish_part(struct blocking *db, struct database_facts *d, enum facts_part part)
{
    collect_take_failure(db, &d->unknown[part]);
}

static void query_tables(struct blocking *db, struct database_facts *d)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, TABLES_SQL);

    if (!t)
        return;
    d->tables_read = true;
    for (size_t i = 0; i < t->rows; i++)
        *HEAP_ADD(d->tables, d->table_count) =
            (struct table_facts){heap_printable(table_text(t, i, 0)), heap_printable(table_text(t, i, 1)),
                                 strcmp(table_text(t, i, 2), "1") == 0};
}

static bool pulse_readable(struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, PULSE_SQL, lease);

    return t && table_cell(t, 0, 0);
}

/* What is the same for each lease. */
static void query_setup(struct blocking *db, struct database_facts *d)
{
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    selftest_record_read(db, &d->selftest);
    finish_part(db, d, FACTS_PART_SELFTEST);
    query_tables(db, d);
    finish_part(db, d, FACTS_PART_SCHEMA);
    cluster_read_accepted(db, accepted);
    d->cluster_recorded = accepted[0] != '\0';
    finish_part(db, d, FACTS_PART_CLUSTER);
}

static void copy_setup(struct database_facts *d, const struct database_facts *from)
{
    d->selftest = from->selftest;
    d->tables_read = from->tables_read;
    d->cluster_recorded = from->cluster_recorded;
    HEAP_FOREACH (t, from->tables, from->table_count)
        *HEAP_ADD(d->tables, d->table_count) =
            (struct table_facts){heap_printable(t->name), heap_printable(t->engine), t->primary_key};
    for (enum facts_part part = FACTS_PART_CONNECTION; part <= FACTS_PART_CLUSTER; part++)
        d->unknown[part] = from->unknown[part];
}

/* The watch has a time limit of its own, because it needs more than all the queries together. */
static void watch_members(struct blocking *db, const struct collect_login *l, struct database_facts *d)
{
    const struct config *c = l->config;
    uint64_t left_ns = blocking_time_left_ns(db);

    blocking_set_timeout(db, left_ns + l->watch_ns);
    d->freshness =
        freshness_read_watched(db, c->name, &d->row, c->timing.ttl_ns / LEASE_NS_PER_MS, l->watch_ns);
    blocking_set_timeout(db, left_ns);
}

/*
 * Lists the members that have passed no forced stop. This host's pass counts only for its current hooks. We
 * do not know the hooks of other members, so any pass counts for them.
 */
static void query_fences(struct blocking *db, const struct config *c, struct database_facts *d)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (!config_has_own_fence(c) && !config_has_own_check(c))
        return;
    t = blocking_query_or_null(db, DRILL_UNPROVEN_FENCES_SQL, c->name, c->member, config_fence_digest(c));
    for (size_t i = 0; t && i < t->rows; i++)
        heap_append_item(&d->unproven_fences, table_text(t, i, 0));
}

static void query_lease(struct blocking *db, const struct collect_login *l, struct database_facts *d)
{
    const char *lease = l->config->name;
    struct member_rows members = {};
    int r = blocking_read_lease(db, false, lease, &d->row, &d->lease_found);
    const struct blocking_error error = *blocking_error(db);

    if (r == BLOCKING_MALFORMED || answer_permanent(error.error) || error.error == ER_NO_SUCH_USER ||
        answer_closed_by_load(error.error)) {
        problem_set(&d->lease_failure, "%s", error.text);
        d->lease_failure.code = error.error ?: WORKER_ERROR_MALFORMED;
    }
    finish_part(db, d, FACTS_PART_LEASE);
    d->lease_found = d->lease_found && r == BLOCKING_OK;
    if (!d->lease_found)
        return;
    watch_members(db, l, d);
    blocking_require_objects(db, true);
    blocking_read_members(db, false, lease, &members);
    d->members = members.list;
    d->member_count = members.count;
    query_fences(db, l->config, d);
    blocking_require_objects(db, false);
    finish_part(db, d, FACTS_PART_MEMBERS);
    lease_facts_read(db, l->config, &d->row, &d->summary, &d->files);
    finish_part(db, d, FACTS_PART_SUMMARY);
}

/* NULL: no endpoint is usable. */
static struct blocking *connect_to(const struct node_facts *n, const struct collect_login *l, bool bulk,
                                   struct problem *ret_failure)
{
    struct blocking *db = NULL;
    struct blocking_config k;
    struct blocking_error error = {};

    if (!n)
        return NULL;
    config_get_connection(l->config, n->endpoint, &k);
    k.password = l->password;
    k.limit_ns = l->limit_ns;
    k.require_lease_support = false;
    k.bulk = bulk;
    k.lease = k.run_dir = NULL; /* it has just logged in there, and only reads */
    int r = blocking_open(&k, &db, &error);

    if (r != BLOCKING_OK)
        facts_set_read_failure(ret_failure, error.error, ANSWER_STAGE_CONNECT,
                               r < 0 ? strerror(-r) : error.text);
    return db;
}

/* The lease's own facts about the usable node at @endpoint; NULL: it has none. */
static const struct node_facts *find_node(const struct check_facts *facts, const char *endpoint)
{
    FACTS_FOREACH_NODE (n, facts)
        if (strcmp(n->endpoint, endpoint) == 0 && facts_node_usable(facts, n))
            return n;
    return NULL;
}

/* @db NULL: there is no connection. */
static void query_database(struct blocking *db, const struct collect_login *l, struct check_facts *facts)
{
    struct unreadable_list *outer = unreadable_keep_notes(&facts->unreadable);
    struct database_facts *d = &facts->database;

    if (db) {
        d->connected = true;
        d->schema = choose_schema(facts, find_node(facts, d->endpoint));
        d->server = *blocking_facts(db);
        d->pulse_readable = pulse_readable(db, l->config->name);
        finish_part(db, d, FACTS_PART_PULSE);
        query_lease(db, l, d);
    }
    collect_sync(db, facts);
    unreadable_keep_notes(outer);
}

/* Reads the first lease, and each later one that can use its connection. Those get their endpoint. */
static void collect_batch(const struct collect_login logins[], struct check_facts facts[], size_t count)
{
    const struct node_facts *n = choose_node(facts);
    _cleanup_(freep) size_t *batch = NULL;
    size_t size = 0;
    bool bulk = false;

    for (size_t i = 0; i < count; i++)
        if (i == 0 || (n && !facts[i].database.endpoint && find_node(&facts[i], n->endpoint) &&
                       config_logs_in_alike(logins[0].config, logins[i].config))) {
            *HEAP_ADD(batch, size) = i;
            facts[i].database.endpoint = n ? n->endpoint : NULL;
            bulk = bulk || logins[i].config->sync.count > 0;
        }
    _cleanup_(blocking_closep) struct blocking *db =
        connect_to(n, logins, bulk, &facts->database.unknown[FACTS_PART_CONNECTION]);

    if (db)
        query_setup(db, &facts->database);
    for (size_t i = 0; db && i < size; i++) {
        struct unreadable_list *outer = unreadable_keep_notes(&facts[batch[i]].unreadable);

        config_follow(logins[batch[i]].config, db);
        unreadable_keep_notes(outer);
    }
    for (size_t i = 0; i < size; i++) {
        if (size > 1)
            advice_set_config(logins[batch[i]].config->file);
        if (i > 0)
            copy_setup(&facts[batch[i]].database, &facts->database);
        if (i > 0 && db)
            blocking_set_timeout(db, logins[batch[i]].limit_ns);
        query_database(db, &logins[batch[i]], &facts[batch[i]]);
    }
}

void collect_database(const struct collect_login logins[], struct check_facts facts[], size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!facts[i].database.endpoint) {
            if (count > 1)
                advice_set_config(logins[i].config->file);
            collect_batch(logins + i, facts + i, count - i);
        }
}

/* ---------------------------------------------------------------- the members' HTTP ports */

/* The HTTP ports of the other members, as seen from this host: all at once, within one limit. */

/* Returns a connecting socket, or -1 with errno. Numeric addresses only: a name lookup has no time limit. */
static int start_connect(const struct rows_member *m)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char port[8];

    snprintf(port, sizeof port, "%u", m->http_port);
    if (getaddrinfo(m->address, port, &hints, &found) != 0) {
        errno = EAGAIN; /* a host name: skipped */
        return -1;
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) < 0 && errno != EINPROGRESS) {
        close(fd);
        fd = -1;
        errno = ECONNREFUSED;
    }
    freeaddrinfo(found);
    return fd;
}

static bool is_connected(int fd)
{
    int error = 0;
    socklen_t size = sizeof error;

    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
}

/* Waits until every port has answered, or until the time limit. */
static void wait_for_connects(struct pollfd *fds, bool *unreachable, size_t count)
{
    uint64_t end = clocks_boot_ns() + CONNECT_TIMEOUT_NS;

    for (;;) {
        uint64_t now = clocks_boot_ns();
        size_t pending = 0;

        for (size_t i = 0; i < count; i++) {
            pending += fds[i].fd >= 0;
            if (fds[i].fd >= 0 && fds[i].revents) {
                unreachable[i] = !is_connected(fds[i].fd);
                close(fds[i].fd);
                fds[i].fd = -1;
                pending--;
            }
        }
        if (pending == 0 || now >= end)
            break;
        poll(fds, count, (int)((end - now) / LEASE_NS_PER_MS) + 1);
    }
    for (size_t i = 0; i < count; i++)
        if (fds[i].fd >= 0)
            close(fds[i].fd);
}

void collect_http(struct check_facts *facts)
{
    struct database_facts *d = &facts->database;
    const char *listen = facts->config->http_listen;

    /* If this member listens only on loopback, assume that the others do too. */
    if (listen[0] == '\0' || starts_with(listen, "127.") || starts_with(listen, "[::1]"))
        return;
    struct pollfd *fds = calloc(d->member_count + 1, sizeof *fds);

    d->http_unreachable = calloc(d->member_count + 1, sizeof *d->http_unreachable);
    for (size_t i = 0; fds && d->http_unreachable && i < d->member_count; i++) {
        const struct rows_member *m = &d->members[i];
        bool other = strcmp(m->member.name, facts->config->member) != 0;

        fds[i] = (struct pollfd){.fd = -1, .events = POLLOUT};
        if (!other || m->http_port == 0 || m->address[0] == '\0' ||
            rows_member_silent(m, facts_ttl_ms(facts), &d->row))
            continue;
        fds[i].fd = start_connect(m);
        d->http_unreachable[i] = fds[i].fd >= 0 || errno != EAGAIN; /* until it answers */
    }
    if (fds && d->http_unreachable)
        wait_for_connects(fds, d->http_unreachable, d->member_count);
    free(fds);
}
