/* init: prepares the database, once. Needs the right to create schemas and accounts. */
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/arguments.h"
#include "cli/config_path.h"
#include "cli/session.h"
#include "cli/setup/admin.h"
#include "cli/setup/dba.h"
#include "cli/setup/other_nodes.h"
#include "cli/setup/raise_epoch.h"
#include "cli/setup/replica_stop.h"
#include "cli/sidecar_login.h"
#include "database/blocking/cluster.h"
#include "database/link/remedy.h"
#include "database/schema/login.h"
#include "database/schema/schema.h"
#include "database/sql/rows.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define UNKNOWN_PASSWORD "unknown" /* for plans that are only printed or previewed */
#define LOGIN_LIMIT_NS   (3 * LEASE_NS_PER_S)

static size_t count_sockets(const struct config *c)
{
    size_t sockets = 0;

    for (size_t i = 0; i < c->endpoint_count; i++)
        sockets += starts_with(c->endpoints[i], "unix:");
    return sockets;
}

/* Finds the host pattern of the sidecars' account: logs in with that account, and asks the server. */
static bool find_tcp_host_by_login(const struct config *c, char ret[LOGIN_HOST_SIZE])
{
    for (size_t i = 0; i < c->endpoint_count; i++) {
        struct blocking_error error;
        _cleanup_(blocking_closep) struct blocking *db =
            sidecar_login_try(c, c->endpoints[i], LOGIN_LIMIT_NS, &error);

        if (db && login_read_own_host(db, ret) && strcmp(ret, "localhost") != 0)
            return true;
    }
    return false;
}

/* The accounts that the sidecars' user name has now. */
struct account_hosts {
    char tcp[LOGIN_HOST_SIZE]; /* so that a later init keeps an earlier --account-host */
    bool has_local;            /* @localhost: on a socket the server prefers it to @% */
};

static const struct account_hosts no_accounts = {.tcp = "%"};

static int find_account_hosts(struct session *s, const char *password, bool warn, struct account_hosts *ret)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;
    bool known = login_read_tcp_host(s->db, c->user, ret->tcp);
    bool first_init = blocking_facts(s->db)->schema == WORKER_SCHEMA_NONE;

    ret->has_local = known && password && rows_name_ok(c->user) &&
                     login_compare_account(s->db, c->user, "localhost", password) != LOGIN_NONE;
    int r = session_require_reads(s, "cannot read the sidecars' accounts, so nothing was changed");

    if (r != CLI_OK || known)
        return r;
    if (!first_init && !o->account_host && password && count_sockets(c) < c->endpoint_count &&
        !find_tcp_host_by_login(c, ret->tcp))
        return output_fail(
            CLI_FAILED,
            "it is unknown from which hosts %s may log in: this administrator may not read the database "
            "mysql. Nothing was changed\n"
            "add --account-host with the value of the first init, or '%%' for any host",
            c->user);
    if (warn)
        output_error(
            "warning: this administrator may not read the database mysql, so init cannot check whether "
            "%s has another password or another use",
            c->user);
    return CLI_OK;
}

static int verify_socket_login(struct session *s)
{
    const struct config *c = s->config;
    bool hidden = count_sockets(c) > 0 && login_is_hidden_on_socket(s->db, c->user);
    int r = session_require_reads(s, "all is installed, but it is unknown whether the sidecars can log in");

    if (r != CLI_OK || !hidden)
        return r;
    return output_fail(CLI_FAILED,
                       "all is installed, but no sidecar can log in through a unix socket: there the server "
                       "prefers the anonymous account ''@localhost to %s\n"
                       "repeat this once with --account-host localhost. Or, if nothing uses that "
                       "account: DROP USER ''@localhost",
                       c->user);
}

/* Picks the narrowest account host. Sockets need only localhost, and TCP keeps its pattern. */
static void set_account_hosts(const struct cli_options *o, const struct config *c,
                              const struct account_hosts *found, struct schema_plan *plan)
{
    size_t sockets = count_sockets(c);

    plan->sidecar.host = o->account_host ?: sockets == c->endpoint_count ? "localhost" : found->tcp;
    if (sockets > 0 && strcmp(plan->sidecar.host, "localhost") != 0 &&
        (found->has_local || strcmp(plan->sidecar.host, "%") != 0)) {
        plan->sidecar_local = plan->sidecar;
        plan->sidecar_local.host = "localhost";
    }
}

