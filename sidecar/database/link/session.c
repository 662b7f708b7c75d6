#include "database/link/session.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>

#include "database/link/cluster_uuid.h"
#include "database/link/local_account.h"
#include "database/link/pxc.h"
#include "database/link/replication.h"
#include "database/link/schema_age.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/utf8.h"

/*
 * A lower bound of the server's age. Uptime follows the wall clock. InnoDB's master timer loops once at the
 * start, then about once a second (measured: at most age + 1 loops). A clock jump adds only one loop. So we
 * take the smaller of the two. We subtract 10 %, because a slewed clock may run up to 8 % fast.
 */
static uint64_t min_uptime_ns(uint64_t uptime_s, uint64_t loops)
{
    uint64_t age_s = uptime_s < loops ? uptime_s : loops;
    if (age_s < 2 || age_s > UINT64_C(1000000000))
        return age_s < 2 ? 0 : UINT64_C(1000000000) * LEASE_NS_PER_S / 10 * 9;
    return (age_s - 2) * (LEASE_NS_PER_S / 10 * 9);
}

/*
 * May Uptime alone give the server's age? Plain MySQL does not show InnoDB's loop counters. The age matters
 * only because a restart may lose commits (R4). So Uptime is enough if this server's settings lose no commit
 * in a crash. Otherwise the server counts as only as old as our connection.
 */
static bool trusts_uptime(struct link *link)
{
    _cleanup_(table_freep) struct table *table = NULL;
    struct worker_result ignored = {}; /* the next statement reports a broken connection */
    const char *sql = link_dialect(link)->is_durable;

    return sql && link_run_auxiliary(link, sql, &ignored, &table) && table_equals(table, 0, 0, "1");
}

static bool read_status(struct link *link, struct worker_result *result)
{
    struct worker_facts *f = &link->facts;
    _cleanup_(table_freep) struct table *table = NULL;
    uint64_t uptime = 0, loops = 0, value;

    if (!link_run_auxiliary(
            link,
            "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_gcomm_uuid', 'wsrep_cluster_status', "
            "'wsrep_cluster_state_uuid', 'wsrep_local_state_comment', 'wsrep_cluster_conf_id', 'Uptime', "
            "'Innodb_master_thread_active_loops', 'Innodb_master_thread_idle_loops')",
            result, &table))
        return false;
    for (size_t i = 0; i < table->rows; i++) {
        const char *name = table_text(table, i, 0), *text = table_text(table, i, 1);
        if (strcasecmp(name, "wsrep_gcomm_uuid") == 0 && *text)
            f->instance = hash_text(text);
        else if (strcasecmp(name, "wsrep_cluster_status") == 0)
            utf8_copy(f->cluster_status, sizeof(f->cluster_status), text);
        else if (strcasecmp(name, "wsrep_cluster_state_uuid") == 0)
            utf8_copy(f->cluster, sizeof(f->cluster), text);
        else if (strcasecmp(name, "wsrep_local_state_comment") == 0)
            f->synced = strcmp(text, "Synced") == 0;
        else if (strcasecmp(name, "wsrep_cluster_conf_id") == 0)
            table_u64(table, i, 1, &f->view);
        else if (strcasecmp(name, "Uptime") == 0 && table_u64(table, i, 1, &value))
            uptime = value;
        else if (table_u64(table, i, 1, &value) && value < UINT32_MAX)
            loops += value;
    }
    f->up_ns = min_uptime_ns(uptime, trusts_uptime(link) ? uptime : loops);
    f->primary = strcmp(f->cluster_status, "Primary") == 0;
    return true;
}

bool session_parse_writable(const char *read_only)
{
    return strcmp(read_only, "0") == 0 || strcasecmp(read_only, "OFF") == 0;
}

