/* The endpoints, the cluster behind them, and how its nodes are set. */
#include <inttypes.h>
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "db/advice.h"
#include "db/cluster.h"
#include "db/schema.h"
#include "db/version.h"
#include "doctor/check.h"
#include "doctor/provider.h"

const char *doctor_value(const struct doctor_node *n, const char *name)
{
    for (size_t i = 0; i < n->value_count; i++)
        if (strcasecmp(n->values[i].name, name) == 0) /* the case of some status names varies */
            return n->values[i].text;
    return "";
}

static bool value_equals(const struct doctor_node *n, const char *name, const char *text)
{
    return strcmp(doctor_value(n, name), text) == 0;
}

bool doctor_node_usable(const struct doctor_facts *facts, const struct doctor_node *n)
{
    if (!n->reached || n->server.schema != SCHEMA_VERSION || !n->server.writable ||
        n->unusable_error == WORKER_ERROR_OTHER_CLUSTER)
        return false;
    if (!n->server.galera)
        return facts->config->standalone;
    return n->server.primary && n->server.synced && !value_equals(n, "wsrep_ready", "OFF") &&
           (value_equals(n, "wsrep_reject_queries", "NONE") || value_equals(n, "wsrep_reject_queries", ""));
}

bool doctor_any_usable(const struct doctor_facts *facts)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (doctor_node_usable(facts, &facts->nodes[i]))
            return true;
    return false;
}

/* A problem with one endpoint is a failure only if no usable endpoint is left. */
static enum finding_level level(const struct doctor_facts *facts)
{
    return doctor_any_usable(facts) ? FINDING_WARN : FINDING_FAIL;
}

/* ---- endpoints ---- */

static const char *connect_advice(const struct doctor_node *n)
{
    const char *advice = advice_for_connect(n->error);

    return advice ? advice
                  : "check that mariadbd runs there, and that this host can reach its port or socket";
}

static void check_unreached(const struct doctor_facts *facts, const struct doctor_node *n, struct findings *f)
{
    findings_add(f, level(facts), "endpoint", n->endpoint, connect_advice(n),
                 "a sidecar cannot use it: %s (error %u)",
                 n->error_text[0] ? n->error_text : "no answer in time", n->error);
}

static void check_version(const struct doctor_node *n, struct findings *f)
{
    const char *wanted = VERSION_OLDEST;
    enum version_result result = version_check(n->server.version, &wanted);
    char action[64];

    switch (result) {
    case VERSION_OK: break;
    case VERSION_OLD:
        snprintf(action, sizeof action, "upgrade it to %s or later", wanted);
        findings_add(f, FINDING_WARN, "version", n->endpoint, action,
                     "MariaDB %s has known bugs that affect leases; they are fixed in %s", n->server.version,
                     wanted);
        break;
    case VERSION_FOREIGN:
        findings_add(f, FINDING_WARN, "version", n->endpoint, "use MariaDB " VERSION_OLDEST " or later",
                     "\"%s\" is not a known MariaDB version: galera-lease is tested with MariaDB only",
                     n->server.version);
        break;
    }
}

