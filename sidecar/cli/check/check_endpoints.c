/* Each endpoint by itself: can a sidecar use it, and do its writes reach the cluster? */
#include <mysqld_error.h>
#include <string.h>
#include <time.h>

#include "cli/check/check.h"
#include "database/blocking/cluster.h"
#include "database/link/password_tls.h"
#include "database/link/remedy.h"
#include "database/schema/schema.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/format.h"

#define EXPIRY_WARNING_S (INT64_C(14) * 86400)

/* A problem with one endpoint is a failure only if no usable endpoint is left. */
static enum finding_level endpoint_problem_level(const struct check_facts *facts)
{
    return facts_any_node_usable(facts) ? FINDING_WARN : FINDING_FAIL;
}

static const char *connect_remedy(const struct check_facts *facts, const struct node_facts *n)
{
    if (facts->password_unknown && n->failure.code == ER_ACCESS_DENIED_ERROR)
        return "repair password_file first: this login had no password";
    if ((n->failure.code == ER_ACCESS_DENIED_ERROR ||
         n->failure.code == ER_ACCESS_DENIED_NO_PASSWORD_ERROR) &&
        facts_any_node_usable(facts))
        return advise(
            "another node accepts this login, so run {init} on this node. Add --change-password if it "
            "asks for that. Other causes: the account's host; tls = false while the server has "
            "require_secure_transport; or, on a unix socket, an anonymous account, ''@localhost");
    return remedy_at(ANSWER_STAGE_CONNECT,
                     n->failure.code ?: CR_SERVER_LOST); /* 0: our time limit has passed */
}

static void check_version(const struct node_facts *n, struct findings *f)
{
    const char *wanted = VERSION_MINIMUM;
    enum version_result result = version_check(n->server.version, &wanted);

    switch (result) {
    case VERSION_OK: break;
    case VERSION_TOO_OLD:
        findings_add(f, FINDING_WARN, "version", n->endpoint, FORMAT(64, "upgrade it to %s or later", wanted),
                     "MariaDB %s has known bugs that affect leases; they are fixed in %s", n->server.version,
                     wanted);
        break;
    case VERSION_FOREIGN:
        findings_add(f, FINDING_WARN, "version", n->endpoint, "use MariaDB " VERSION_MINIMUM " or later",
                     "\"%s\" is not a known MariaDB version: galera-lease is tested with MariaDB only",
                     n->server.version);
        break;
    }
}

