#include "database/blocking/connections.h"

#include <inttypes.h>

#include "database/sql/node_sql.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define PER_LEASE  2 /* on each node: one for pulses, and one for synced files or a rehearsal */
#define PER_MEMBER 3 /* two on its first endpoint, and a spare one on its second */

/* Without PROCESS, an account sees only its own connections. */
#define SERVER_SQL                                                                                           \
    "SELECT @@GLOBAL.max_connections, COUNT(*) FROM information_schema.processlist WHERE HEX(user) = "       \
    "HEX('%s')"

/* The members with a heartbeat in the last two ttls. A wrong wall clock can only spoil the estimate. */
#define MEMBERS_SQL                                                                                          \
    "SELECT COUNT(DISTINCT m.lease), COUNT(*) FROM galera_lease.member m JOIN galera_lease.lease l "         \
    "ON l.name = m.lease WHERE m.role <> 'ended' AND m.seen_at > UTC_TIMESTAMP(3) - INTERVAL l.ttl_ms DIV "  \
    "500 SECOND"

/*
 * Hosts join a lease one by one, and no join is refused. So each lease counts with a member for each node,
 * even while it has fewer.
 */
static uint64_t estimate(uint64_t leases, uint64_t members, uint64_t nodes)
{
    return PER_LEASE * leases + PER_MEMBER * max_u64(leases, (members + nodes - 1) / nodes);
}

struct connections connections_read(struct blocking *db, const char *user, unsigned new_leases)
{
    _cleanup_(table_freep) struct table *server =
        blocking_query_or_null(db, SERVER_SQL, rows_name_ok(user) ? user : "");
    _cleanup_(table_freep) struct table *size = blocking_query_or_null(db, NODE_CLUSTER_SIZE_SQL);
    _cleanup_(table_freep) struct table *listed = blocking_query_or_null(db, MEMBERS_SQL);
    uint64_t open = 0, nodes = 0, leases = 0, members = 0;
    struct connections c = {};

    table_u64(server, 0, 0, &c.max);
    table_u64(server, 0, 1, &open);
    table_u64(size, 0, 1, &nodes);
    table_u64(listed, 0, 0, &leases);
    table_u64(listed, 0, 1, &members);
    c.needed = max_u64(open, estimate(leases, members, max_u64(nodes, 1))) + estimate(new_leases, 0, 1);
    return c;
}

const char *connections_format_remedy(struct connections c, char *buf, size_t size)
{
    return format_text(buf, size,
                       "SET GLOBAL max_connections = %" PRIu64 ", and in the server's configuration",
                       c.max + 2 * c.needed);
}
