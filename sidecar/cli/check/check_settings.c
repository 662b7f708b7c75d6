/* Checks the settings and the clock of each node. */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/check/check.h"
#include "cli/check/provider.h"
#include "database/client/client.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/parse.h"

#define IDLE_MARGIN_S 3 /* a ping waits for the next tick */
#define GUARD_FAILS   "an application's guard() fails on this node, unless its session changes that"

static const struct {
    const char *name, *wanted; /* a name with a dot is a provider option */
    enum finding_level level;
    const char *effect, *remedy; /* remedy NULL: set the provider option at run time */
} wanted_settings[] = {
    {"pc.ignore_sb", "false", FINDING_FAIL,
     "both halves of a split cluster keep running, and each has a leader", NULL},
    {"pc.ignore_quorum", "false", FINDING_FAIL,
     "a node that is cut off keeps running, and both sides have a leader", NULL},
    {"repl.commit_order", "3", FINDING_FAIL, "commits may be seen out of order",
     "set repl.commit_order=3 in wsrep_provider_options, on every node"},
    {"innodb_flush_log_at_trx_commit", "1", FINDING_WARN,
     "commits that were acknowledged can be lost when all nodes go down at once; epochs could go back",
     "SET GLOBAL innodb_flush_log_at_trx_commit = 1, and in the server's configuration"},
    {"binlog_format", "ROW", FINDING_WARN, "Galera replicates rows only",
     "SET GLOBAL binlog_format = ROW, and in the "
     "server's configuration"},
    {"wsrep_desync", "OFF", FINDING_WARN, "the node may lag without slowing the others down",
     "SET GLOBAL wsrep_desync = OFF, once the maintenance is over"},
};

/* Where the provider is a plugin (MariaDB 11.8), each option has a variable of its own, and the old way is
 * refused. */
static char *format_provider_remedy(const struct node_facts *n, const char *name, const char *value)
{
    int group_length = (int)strcspn(name, ".");
    char *remedy = facts_node_value(n, "wsrep_provider_pc_weight")[0]
                       ? heap_format("SET GLOBAL wsrep_provider_%.*s_%s = %s", group_length, name,
                                     name + group_length + 1, value)
                       : heap_format("SET GLOBAL wsrep_provider_options = '%s=%s'", name, value);

    heap_append(&remedy, " on every node, and %s=%s in wsrep_provider_options in the server's configuration",
                name, value);
    return remedy;
}

static void check_setting(const struct node_facts *n, size_t i, struct findings *f)
{
    char value[96] = "";

    if (strchr(wanted_settings[i].name, '.'))
        provider_get_value(facts_provider_options(n), wanted_settings[i].name, value, sizeof value);
    else
        snprintf(value, sizeof value, "%s", facts_node_value(n, wanted_settings[i].name));
    if (value[0] == '\0')
        findings_add(f, FINDING_SKIP, "setting", n->endpoint, NULL, "%s could not be read",
                     wanted_settings[i].name);
    else if (!provider_value_equals(value, wanted_settings[i].wanted)) {
        _cleanup_(freep) char *remedy =
            wanted_settings[i].remedy
                ? NULL
                : format_provider_remedy(n, wanted_settings[i].name, wanted_settings[i].wanted);

        findings_add(f, wanted_settings[i].level, "setting", n->endpoint, wanted_settings[i].remedy ?: remedy,
                     "%s is %s, not %s: %s", wanted_settings[i].name, value, wanted_settings[i].wanted,
                     wanted_settings[i].effect);
    }
}

/* The server must not close a connection between two uses. */
static void check_wait_timeout(const struct check_facts *facts, const struct node_facts *n,
                               struct findings *f)
{
    const struct lease_timing *t = &facts->config->timing;
    uint64_t idle_ns = max_u64(CLIENT_PING_INTERVAL_NS, max_u64(lease_timing_heartbeat_ns(t), t->poll_ns));
    uint64_t seconds, wanted = idle_ns / LEASE_NS_PER_S + IDLE_MARGIN_S;

