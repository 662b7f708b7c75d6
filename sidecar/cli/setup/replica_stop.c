#include "cli/setup/replica_stop.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/setup/node_visit.h"
#include "cli/terminal.h"
#include "database/schema/replicas.h"

struct signs {
    char text[ENDPOINT_TEXT_MAX + REPLICAS_ACCOUNT_SIZE]; /* the first one; "": none */
    bool has_binary_log;
};

static void read_node(struct blocking *db, void *context)
{
    struct signs *signs = context;
    struct replica_source source = replicas_read_source(db);

    signs->has_binary_log |= source.has_binary_log;
    if (source.has_replica && !signs->text[0])
        snprintf(signs->text, sizeof signs->text, "an asynchronous replica has connected to %s",
                 blocking_endpoint(db));
}

static void print_unseen(FILE *file, const struct node_visit *visit, bool accounts_unseen)
{
    if (visit->unseen == 0 && !accounts_unseen)
        return;
    fputs("Note: found no sign of an asynchronous replica, but could not look at ", file);
    if (accounts_unseen)
        fputs(visit->unseen > 0 ? "the accounts, or at " : "the accounts", file);
    if (visit->unseen > 0)
        fprintf(file, "%" PRIu64 " of the %" PRIu64 " nodes", visit->unseen, visit->nodes);
    if (visit->addresses[0])
        fprintf(file, " (%s)", visit->addresses);
    fputs(". A replica that filters by table needs one step (docs/dba.md).\n", file);
}

/* The answer uses up none of @db's time limit. */
static bool is_confirmed(struct blocking *db)
{
    uint64_t left_ns = blocking_time_left_ns(db);
    bool confirmed = terminal_confirm("Are the replicas ready?");

    blocking_set_timeout(db, left_ns);
    return confirmed;
}

static int stop(const struct cli_options *o, struct blocking *db, const char *sign)
{
    struct cli_options real_run = *o;

    output_error("%s. A replica that filters by table stops at our routines, and then gets none of your "
                 "rows (docs/dba.md)\n"
                 "run this once on each replica that has a filter",
                 sign);
    replicas_print_step(stderr, blocking_facts(db)->server, PROBLEM_INDENT);
    real_run.dry_run = false; /* a dry run fails only where the real one could not ask */
    if (terminal_may_ask(&real_run) && (o->dry_run || is_confirmed(db)))
        return CLI_OK;
    return output_fail(CLI_FAILED, "it is not confirmed that the replicas are ready. Nothing was changed\n"
                                   "once they are, or if none has a filter, repeat this with "
                                   "--replicas-ready");
}

int replica_stop_at_sign(struct session *admin)
{
    const struct cli_options *o = admin->options;
    char account[REPLICAS_ACCOUNT_SIZE] = "";
    struct signs signs = {};

    if (o->replicas_ready)
        return CLI_OK;
    struct node_visit visit = node_visit_all(admin, read_node, &signs);
    bool may_have_log = signs.has_binary_log || !visit.is_complete;
    bool accounts_unseen = may_have_log && !replicas_find_account(admin->db, account);
    int r = session_require_reads(admin, "cannot tell whether there are replicas, so nothing was changed");

    if (r != CLI_OK)
        return r;
    if (account[0] && !signs.text[0])
        snprintf(signs.text, sizeof signs.text,
                 "%s has REPLICATION SLAVE, so a node may have an asynchronous replica", account);
    if (signs.text[0])
        return stop(o, admin->db, signs.text);
    print_unseen(node_visit_notes(o), &visit, accounts_unseen);
    return CLI_OK;
}