/* Prints a repair of an existing schema. @context: the list for --json, or NULL. */
static void print_repair(void *context, const char *what)
{
    if (context)
        json_array_append_new(context, json_string(what));
    else
        printf("schema: %s\n", what);
}

static void print_warning(const struct problem *warning)
{
    output_error("warning: %s\n%s", warning->text, warning->remedy);
}

static int print_result(const struct cli_options *o, const struct schema_plan *plan)
{
    if (o->json) {
        json_t *j = json_pack("{s:s, s:s, s:[s], s:O}", "lease", plan->lease, "user", plan->sidecar.user,
                              "hosts", plan->sidecar.host, "schema", plan->context);

        if (plan->sidecar_local.user)
            json_array_append_new(json_object_get(j, "hosts"), json_string("localhost"));
        return output_json(stdout, j);
    }
    if (o->change_password && plan->sidecar.password)
        printf(advise("the password of %s is changed to that in password_file. Run {check} on each host\n"),
               plan->sidecar.user);
    printf("lease %s is ready; account %s@%s%s", plan->lease, plan->sidecar.user, plan->sidecar.host,
           plan->sidecar_local.user ? " and the same @localhost" : "");
    if (strcmp(plan->sidecar.host, "%") == 0)
        printf(" may log in from everywhere: --account-host restricts that");
    printf("\n");
    return CLI_OK;
}

/* A schema on a server outside the cluster would look fine but be useless. */
static int verify_server(const struct config *c, struct blocking *db)
{
    const struct worker_facts *facts = blocking_facts(db);
    const char *wanted = VERSION_MINIMUM;

    if (!facts->galera && !c->standalone)
        return output_fail(CLI_FAILED,
                           "%s is not a member of a Galera cluster (or wsrep_on is off): nothing was "
                           "changed; a single server needs standalone = true",
                           blocking_endpoint(db));
    if (version_check(facts->version, &wanted) != VERSION_OK)
        output_error("warning: %s has version %s: a lease needs MariaDB %s or later", blocking_endpoint(db),
                     facts->version, wanted);
    return CLI_OK;
}

/*
 * Only `enable` has the flags that name a controller or a tracked unit, so they show that it is the caller.
 */
static bool is_called_by_enable(const struct cli_options *o)
{
    return cli_describes_lease(o);
}

#define NOT_CONFINED "the account was not confined, and nothing was changed: "

/* No remedy is a GRANT of a role: run by the wrong account, it would take effect only on the other nodes. */
static int print_account_refusal(const struct schema_plan *plan, int r, const char *names)
{
    const char *user = plan->sidecar.user;

    switch (r) {
    case SCHEMA_SHARED_NAME:
        return output_fail(
            CLI_FAILED,
            "init would confine all accounts with the name %s to its leases, but these belong to an operator "
            "or "
            "administrator: %s. Nothing was changed\n"
            "give the sidecars a name of their own (user in the configuration), or rename "
            "those accounts",
            user, names);
    case SCHEMA_ROLE_DENIED:
        return output_fail(
            CLI_FAILED,
            "init must %s the role %s of an earlier version, and account %s may not do that. Nothing was "
            "changed\n"
            "repeat this as the account that first ran init (--user), or follow \"The roles of "
            "0.7.0\" in docs/guides/upgrade.md",
            plan->confine ? "revoke" : "grant", names, admin_user());
    case SCHEMA_UNKNOWN_LEASES:
        return output_fail(CLI_FAILED,
                           NOT_CONFINED
                           "the database has no such lease: %s\n"
                           "correct --confine. SELECT name FROM galera_lease.lease shows all leases",
                           names);
    case SCHEMA_UNNAMED_LEASES:
        return output_fail(CLI_FAILED,
                           NOT_CONFINED
                           "it is unknown which account serves these leases, so they could stop: %s\n"
                           "if %s serves one, add it to --confine. For each other one, first run init with "
                           "its own configuration",
                           names, user);
    case SCHEMA_ROLE_MEMBERS:
        return output_fail(CLI_FAILED,
                           NOT_CONFINED
                           "a sidecar before 0.8.0 could not lead afterwards: %s\n"
                           "upgrade each of them, and restart its sidecar. If it will not run again: "
                           "CALL galera_lease.forget_member('LEASE', 'MEMBER', 'REASON')",
                           names);
    default:
        return output_fail(CLI_FAILED,
                           NOT_CONFINED "%s could still write to our tables, through your roles: %s\n"
                                        "once init has upgraded the schema, and no sidecar before "
                                        "0.8.0 uses the account, revoke "
                                        "those roles from it. Then repeat this",
                           user, names);
    }
}

