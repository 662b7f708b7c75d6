#include "database/link/link.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "database/link/backoff.h"
#include "database/link/dump_load.h"
#include "database/link/password_tls.h"
#include "database/link/pins.h"
#include "database/link/resolver.h"
#include "database/link/session.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/compat.h"
#include "util/format.h"
#include "util/utf8.h"

void link_init(struct link *link, const struct worker_config *config)
{
    *link = (struct link){.config = config, .cancel_fd = -1};
    pthread_mutex_init(&link->lock, NULL);
}

void link_deinit(struct link *link)
{
    link_close(link);
    pthread_mutex_destroy(&link->lock);
}

void link_cancel(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    link->cancelled = true;
    if (link->cancel_fd >= 0)
        shutdown(link->cancel_fd, SHUT_RDWR);
    pthread_mutex_unlock(&link->lock);
}

void link_clear_cancel(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    link->cancelled = false;
    pthread_mutex_unlock(&link->lock);
}

void link_exchange(struct link *link, struct link *other)
{
    pthread_mutex_lock(&link->lock);
    if (!link->cancelled) {
        MYSQL *mysql = link->mysql;
        int cancel_fd = link->cancel_fd;

        link->mysql = other->mysql;
        link->cancel_fd = other->cancel_fd;
        other->mysql = mysql;
        other->cancel_fd = cancel_fd;
    }
    pthread_mutex_unlock(&link->lock);
}

void link_close(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    if (link->cancel_fd >= 0)
        close(link->cancel_fd);
    link->cancel_fd = -1;
    pthread_mutex_unlock(&link->lock);
    if (link->mysql)
        mysql_close(link->mysql);
    link->mysql = NULL;
}

static bool fill_error(struct worker_result *result, enum lease_result outcome, unsigned error,
                       const char *text)
{
    result->outcome = outcome;
    result->error = error;
    result->non_primary = answer_non_primary(error);
    utf8_copy(result->text, sizeof(result->text), text);
    return false;
}

bool link_set_refused(struct worker_result *result, unsigned error, const char *format, ...)
{
    char text[2 * sizeof result->text]; /* oversized, so that utf8_copy() can cut at a whole character */
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return fill_error(result, LEASE_RESULT_REFUSED, error, text);
}

bool link_set_error(struct link *link, enum answer_stage stage, struct worker_result *result)
{
    unsigned error = mysql_errno(link->mysql);
    enum lease_result outcome = answer_classify(link->facts.server, stage, error);

    if (error == 0)
        return fill_error(result, outcome, CR_SERVER_LOST, "connection lost");
    unsigned closed = error == ER_SIGNAL_EXCEPTION ? dump_load_error_of(mysql_sqlstate(link->mysql)) : 0;

    if (closed)
        return fill_error(result, outcome, closed, dump_load_describe(closed));
    /* We are logged in already, so this "access denied" is about the definer of a view. */
    if (error == ER_ACCESS_DENIED_ERROR && stage == ANSWER_STAGE_READ)
        return fill_error(
            result, outcome, ER_NO_SUCH_USER,
            "the account galera_lease_owner@localhost is missing: the views run with its rights");
    return fill_error(result, outcome, error, mysql_error(link->mysql));
}

bool link_ignore_error(struct worker_result *result)
{
    *result = (struct worker_result){.id = result->id, .kind = result->kind, .outcome = LEASE_RESULT_OK};
    return true;
}

/* Reads one result set. NULL: it is too large, memory ran out, or the connection broke. */
static struct table *fetch_table(MYSQL_RES *res, bool *ret_broken, const struct link *link)
{
    struct table *table = table_new(mysql_num_fields(res));
    MYSQL_ROW row;

    if (!table)
        return NULL;
    table->bulk = link->config->bulk;
    while ((row = mysql_fetch_row(res)))
        if (!table_add_row(table, row, mysql_fetch_lengths(res)))
            return table_free(table);
    *ret_broken = mysql_errno(link->mysql) != 0;
    return *ret_broken ? table_free(table) : table;
}

/* Reads one statement's result. False: the connection broke, and @result has the error. */
static bool read_result(struct link *link, enum answer_stage stage, struct worker_result *result,
                        struct table **first, bool *malformed)
{
    MYSQL_RES *res = mysql_use_result(link->mysql);
    bool broken = false;

    if (!res) {
        my_ulonglong changed = mysql_affected_rows(link->mysql);

        if (mysql_field_count(link->mysql) == 0 && !*first)
            result->changed_rows = changed == (my_ulonglong)-1 ? 0 : changed;
        return true;
    }
    _cleanup_(table_freep) struct table *table = *malformed ? NULL : fetch_table(res, &broken, link);