static void check_state(const struct doctor_facts *facts, const struct doctor_node *n, struct findings *f)
{
    size_t before = f->counts[FINDING_WARN] + f->counts[FINDING_FAIL];

    if (n->server.wsrep_off && !facts->config->standalone) {
        findings_add(f, level(facts), "replication", n->endpoint,
                     "SET GLOBAL wsrep_on = ON, and look at init_connect",
                     "wsrep_on is OFF for sessions: writes on this node do not reach the cluster, so no "
                     "member leads through it");
        return;
    }
    if (n->unusable_error == WORKER_ERROR_OTHER_CLUSTER && cluster_lacks_uuid(&n->server)) {
        findings_add(f, level(facts), "cluster", n->endpoint, CLUSTER_LACKS_UUID_ADVICE,
                     CLUSTER_LACKS_UUID_TEXT);
        return;
    }
    if (n->unusable_error == WORKER_ERROR_OTHER_CLUSTER) {
        findings_add(f, level(facts), "cluster", n->endpoint,
                     "if this node should be in the old cluster: stop it, remove its grastate.dat and start "
                     "it as a joining node. If the new cluster replaces the old one and the old nodes are "
                     "stopped: galera-lease init --accept-cluster",
                     "%s", n->unusable_reason);
        return;
    }
    if (!n->server.galera && !facts->config->standalone) {
        findings_add(f, FINDING_FAIL, "quorum", n->endpoint,
                     "remove it from endpoints, or set wsrep_on=ON and a provider there",
                     "this server is not a member of a Galera cluster (or wsrep_on is off)");
        return;
    }
    if (n->server.galera && !n->server.primary)
        findings_add(f, level(facts), "quorum", n->endpoint,
                     "bring the other nodes back; if the whole cluster is down, bootstrap it by hand",
                     "it is in a component that is %s: without a quorum no member can lead through it",
                     n->server.status[0] ? n->server.status : "not Primary");
    else if (n->server.galera && !n->server.synced)
        findings_add(f, level(facts), "quorum", n->endpoint,
                     "wait until it has caught up (a donor, too), or remove it from endpoints",
                     "it is %s, not Synced: its data may be stale",
                     doctor_value(n, "wsrep_local_state_comment"));
    if (!n->server.writable)
        findings_add(f, level(facts), "quorum", n->endpoint,
                     "SET GLOBAL read_only = 0, once it may be written to",
                     "read_only is on: a lease cannot be written through it");
    if (n->server.galera && !value_equals(n, "wsrep_reject_queries", "NONE") &&
        doctor_value(n, "wsrep_reject_queries")[0])
        findings_add(f, level(facts), "quorum", n->endpoint, "SET GLOBAL wsrep_reject_queries = NONE",
                     "wsrep_reject_queries is %s: it rejects statements",
                     doctor_value(n, "wsrep_reject_queries"));
    if (f->counts[FINDING_WARN] + f->counts[FINDING_FAIL] == before)
        findings_add(f, FINDING_OK, "endpoint", n->endpoint, NULL, "%s%s%s, version %s", n->server.node_name,
                     n->server.node_name[0] ? " is " : "",
                     n->server.galera ? "Primary and Synced" : "a server without Galera", n->server.version);
}

/* R9: if the epoch cannot be read on the controller's node, the controller never starts on this host. */
static void check_controller_endpoint(const struct doctor_facts *facts, struct findings *f)
{
    const char *endpoint = config_controller_endpoint(facts->config);

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];

        if (strcmp(n->endpoint, endpoint) != 0)
            continue;
        if (!n->reached && n->error == ER_ACCESS_DENIED_ERROR)
            findings_add(f, FINDING_FAIL, "endpoint", endpoint, connect_advice(n),
                         "the controller of this host uses this node, and it refuses the sidecar's login. "
                         "Open connections keep working; after a restart this member is not elected");
        else if (!n->reached || (n->server.galera && !n->server.primary))
            findings_add(f, FINDING_WARN, "endpoint", endpoint,
                         "bring that database node back; if the controller uses another one, name it in "
                         "controller_endpoint",
                         "the controller of this host uses it: until it answers, this member is not elected");
    }
}

void doctor_check_endpoints(const struct doctor_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];

        if (!n->reached) {
            check_unreached(facts, n, f);
            continue;
        }
        check_state(facts, n, f);
        check_version(n, f);
    }
    check_controller_endpoint(facts, f);
    if (facts->node_count == 1 && !facts->config->standalone)
        findings_add(f, FINDING_WARN, "endpoint", NULL, "list all nodes of the cluster in endpoints",
                     "there is one endpoint only: when that node goes down, this host cannot lead");
}

/* ---- where writes go ---- */

/* A wrong table engine is not included: the schema check reports it. */
static bool is_not_replicated(const struct doctor_node *n)
{
    return n->unusable_error == WORKER_ERROR_NOT_REPLICATED;
}

/* The node answers reads, but does not accept a write of the lease. */
static bool refuses_writes(const struct doctor_node *n)
{
    return n->unusable_error && !is_not_replicated(n) && n->unusable_error != WORKER_ERROR_ENGINE &&
           n->unusable_error != WORKER_ERROR_OTHER_CLUSTER;
}