static int print_failure(const struct cli_options *o, int r, bool timed_out, bool password, const char *step,
                         const struct blocking_error *error)
{
    switch (r) {
    case SCHEMA_TOO_NEW:
        return output_fail(CLI_FAILED, "the database has a schema of a newer version: nothing was changed");
    case SCHEMA_FOREIGN_ACCOUNT:
        return output_fail(CLI_FAILED,
                           "account %s already exists, with rights that are not the sidecar's: init would "
                           "change its password to the one in password_file. Nothing was changed; give the "
                           "sidecar an account of its own (user in the configuration)",
                           step);
    case SCHEMA_LOGIN_DIFFERS:
        if (is_called_by_enable(o)) /* enable prints the advice */
            return output_fail(CLI_FAILED, "account %s has a password that differs from this host's", step);
        return output_fail(
            CLI_FAILED,
            "account %s already exists, and does not log in with %s. Changing that would lock out every "
            "sidecar that uses the account, including those of other leases. Nothing was changed. Configure "
            "this lease like the others; or configure them all like this one and give --change-password",
            step, password ? "the password in password_file" : "unix_socket (there is no password_file)");
    case SCHEMA_NO_SOCKET_LOGIN:
        return output_fail(
            CLI_FAILED,
            "without password_file, account %s needs the plugin auth_socket, which this server has not "
            "loaded. Nothing was changed; set password_file, or load the plugin on every node",
            step);
    case SCHEMA_NO_PRIVILEGE:
    case SCHEMA_NO_SUPER:
        output_error("init must change the database, and account %s may not do that: it lacks "
                     "%s. Nothing was changed; run init as an administrator (--user)%s",
                     admin_user(), step,
                     r == SCHEMA_NO_SUPER ? ". SUPER is not needed while the server has "
                                            "log_bin_trust_function_creators = 1"
                                          : "");
        admin_advise_dba(o);
        return CLI_FAILED;
    case SCHEMA_NOT_REPLICATED:
        return output_fail(CLI_FAILED, "%s: %s. No lease and no account was changed", error->endpoint,
                           error->text);
    case SCHEMA_BAD_PLAN:
        return output_fail(CLI_USAGE, "lease name, user, host or password contains characters that are not "
                                      "allowed. init takes printable ASCII only: nothing was changed");
    default: break;
    }
    output_error("init stopped at %s: %s; the completed steps stay, and init may be repeated", step,
                 r < 0 ? strerror(-r) : error->text);
    if (r == SCHEMA_FAILED && answer_system_table_broken(error->error))
        output_error("%s cannot run our routines, and a takeover and guard() need them", error->endpoint);
    if (r == SCHEMA_FAILED &&
        (error->error == ER_NOT_VALID_PASSWORD || remedy_for_server_fault(error->error)))
        problem_print_remedy(stderr, "%s", remedy_for(error->error));
    return timed_out ? CLI_TIMEOUT : error->non_primary ? CLI_UNREACHABLE : CLI_FAILED;
}

static int print_guard_failure(const struct cli_options *o, const struct blocking_error *error)
{
    const char *remedy = answer_absent(error->error) ? "repeat this as an administrator (--user)"
                                                     : remedy_for_server_fault(error->error);

    output_error("the schema is installed, but galera_lease.guard() does not "
                 "work: %s. Do not rely on it. A takeover uses the same tables, and may fail, too",
                 error->text);
    if (remedy)
        problem_print_remedy(stderr, "%s", remedy);
    if (!is_called_by_enable(o))
        fprintf(stderr, advise(PROBLEM_INDENT "To see other causes: {check}\n"));
    return CLI_FAILED;
}

