/* Write stalls (R15): the cause of a current one, and whether the leader would survive the next. */
#include <inttypes.h>
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "cli/check/provider.h"
#include "database/link/remedy.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/parse.h"

static void check_pulse(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (d->row.marked && d->row.pulse == 0)
        findings_add(f, FINDING_FAIL, "stall", d->endpoint,
                     advise("run {init}: it repairs the pulse table and the rights"),
                     "the pulse cannot be read, so this member cannot take over from a dead leader");
}

/*
 * Reads the node's last commit. Skips a node that is not synced: it uses no flow control, so it stalls no
 * other.
 */
static bool read_position(const struct node_facts *n, uint64_t *ret)
{
    return n->reached && n->server.primary && n->server.synced &&
           parse_u64(facts_node_value(n, "wsrep_last_committed"), ret) == 0;
}

static bool asks_for_pause(const struct node_facts *n)
{
    return facts_node_value_is(n, "wsrep_flow_control_requested", "true");
}

/*
 * The cluster waits for the node that has committed least. A schema change blocks all nodes at one position,
 * and each of them may ask for a pause.
 */
char *check_describe_stall_cause(const struct check_facts *facts)
{
    const struct node_facts *slowest = NULL;
    uint64_t position, lowest = UINT64_MAX, highest = 0;
    bool paused_by_other = false, all_ask = true;

    FACTS_FOREACH_NODE (n, facts) {
        if (!read_position(n, &position))
            continue;
        if (!slowest || position < lowest ||
            (position == lowest && asks_for_pause(n) && !asks_for_pause(slowest)))
            slowest = n;
        lowest = min_u64(lowest, position);
        highest = max_u64(highest, position);
        all_ask = all_ask && asks_for_pause(n);
        paused_by_other = paused_by_other || facts_node_value_is(n, "wsrep_flow_control_active", "true");
    }
    if (!slowest)
        return NULL;
    if (asks_for_pause(slowest) && facts->node_count == 1)
        return heap_format(
            "; the node %s (%s) asks for a pause. In a schema change all nodes may: run check on the "
            "other hosts",
            slowest->server.node_name, slowest->endpoint);
    if (asks_for_pause(slowest) && (lowest < highest || !all_ask))
        return heap_format("; the node %s (%s) has paused the cluster with flow control",
                           slowest->server.node_name, slowest->endpoint);
    if (lowest < highest)
        return heap_format("; the node %s (%s) is %" PRIu64 " write set(s) behind", slowest->server.node_name,
                           slowest->endpoint, highest - lowest);
    if (paused_by_other && !all_ask)
        return heap_format("; a node that this host does not reach has paused the cluster with flow control");
    if (facts->node_count > 1)
        return heap_format("; no node that answers is behind the others, as in a schema change");
    return NULL;
}

void check_current_stall(const struct check_facts *facts, struct findings *f)
{
    check_pulse(facts, f);
    if (facts->database.freshness.stale_ms > 0)
        return;
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].freshness.stale_ms > 0)
            findings_add(f, FINDING_WARN, "stall", facts->nodes[i].endpoint, FRESHNESS_REMEDY,
                         "this node is behind: its last write of the lease is %" PRIu64 " s old",
                         facts->nodes[i].freshness.stale_ms / 1000)
                ->code = "node-behind";
}

/* ---------------------------------------------------------------- protection */

/*
 * Would the leader keep leading through a write stall (R15)? If not, the lease still works as it does without
 * pulses. So these warnings do not change the exit code: an upgrade must not alarm monitoring. An ordinary
 * set-up (garbd, a proxy, only the local socket) gets a note.
 */

/* Returns 1, for counting. */
static size_t add_at_level(enum finding_level level, struct findings *f, const char *where, const char *cause,
                           const char *remedy)
{
    _cleanup_(freep) char *full_remedy = heap_format(
        advise("%s. Until then, before each long schema change: {hold --for 1h} --reason TEXT"), remedy);

    findings_add(f, level, "stall", where, full_remedy, "a long write stall stops the controller: %s", cause);
    return 1;
}

static size_t add_unprotected(struct findings *f, const char *where, const char *cause, const char *remedy)
{
    return add_at_level(FINDING_WARN_EXIT_0, f, where, cause, remedy);
}