static void check_refused(const struct doctor_node *n, bool any, struct findings *f)
{
    if (n->unusable_error == CR_SERVER_LOST)
        findings_add(f, any ? FINDING_WARN : FINDING_FAIL, "replication", n->endpoint,
                     "SHOW PROCESSLIST on every node: DDL, flow control (wsrep_flow_control_paused) or a "
                     "full disk on one "
                     "of them holds up the writes of all",
                     "it answers reads, but a write had no answer in time: no member can take or keep the "
                     "lease through it");
    else
        findings_add(f, any ? FINDING_WARN : FINDING_FAIL, "replication", n->endpoint,
                     advice_for(n->unusable_error),
                     "it answers reads, but refuses a write of the lease: %s (error %u)", n->unusable_reason,
                     n->unusable_error);
}

void doctor_check_replication(const struct doctor_facts *facts, struct findings *f)
{
    bool any = false;

    for (size_t i = 0; i < facts->node_count; i++)
        any = any || (doctor_node_usable(facts, &facts->nodes[i]) && !is_not_replicated(&facts->nodes[i]) &&
                      !refuses_writes(&facts->nodes[i]));
    for (size_t i = 0; i < facts->node_count; i++)
        if (refuses_writes(&facts->nodes[i]) && facts->database.freshness.evidence != EVIDENCE_PULSE)
            check_refused(&facts->nodes[i], any, f);
    for (size_t i = 0; i < facts->node_count; i++)
        if (is_not_replicated(&facts->nodes[i]))
            findings_add(f, any ? FINDING_WARN : FINDING_FAIL, "replication", facts->nodes[i].endpoint,
                         "remove galera_lease from binlog_ignore_db in that server's configuration, or add "
                         "it to binlog_do_db; then restart the server",
                         "%s", facts->nodes[i].unusable_reason);
}

/* ---- the cluster ---- */

static bool same_cluster_uuid(const struct doctor_node *a, const struct doctor_node *b)
{
    return value_equals(a, "wsrep_cluster_state_uuid", doctor_value(b, "wsrep_cluster_state_uuid"));
}

/* Both views must be steady together for this long: nodes learn of a change at different times. */
#define OVERLAP_NS (LEASE_NS_PER_S / 4)

static bool both_steady(const struct doctor_view *v, const struct doctor_view *w)
{
    uint64_t from_ns = v->from_ns > w->from_ns ? v->from_ns : w->from_ns,
             to_ns = v->to_ns < w->to_ns ? v->to_ns : w->to_ns;

    return v->steady && w->steady && from_ns + OVERLAP_NS <= to_ns;
}

static bool same_view(const struct doctor_view *v, const struct doctor_view *w)
{
    return v->conf_id == w->conf_id && v->size == w->size;
}

/* Two halves of a split cluster may have the same size and conf_id. Only counting the servers shows that. */
static bool servers_exceed_size(const struct doctor_facts *facts, const struct doctor_node *first)
{
    size_t servers = 0;

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];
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
static bool check_single_component(const struct doctor_facts *facts, const struct doctor_node *first,
                                   struct findings *f)
{
    static const char fix[] =
        "check again in half a minute, while no DDL runs: a node that was frozen or cut off may not know "
        "yet. If the result is the same, the cluster was bootstrapped twice. Choose the side whose writes "
        "may be lost, and stop mariadbd there at once (no kill -9: it would come up as Primary again). "
        "Remove grastate.dat there and start mariadbd: it copies the other side's data";
    bool one = true;

