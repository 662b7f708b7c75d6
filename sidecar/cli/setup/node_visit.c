#include "cli/setup/node_visit.h"

#include <string.h>

#include "cli/setup/admin.h"
#include "cli/setup/setup.h"
#include "cli/sidecar_login.h"
#include "database/sql/node_sql.h"
#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define LIMIT_NS  (3 * LEASE_NS_PER_S) /* for each login, with its reads */
#define NODES_MAX 256

/* The position of @db's node among the cluster's members. NODES_MAX: it has none. */
static uint64_t read_index(struct blocking *db)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, NODE_INDEX_SQL);
    uint64_t index;

    return table_u64(t, 0, 1, &index) ? min_u64(index, NODES_MAX) : NODES_MAX;
}

/* A refused login can count towards max_password_errors, so we try only the account's own password. */
static bool sidecars_can_log_in(const struct config *c, struct blocking *admin)
{
    struct setup_logins logins = setup_compare_logins(admin, c->user, c->password_file);

    return logins.same_password > 0 && logins.other_password == 0;
}

static void describe_unseen(struct blocking *admin, const bool seen[NODES_MAX], struct node_visit *visit)
{
    _cleanup_(table_freep) struct table *size = blocking_query_or_null(admin, NODE_CLUSTER_SIZE_SQL);
    _cleanup_(table_freep) struct table *list = blocking_query_or_null(admin, NODE_ADDRESSES_SQL);
    char text[TABLE_CELL_MAX], *rest = text;

    table_u64(size, 0, 1, &visit->nodes);
    utf8_copy(text, sizeof text, table_text(list, 0, 1));
    for (size_t i = 0; i < min_u64(visit->nodes, NODES_MAX); i++) {
        char *address = strsep(&rest, ","), *port = address ? strrchr(address, ':') : NULL;

        if (seen[i])
            continue;
        visit->unseen++;
        if (port && strcmp(port, ":0") == 0) /* wsrep_node_incoming_address = AUTO */
            *port = '\0';
        if (address && address[0] && strcmp(address, "AUTO") != 0)
            strbuf_append_item(visit->addresses, sizeof visit->addresses, address);
    }
}

struct visitor {
    const struct session *admin;
    const char *cluster;
    bool as_sidecar;
    node_visit_fn *read;
    void *context;
    bool seen[NODES_MAX + 1];
};

/* False: no member of the cluster was seen there. */
static bool visit_endpoint(struct visitor *v, const char *endpoint)
{
    struct blocking_error error = {};
    _cleanup_(blocking_closep) struct blocking *db =
        v->as_sidecar ? sidecar_login_try(v->admin->config, endpoint, LIMIT_NS, &error) : NULL;

    db = db ?: admin_try_endpoint(v->admin, endpoint, LIMIT_NS, &error);
    bool is_member =
        db && blocking_facts(db)->primary && strcmp(blocking_facts(db)->cluster, v->cluster) == 0;
    uint64_t index = is_member ? read_index(db) : NODES_MAX;

    if (index < NODES_MAX && !v->seen[index])
        v->read(db, v->context);
    if (db && !blocking_has_failed(db)) {
        v->seen[index] = true;
        return index < NODES_MAX;
    }
    if (db)
        error = blocking_take_error(db);
    if (error.text[0])
        fprintf(node_visit_notes(v->admin->options), "Note: could not look at %s: %s\n", endpoint,
                error.text);
    return false;
}

struct node_visit node_visit_all(struct session *s, node_visit_fn *read, void *context)
{
    const struct config *c = s->config;
    struct blocking *admin = s->db;
    struct visitor v = {
        .admin = s, .cluster = blocking_facts(admin)->cluster, .read = read, .context = context};
    struct node_visit visit = {.nodes = 1, .is_complete = true};

    read(admin, context);
    if (!blocking_facts(admin)->galera)
        return visit;
    v.seen[read_index(admin)] = true;
    v.as_sidecar = sidecars_can_log_in(c, admin);
    uint64_t left_ns = blocking_time_left_ns(admin);

    for (size_t i = 0; i < c->endpoint_count; i++)
        if (strcmp(c->endpoints[i], blocking_endpoint(admin)) != 0)
            visit.is_complete &= visit_endpoint(&v, c->endpoints[i]);
    blocking_set_timeout(admin, left_ns);
    describe_unseen(admin, v.seen, &visit);
    visit.is_complete &= visit.unseen == 0;
    return visit;
}