    *malformed = !table;
    if (broken)
        link_set_error(link, stage, result);
    mysql_free_result(res);
    if (!*first)
        *first = steal_ptr(table);
    return !broken;
}

bool link_run_submitted(struct link *link, enum answer_stage stage, const char *sql,
                        struct worker_result *result, struct table **ret_table)
{
    _cleanup_(table_freep) struct table *first = NULL;
    bool malformed = false;
    int next;

    if (mysql_real_query(link->mysql, sql, strlen(sql)) != 0)
        return link_set_error(link, stage, result);
    do {
        if (!read_result(link, stage, result, &first, &malformed))
            return false;
        next = mysql_next_result(link->mysql);
    } while (next == 0);
    if (next > 0)
        return link_set_error(link, stage, result);
    if (malformed || (ret_table && !first))
        return fill_error(result, answer_classify(link->facts.server, stage, WORKER_ERROR_MALFORMED),
                          WORKER_ERROR_MALFORMED, "the answer has an unexpected format");
    /* The procedure write_lease answers 1 if it has changed the row. */
    if (first && result->kind == WORKER_LEASE_WRITE && stage == ANSWER_STAGE_WRITE)
        result->changed_rows = table_equals(first, 0, 0, "1");
    if (ret_table)
        *ret_table = steal_ptr(first);
    return true;
}

bool link_run_auxiliary(struct link *link, const char *sql, struct worker_result *result,
                        struct table **ret_table)
{
    bool ok = link_run_submitted(link, ANSWER_STAGE_CONNECT, sql, result, ret_table);

    if (link->login_step_ns != 0)
        link->login_step_ns = clocks_boot_ns();
    return ok;
}

/* ------------------------------------------------------------------ options, TLS and the login */

#define PACKET_MAX   (1024 * 1024UL)
#define PROOF_ROUNDS 4
#define SAFE_PLUGINS "mysql_native_password,client_ed25519,parsec"

static bool duplicate_socket(struct link *link)
{
    int socket_fd = mysql_get_socket(link->mysql);
    int fd = fcntl(socket_fd, F_DUPFD_CLOEXEC, 3);
    bool ok;

    fcntl(socket_fd, F_SETFD, FD_CLOEXEC);

    pthread_mutex_lock(&link->lock);
    link->cancel_fd = fd;
    ok = fd >= 0 && !link->cancelled;
    pthread_mutex_unlock(&link->lock);
    return ok;
}

static bool verifies_by_password(const struct worker_config *c)
{
    return c->tls.by_password && endpoint_is_remote(&c->endpoint);
}

/*
 * Requires TLS, and a certificate with the right fingerprint or host name. We must ask for one of the two:
 * with only a CA, the connector would log in to a server that offers no TLS. Without a CA, it takes the
 * proof by the password instead.
 */
static void set_tls_options(struct link *link)
{
    const struct endpoint_tls *tls = &link->config->tls;
    my_bool yes = 1;

    mysql_options(link->mysql, MYSQL_OPT_SSL_ENFORCE, &yes);
    if (tls->fingerprint[0])
        mysql_options(link->mysql, MARIADB_OPT_TLS_PEER_FP, tls->fingerprint);
    else
        mysql_options(link->mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &yes);
    if (!tls->by_password)
        mysql_options(link->mysql, MYSQL_OPT_SSL_CA, tls->ca);
    if (tls->cert[0]) {
        mysql_options(link->mysql, MYSQL_OPT_SSL_CERT, tls->cert);
        mysql_options(link->mysql, MYSQL_OPT_SSL_KEY, tls->key);
    }
}

static bool may_be_mysql(const struct worker_config *c)
{
    return c->standalone || c->experimental_pxc;
}

/*
 * Limits the login plugins, so that a fake server cannot ask for the password in clear text. MySQL's
 * caching_sha2_password gives the password to any server that sends an RSA key, so allow it only with TLS or
 * a unix socket. Returns false if the connector is too old for this option.
 */
static bool restrict_auth(MYSQL *mysql, bool with_mysql_plugin)
{
    const char *plugins = with_mysql_plugin ? SAFE_PLUGINS ",caching_sha2_password" : SAFE_PLUGINS;

    return mysql_options(mysql, MARIADB_OPT_RESTRICTED_AUTH, plugins) == 0;
}