    if (parse_u64(facts_node_value(n, "wait_timeout"), &seconds) == 0 && seconds < wanted)
        findings_add(f, FINDING_WARN, "setting", n->endpoint,
                     "SET GLOBAL wait_timeout = 28800, and in the server's configuration",
                     "wait_timeout is %" PRIu64 " s: below %" PRIu64 " s the server can close a sidecar's "
                     "connection between two uses",
                     seconds, wanted);
}

/* We are a guest: the applications must keep room for their own connections. */
void check_connections(const struct check_facts *facts, struct findings *f)
{
    char remedy[FINDING_TEXT_SIZE];

    FACTS_FOREACH_NODE (n, facts)
        if (connections_exceed_half(n->connections))
            findings_add(f, FINDING_WARN, "setting", n->endpoint,
                         connections_format_remedy(n->connections, remedy, sizeof remedy),
                         "the sidecars of all leases need %" PRIu64 " connections, over half of its "
                         "max_connections (%" PRIu64 "): applications may be refused",
                         n->connections.needed, n->connections.max);
}

/* R36.6: the rehearsals share one refusal less than the server allows. */
static void check_password_errors(const struct check_facts *facts, const struct node_facts *n,
                                  struct findings *f)
{
    uint32_t max = n->server.max_password_errors;
    size_t members = facts->database.member_count;

    if (max != 0 && max <= members)
        findings_add(f, FINDING_WARN_EXIT_0, "setting", n->endpoint,
                     FORMAT(128, "SET GLOBAL max_password_errors = %zu, and in the server's configuration",
                            2 * members + 1),
                     "max_password_errors is %" PRIu32 ", so %zu member(s) cannot rehearse a takeover: "
                     "a changed password would block the account. A broken login shows only at a failover",
                     max, members);
}

/* ---- what an application's guard() needs ---- */

/*
 * The conditions of guard_row in sql/30_fencing.sql, and the right to write. Our own sessions set these, so
 * only applications fail. tests/system/test_check_nodes.py keeps this list in step.
 */
static const struct guard_setting {
    const char *name, *wanted;
    bool pxc_only;
} guard_settings[] = {
    {"foreign_key_checks", "ON", false},
    {"wsrep_on", "ON", false},
    {"wsrep_trx_fragment_size", "0", false},
    {"sql_log_bin", "ON", true}, /* it has no global value */
    {"transaction_read_only", "OFF", false},
    {"tx_read_only", "OFF", false}, /* its name before MariaDB 11.1 */
};

/* Finds the last "@name = value" in init_connect. It does not follow a CALL. */
static bool find_assignment(const char *sql, const char *name, char ret_value[static 32])
{
    bool found = false;

    for (const char *at = sql; (at = strcasestr(at, name)); at += strlen(name)) {
        bool in_word = at > sql && (isalnum((unsigned char)at[-1]) || at[-1] == '_');

        found |= !in_word && sscanf(at + strlen(name), " %*[:=] %31[A-Za-z0-9]", ret_value) == 1;
    }
    return found && strcasecmp(ret_value, "DEFAULT") != 0;
}

static void check_guard_setting(const struct node_facts *n, const struct guard_setting *s, struct findings *f)
{
    const char *global = facts_node_value(n, s->name);
    char value[32];

    if (s->pxc_only && n->server.server != SERVER_PXC)
        return;
    if (find_assignment(facts_node_value(n, "init_connect"), s->name, value) &&
        !provider_value_equals(value, s->wanted))
        findings_add(f, FINDING_WARN, "setting", n->endpoint,
                     "remove that from init_connect, also in the server's configuration",
                     "init_connect sets %s to %s: " GUARD_FAILS, s->name, value);
    if (!global[0] || provider_value_equals(global, s->wanted))
        return;
    if (strcmp(s->name, "wsrep_on") == 0 && !n->server.galera && !n->server.wsrep_off)
        findings_add(f, FINDING_NOTE, "setting", n->endpoint,
                     "if you need guard(), run this server with Galera",
                     "wsrep_on is OFF: an application's guard() fails on MariaDB without Galera");
    else
        findings_add(f, FINDING_WARN, "setting", n->endpoint,
                     FORMAT(128, "SET GLOBAL %s = %s, and in the server's configuration", s->name, s->wanted),
                     "%s is %s, not %s: " GUARD_FAILS, s->name, global, s->wanted);
}

