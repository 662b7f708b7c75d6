/* Do the endpoints belong to one component of one cluster, and has that cluster passed the selftest? */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "cli/check/provider.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/parse.h"

#define RUN_IT "run {selftest}"

static bool same_cluster_uuid(const struct node_facts *a, const struct node_facts *b)
{
    return facts_node_value_is(a, "wsrep_cluster_state_uuid",
                               facts_node_value(b, "wsrep_cluster_state_uuid"));
}

static bool both_steady(const struct component_view *v, const struct component_view *w)
{
    return v->steady && w->steady &&
           max_u64(v->from_ns, w->from_ns) + STEADY_OVERLAP_MIN_NS <= min_u64(v->to_ns, w->to_ns);
}

static bool same_view(const struct component_view *v, const struct component_view *w)
{
    return v->conf_id == w->conf_id && v->size == w->size;
}

/* Two halves of a split cluster may have the same size and conf_id. Only counting the servers shows that. */
static bool more_servers_than_view_size(const struct check_facts *facts, const struct node_facts *first)
{
    size_t servers = 0;

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct node_facts *n = &facts->nodes[i];
        bool duplicate = false;

        for (size_t j = 0; j < i; j++)
            duplicate = duplicate ||
                        (facts->nodes[j].reached && facts->nodes[j].server.instance == n->server.instance);
        servers += !duplicate && same_cluster_uuid(first, n) && both_steady(&first->view, &n->view) &&
                   same_view(&first->view, &n->view);
    }
    return servers > first->view.size;
}

/* Compares the nodes of one cluster. False: there are two components, and each may have a leader. */
static bool check_single_component(const struct check_facts *facts, const struct node_facts *first,
                                   struct findings *f)
{
    static const char remedy[] =
        "check again in half a minute, while no DDL runs: a node that was frozen or cut off may not know "
        "yet. If the result is the same, the cluster was bootstrapped twice. Choose the side whose writes "
        "may be lost, and stop mariadbd there at once (no kill -9: it would come up as Primary again). "
        "Remove grastate.dat there and start mariadbd: it copies the other side's data";
    bool single = true;

    for (size_t i = 0; i < facts->node_count && !first->view.steady; i++)
        if (same_cluster_uuid(first, &facts->nodes[i]) && facts->nodes[i].view.steady)
            first = &facts->nodes[i];
    FACTS_FOREACH_NODE (n, facts) {
        if (!same_cluster_uuid(first, n) || !both_steady(&first->view, &n->view) ||
            same_view(&first->view, &n->view))
            continue;
        findings_add(f, FINDING_FAIL, "cluster", n->endpoint, remedy,
                     "it is Primary in a component of %" PRIu64 " node(s) (change %" PRIu64
                     "), and %s in another, of %" PRIu64 " (change %" PRIu64 "): each may have a leader",
                     n->view.size, n->view.conf_id, first->endpoint, first->view.size, first->view.conf_id);
        single = false;
    }
    if (single && more_servers_than_view_size(facts, first)) {
        findings_add(f, FINDING_FAIL, "cluster", NULL, remedy,
                     "more servers say that they are Primary than the %" PRIu64
                     " node(s) of their component: there are two components, and each may have a leader",
                     first->view.size);
        single = false;
    }
    return single;
}

/* False: the nodes disagree, but one of them was changing or lagging. That proves neither one component nor
 * two. */
static bool check_views_agree(const struct check_facts *facts, const struct node_facts *first,
                              struct findings *f)
{
    FACTS_FOREACH_NODE (n, facts) {
        if (!n->server.primary || !same_cluster_uuid(first, n) || n->view.size == 0 ||
            first->view.size == 0 || same_view(&first->view, &n->view))
            continue;
        findings_add(f, FINDING_WARN, "cluster", n->endpoint, "check again in half a minute",
                     "it sees %" PRIu64 " node(s) and %s sees %" PRIu64
                     ": the membership is changing, or the cluster is split",
                     n->view.size, first->endpoint, first->view.size);
        return false;
    }
    return true;
}

/* False: unknown. */
static bool node_weight(const struct node_facts *n, uint64_t *ret)
{
    char text[32];

    return provider_get_value(facts_provider_options(n), "pc.weight", text, sizeof text) &&
           parse_u64(text, ret) == 0;
}

static bool is_listed_before(const struct check_facts *facts, const struct node_facts *n)
{
    for (const struct node_facts *other = facts->nodes; other < n; other++)
        if (other->reached && other->server.instance == n->server.instance)
            return true;
    return false;
}

