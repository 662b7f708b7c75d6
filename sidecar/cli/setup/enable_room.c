#include "cli/setup/enable_room.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/setup/node_visit.h"
#include "database/blocking/connections.h"
#include "database/sql/verb_sql.h"
#include "util/cleanup.h"

struct fullest_node {
    const char *user;
    struct connections connections; /* of the node that needs the highest limit; zeros: all have room */
    char endpoint[ENDPOINT_TEXT_MAX + 1];
};

static void read_node(struct blocking *db, void *context)
{
    struct fullest_node *fullest = context;
    struct connections c = connections_read(db, fullest->user, 1);

    if (!connections_exceed_half(c) || c.needed <= fullest->connections.needed)
        return;
    fullest->connections = c;
    snprintf(fullest->endpoint, sizeof fullest->endpoint, "%s", blocking_endpoint(db));
}

int enable_room_verify(struct session *admin)
{
    const struct config *c = admin->config;
    _cleanup_(table_freep) struct table *used =
        blocking_query_or_null(admin->db, LEASE_IS_USED_SQL, c->name, c->name);
    struct fullest_node fullest = {.user = c->user};
    char remedy[128];

    if (!used) /* the first lease: its few connections are not worth a login on each node */
        read_node(admin->db, &fullest);
    else if (!table_equals(used, 0, 0, "1"))
        node_visit_all(admin, read_node, &fullest);
    int r = session_require_reads(admin, "cannot count the sidecars' connections, so nothing was changed");

    if (r != CLI_OK || !connections_exceed_half(fullest.connections))
        return r;
    return output_fail(CLI_FAILED,
                       "with the lease %s, the sidecars of all leases need %" PRIu64
                       " connections at %s. That "
                       "is over half of its max_connections (%" PRIu64 "), so applications could be refused. "
                       "Nothing was changed\n"
                       "on each node that has less: %s",
                       c->name, fullest.connections.needed, fullest.endpoint, fullest.connections.max,
                       connections_format_remedy(fullest.connections, remedy, sizeof remedy));
}