static bool read_identity(struct link *link, struct worker_result *result)
{
    struct worker_facts *f = &link->facts;
    _cleanup_(table_freep) struct table *table = NULL;

    if (!link_run_auxiliary(link, link_dialect(link)->identity, result, &table))
        return false;
    utf8_copy(f->version, sizeof(f->version), table_text(table, 0, 0));
    utf8_copy(f->node_name, sizeof(f->node_name), table_text(table, 0, 2));
    f->writable = session_parse_writable(table_text(table, 0, 3));
    bool on = table_equals(table, 0, 1, "1");
    const char *provider = table_text(table, 0, 4);
    uint64_t password_errors = 0;

    table_u64(table, 0, 8, &password_errors);
    f->max_password_errors = (uint32_t)min_u64(password_errors, UINT32_MAX);
    f->limits_connections = !table_equals(table, 0, 5, "0");
    local_account_locate_server(link, table_text(table, 0, 6), table_text(table, 0, 7));
    f->galera = on && f->instance != 0;
    f->wsrep_off = !on && provider[0] && strcmp(provider, "none") != 0;
    return true;
}

/* Without require_lease_support, a missing schema is no error. A lock timeout always is. */
static bool read_schema_version(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *table = NULL;
    uint64_t version = WORKER_SCHEMA_NONE;

    if (link_run_auxiliary(link, SCHEMA_VERSION_SQL, result, &table))
        table_u64(table, 0, 0, &version);
    else if (link->config->require_lease_support || !answer_permanent(result->error))
        return false;
    link->facts.schema = (uint32_t)min_u64(version, UINT32_MAX);
    if (link->config->require_lease_support && version == WORKER_SCHEMA_NONE)
        return link_set_refused(result, WORKER_ERROR_PARTIAL_SCHEMA,
                                advise("the database's schema is incomplete: {init} completes it"));
    if (link->config->require_lease_support && link->facts.schema != SCHEMA_VERSION)
        return link_set_refused(result, WORKER_ERROR_SCHEMA_VERSION,
                                "the database's schema has version %u, this program knows %u",
                                link->facts.schema, (unsigned)SCHEMA_VERSION);
    return link_ignore_error(result);
}

/*
 * Refuses a node whose cluster uuid differs from the one that `galera-lease init` has stored. Any cluster is
 * allowed if the row, the table or the privilege to read it is missing.
 */
static bool check_cluster(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    if (!link_run_auxiliary(link, CLUSTER_ACCEPTED_SQL, result, &table))
        return answer_permanent(result->error) && link_ignore_error(result);
    utf8_copy(accepted, sizeof(accepted), table_text(table, 0, 0));
    if (!accepted[0] || strcmp(accepted, link->facts.cluster) == 0)
        return true;
    if (cluster_lacks_uuid(&link->facts))
        return link_set_refused(result, WORKER_ERROR_OTHER_CLUSTER,
                                advise(CLUSTER_LACKS_UUID_TEXT ". {check} has the remedy"));
    return link_set_refused(result, WORKER_ERROR_OTHER_CLUSTER,
                            advise("this node is in cluster %s, but the lease belongs to cluster %s. Only if "
                                   "that is off for good: {init --accept-cluster}"),
                            link->facts.cluster, accepted);
}

/*
 * Accepts a server without Galera, if so configured. We cannot detect its restarts, so each connection gets a
 * random instance id, as if the server had restarted. After a reconnect, a follower then restarts its wait
 * for the lease's expiry, unless the server's age rules out lost commits (R4).
 */
static bool accept_standalone(struct link *link)
{
    uint64_t *instance = &link->facts.instance;

    if (!link->config->standalone || getrandom(instance, sizeof *instance, 0) != (ssize_t)sizeof *instance)
        return false;
    *instance |= 1; /* never 0, which means no instance */
    return true;
}

/*
 * Reduces replication traffic, which would mostly be the text of our statements. The lease row is still
 * replicated in full. So each renewal repairs a node whose row differs, such as after an unreplicated edit.
 * The procedure is not available in a schema that was created without the needed privilege.
 */
static bool call_log_less(struct link *link, struct worker_result *result)
{
    const char *sql = link->config->for_background_queue || link->config->bulk
                          ? "CALL galera_lease.log_less(TRUE)"
                          : "CALL galera_lease.log_less(FALSE)";

    return !link_dialect(link)->has_log_less || link->config->for_rehearsal ||
           link_run_auxiliary(link, sql, result, NULL) ||
           (!answer_disconnected(result->error) && link_ignore_error(result));
}

/*
 * Finds the kind of server. A greeting without the flag CLIENT_MYSQL proves MariaDB. With the flag we must
 * query the server, because a proxy in front of MariaDB may set it, too.
 */
