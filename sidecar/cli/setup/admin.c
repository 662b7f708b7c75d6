#include "cli/setup/admin.h"

#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "cli/arguments.h"
#include "cli/config_path.h"
#include "cli/database_error.h"
#include "cli/setup/setup.h"
#include "database/blocking/cluster.h"
#include "database/link/option_files.h"
#include "database/link/password_tls.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/wordlist.h"

static char password[ENDPOINT_PASSWORD_MAX + 1];
static char last_user[ENDPOINT_USER_MAX + 1] = "root";

const char *admin_user(void)
{
    return last_user;
}

const char *admin_password(void)
{
    return password;
}

void admin_advise_dba(const struct cli_options *o)
{
    char lease[CONFIG_PATH_MAX], flags[8 * CONFIG_PATH_MAX] = "";

    if (o->account_host)
        arguments_append_flag(flags, sizeof flags, "account-host", o->account_host);
    if (o->change_password)
        arguments_append_flag(flags, sizeof flags, "change-password", NULL);
    if (o->given->experimental_pxc)
        arguments_append_flag(flags, sizeof flags, "dialect", "pxc");
    problem_print(stderr,
                  advise("\nif a DBA runs the database, hand over the output of this command (docs/dba.md):\n"
                         "{init --print-sql}%s"),
                  flags);
    if (config_path_is_of_new_lease(o, lease))
        fputs(PROBLEM_INDENT "Then enable with --user " SETUP_USER " --password-file FILE\n", stderr);
}

static bool is_denied(const struct blocking_error *e)
{
    return e->error == ER_ACCESS_DENIED_ERROR || e->error == ER_ACCESS_DENIED_NO_PASSWORD_ERROR;
}

/*
 * Prints a refused login of the administrator. The usual remedies do not fit: they are for the sidecar's
 * account.
 */
static int print_denied(const struct cli_options *o, const struct blocking_error *e)
{
    output_error("cannot use the database: %s: %s\n"
                 "check --user and --password-file. The account may not exist, or may need another "
                 "password, another OS user or TLS",
                 e->endpoint, e->text);
    if (!wordlist_has("list history delete", o->verb ?: ""))
        admin_advise_dba(o);
    return CLI_UNREACHABLE;
}

/* For enable's first login. The usual remedies name options of a file that does not exist yet. */
static int print_unverified(const struct config *c, const struct blocking_error *e)
{
    return output_fail(CLI_UNREACHABLE,
                       "cannot use the database: %s: %s. Nothing was changed\n"
                       "add --tls-ca FILE, with the CA of that server's certificate%s",
                       e->endpoint, e->text,
                       c->experimental_pxc ? ""
                                           : ". If it has none, give it one (docs/security.md). Or, in a "
                                             "network that you trust, add --no-tls");
}

static bool prompt_password(const struct blocking_error *e, const char *user)
{
    struct termios saved, no_echo;

    if (!is_denied(e) || tcgetattr(STDIN_FILENO, &saved) < 0)
        return false;
    no_echo = saved;
    no_echo.c_lflag &= ~(tcflag_t)ECHO;
    fprintf(stderr, "Password of %s at %s: ", user, e->endpoint);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &no_echo);
    bool got_line = fgets(password, sizeof password, stdin) != NULL;

    tcsetattr(STDIN_FILENO, TCSAFLUSH, &saved);
    fprintf(stderr, "\n");
    password[strcspn(password, "\n")] = '\0';
    return got_line && password[0] != '\0';
}

static int log_in_as(struct blocking *db, const struct blocking_config *base, const char *user,
                     const char *its_password)
{
    struct blocking_config k = *base;

    k.user = user;
    k.password = its_password[0] ? its_password : NULL;
    snprintf(last_user, sizeof last_user, "%s", user);
    blocking_take_error(db); /* of the last try */
    return blocking_connect(db, &k);
}

/*
 * Repeats a refused login with the user and the password of the option files. Returns @r if they add nothing.
 * The password stays in this function, so it reaches only a socket of this host's server.
 */
static int log_in_by_option_files(struct session *s, const struct blocking_config *k, int r)
{
    struct option_files files;

    if (!setup_socket_is_trusted(k->endpoints[0].socket))
        return r;
    option_files_read(&files);
    bool names_other_user = files.user[0] && strcmp(files.user, k->user) != 0;

    if (names_other_user ? !s->options->user : !password[0] && files.password[0])
        r = log_in_as(s->db, k, names_other_user ? files.user : k->user,
                      password[0] ? password : files.password);
    explicit_bzero(&files, sizeof files);
    return r;
}