void check_settings(const struct check_facts *facts, struct findings *f)
{
    size_t before = f->count, checked = 0;

    for (size_t n = 0; n < facts->node_count; n++) {
        if (!facts->nodes[n].reached)
            continue;
        for (size_t i = 0; facts->nodes[n].server.galera && i < ARRAY_SIZE(wanted_settings); i++)
            check_setting(&facts->nodes[n], i, f);
        for (size_t i = 0; i < ARRAY_SIZE(guard_settings); i++)
            check_guard_setting(&facts->nodes[n], &guard_settings[i], f);
        check_wait_timeout(facts, &facts->nodes[n], f);
        check_password_errors(facts, &facts->nodes[n], f);
        checked += facts->nodes[n].server.galera;
    }
    if (checked > 0 && f->count == before && facts_know_all_nodes(facts))
        findings_add(f, FINDING_OK, "setting", NULL, NULL,
                     "quorum rules, commit order, log flushing, wait_timeout and the settings for guard() "
                     "are correct on %zu node(s)",
                     checked);
}

/* ---- clocks ---- */

#define CLOCK_OFFSET_MAX_US 2000000 /* matters only for the times in the history */

static void check_clock_offset(const struct node_facts *n, int64_t offset_us, int64_t error_us,
                               struct findings *f)
{
    if (llabs(offset_us) - error_us > CLOCK_OFFSET_MAX_US)
        findings_add(f, FINDING_WARN, "clock", n->endpoint, "run a time service (chrony) on every host",
                     "its wall clock differs from this host's by %.1f s: times in the history are misleading "
                     "(the election is not affected)",
                     (double)offset_us / 1e6);
    else
        findings_add(
            f, FINDING_OK, "clock", n->endpoint, NULL,
            "its wall clock is within %.1f ms of this host's (accurate to %.1f ms, half the round trip)",
            (double)llabs(offset_us) / 1e3, (double)error_us / 1e3);
}

/* Uses two readings. Reports a wrong rate only if it is certain. */
static void check_clock_rate(const struct node_facts *n, struct findings *f)
{
    const struct clock_sample *a = &n->samples[0], *b = &n->samples[1];
    double server_elapsed_ns = (double)(b->server_us - a->server_us) * 1e3, max_rate, min_rate;

    if (b->before_ns <= a->after_ns)
        return;
    max_rate = server_elapsed_ns / (double)(b->before_ns - a->after_ns);
    min_rate = server_elapsed_ns / (double)(b->after_ns - a->before_ns);
    if (min_rate > 1.0 + 1.0 / LEASE_EPSILON_DIVISOR || max_rate < 1.0 - 1.0 / LEASE_EPSILON_DIVISOR)
        findings_add(f, FINDING_WARN, "clock", n->endpoint,
                     "check that host's time service: its clock may have just been set, or is being slewed",
                     "its clock ran at %.2f to %.2f times the rate of this host's during the check: a lease "
                     "tolerates 1 %%",
                     min_rate, max_rate);
}

void check_clocks(const struct check_facts *facts, struct findings *f)
{
    FACTS_FOREACH_NODE (n, facts) {
        const struct clock_sample *s = &n->samples[0];

        if (!n->reached || n->sample_count == 0)
            continue;
        check_clock_offset(n, s->server_us - s->wall_us, (int64_t)(s->after_ns - s->before_ns) / 2000, f);
        if (n->sample_count > 1)
            check_clock_rate(n, f);
    }
}