static bool detect_server(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *table = NULL;
    struct dialect_allowed allowed = {link->config->standalone, link->config->experimental_pxc};
    char refusal[DIALECT_REFUSAL_SIZE];

    if (!(link->mysql->server_capabilities & CLIENT_MYSQL))
        return true;
    /* A low sql_select_limit could hide a variable for which we must refuse the server. */
    return link_run_auxiliary(link, "SET SESSION sql_select_limit = 100, NAMES utf8mb4", result, NULL) &&
           link_run_auxiliary(link, DIALECT_DETECT_SQL, result, &table) &&
           (dialect_detect(table, allowed, &link->facts.server, refusal) ||
            link_set_refused(result, WORKER_ERROR_MYSQL, "%s", refusal));
}

/* Turns streaming replication off. MariaDB 10.5 rejects that while wsrep is off, but then streams nothing. */
static bool disable_streaming(struct link *link, struct worker_result *result)
{
    return link_run_auxiliary(link, "SET SESSION wsrep_trx_fragment_size = 0", result, NULL) ||
           (result->error == ER_WRONG_ARGUMENTS && link_ignore_error(result));
}

static bool set_up_session(struct link *link, struct worker_result *result)
{
    const char *const statements[] = {
        link_dialect(link)->settings,
        /* Ends a transaction that init_connect has left open. Unlike ROLLBACK, this needs no quorum. */
        "SET SESSION autocommit = 0, autocommit = 1",
        "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ WRITE",
    };

    for (size_t i = 0; i < ARRAY_SIZE(statements); i++)
        if (!link_run_auxiliary(link, statements[i], result, NULL))
            return false;
    if (!link_dialect(link)->block_begin[0] && link->config->require_lease_support &&
        mysql_set_server_option(link->mysql, MYSQL_OPTION_MULTI_STATEMENTS_ON) != 0)
        return link_set_error(link, ANSWER_STAGE_CONNECT, result);
    return !link_dialect(link)->has_wsrep || disable_streaming(link, result);
}

static bool check_galera(struct link *link, struct worker_result *result)
{
    if (link->facts.galera || accept_standalone(link))
        return true;
    if (link->facts.wsrep_off)
        return link_set_refused(result, WORKER_ERROR_NOT_REPLICATED, REPLICATION_OFF_TEXT);
    return link_set_refused(
        result, WORKER_ERROR_NOT_GALERA,
        "this server is not a member of a Galera cluster (or wsrep_on is off); a single server "
        "needs standalone = true");
}

bool session_start(struct link *link, struct worker_result *result)
{
    if (!detect_server(link, result) || !set_up_session(link, result) ||
        (link->config->dirty_reads && link_dialect(link)->has_wsrep &&
         !link_run_auxiliary(link, "SET SESSION wsrep_dirty_reads = 1", result, NULL)) ||
        !read_status(link, result) || !read_identity(link, result))
        return false;
    if (!link->config->require_lease_support)
        return read_schema_version(link, result) && schema_age_test(link, result);
    return check_galera(link, result) && read_schema_version(link, result) && schema_age_test(link, result) &&
           (link->config->standalone || (check_cluster(link, result) && pxc_check_at_connect(link, result) &&
                                         call_log_less(link, result)));
}

bool session_set_causal(struct link *link, bool causal, struct worker_result *result)
{
    const char *format = link_dialect(link)->causal_switch;
    char sql[64];

    if (!format || link->causal == causal)
        return true;
    snprintf(sql, sizeof sql, format, causal);
    link->causal = causal;
    if (link_run_auxiliary(link, sql, result, NULL))
        return true;
    link_close(link);
    return false;
}

void session_complete_error(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *table = NULL;
    struct worker_result ignored = {};
    size_t length = strlen(result->text);

    if (result->error == ER_SIGNAL_EXCEPTION && length > 3 && strcmp(result->text + length - 3, "...") == 0 &&
        link_run_auxiliary(link, "SELECT @galera_lease_error", &ignored, &table) &&
        strncmp(table_text(table, 0, 0), result->text, length - 3) == 0)
        utf8_copy(result->text, sizeof result->text, table_text(table, 0, 0));
}
