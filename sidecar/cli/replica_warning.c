#include "cli/replica_warning.h"

#include "cli/terminal.h"
#include "database/schema/replicas.h"

static const char *const signs[] = {
    [REPLICA_UNKNOWN] = "this account cannot see whether the database has an asynchronous replica",
    [REPLICA_BINARY_LOG] = "this server has a binary log, so it may have an asynchronous replica",
    [REPLICA_ACCOUNT] = "an account has REPLICATION SLAVE, so a node may have an asynchronous replica",
    [REPLICA_CONNECTED] = "an asynchronous replica is connected to this server",
};

static int ask(struct blocking *db)
{
    uint64_t left_ns = blocking_time_left_ns(db);
    bool confirmed = terminal_confirm("Are the replicas ready?");

    blocking_set_timeout(db, left_ns);
    return confirmed ? CLI_OK
                     : output_fail(CLI_FAILED, "not confirmed. Nothing was changed\n"
                                               "      do: prepare the replicas, and repeat this command");
}

int replica_warning_give(const struct cli_options *o, struct blocking *db, bool first_installation)
{
    enum replica_sign sign = replicas_read_sign(db);
    int r = session_require_reads(db, "cannot tell whether there are replicas, so nothing was changed");

    if (r != CLI_OK || sign == REPLICA_NO_SIGN)
        return r;
    output_error("warning: %s. A replica that filters by table can stop at our schema, and then gets none of "
                 "your rows (docs/dba.md)\n"
                 "      do: run this once on each replica that has a filter. If it has stopped, START "
                 "REPLICA afterwards",
                 signs[sign]);
    replicas_print_step(stderr, blocking_facts(db)->server, "          ");
    return terminal_may_ask(o) && first_installation && sign >= REPLICA_ACCOUNT ? ask(db) : CLI_OK;
}