static int log_in(struct session *s, const struct blocking_config *k)
{
    int r = log_in_as(s->db, k, k->user, password);

    if (r != BLOCKING_OK && is_denied(blocking_error(s->db)))
        r = log_in_by_option_files(s, k, r);
    if (r == BLOCKING_OK || password[0] || !prompt_password(blocking_error(s->db), k->user))
        return r;
    return log_in_as(s->db, k, k->user, password);
}

static struct blocking_config make_login(const struct cli_options *o, const struct config *c,
                                         uint64_t limit_ns)
{
    struct blocking_config k = {.endpoint_count = 1,
                                .user = o->user ? o->user : "root",
                                .standalone = c->standalone,
                                .experimental_pxc = c->experimental_pxc,
                                .limit_ns = limit_ns};

    config_get_tls(c, &k.tls);
    return k;
}

struct blocking *admin_try_endpoint(const struct session *s, const char *endpoint, uint64_t limit_ns,
                                    struct blocking_error *ret_error)
{
    struct blocking_config k = make_login(s->options, s->config, limit_ns);
    struct blocking *db = NULL;

    if (endpoint_parse(endpoint, &k.endpoints[0]) != ENDPOINT_OK ||
        (!k.endpoints[0].socket[0] && (!password[0] || s->config->tls_by_password)))
        return NULL;
    k.password = password[0] ? password : NULL;
    return blocking_open(&k, &db, ret_error) == BLOCKING_OK ? db : NULL;
}

int admin_connect(struct session *s)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;
    char text[CONFIG_PATH_MAX + 8];
    struct blocking_config k = make_login(o, c, s->limit_ns);

    if (o->socket)
        snprintf(text, sizeof text, "unix:%s", o->socket);
    else
        snprintf(text, sizeof text, "%s", c->endpoints[0]);
    if (endpoint_parse(text, &k.endpoints[0]) != ENDPOINT_OK)
        return output_fail(CLI_USAGE, "--socket: \"%s\" %s", text, endpoint_result_text(ENDPOINT_MALFORMED));
    int r = o->password_file ? endpoint_password_read(o->password_file, password) : ENDPOINT_OK;

    if (r != ENDPOINT_OK)
        return output_fail(CLI_USAGE, "--password-file: %s %s", o->password_file, endpoint_result_text(r));
    /* Without a flag for TLS, only a server that has made its own certificate can be verified. */
    bool lacks_tls_flag = !c->name[0] && c->tls && !c->tls_ca[0];

    k.tls.by_password |= lacks_tls_flag && password_tls_is_supported();
    s->use = SESSION_ADMIN;
    r = log_in(s, &k);
    const struct blocking_error error = blocking_take_error(s->db);

    if (r != BLOCKING_OK && lacks_tls_flag &&
        (error.error == WORKER_ERROR_NO_PROOF || error.error == WORKER_ERROR_UNVERIFIED))
        return print_unverified(c, &error);
    if (r != BLOCKING_OK) {
        advice_set_user(last_user);
        return is_denied(&error) ? print_denied(o, &error) : database_error_print_login(&error);
    }
    blocking_wait_for_locks(s->db);
    return CLI_OK;
}

int admin_refuse_short_password(const struct config *c)
{
    char text[ENDPOINT_PASSWORD_MAX + 1];
    bool is_short = c->tls_by_password && endpoint_password_read(c->password_file, text) == ENDPOINT_OK &&
                    !password_tls_is_long_enough(text);

    explicit_bzero(text, sizeof text);
    if (!is_short)
        return CLI_OK;
    return output_fail(CLI_USAGE,
                       "with tls_by_password, the password in %s needs %d characters: a fake server can try "
                       "to guess it. Nothing was changed\n"
                       "echo \"Gl-$(openssl rand -hex 16)\" >%s\n"
                       "Copy that file to all hosts, and run {init --change-password}",
                       c->password_file, PASSWORD_TLS_LENGTH_MIN, SHELL_PATH(c->password_file));
}

int admin_refuse_cluster(const struct blocking *db, const char *accepted)
{
    if (cluster_lacks_uuid(blocking_facts(db)))
        return output_fail(CLI_FAILED,
                           CLUSTER_LACKS_UUID_TEXT ". Nothing was changed\n" CLUSTER_LACKS_UUID_REMEDY);
    return output_fail(
        CLI_FAILED,
        "the leases in this database belong to cluster %s, but %s is in another one, %s. Nothing was "
        "changed. If nodes of the other cluster still run, a second controller may run there\n"
        "if this node should be in that cluster, let it join again. If this cluster replaces that "
        "one (a restore, a new bootstrap), stop the old cluster's nodes, then repeat this with "
        "--accept-cluster",
        accepted, blocking_endpoint(db), blocking_facts(db)->cluster);
}