static void check_node_state(const struct check_facts *facts, const struct node_facts *n, struct findings *f)
{
    size_t problems_before = f->level_counts[FINDING_WARN] + f->level_counts[FINDING_FAIL];
    const char *state = facts_node_value(n, "wsrep_local_state_comment");

    if (n->server.wsrep_off && !facts->config->standalone) {
        findings_add(f, endpoint_problem_level(facts), "replication", n->endpoint,
                     "SET GLOBAL wsrep_on = ON, and look at init_connect",
                     "wsrep_on is OFF for sessions: writes on this node do not reach the cluster, so no "
                     "member leads through it");
        return;
    }
    if (n->unusable.code == WORKER_ERROR_OTHER_CLUSTER && cluster_lacks_uuid(&n->server)) {
        findings_add(f, endpoint_problem_level(facts), "cluster", n->endpoint,
                     advise(CLUSTER_LACKS_UUID_REMEDY), CLUSTER_LACKS_UUID_TEXT);
        return;
    }
    if (n->unusable.code == WORKER_ERROR_OTHER_CLUSTER) {
        findings_add(f, endpoint_problem_level(facts), "cluster", n->endpoint,
                     advise("if this node should be in the old cluster: stop it, remove its grastate.dat and "
                            "start it as a joining node. If the new cluster replaces the old one and the old "
                            "nodes are stopped: {init --accept-cluster}"),
                     "no member leads through it: %s", n->unusable.text);
        return;
    }
    if (!n->server.galera && !facts->config->standalone) {
        findings_add(f, FINDING_FAIL, "quorum", n->endpoint,
                     "remove it from endpoints, or set wsrep_on=ON and a provider there",
                     "this server is not a member of a Galera cluster (or wsrep_on is off)");
        return;
    }
    if (n->server.galera && !n->server.primary)
        findings_add(f, endpoint_problem_level(facts), "quorum", n->endpoint, REMEDY_NO_QUORUM,
                     "it is in a component that is %s: without a quorum no member can lead through it, and "
                     "it cannot tell who leads",
                     n->server.cluster_status[0] ? n->server.cluster_status : "not Primary");
    else if (n->server.galera && !n->server.synced)
        findings_add(f, endpoint_problem_level(facts), "quorum", n->endpoint,
                     "wait until it has caught up (a donor, too), or remove it from endpoints",
                     "it is %s, not Synced: its data may be stale", state[0] ? state : "in another state");
    if (!n->server.writable)
        findings_add(f, endpoint_problem_level(facts), "quorum", n->endpoint,
                     "SET GLOBAL read_only = 0, once it may be written to",
                     "read_only is on: a lease cannot be written through it");
    if (n->server.galera && !facts_node_value_is(n, "wsrep_reject_queries", "NONE") &&
        facts_node_value(n, "wsrep_reject_queries")[0])
        findings_add(
            f, endpoint_problem_level(facts), "quorum", n->endpoint, "SET GLOBAL wsrep_reject_queries = NONE",
            "wsrep_reject_queries is %s: it rejects statements", facts_node_value(n, "wsrep_reject_queries"));
    if (f->level_counts[FINDING_WARN] + f->level_counts[FINDING_FAIL] == problems_before)
        findings_add(f, FINDING_OK, "endpoint", n->endpoint, NULL, "%s%s%s, version %s", n->server.node_name,
                     n->server.node_name[0] ? " is " : "",
                     n->server.galera ? "Primary and Synced" : "a server without Galera", n->server.version);
}

/* The server is up in all these cases. */
static bool refuses_login(unsigned error)
{
    return answer_login_refused(error) || error == ER_MUST_CHANGE_PASSWORD ||
           error == ER_NEW_ABORTING_CONNECTION;
}

/* R9: if the epoch cannot be read on the controller's node, the controller never starts on this host. */
static void check_controller_endpoint(const struct check_facts *facts, struct findings *f)
{
    const char *endpoint = config_controller_endpoint(facts->config);

    FACTS_FOREACH_NODE (n, facts) {
        if (facts->config->needs_no_node || strcmp(n->endpoint, endpoint) != 0)
            continue;
        if (!n->reached && refuses_login(n->failure.code))
            findings_add(f, FINDING_FAIL, "endpoint", endpoint, connect_remedy(facts, n),
                         "the controller of this host uses this node, and it refuses the sidecar's login. A "
                         "failover often needs a new login, and this member then cannot take over");
        else if (!n->reached && n->failure.code == CR_UNKNOWN_HOST)
            findings_add(f, FINDING_WARN, "endpoint", endpoint, connect_remedy(facts, n),
                         "the controller of this host uses this node. A running sidecar keeps its last "
                         "addresses; after a boot this member is not eligible until the name resolves");
        else if (!n->reached || (n->server.galera && !n->server.primary))
            findings_add(
                f, FINDING_WARN, "endpoint", endpoint, "bring that database node back. " REMEDY_OTHER_NODE,
                "the controller of this host uses it: until it answers, this member is not eligible");
    }
}