#define NOT_UPGRADED "the schema was not upgraded, and nothing was changed: "

static int print_migration_refusal(int r, const char *names)
{
    if (r == SCHEMA_PROTECTED)
        return output_fail(CLI_FAILED,
                           NOT_UPGRADED
                           "this version has no protected tables, so each write to one would fail. "
                           "In the way: %s\n"
                           "let the controller call guard(), or use the watchdog. Then drop those "
                           "triggers and writers, as docs/guides/upgrade.md shows, and repeat this",
                           names);
    if (r == SCHEMA_OLD_MEMBERS)
        return output_fail(CLI_FAILED,
                           NOT_UPGRADED
                           "a sidecar before 0.7.0 could not lead afterwards: %s\n"
                           "upgrade each of them to 0.7.0, and restart its sidecar. If it will not "
                           "run again: CALL galera_lease.forget_member('LEASE', 'MEMBER', 'REASON')\n"
                           "If these rows come from a backup, add --restored",
                           names);
    return output_fail(CLI_FAILED,
                       NOT_UPGRADED
                       "the lease table has triggers, and to drop them can hang the cluster while a lease "
                       "is in use. These are not stopped: %s\n"
                       "end their sidecars on all hosts, and so their controllers: systemctl stop "
                       "galera-lease@NAME\n"
                       "Repeat this command, and start the sidecars again",
                       names);
}

/* @r: of schema_preview() or schema_apply(). */
static int explain_result(const struct cli_options *o, const struct schema_plan *plan,
                          const struct blocking *db, int r, const char *step,
                          const struct blocking_error *error)
{
    /* A timeout drops the connection, which leaves its endpoint empty. */
    bool timed_out = r == SCHEMA_FAILED && blocking_endpoint(db)[0] == '\0';

    switch (r) {
    case SCHEMA_WRONG_CLUSTER: return admin_refuse_cluster(db, step);
    case SCHEMA_SHARED_NAME:
    case SCHEMA_ROLE_DENIED:
    case SCHEMA_UNKNOWN_LEASES:
    case SCHEMA_UNNAMED_LEASES:
    case SCHEMA_ROLE_MEMBERS:
    case SCHEMA_WRITES_BY_ROLE: return print_account_refusal(plan, r, step);
    case SCHEMA_PROTECTED:
    case SCHEMA_OLD_MEMBERS:
    case SCHEMA_LEASES_BUSY: return print_migration_refusal(r, step);
    case SCHEMA_GUARD_BROKEN: return print_guard_failure(o, error);
    default: return print_failure(o, r, timed_out, plan->sidecar.password != NULL, step, error);
    }
}

static int apply_schema(struct session *s, struct schema_plan *plan, bool with_other_nodes)
{
    const struct cli_options *o = s->options;
    struct blocking *db = s->db;
    json_auto_t *repairs = o->json ? json_array() : NULL;
    char old_cluster[WORKER_CLUSTER_UUID_SIZE], new_cluster[WORKER_CLUSTER_UUID_SIZE],
        step[SCHEMA_STEP_SIZE] = "";
    _cleanup_(freep) char *note = NULL;
    struct blocking_error error = {};

    plan->on_change = print_repair;
    plan->context = repairs;
    plan->warn = print_warning;
    cluster_read_accepted(db, old_cluster);
    memcpy(new_cluster, blocking_facts(db)->cluster, sizeof new_cluster);
    int r = schema_apply(db, plan, step, &error);

    if (r != SCHEMA_OK)
        return explain_result(o, plan, db, r, step, &error);
    if (old_cluster[0] && new_cluster[0] && strcmp(old_cluster, new_cluster) != 0)
        output_error(
            "the leases belonged to cluster %s. This cluster, %s, is accepted now: members lead through it",
            old_cluster, new_cluster);
    r = raise_epoch_after_restore(s, o->restored);
    if (r == CLI_OK)
        r = verify_socket_login(s);
    if (r == CLI_OK && with_other_nodes)
        r = other_nodes_verify(s, plan->sidecar.password, &note);
    if (r == CLI_OK)
        fputs(note ?: "", o->json ? stderr : stdout);
    return r == CLI_OK ? print_result(o, plan) : r;
}