static size_t check_members_read_pulse(const struct database_facts *d, struct findings *f)
{
    size_t count = 0;

    for (size_t i = 0; i < d->member_count; i++) {
        const struct rows_member *m = &d->members[i];
        bool is_gone = rows_member_has_role(m, "ended") ||
                       m->seen_ms > d->freshness.stale_ms + LEASE_REPORT_FORGET_AFTER_MS;
        const char *remedy =
            is_gone ? FORMAT(FINDING_TEXT_SIZE,
                             advise("start its sidecar; if it will not come back: {forget --member %s}"),
                             m->member.name)
                    : advise("run {check} on that host");

        if (!m->member.reads_pulse)
            count += add_unprotected(f, m->member.name,
                                     "this member could not read the pulse at its last heartbeat", remedy);
    }
    return count;
}

static size_t check_node_accepts_pulse(const struct node_facts *n, struct findings *f)
{
    if (!n->pulse_refused)
        return 0;
    if (!n->server.writable)
        return add_unprotected(f, n->endpoint, "read_only is on, so this node refuses pulses",
                               "SET GLOBAL read_only = 0");
    if (facts_node_value_is(n, "check_constraint_checks", "OFF"))
        return add_unprotected(f, n->endpoint, "check_constraint_checks is off, so this node refuses pulses",
                               "SET GLOBAL check_constraint_checks = 1");
    if (n->pulse_failure.code == 0) /* it may have lost its quorum meanwhile */
        return add_unprotected(f, n->endpoint, "this node has refused a test pulse", "run check again");
    _cleanup_(freep) char *cause =
        heap_format("this node refuses pulses: %s (error %u)", n->pulse_failure.text, n->pulse_failure.code);
    bool missing = n->pulse_failure.code == ER_TABLEACCESS_DENIED_ERROR ||
                   n->pulse_failure.code == ER_NO_SUCH_TABLE || n->pulse_failure.code == ER_BAD_FIELD_ERROR;

    return add_unprotected(f, n->endpoint, cause,
                           missing ? advise(CHECK_INIT_REMEDY)
                           : n->pulse_failure.code == ER_LOCK_WAIT_TIMEOUT
                               ? "wait for the end of its backup or state transfer"
                               : remedy_at(ANSWER_STAGE_READ, n->pulse_failure.code) ?: "fix that error");
}

/* The commits that wait in a stall take the pool's threads, and the pulses queue behind them. */
static size_t check_thread_pool(const struct node_facts *n, struct findings *f)
{
    if (!facts_node_value_is(n, "thread_handling", "pool-of-threads"))
        return 0;
    findings_add(f, FINDING_NOTE, "stall", n->endpoint,
                 advise("before each long schema change: {hold --for 1h} --reason TEXT"),
                 "a long write stall can stop the controller: this node has a thread pool, in which pulses "
                 "wait behind the applications' commits");
    return 1;
}

static bool in_primary_component(const struct node_facts *n)
{
    return n->reached && n->server.galera && n->server.primary;
}

/* Offers tls_by_password if the server has made its own certificate, and this host can verify it. */
static const char *remedy_for_socket_only(const struct check_facts *facts)
{
    const struct node_facts *n = &facts->nodes[0];

    if (facts->connector_old || facts->config->tls_ca[0] || !facts_node_value_is(n, "have_ssl", "YES") ||
        facts_node_value(n, "ssl_cert")[0])
        return advise("the local socket is not enough: list every node in endpoints, set tls_ca, "
                      "run {init} with --account-host, and reload the sidecar");
    if (facts->password_short)
        return advise("the local socket is not enough. First change to a password of 32 characters "
                      "(docs/security.md). Then list every node in endpoints, set "
                      "tls_by_password = true, run {init}, and reload the sidecar");
    return advise("the local socket is not enough: list every node in endpoints, set tls_by_password = true, "
                  "run {init}, and reload the sidecar. That needs no certificates");
}

/* Has the report warned already that this member's endpoints lack a node? */
static bool has_warning_of_new_node(const struct check_facts *facts, const struct findings *f)
{
    for (size_t i = 0; i < f->count; i++)
        if (f->list[i].kind == REPORT_UNLISTED_NODE && strcmp(f->list[i].where, facts->config->member) == 0)
            return true;
    return false;
}

/* @flags: "--endpoint HOST:PORT", once or more. */
static bool names_galera_port(const struct check_facts *facts, const char *flags)
{
    char port[8];

    return provider_get_value(facts_provider_options(&facts->nodes[0]), "base_port", port, sizeof port) &&
           strstr(FORMAT(FINDING_TEXT_SIZE, "%s ", flags), FORMAT(16, ":%s ", port));
}

