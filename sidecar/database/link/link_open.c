/* Opens a link: connection options, TLS and the login. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "database/link/backoff.h"
#include "database/link/link.h"
#include "database/link/resolver.h"
#include "database/link/session.h"
#include "util/clocks.h"
#include "util/compat.h"

#define PACKET_MAX   (1024 * 1024UL)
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

/*
 * The connector checks only what we ask for: our CA, the certificate's host name, and encryption. It cannot
 * check the CA alone: with neither host name nor fingerprint it logs in to a server that offers no TLS.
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
 * A fake server must not be able to ask for the password in clear text. MySQL's plugin gives it to any server
 * that sends an RSA key, so it needs TLS or a unix socket. False: the connector is too old.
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
    /* Connector 3.4 and later verifies by default, even on a unix socket. Only set_tls_options() enables it.
     */
    mysql_options(link->mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &no);
}

/*
 * Without restricted authentication we must know who the server is. That rules out loopback without TLS, too:
 * any local user can listen on the port while the server is down.
 */
static bool choose_transport(struct link *link, bool *ret_tls, struct worker_result *result)
{
    const struct worker_config *c = link->config;
    bool wants_tls = c->tls.ca[0] && !c->endpoint.socket[0] &&
                     (endpoint_is_remote(&c->endpoint) || c->tls.fingerprint[0] || c->experimental_pxc);

    link->facts.auth_restricted =
        restrict_auth(link->mysql, may_be_mysql(c) && (wants_tls || c->endpoint.socket[0]));
    bool must_verify = !link->facts.auth_restricted && !c->endpoint.socket[0];

    *ret_tls = wants_tls || (c->tls.ca[0] && must_verify);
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
 * A server refuses a host before TLS begins. Newer connectors then report CR_CONNECTION_ERROR, with the
 * server's error in its text. Anyone on the network could have sent that, so we accept only what a server
 * says this early.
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

static bool handshake(struct link *link, const char *password, bool use_tls, struct worker_result *result)
{
    const struct worker_config *c = link->config;
    bool is_unix = c->endpoint.socket[0] != '\0';

    if (use_tls)
        set_tls_options(link);
    if (!mysql_real_connect(link->mysql, is_unix ? NULL : c->endpoint.host, c->user,
                            password[0] ? password : NULL, NULL, is_unix ? 0 : c->endpoint.port,
                            is_unix ? c->endpoint.socket : NULL, 0))
        return set_connect_error(link, use_tls, result);
    /* Some connector versions accept a server without TLS despite MYSQL_OPT_SSL_ENFORCE. */
    if (use_tls && !mysql_get_ssl_cipher(link->mysql))
        return link_set_refused(result, WORKER_ERROR_TLS,
                                "the server does not use TLS, but tls_ca requires it: refused");
    return true;
}

/*
 * A handshake has failed if the server has greeted us, and one side then broke off. A timeout does not
 * count, nor does a lost connection without TLS. A server never blocks its own host.
 */
static enum backoff_kind failure_kind(const struct link *link, unsigned error, uint64_t took_ns)
{
    const struct worker_config *c = link->config;
    bool greeted = link->mysql->server_capabilities != 0;
    bool timed_out = took_ns >= c->connect_timeout_s * LEASE_NS_PER_S;
    bool broken = error == CR_SERVER_LOST ? c->tls.ca[0] != '\0'
                                          : answer_disconnected(error) || error == ER_HANDSHAKE_ERROR;

    if (answer_login_refused(error) || error == WORKER_ERROR_TLS)
        return BACKOFF_LOGIN;
    if (!greeted || !broken || timed_out)
        return BACKOFF_NONE;
    return endpoint_is_remote(&c->endpoint) ? BACKOFF_HANDSHAKE : BACKOFF_LOGIN;
}

static bool log_in(struct link *link, const char *password, struct worker_result *result)
{
    uint64_t started_ns = clocks_boot_ns();
    struct backoff_attempt attempt;
    bool use_tls;

    if (!choose_transport(link, &use_tls, result) ||
        !backoff_try_begin(link->config, started_ns, &attempt, result))
        return false;
    bool ok = resolver_begin_connect(link->config, result) && handshake(link, password, use_tls, result);
    uint64_t now_ns = clocks_boot_ns();

    resolver_end_connect();
    if (!ok)
        explain_mysql(link, result);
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
    if (!ok)
        link_close(link);
    return ok;
}