static int print_sql(const struct session *s, struct schema_plan *plan)
{
    const struct cli_options *o = s->options;
    const char *name =
        o->dialect ?: dialect_of(s->config->experimental_pxc ? SERVER_PXC : SERVER_MARIADB)->name;
    const struct blocking_error error = {};

    for (enum server server = 0; server < SERVER_KINDS; server++) {
        if (strcmp(name, dialect_of(server)->name) != 0)
            continue;
        dba_narrow_script(s, plan);
        int r = schema_print(plan, server, true, stdout);

        return r == 0 ? CLI_OK
                      : print_failure(o, r, false, plan->sidecar.password != NULL, "printing", &error);
    }
    return output_verb_fail(CLI_USAGE, "init", "--dialect: \"%s\" is not mariadb, mysql or pxc", name);
}

static struct schema_plan make_plan(const struct cli_options *o, const struct config *c)
{
    return (struct schema_plan){.lease = c->name,
                                .ttl_ms = (uint32_t)(c->timing.ttl_ns / LEASE_NS_PER_MS),
                                .for_commands = config_driver(c)->starts_once,
                                .sidecar = {.user = c->user},
                                .proof = c->tls_by_password ? SCHEMA_PROOF_ALWAYS : SCHEMA_PROOF_IF_PRESENT,
                                .confine = o->confine,
                                .change_logins = o->change_password,
                                .accept_cluster = o->accept_cluster,
                                .replicas_ready = o->replicas_ready,
                                .standalone = c->standalone,
                                .has_quick_ttl =
                                    c->timing.quick_ttl_ns != 0 || o->given->timing.quick_ttl_ns != 0,
                                .restored = o->restored};
}

/* For the configuration that enable will write. That may have both a socket and TCP endpoints. */
static int print_sql_for_new_lease(struct session *s, const char *name)
{
    const struct cli_options *o = s->options;
    struct config *c = s->config;

    snprintf(c->name, sizeof c->name, "%s", name);
    strcpy(c->user, SETUP_USER);
    strcpy(c->endpoints[0], "unix:");
    c->endpoint_count = 2;
    c->timing.ttl_ns = SETUP_DEFAULT_TTL_S * LEASE_NS_PER_S;
    struct schema_plan plan = make_plan(o, c);

    plan.sidecar.password = UNKNOWN_PASSWORD;
    plan.proof = SCHEMA_PROOF_IF_OWN_CERTIFICATE;
    set_account_hosts(o, c, &no_accounts, &plan);
    int r = print_sql(s, &plan);

    fflush(stdout);
    if (r != CLI_OK)
        return r;
    if (plan.scope == SCHEMA_SCOPE_ALL)
        fprintf(
            stderr,
            "This SQL is for a first lease, because %s does not exist, and no current schema was seen. If "
            "the database has other leases, print it as root on one of their hosts, or stop the sidecars "
            "while it runs. Your DBA fills in a password, and runs it. Put that password into a file with "
            "mode 600. Then run:\n",
            o->config_path);
    else
        fprintf(stderr,
                "This SQL adds a lease to the database of this host's other leases. Your DBA runs it%s. Then "
                "run this, with a file that has their password:\n",
                plan.scope == SCHEMA_SCOPE_LEASE ? "" : ", with the sidecars' password filled in");
    fprintf(stderr,
            "    galera-lease enable --lease %s --unit UNIT --user " SETUP_USER " --password-file FILE\n",
            name);
    return r;
}