/* The nodes that remain after a failure need more than half of the weight. */
static void check_weights(const struct check_facts *facts, const struct node_facts *first, struct findings *f)
{
    static const char remedy[] =
        "set pc.weight in wsrep_provider_options so that each node has less than half of "
        "the sum, for example 1 on every node";
    uint64_t total, weight, unseen_nodes = first->view.size;

    if (parse_u64(facts_node_value(first, "wsrep_cluster_weight"), &total) < 0 || first->view.size < 3)
        return;
    uint64_t unseen_weight = total;

    FACTS_FOREACH_NODE (n, facts) {
        if (!n->reached || !n->server.primary || !same_cluster_uuid(first, n) || is_listed_before(facts, n) ||
            !node_weight(n, &weight))
            continue;
        unseen_nodes = sub_u64(unseen_nodes, 1);
        unseen_weight = sub_u64(unseen_weight, weight);
        if (2 * weight >= total)
            findings_add(f, FINDING_WARN, "quorum", n->endpoint, remedy,
                         "this node alone carries the quorum (pc.weight %" PRIu64 " of %" PRIu64
                         "): if it fails, the controller is stopped everywhere",
                         weight, total);
    }
    if (unseen_nodes == 0 || 2 * unseen_weight < total)
        return;
    uint64_t heaviest_min = (unseen_weight + unseen_nodes - 1) / unseen_nodes;

    if (2 * heaviest_min >= total)
        findings_add(f, FINDING_WARN, "quorum", NULL, remedy,
                     "a node that this host does not reach alone carries the quorum (pc.weight %" PRIu64
                     " or more of %" PRIu64 "): if it fails, the controller is stopped everywhere",
                     heaviest_min, total);
    else if (unseen_weight != unseen_nodes)
        findings_add(f, FINDING_SKIP, "quorum", NULL, NULL,
                     "the nodes that this host does not reach have a pc.weight of %" PRIu64 " of %" PRIu64
                     ": run check on their hosts to see whether one alone carries the quorum",
                     unseen_weight, total);
}

/*
 * Warns of a cluster of one or two nodes. Galera counts only the nodes that are up, so the remedy first names
 * any endpoints that are down.
 */
static void check_size(const struct check_facts *facts, const struct node_facts *first, struct findings *f)
{
    bool one = facts_node_value_is(first, "wsrep_cluster_size", "1");
    _cleanup_(freep) char *absent = NULL;

    if (!one && !facts_node_value_is(first, "wsrep_cluster_size", "2"))
        return;
    for (const struct node_facts *n = facts->nodes; n < facts->nodes + facts->node_count; n++)
        if (!n->reached || !n->server.primary)
            heap_append_item(&absent, n->endpoint);
    _cleanup_(freep) char *remedy =
        absent && facts->node_count >= 3
            ? heap_format("bring back what is missing: %s", absent)
            : heap_format("if a node is down, start it. Otherwise %s",
                          one ? "use three nodes" : "add a third node, or an arbitrator (garbd)");

    findings_add(f, FINDING_WARN, "cluster", NULL, remedy, "%s",
                 one ? "the cluster has one node: when it is down, nobody leads"
                     : "the cluster has two nodes: the loss of either can leave the other without a quorum");
}

static void check_same_cluster(const struct check_facts *facts, struct findings *f)
{
    const struct node_facts *first = NULL;
    bool differ = false;

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct node_facts *n = &facts->nodes[i];
        const char *uuid = facts_node_value(n, "wsrep_cluster_state_uuid");

        if (!n->reached || !n->server.galera || uuid[0] == '\0' || !n->server.primary ||
            n->unusable.code == WORKER_ERROR_OTHER_CLUSTER) /* reported with the endpoint; it has no leader */
            continue;
        /* Do not compare with the local socket: a list that all hosts share names that node again. */
        bool shared = facts->config->own_node_first && starts_with(facts->nodes[0].endpoint, "unix:");

        for (size_t j = shared ? 1 : 0; j < i; j++)
            if (facts->nodes[j].reached && facts->nodes[j].server.instance == n->server.instance)
                findings_add(f, FINDING_NOTE, "cluster", n->endpoint, "list each node only once",
                             "this is the same server as %s: it adds no redundancy",
                             facts->nodes[j].endpoint);
        if (!first) {
            first = n;
        } else if (!facts_node_value_is(first, "wsrep_cluster_state_uuid", uuid)) {
            findings_add(f, FINDING_FAIL, "cluster", n->endpoint, "remove the endpoints of the wrong cluster",
                         "it belongs to another cluster (%s) than %s (%s): each would have a leader", uuid,
                         first->endpoint, facts_node_value(first, "wsrep_cluster_state_uuid"));
            differ = true;
        }
    }
    if (first && (!check_single_component(facts, first, f) || !check_views_agree(facts, first, f)))
        return;
    if (first && !differ && facts_know_all_nodes(facts))
        findings_add(f, FINDING_OK, "cluster", NULL, NULL,
                     "all endpoints that answer belong to one cluster of %s node(s)",
                     facts_node_value(first, "wsrep_cluster_size"));
    if (first)
        check_size(facts, first, f);
    if (first)
        check_weights(facts, first, f);
}