void check_endpoints(const struct check_facts *facts, struct findings *f)
{
    FACTS_FOREACH_NODE (n, facts) {
        if (!n->reached && n->failure.code == CR_UNKNOWN_HOST) {
            findings_add(f, endpoint_problem_level(facts), "endpoint", n->endpoint, connect_remedy(facts, n),
                         "its name cannot be resolved, so the server was not asked: %s (error %u)",
                         n->failure.text, n->failure.code);
            continue;
        }
        if (!n->reached) {
            findings_add(f, endpoint_problem_level(facts), "endpoint", n->endpoint, connect_remedy(facts, n),
                         "%s: %s (error %u)",
                         n->timed_out ? "a sidecar may be unable to use it" : "a sidecar cannot use it",
                         n->failure.text, n->failure.code);
            continue;
        }
        if (n->lookup_error)
            findings_add(
                f, FINDING_WARN, "endpoint", n->endpoint, remedy_for(CR_UNKNOWN_HOST),
                "its name cannot be resolved: %s. This host uses the last addresses until its next boot",
                n->lookup_error);
        check_node_state(facts, n, f);
        check_version(n, f);
    }
    check_controller_endpoint(facts, f);
    if (facts->node_count == 1 && !facts->config->standalone)
        findings_add(f, FINDING_NOTE, "endpoint", NULL, "list all nodes of the cluster in endpoints",
                     "there is one endpoint only: when that node goes down, this host cannot lead");
}

/* ---- replication of writes ---- */

/* A wrong table engine is not included: check_schema() names it. */
static bool is_not_replicated(const struct node_facts *n)
{
    return n->unusable.code == WORKER_ERROR_NOT_REPLICATED;
}

/* The node answers reads, but does not accept a write of the lease. */
static bool refuses_writes(const struct node_facts *n)
{
    return n->unusable.code && !is_not_replicated(n) && n->unusable.code != WORKER_ERROR_ENGINE &&
           n->unusable.code != WORKER_ERROR_OTHER_CLUSTER;
}

static void add_write_failure(const struct node_facts *n, bool writable, struct findings *f)
{
    if (n->unusable.code == CR_SERVER_LOST)
        findings_add(f, writable ? FINDING_WARN : FINDING_FAIL, "replication", n->endpoint,
                     "SHOW PROCESSLIST on every node: DDL, flow control (wsrep_flow_control_paused) or a "
                     "full disk on one "
                     "of them holds up the writes of all",
                     "it answers reads, but a write had no answer in time: while writes hang, no member can "
                     "take or keep the lease through it");
    else
        findings_add(f, writable ? FINDING_WARN : FINDING_FAIL, "replication", n->endpoint,
                     remedy_at(ANSWER_STAGE_WRITE, n->unusable.code),
                     "it answers reads, but refuses a write of the lease: %s (error %u)", n->unusable.text,
                     n->unusable.code);
}

void check_replication(const struct check_facts *facts, struct findings *f)
{
    bool writable = false;

    for (size_t i = 0; i < facts->node_count; i++)
        writable = writable || (facts_node_usable(facts, &facts->nodes[i]) &&
                                !is_not_replicated(&facts->nodes[i]) && !refuses_writes(&facts->nodes[i]));
    for (size_t i = 0; i < facts->node_count; i++)
        if (refuses_writes(&facts->nodes[i]) && facts->database.freshness.evidence != EVIDENCE_PULSE)
            add_write_failure(&facts->nodes[i], writable, f);
    for (size_t i = 0; i < facts->node_count; i++)
        if (is_not_replicated(&facts->nodes[i]))
            findings_add(
                f, writable ? FINDING_WARN : FINDING_FAIL, "replication", facts->nodes[i].endpoint,
                facts->nodes[i].server.server == SERVER_PXC
                    ? "give every node a binary log, and remove all binlog_* and replicate-* filters"
                    : "remove galera_lease from binlog_ignore_db in that server's configuration, or add "
                      "it to binlog_do_db; then restart the server",
                "%s", facts->nodes[i].unusable.text);
}

/* ---------------------------------------------------------------- certificates */

/* Certificates that expire soon: those in our files, and those that the database servers present. */