static void set_options(struct link *link)
{
    const struct worker_config *c = link->config;
    unsigned protocol = c->endpoint.socket[0] ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP;
    unsigned connect_s = c->connect_timeout_s ? c->connect_timeout_s : 1;
    unsigned io_s = c->io_timeout_s ? c->io_timeout_s : 1, local_infile = 0;
    unsigned long packet = PACKET_MAX;
    my_bool no = 0;

    mysql_options(link->mysql, MYSQL_OPT_PROTOCOL, &protocol);
    mysql_options(link->mysql, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    mysql_options(link->mysql, MYSQL_OPT_READ_TIMEOUT, &io_s);
    mysql_options(link->mysql, MYSQL_OPT_WRITE_TIMEOUT, &io_s);
    mysql_options(link->mysql, MYSQL_OPT_RECONNECT, &no);
    mysql_options(link->mysql, MYSQL_OPT_LOCAL_INFILE, &local_infile);
    mysql_options(link->mysql, MYSQL_OPT_MAX_ALLOWED_PACKET, &packet);
    mysql_options(link->mysql, MYSQL_SET_CHARSET_NAME, "utf8mb4");
    /*
     * From 3.4 on, the connector verifies the server's certificate by default, even on a unix socket. Turn
     * that off; set_tls_options() turns it on where we want it.
     */
    mysql_options(link->mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &no);
}

/*
 * Decides whether to use TLS. Another host gets a login without it only if the user has asked for that.
 *
 * If restrict_auth() fails, a fake server could get the password, so TCP then needs TLS. That includes
 * loopback: any local user can listen on the port while the server is down.
 */
static bool choose_transport(struct link *link, const char *password, bool *ret_tls,
                             struct worker_result *result)
{
    const struct worker_config *c = link->config;
    bool wants_tls = c->tls.ca[0] && !c->endpoint.socket[0] &&
                     (endpoint_is_remote(&c->endpoint) || c->tls.fingerprint[0] || c->experimental_pxc);

    link->facts.auth_restricted =
        restrict_auth(link->mysql, may_be_mysql(c) && (wants_tls || c->endpoint.socket[0]));
    bool must_verify = !link->facts.auth_restricted && !c->endpoint.socket[0];

    *ret_tls = wants_tls || (c->tls.ca[0] && must_verify) || verifies_by_password(c);
    if (verifies_by_password(c))
        return password_tls_may_log_in(password, result);
    if (!*ret_tls && !c->tls.is_off && endpoint_is_remote(&c->endpoint))
        return link_set_refused(result, WORKER_ERROR_UNVERIFIED,
                                "no login was sent: it needs TLS, and no CA is given to verify the server");
    if (*ret_tls || !must_verify)
        return true;
    return link_set_refused(
        result, WORKER_ERROR_CLEAR_TCP,
        "TCP without TLS is refused: this host's Connector/C, %s, would give the password to a fake server",
        mysql_get_client_info());
}

static bool read_password(const struct link *link, char *password, struct worker_result *result)
{
    const struct worker_config *c = link->config;

    if (!c->password_file[0]) {
        strcpy(password, c->password);
        return true;
    }
    int r = endpoint_password_read(c->password_file, password);
    if (r == ENDPOINT_OK)
        return true;
    return link_set_refused(result, WORKER_ERROR_PASSWORD_FILE, "password_file %s %s", c->password_file,
                            endpoint_result_text(r));
}

/*
 * Extracts the error of a server that has refused this host before TLS began. Newer connectors then report
 * CR_CONNECTION_ERROR, with the server's error in its text. Anyone on the network could have sent that, so we
 * accept only the three errors that a real server sends this early.
 */
static bool parse_early_error(const char *message, struct worker_result *result)
{
    const char *marker = "cannot be verified:", *found = strstr(message, marker);
    char *text = NULL;
    long error = found ? strtol(found + strlen(marker), &text, 10) : 0;

    if (error != ER_CON_COUNT_ERROR && error != ER_HOST_IS_BLOCKED && error != ER_HOST_NOT_PRIVILEGED)
        return false;
    link_set_refused(result, (unsigned)error, "%s", text + strspn(text, " -"));
    return true;
}

/* The connector gives a reason for each certificate error except a wrong host name. Add that hint. */
static bool set_connect_error(struct link *link, bool use_tls, struct worker_result *result)
{
    const char *message = mysql_error(link->mysql), *bare = "Validation of SSL server certificate failed";
    size_t length = strlen(message);

    if (parse_early_error(message, result))
        return false;
    if (!use_tls || length < strlen(bare) || strcmp(message + length - strlen(bare), bare) != 0)
        return link_set_error(link, ANSWER_STAGE_CONNECT, result);
    return link_set_refused(result, mysql_errno(link->mysql), "%s (is it issued for the host %s?)", message,
                            link->config->endpoint.host);
}

/* Replaces the connector's error for a refused caching_sha2_password by a clearer one. */
static void explain_mysql(const struct link *link, struct worker_result *result)
{
    if (!strstr(result->text, "caching_sha2_password") || !strstr(result->text, "restricted_auth"))
        return;
    if (may_be_mysql(link->config))
        link_set_refused(result, WORKER_ERROR_CLEAR_TCP,
                         "TCP without TLS is refused: the login of MySQL and Percona XtraDB Cluster would "
                         "give the password to a fake server%s",
                         endpoint_is_remote(&link->config->endpoint) || link->config->experimental_pxc
                             ? ""
                             : ". Loopback uses TLS only with tls_fingerprint");
    else
        link_set_refused(
            result, WORKER_ERROR_MYSQL,
            "the server is MySQL or Percona XtraDB Cluster, which this configuration does not allow");
}

static bool send_login(struct link *link, const char *user, const char *password, unsigned long flags,
                       bool use_tls, struct worker_result *result)
{
    const struct worker_config *c = link->config;
    bool is_unix = c->endpoint.socket[0] != '\0';

    if (use_tls)
        set_tls_options(link);
    if (!mysql_real_connect(link->mysql, is_unix ? NULL : c->endpoint.host, user,
                            password[0] ? password : NULL, NULL, is_unix ? 0 : c->endpoint.port,
                            is_unix ? c->endpoint.socket : NULL, flags))
        return set_connect_error(link, use_tls, result);
    /* Some connector versions accept a server without TLS despite MYSQL_OPT_SSL_ENFORCE. */
    if (use_tls && !mysql_get_ssl_cipher(link->mysql))
        return link_set_refused(result, WORKER_ERROR_TLS,
                                "the server does not use TLS, but tls_ca requires it: refused");
    return true;
}

/* Replaces the connector's handle by a new one for TLS, because each serves for one login. */
static bool renew_handle(struct link *link, struct worker_result *result)
{
    MYSQL *mysql = mysql_init(NULL);

    if (!mysql)
        return link_set_refused(result, CR_OUT_OF_MEMORY, "out of memory");
    mysql_close(link->mysql);
    link->mysql = mysql;
    set_options(link);
    restrict_auth(mysql, may_be_mysql(link->config));
    return link_ignore_error(result);
}

/* Only `check` reports a proof account that can run statements, so the sidecar sends none. */
static bool pin_certificate(struct link *link, const struct proof_account *account,
                            struct worker_result *result)
{
    char fingerprint[ENDPOINT_FINGERPRINT_SIZE];

    snprintf(fingerprint, sizeof fingerprint, "%s", password_tls_fingerprint(link));
    bool unexpired = link->config->for_command && mysql_query(link->mysql, "DO 0") == 0;

    return pins_add(&link->config->endpoint, account, fingerprint, unexpired) ||
           link_set_refused(result, CR_OUT_OF_MEMORY, "the server's certificate cannot be kept");
}

/* Logs in as the proof account, and pins the certificate that the server has proved to it. */
static bool prove_certificate(struct link *link, const struct proof_account *account,
                              struct worker_result *result)
{
    const unsigned long flags = CLIENT_CAN_HANDLE_EXPIRED_PASSWORDS;

    if (renew_handle(link, result) &&
        send_login(link, account->user, account->password, flags, true, result) &&
        password_tls_confirm(link, result))
        return pin_certificate(link, account, result);
    pins_forget(&link->config->endpoint); /* or each further try would break two handshakes (backoff.h) */
    /* Another password gives another name. The server refuses that as it would some account of its choice. */
    if (answer_password_refused(result->error))
        link_set_refused(result, ER_ACCESS_DENIED_ERROR,
                         "Access denied for the proof account of %s: the password differs, or init has not "
                         "created %s",
                         link->config->user, account->user);
    return false;
}

/*
 * Logs in if the server has a pinned certificate. The connector tests that before it sends the user's name.
 * CR_SSL_CONNECTION_ERROR: a proof may help.
 */
static bool log_in_pinned(struct link *link, const struct proof_account *account, const char *password,
                          struct worker_result *result)
{
    _cleanup_(closep) int fd = pins_open(&link->config->endpoint, account);

    if (fd == -ENOENT)
        return link_set_refused(result, CR_SSL_CONNECTION_ERROR, "no certificate is proved");
    if (fd < 0)
        return link_set_refused(result, CR_OUT_OF_MEMORY, "the proved certificates cannot be listed: %s",
                                strerror(-fd));
    if (!renew_handle(link, result))
        return false;
    if (mysql_options(link->mysql, MARIADB_OPT_TLS_PEER_FP_LIST, FORMAT(32, "/proc/self/fd/%d", fd)) != 0)
        return link_set_refused(result, CR_OUT_OF_MEMORY, "out of memory");
    return send_login(link, link->config->user, password, 0, true, result);
}

/*
 * A restarted server has a new certificate, which needs one proof. Behind a load balancer, the next
 * connection may reach another server. Each round has one proof more, so that we do not always miss the same.
 */
static bool log_in_after_proof(struct link *link, const char *password, struct worker_result *result)
{
    _cleanup_(proof_account_wipe) struct proof_account account;

    if (!proof_account_derive(link->config->user, password, &account))
        return link_set_refused(result, CR_OUT_OF_MEMORY, "out of memory");
    for (unsigned round = 1; !log_in_pinned(link, &account, password, result); round++) {
        if (result->error != CR_SSL_CONNECTION_ERROR || round > PROOF_ROUNDS)
            return false;
        for (unsigned i = 0; i < round; i++)
            if (!prove_certificate(link, &account, result))
                return false;
    }
    link->facts.proof_unexpired = pins_account_was_unexpired(&link->config->endpoint);
    return true;
}

static bool handshake(struct link *link, const char *password, bool use_tls, struct worker_result *result)
{
    const struct worker_config *c = link->config;

    if (!verifies_by_password(c))
        return send_login(link, c->user, password, 0, use_tls, result);
    if (strcmp(c->tls.proof_for, c->user) == 0)
        return log_in_after_proof(link, password, result);
    return send_login(link, c->user, password, 0, true, result) && password_tls_confirm(link, result);
}

/*
 * Chooses the kind of pause before the next connect. A handshake has failed if the server has greeted us, and
 * one side then broke off. A timeout does not count, nor does a lost connection without TLS. A unix socket
 * gets only the short pause of a failed login, because a server never blocks its own host. Loopback may be a
 * proxy to another host.
 */
static enum backoff_kind failure_kind(const struct link *link, unsigned error, uint64_t took_ns)
{
    const struct worker_config *c = link->config;
    bool greeted = link->mysql->server_capabilities != 0;
    bool timed_out = took_ns >= c->connect_timeout_s * LEASE_NS_PER_S;
    bool broken = error == CR_SERVER_LOST ? c->tls.ca[0] || verifies_by_password(c)
                                          : answer_disconnected(error) || error == ER_HANDSHAKE_ERROR;

    if (answer_login_refused(error) || error == WORKER_ERROR_TLS)
        return BACKOFF_LOGIN;
    if (!greeted || !broken || timed_out)
        return BACKOFF_NONE;
    return c->endpoint.socket[0] ? BACKOFF_LOGIN : BACKOFF_HANDSHAKE;
}

static bool log_in(struct link *link, const char *password, struct worker_result *result)
{
    uint64_t started_ns = clocks_boot_ns();
    struct backoff_attempt attempt;
    bool use_tls;

    if (!choose_transport(link, password, &use_tls, result) ||
        !backoff_try_begin(link->config, started_ns, &attempt, result))
        return false;
    password_tls_skip_system_cas(verifies_by_password(link->config));
    bool ok = resolver_begin_connect(link->config, result) && handshake(link, password, use_tls, result);
    uint64_t now_ns = clocks_boot_ns();

    resolver_end_connect();
    password_tls_skip_system_cas(false);
    if (!ok)
        explain_mysql(link, result);
    if (!ok && verifies_by_password(link->config))
        password_tls_explain(result);
    backoff_record_result(link->config, now_ns, &attempt,
                          failure_kind(link, result->error, now_ns - started_ns), result);
    if (ok && !duplicate_socket(link))
        return link_set_refused(result, CR_SERVER_LOST, "cancelled");
    return ok;
}

bool link_open(struct link *link, struct worker_result *result)
{
    char password[ENDPOINT_PASSWORD_MAX + 1];

    link->facts = (struct worker_facts){};
    link->causal = link->replication_proven = link->admission_refused = false;
    link->admitted_until_ns = 0;
    if (!read_password(link, password, result))
        return false;
    link->mysql = mysql_init(NULL);
    if (!link->mysql) {
        explicit_bzero(password, sizeof(password));
        return link_set_refused(result, CR_OUT_OF_MEMORY, "out of memory");
    }
    set_options(link);
    bool ok = log_in(link, password, result);
    explicit_bzero(password, sizeof(password));
    link->login_step_ns = clocks_boot_ns();
    ok = ok && session_start(link, result);
    link->login_step_ns = 0;
    link->session_raw_ns = clocks_raw_ns();
    if (!ok)
        link_close(link);
    return ok;
}