/* Compares up to the first '-'. The suffix varies with the build, and has "-log" with a binary log. */
static bool same_version(const char *a, const char *b)
{
    size_t length = strcspn(a, "-");

    return length == strcspn(b, "-") && strncmp(a, b, length) == 0;
}

static void check_versions_agree(const struct check_facts *facts, struct findings *f)
{
    static const char *const names[] = {"version", "wsrep_provider_version"};
    const struct node_facts *first = NULL;

    FACTS_FOREACH_NODE (n, facts) {
        if (!n->reached || !n->server.galera || !facts_node_value(n, names[0])[0] ||
            !facts_node_value(n, names[1])[0])
            continue;
        for (size_t k = 0; first && k < 2; k++)
            if (!same_version(facts_node_value(first, names[k]), facts_node_value(n, names[k])))
                findings_add(f, FINDING_WARN, "version", n->endpoint,
                             "finish the upgrade: run the same version on every node", "%s %s here, %s at %s",
                             k == 0 ? (n->server.server == SERVER_MARIADB ? "MariaDB" : "the server is")
                                    : "the Galera provider is",
                             facts_node_value(n, names[k]), facts_node_value(first, names[k]),
                             first->endpoint);
        first = first ? first : n;
    }
    if (first)
        findings_add(f, FINDING_OK, "version", NULL, NULL, "the Galera provider is %s",
                     facts_node_value(first, "wsrep_provider_version"));
}

void check_cluster(const struct check_facts *facts, struct findings *f)
{
    check_same_cluster(facts, f);
    check_versions_agree(facts, f);
}

/* ---------------------------------------------------------------- the selftest */

/* Has this cluster passed the selftest, and does it need to (R21)? */

static void add_pass(const struct database_facts *d, struct findings *f)
{
    const struct selftest_row *pass = &d->selftest.decided;
    bool changed =
        strcmp(pass->version, d->server.version) != 0 || (d->schema && pass->revision != d->schema->revision);

    if (changed && !version_is_tested(d->server.version))
        findings_add(f, FINDING_WARN_EXIT_0, "selftest", NULL, advise(RUN_IT " again"),
                     "passed at %s UTC with %s, but the server or the schema has changed since",
                     pass->tested_at, pass->version);
    else
        findings_add(f, FINDING_OK, "selftest", NULL, NULL, "passed at %s UTC with %s", pass->tested_at,
                     pass->version);
}

/* No selftest has passed. On MariaDB that is at most a note, so that an upgrade does not alarm monitoring. */
static void add_no_pass(const struct database_facts *d, struct findings *f)
{
    if (dialect_of(d->server.server)->needs_proof)
        findings_add(f, FINDING_FAIL, "selftest", NULL, advise(RUN_IT),
                     "this cluster has not passed it, so no member is eligible. A leader keeps leading");
    else if (!version_is_tested(d->server.version))
        findings_add(
            f, FINDING_NOTE, "selftest", NULL, advise(RUN_IT),
            "this project has not tested the series of %s, and this cluster has not passed the selftest",
            d->server.version);
}

void check_selftest(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;
    const struct selftest_row *last = &d->selftest.decided, *later = &d->selftest.inconclusive;
    bool needed = dialect_of(d->server.server)->needs_proof;

    if (!facts_know(facts, FACTS_PART_SELFTEST) || !d->server.galera)
        return;
    if (needed)
        findings_add(f, FINDING_NOTE, "version", NULL,
                     "try it on a test cluster first. If the controller calls guard(), set "
                     "kill_idle_transaction: an idle guarded transaction blocks a takeover through its node",
                     "Percona XtraDB Cluster is " DIALECT_PXC_LABEL);
    if (last->verdict == SELFTEST_FAILED)
        findings_add(f, FINDING_FAIL, "selftest", NULL, advise("remove the cause, and " RUN_IT " again"),
                     "failed at %s UTC: %s. %s", last->tested_at, last->detail,
                     needed ? "No member is eligible"
                            : "Members still lead, but the lease may not protect you");
    else if (last->verdict == SELFTEST_PASSED)
        add_pass(d, f);
    else
        add_no_pass(d, f);
    if (later->verdict != SELFTEST_NOT_RUN)
        findings_add(f, FINDING_NOTE, "selftest", NULL, advise("remove the cause, and " RUN_IT " again"),
                     "the last run, at %s UTC, was inconclusive: %s", later->tested_at, later->detail);
}