    for (size_t i = 0; i < facts->node_count && !first->view.steady; i++)
        if (same_cluster_uuid(first, &facts->nodes[i]) && facts->nodes[i].view.steady)
            first = &facts->nodes[i];
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];

        if (!same_cluster_uuid(first, n) || !both_steady(&first->view, &n->view) ||
            same_view(&first->view, &n->view))
            continue;
        findings_add(f, FINDING_FAIL, "cluster", n->endpoint, fix,
                     "it is Primary in a component of %" PRIu64 " node(s) (change %" PRIu64
                     "), and %s in another, of %" PRIu64 " (change %" PRIu64 "): each may have a leader",
                     n->view.size, n->view.conf_id, first->endpoint, first->view.size, first->view.conf_id);
        one = false;
    }
    if (one && servers_exceed_size(facts, first)) {
        findings_add(f, FINDING_FAIL, "cluster", NULL, fix,
                     "more servers say that they are Primary than the %" PRIu64
                     " node(s) of their component: there are two components, and each may have a leader",
                     first->view.size);
        one = false;
    }
    return one;
}

/* False: the nodes disagree, but one of them was changing or lagging. That proves neither one component nor
 * two. */
static bool check_views_agree(const struct doctor_facts *facts, const struct doctor_node *first,
                              struct findings *f)
{
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];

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

static void check_same_cluster(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_node *first = NULL;
    bool differ = false;

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];
        const char *uuid = doctor_value(n, "wsrep_cluster_state_uuid");

        if (!n->reached || !n->server.galera || uuid[0] == '\0' || !n->server.primary ||
            n->unusable_error ==
                WORKER_ERROR_OTHER_CLUSTER) /* reported with the endpoint; it has no leader */
            continue;
        for (size_t j = 0; j < i; j++)
            if (facts->nodes[j].reached && facts->nodes[j].server.instance == n->server.instance)
                findings_add(f, FINDING_WARN, "cluster", n->endpoint, "list each node only once",
                             "this is the same server as %s: it adds no redundancy",
                             facts->nodes[j].endpoint);
        if (!first) {
            first = n;
        } else if (!value_equals(first, "wsrep_cluster_state_uuid", uuid)) {
            findings_add(f, FINDING_FAIL, "cluster", n->endpoint, "remove the endpoints of the wrong cluster",
                         "it belongs to another cluster (%s) than %s (%s): each would have a leader", uuid,
                         first->endpoint, doctor_value(first, "wsrep_cluster_state_uuid"));
            differ = true;
        }
    }
    if (first && (!check_single_component(facts, first, f) || !check_views_agree(facts, first, f)))
        return;
    if (first && !differ)
        findings_add(f, FINDING_OK, "cluster", NULL, NULL,
                     "all endpoints that answer belong to one cluster of %s node(s)",
                     doctor_value(first, "wsrep_cluster_size"));
    if (first && value_equals(first, "wsrep_cluster_size", "1"))
        findings_add(f, FINDING_WARN, "cluster", NULL, "use three nodes",
                     "the cluster has one node: when it is down, nobody leads");
    if (first && value_equals(first, "wsrep_cluster_size", "2"))
        findings_add(f, FINDING_WARN, "cluster", NULL, "add a third node, or an arbitrator (garbd)",
                     "the cluster has two nodes: the loss of either can leave the other without a quorum");
}

static void check_versions_agree(const struct doctor_facts *facts, struct findings *f)
{
    static const char *const names[] = {"version", "wsrep_provider_version"};
    const struct doctor_node *first = NULL;

    for (size_t i = 0; i < facts->node_count; i++) {
        const struct doctor_node *n = &facts->nodes[i];

        if (!n->reached || !n->server.galera)
            continue;
        for (size_t k = 0; first && k < 2; k++)
            if (!value_equals(first, names[k], doctor_value(n, names[k])))
                findings_add(f, FINDING_WARN, "version", n->endpoint,
                             "finish the upgrade: run the same version on every node", "%s %s here, %s at %s",
                             k == 0 ? "MariaDB" : "the Galera provider is", doctor_value(n, names[k]),
                             doctor_value(first, names[k]), first->endpoint);
        first = first ? first : n;
    }
    if (first)
        findings_add(f, FINDING_OK, "version", NULL, NULL, "the Galera provider is %s",
                     doctor_value(first, "wsrep_provider_version"));
}

void doctor_check_cluster(const struct doctor_facts *facts, struct findings *f)
{
    check_same_cluster(facts, f);
    check_versions_agree(facts, f);
}