static size_t check_unlisted_nodes(const struct check_facts *facts, const char *cause, struct findings *f)
{
    struct cluster_view_endpoint views[CONFIG_ENDPOINTS_MAX] = {};
    char flags[FINDING_TEXT_SIZE / 2];

    for (size_t i = 0; i < facts->node_count; i++) {
        if (facts->nodes[i].server.proxied)
            return 0;
        views[i] = (struct cluster_view_endpoint){facts->nodes[i].endpoint, &facts->nodes[i].survey};
    }
    if (cluster_view_find_unlisted(views, facts->node_count, flags, sizeof flags) == 0)
        return 0;
    if (names_galera_port(facts, flags))
        return add_at_level(FINDING_NOTE, f, NULL, cause,
                            "a node announces the port of Galera's replication: give it the port for clients "
                            "in wsrep_node_incoming_address, restart it, and check again");
    return has_warning_of_new_node(facts, f)
               ? 1
               : add_at_level(FINDING_NOTE, f, NULL, cause,
                              FORMAT(FINDING_TEXT_SIZE, advise("run {enable}%s"), flags));
}

static size_t check_node_list(const struct check_facts *facts, struct findings *f)
{
    size_t reachable = 0, nodes = 0;
    uint64_t size = 0;

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct node_facts *n = &facts->nodes[i];
        bool duplicate = false;

        if (!in_primary_component(n))
            continue;
        for (size_t j = 0; j < i; j++)
            duplicate = duplicate || (in_primary_component(&facts->nodes[j]) &&
                                      facts->nodes[j].server.instance == n->server.instance);
        reachable++;
        nodes += !duplicate;
        size = max_u64(n->view.size, size);
    }
    if (nodes >= size)
        return 0;
    _cleanup_(freep) char *cause =
        heap_format("this host reaches %zu of the cluster's %" PRIu64 " nodes", nodes, size);

    if (reachable < facts->node_count && facts->node_count - reachable + nodes >= size)
        return add_unprotected(f, NULL, cause, "make all endpoints reachable from this host");
    if (facts->node_count == 1 && starts_with(facts->nodes[0].endpoint, "unix:"))
        return add_at_level(FINDING_NOTE, f, NULL, cause, remedy_for_socket_only(facts));
    if (check_unlisted_nodes(facts, cause, f) > 0)
        return 1;
    return add_at_level(FINDING_NOTE, f, NULL, cause,
                        "list each node's own address in endpoints, not a proxy, and reload the sidecar. An "
                        "arbitrator (garbd) takes no pulses: replace it with a database node");
}

static bool protection_enabled(const struct check_facts *facts)
{
    return !facts->config->standalone && facts->config->stall_timeout_ns != 0 &&
           facts->database.lease_found && facts_know(facts, FACTS_PART_SCHEMA) &&
           facts_know(facts, FACTS_PART_PULSE);
}

size_t check_stall_setup(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (!protection_enabled(facts))
        return 0;
    if (!dialect_of(d->server.server)->has_pulses) {
        findings_add(f, FINDING_NOTE, "stall", NULL,
                     advise("before each long schema change: {hold --for 1h} --reason TEXT"),
                     "a long write stall stops the controller: pulses are off on Percona XtraDB Cluster");
        return 1;
    }
    size_t count = facts->config->priority > 0 ? check_node_list(facts, f) : 0;

    if (!d->pulse_readable)
        return count + add_unprotected(f, NULL, "the pulse table of this lease is missing or unreadable",
                                       advise(CHECK_INIT_REMEDY));
    for (size_t i = 0; i < facts->node_count; i++)
        count += check_node_accepts_pulse(&facts->nodes[i], f) + check_thread_pool(&facts->nodes[i], f);
    return count + check_members_read_pulse(d, f);
}

void check_stall_protection(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (!facts->config->standalone && facts->config->stall_timeout_ns == 0)
        findings_add(
            f, FINDING_SKIP, "stall", NULL, NULL,
            advise("stall_timeout is 0: run {hold --for 1h} --reason TEXT before each long schema change"));
    if (!protection_enabled(facts) || check_stall_setup(facts, f) > 0 ||
        d->freshness.evidence != EVIDENCE_RENEWAL || !facts_know(facts, FACTS_PART_MEMBERS) ||
        !facts_know_all_nodes(facts))
        return;
    if (d->row.marked)
        findings_add(f, FINDING_OK, "stall", NULL, NULL, "%s would keep leading through a write stall",
                     d->row.holder);
    else
        add_at_level(/* only the leader's host can tell a fault from the limit of its set-up */
                     facts_sidecar_leads(&facts->host) ? FINDING_WARN_EXIT_0 : FINDING_NOTE, f, d->row.holder,
                     "the leader is not ready to pulse",
                     advise(
                         "after a change, wait one ttl. Then run {check} on the leader's host. If that finds "
                         "no cause, run {init}, and restart the leader's sidecar"));
}