static const struct {
    const char *name, *effect, *remedy;
} texts_by_use[] = {
    [CERTIFICATE_SERVER] = {"the server's certificate", "no sidecar can connect to that server through TLS",
                            "replace the files that ssl_cert and ssl_key of that server name, then run "
                            "FLUSH LOCAL SSL there"},
    [CERTIFICATE_DATABASE_CA] = {"the CA certificate",
                                 "this member cannot connect to the servers that depend on it",
                                 "add the new CA certificate to this file on every host, give the servers "
                                 "certificates from that CA, then remove the old one from this file"},
    [CERTIFICATE_CLIENT] = {"the client certificate", "the database servers refuse this member",
                            "replace this file and tls_key. The sidecar reads them for each new connection"},
    [CERTIFICATE_HTTP] = {"the HTTP certificate",
                          "browsers and load balancers refuse this member's HTTP port",
                          "replace this file and http_tls_key. The sidecar loads them by itself"},
    [CERTIFICATE_WEB_CA] = {"the CA certificate",
                            "requests to health_url or a webhook that depend on it fail",
                            "add the new CA certificate to this file, give the web server a certificate "
                            "from that CA, then remove the old one from this file"},
};

static void check_expiry(const struct certificate_facts *c, int64_t now, struct findings *f)
{
    char date[FORMAT_TIME_SIZE];

    if (c->expires_s - now > EXPIRY_WARNING_S)
        return;
    format_utc((time_t)c->expires_s, "%F %R UTC", date);
    findings_add(f, FINDING_WARN, "certificate", c->path, texts_by_use[c->use].remedy,
                 "%s%s%s %s on %s: %s%s", texts_by_use[c->use].name, c->subject[0] ? " " : "", c->subject,
                 c->expires_s > now ? "expires" : "expired", date, c->expires_s > now ? "after that, " : "",
                 texts_by_use[c->use].effect);
}

static void check_proof_account(const struct check_facts *facts, struct findings *f)
{
    const struct config *c = facts->config;

    if (config_lacks_proof_account(c))
        findings_add(f, FINDING_WARN, "certificate", c->file,
                     FORMAT(FINDING_TEXT_SIZE,
                            advise("once all hosts have this version, run {init}, and then {enable} on each "
                                   "host. Without enable, write tls_proof_for = \"%s\"; and reload"),
                            c->user),
                     "tls_proof_for does not name %s: a fake server gets that account's login before it is "
                     "refused, and can pass it on",
                     c->user);
    FACTS_FOREACH_NODE (n, facts)
        if (n->server.proof_unexpired)
            findings_add(f, FINDING_WARN, "certificate", n->endpoint, advise("run {init}"),
                         "the password of the proof account is not expired, as after the load of a dump: a "
                         "fake server could read its hash, and then pose as a node");
}

void check_certificates(const struct check_facts *facts, struct findings *f)
{
    FACTS_FOREACH_NODE (n, facts) {
        struct certificate_facts server = {.use = CERTIFICATE_SERVER, .path = n->endpoint};
        struct tm tm = {};

        /* Only a session with TLS has this value. */
        if (!strptime(facts_node_value(n, "Ssl_server_not_after"), "%b %d %T %Y", &tm))
            continue;
        server.expires_s = timegm(&tm);
        check_expiry(&server, facts->now_s, f);
    }
    for (size_t i = 0; i < facts->certificate_count; i++)
        check_expiry(&facts->certificates[i], facts->now_s, f);
    if (facts->config->tls_by_password && facts->password_short && !facts->password_unknown)
        findings_add(f, FINDING_WARN, "certificate", facts->config->password_file,
                     "change the password (docs/security.md)",
                     "with tls_by_password, the password needs %d characters: a fake server can try to guess "
                     "it, and then pose as a node",
                     PASSWORD_TLS_LENGTH_MIN);
    check_proof_account(facts, f);
}