static int preview(struct session *s, const struct schema_plan *plan)
{
    bool writes_routines = false;
    struct blocking_error error = {};
    char step[SCHEMA_STEP_SIZE];
    int r = raise_epoch_require_ended_load(s, s->options->restored);

    if (r != CLI_OK)
        return r;
    r = schema_preview(s->db, plan, &writes_routines, step, &error);

    if (r != SCHEMA_OK)
        return explain_result(s->options, plan, s->db, r, step, &error);
    return writes_routines ? replica_stop_at_sign(s) : CLI_OK;
}

int verb_init_preview(struct session *s)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;
    char *password = s->password;
    struct schema_plan plan = make_plan(o, c);
    struct account_hosts hosts;

    plan.keeps_revision = true;
    /* The password is unknown if enable has yet to write its file, or a dry run's user may not read it. */
    bool known = c->password_file[0] && endpoint_password_read(c->password_file, password) == ENDPOINT_OK;

    if (c->password_file[0]) {
        plan.sidecar.password = known ? password : UNKNOWN_PASSWORD;
        plan.change_logins |= !known;
    }
    int r = find_account_hosts(s, known ? password : NULL, false, &hosts);

    if (r != CLI_OK)
        return r;
    set_account_hosts(o, c, &hosts, &plan);
    return preview(s, &plan);
}

static int run(struct session *s, bool previewed)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;
    int r = session_load(s, false);

    if (r != CLI_OK)
        return r;
    struct schema_plan plan = make_plan(o, c);

    /* Neither enable nor a repair may have to wait until the site is ready for the migration. */
    plan.keeps_revision =
        previewed || (!o->restored && !o->confine && (o->accept_cluster || o->change_password));
    if (session_read_password(s, &plan.sidecar.password) != CLI_OK)
        return CLI_USAGE;
    if (o->change_password && admin_refuse_short_password(c) != CLI_OK)
        return CLI_USAGE;
    if (o->account_host && !plan.sidecar.password)
        return output_verb_fail(CLI_USAGE, "init",
                                "--account-host: there is no password_file: the account belongs to an OS "
                                "user and works on unix sockets only");
    if (o->print_sql) {
        set_account_hosts(o, c, &no_accounts, &plan);
        return print_sql(s, &plan);
    }
    r = admin_connect(s) ?: verify_server(c, s->db);
    if (r != CLI_OK)
        return r;
    struct account_hosts hosts;

    r = find_account_hosts(s, plan.sidecar.password, true, &hosts);
    if (r != CLI_OK)
        return r;
    set_account_hosts(o, c, &hosts, &plan);
    r = previewed ? CLI_OK : preview(s, &plan);
    if (r == CLI_OK)
        r = raise_epoch_prepare(s, o->restored);
    return r == CLI_OK ? apply_schema(s, &plan, !previewed) : r;
}

int verb_init_previewed(struct session *s)
{
    return run(s, true);
}

int verb_init(struct session *s)
{
    const struct cli_options *o = s->options;
    char name[CONFIG_PATH_MAX];

    if (o->dialect && !o->print_sql)
        return output_verb_fail(CLI_USAGE, "init",
                                "--dialect is for --print-sql: init itself asks the server");
    if (o->json && o->print_sql)
        return output_verb_fail(CLI_USAGE, "init", "--json or --print-sql: give one of them");
    if (o->restored && o->print_sql)
        return output_verb_fail(CLI_USAGE, "init", "--restored or --print-sql: give one of them");
    if (o->confine && o->print_sql)
        return output_verb_fail(CLI_USAGE, "init", "--confine or --print-sql: give one of them");
    if (o->confine && !schema_confine_list_ok(o->confine))
        return output_verb_fail(CLI_USAGE, "init",
                                "--confine: give the names of leases, with commas between them");
    if (o->lease_table && strcmp(o->lease_table, "plain") != 0)
        return output_verb_fail(CLI_USAGE, "init",
                                "--lease-table: \"%s\" is not plain, the only layout that this version has",
                                o->lease_table);
    if (o->print_sql && !o->config_path[0]) {
        config_path_print_missing(NULL, false);
        problem_print_remedy(stderr, "for a new lease, just name it: --lease app for app.service");
        return CLI_USAGE;
    }
    return o->print_sql && config_path_is_of_new_lease(o, name) ? print_sql_for_new_lease(s, name)
                                                                : run(s, false);
}
