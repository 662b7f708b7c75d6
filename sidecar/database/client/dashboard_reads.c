#include "database/client/dashboard_reads.h"

#include "database/client/route_stall.h"
#include "database/sql/handover_sql.h"
#include "database/sql/statement.h"
#include "util/clocks.h"
#include "util/macro.h"

#define IDLE_CLOSE_NS (10 * LEASE_NS_PER_S)
/*
 * After a read of the handovers, we pause this many times as long as it took. On a slow server, the
 * view `handovers` would otherwise keep one of the server's CPUs busy.
 */
#define PAUSE_FACTOR 4

/* CLIENT_ENDPOINT_GONE: no endpoint may be used now. */
static size_t choose_endpoint(const struct route *route)
{
    static const enum client_connection_role roles[] = {CLIENT_BACKGROUND, CLIENT_LEASE, CLIENT_SPARE};

    for (size_t i = 0; i < ARRAY_SIZE(roles) && !route_stall_any_full(route); i++) {
        const struct route_connection *c = &route->connections[roles[i]];

        if (c->worker && worker_connected(c->worker) &&
            route_stall_has_room(route, CLIENT_DASHBOARD, c->endpoint))
            return c->endpoint;
    }
    return CLIENT_ENDPOINT_GONE;
}

static void send_read(struct dashboard_reads *reads, bool handovers)
{
    const char *lease = reads->route->config->lease;
    char sql[WORKER_SQL_MAX];
    int r = !handovers ? statement_read_history(sql, sizeof sql, lease)
                       : statement_format(sql, sizeof sql, HANDOVERS_SQL, lease, "", STATEMENT_HANDOVERS_MAX);

    if (r < 0 || route_submit(reads->route, CLIENT_DASHBOARD, 0, WORKER_READ, false, sql) < 0)
        return;
    reads->sent_handovers = handovers;
    reads->sent_ns = clocks_boot_ns();
}

/* Reads the handovers first. The dashboard's first reply waits only for the history, so it then has both. */
void dashboard_reads_start(struct dashboard_reads *reads)
{
    struct route_connection *c = &reads->route->connections[CLIENT_DASHBOARD];
    size_t endpoint = choose_endpoint(reads->route);
    bool owes_history = reads->sent_handovers; /* the connection ended before the history read */
    bool handovers_due = !owes_history && clocks_boot_ns() >= reads->handovers_due_ns;

    if (endpoint != c->endpoint)
        route_close(reads->route, c);
    if (endpoint == CLIENT_ENDPOINT_GONE)
        return;
    c->endpoint = endpoint;
    send_read(reads, handovers_due);
}

void dashboard_reads_on_result(struct dashboard_reads *reads, struct worker_result *result)
{
    struct client_answer answer = {.kind = CLIENT_OTHER,
                                   .statement = reads->sent_handovers ? reads->handovers : reads->history,
                                   .table = &result->table};
    uint64_t now_ns = clocks_boot_ns();

    route_fill_answer(reads->route, reads->route->connections[CLIENT_DASHBOARD].endpoint, result, &answer);
    if (reads->sent_handovers)
        reads->handovers_due_ns = now_ns + PAUSE_FACTOR * (now_ns - reads->sent_ns);
    if (!result->connected)
        route_close_role(reads->route, CLIENT_DASHBOARD);
    else if (reads->sent_handovers)
        send_read(reads, false);
    reads->callback(&answer, reads->userdata);
}

/*
 * Closes the connection if it is idle, or if a server has no free connections. A hanging read needs no
 * timeout here: it ends by the connector's timeout, or when dashboard_reads_start() moves to another node.
 */
void dashboard_reads_tick(struct dashboard_reads *reads)
{
    struct route *route = reads->route;
    bool is_idle = route_connected(route, CLIENT_DASHBOARD) &&
                   route->now_ns - route->connections[CLIENT_DASHBOARD].since_ns >= IDLE_CLOSE_NS;

    if (is_idle || route_stall_any_full(route))
        route_close_role(route, CLIENT_DASHBOARD);
}
