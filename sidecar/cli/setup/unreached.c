#include "cli/setup/unreached.h"

#include <inttypes.h>
#include <string.h>

#include "cli/setup/setup.h"
#include "database/sql/node_sql.h"
#include "util/address.h"
#include "util/cleanup.h"
#include "util/macro.h"
#include "util/utf8.h"

#define READ_LIMIT_NS (5 * LEASE_NS_PER_S)
#define AND_RESTART   " in that node's configuration, and restart it"
#define CHANGE_BIND   "change bind_address" AND_RESTART

/* Is it a single address that other hosts cannot reach? */
static bool is_loopback(const char *address)
{
    struct endpoint e;

    return strcmp(address, "::1") == 0 ||
           (endpoint_parse(address, &e) == ENDPOINT_OK && !endpoint_is_remote(&e));
}

/* A name or a list may include @host, so only a single number counts. */
static bool binds_other_address(const char *bind_address, const char *host)
{
    static const uint8_t any[16];
    struct address bound, wanted;

    return address_parse(bind_address, &bound) && address_parse(host, &wanted) &&
           memcmp(bound.bytes, any, address_bits(&bound) / 8) != 0 && !address_equal(&bound, &wanted);
}

static bool describe_closed(const struct listening *s, struct problem *ret)
{
    if (s->skips_networking)
        return problem_set(ret, "has skip_networking\nremove skip_networking" AND_RESTART);
    return is_loopback(s->bind_address) &&
           problem_set(ret, "listens only on %s\n" CHANGE_BIND, s->bind_address);
}

bool unreached_explain_by(const struct listening *s, const char *endpoint, bool is_same_host,
                          const struct blocking_error *error, struct problem *ret)
{
    const char *whose = is_same_host ? "Its server" : "It may be set up like the node that answers, which";
    struct problem closed;
    struct endpoint e;

    if (endpoint_parse(endpoint, &e) != ENDPOINT_OK || e.socket[0])
        return false;
    if (e.port == s->galera_port && e.port != s->port)
        return problem_set(ret,
                           "no login has worked at that port. %s uses port %u for Galera's replication\n"
                           "use the port for clients. If wsrep_node_incoming_address has the port %u, "
                           "correct that" AND_RESTART,
                           whose, e.port, e.port);
    if (!answer_connection_lost(error->error))
        return false;
    if (describe_closed(s, &closed) && endpoint_is_remote(&e))
        return problem_set(ret, "%s. %s %s\n%s", error->text, whose, closed.text, closed.remedy);
    if (is_same_host && binds_other_address(s->bind_address, e.host))
        return problem_set(ret, "%s. %s listens only on %s\n" CHANGE_BIND, error->text, whose,
                           s->bind_address);
    return s->port != 0 && e.port != s->port &&
           problem_set(ret,
                       "%s. %s takes clients on port %" PRIu64 "\nuse the port for clients. If "
                       "wsrep_node_incoming_address has another one, correct that" AND_RESTART,
                       error->text, whose, s->port);
}

/* A failed read explains nothing. */
static struct listening read_listening(struct session *s)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct listening server = {};

    blocking_set_timeout(s->db, max_u64(blocking_time_left_ns(s->db), READ_LIMIT_NS));
    if (session_query(s, "warning: cannot read where the server listens", &t, NODE_LISTENING_SQL) != CLI_OK)
        return server;
    utf8_copy(server.bind_address, sizeof server.bind_address, table_text(t, 0, 0));
    server.skips_networking = table_equals(t, 0, 1, "1");
    table_u64(t, 0, 2, &server.port);
    table_u64(t, 0, 3, &server.galera_port);
    return server;
}

bool unreached_is_closed(struct session *s, struct problem *ret)
{
    const struct listening server = read_listening(s);

    return describe_closed(&server, ret);
}

bool unreached_explain(struct session *s, const char *endpoint, const struct blocking_error *error,
                       struct problem *ret)
{
    const struct listening server = read_listening(s);
    bool is_same_host = blocking_facts(s->db)->on_this_host && setup_is_on_this_host(endpoint);

    return unreached_explain_by(&server, endpoint, is_same_host, error, ret);
}
