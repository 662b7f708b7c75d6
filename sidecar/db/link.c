#include "db/link.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "db/backoff.h"
#include "db/facts.h"
#include "util/clocks.h"
#include "util/compat.h"
#include "util/utf8.h"

#define PACKET_MAX (1024 * 1024UL)
#define RESULT_MAX (512 * 1024UL) /* bytes of one result set */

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

void link_fail(struct worker_result *result, enum answer_stage stage, unsigned error, const char *text)
{
    result->answer = answer_class(stage, error);
    result->error = error;
    result->non_primary = answer_non_primary(error);
    utf8_copy(result->text, sizeof(result->text), text);
}

static bool fail_mysql(struct link *link, struct worker_result *result, enum answer_stage stage)
{
    unsigned error = mysql_errno(link->mysql);

    if (error == ER_ACCESS_DENIED_ERROR && stage == ANSWER_STAGE_READ) { /* we are logged in already */
        link_fail(result, stage, ER_NO_SUCH_USER,
                  "the account galera_lease_owner@localhost is missing: the views run with its rights");
        return false;
    }
    link_fail(result, stage, error ? error : CR_SERVER_LOST,
              error ? mysql_error(link->mysql) : "connection lost");
    return false;
}

/* Reads one result set. NULL: it is too large, memory ran out, or the connection broke. */
static struct table *fetch(MYSQL_RES *res, bool *ret_broken, MYSQL *mysql)
{
    struct table *table = calloc(1, sizeof(*table));
    size_t cells = 0, columns = mysql_num_fields(res);
    MYSQL_ROW row;

    *ret_broken = false;
    if (!table || columns == 0 || columns > TABLE_COLUMNS_MAX)
        return table_free(table);
    table->columns = columns;
    while ((row = mysql_fetch_row(res))) {
        const unsigned long *lengths = mysql_fetch_lengths(res);
        size_t need = 0;
        for (size_t i = 0; i < columns; i++) {
            if (lengths[i] > TABLE_CELL_MAX)
                return table_free(table);
            need += row[i] ? lengths[i] + 1 : 0;
        }
        if (table->rows >= TABLE_ROWS_MAX || table->store_size + need > RESULT_MAX)
            return table_free(table);
        struct table_cell *more_cells = realloc(table->cells, (cells + columns) * sizeof(*more_cells));
        if (!more_cells)
            return table_free(table);
        table->cells = more_cells;
        char *more = realloc(table->store, table->store_size + need + 1);
        if (!more)
            return table_free(table);
        table->store = more;
        for (size_t i = 0; i < columns; i++) {
            /* store offsets for now, because realloc() moves the store; 0 is NULL */
            struct table_cell *cell = &table->cells[cells++];
            *cell = (struct table_cell){};
            if (!row[i])
                continue;
            memcpy(table->store + table->store_size, row[i], lengths[i]);
            table->store[table->store_size + lengths[i]] = '\0';
            cell->size = lengths[i];
            cell->data = (const char *)(table->store_size + 1);
            table->store_size += lengths[i] + 1;
        }
        table->rows++;
    }
    if (mysql_errno(mysql)) {
        *ret_broken = true;
        return table_free(table);
    }
    for (size_t i = 0; i < cells; i++)
        if (table->cells[i].data)
            table->cells[i].data = table->store + ((size_t)table->cells[i].data - 1);
    return table;
}

struct outcome {
    struct table *table; /* the first result set */
    bool bad;            /* a result set is unusable */
};

/* Reads one statement's result. False: the connection broke, and @result has the error. */
static bool take_answer(struct link *link, enum answer_stage stage, struct worker_result *result,
                        struct outcome *o)
{
    MYSQL_RES *res = mysql_use_result(link->mysql);
    bool broken = false;

    if (!res) {
        my_ulonglong changed = mysql_affected_rows(link->mysql);

        if (mysql_field_count(link->mysql) == 0 && !o->table)
            result->changed = changed == (my_ulonglong)-1 ? 0 : changed;
        return true;
    }
    struct table *one = o->bad ? NULL : fetch(res, &broken, link->mysql);

    o->bad = o->bad || !one;
    if (broken)
        fail_mysql(link, result, stage);
    mysql_free_result(res);
    if (!o->table)
        o->table = one;
    else
        table_free(one);
    return !broken;
}

bool link_run(struct link *link, enum answer_stage stage, const char *sql, struct worker_result *result,
              struct table **ret_table)
{
    struct outcome o = {0};
    int next;

    if (mysql_real_query(link->mysql, sql, strlen(sql)) != 0)
        return fail_mysql(link, result, stage);
    do {
        if (!take_answer(link, stage, result, &o)) {
            table_free(o.table);
            return false;
        }
        next = mysql_next_result(link->mysql);
    } while (next == 0);
    if (next > 0) {
        table_free(o.table);
        return fail_mysql(link, result, stage);
    }
    if (o.bad || (ret_table && !o.table)) {
        table_free(o.table);
        link_fail(result, ANSWER_STAGE_READ, WORKER_ERROR_MALFORMED, "the answer has an unexpected format");
        return false;
    }
    if (ret_table)
        *ret_table = o.table;
    else
        table_free(o.table);
    return true;
}

static bool link_socket(struct link *link)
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

/* The connector checks only what we ask for: our CA, the certificate's host name, and encryption. */
static void set_tls(struct link *link)
{
    const struct access_tls *tls = &link->config->tls;
    my_bool yes = 1;

    mysql_options(link->mysql, MYSQL_OPT_SSL_ENFORCE, &yes);
    mysql_options(link->mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &yes);
    mysql_options(link->mysql, MYSQL_OPT_SSL_CA, tls->ca);
    if (tls->cert[0]) {
        mysql_options(link->mysql, MYSQL_OPT_SSL_CERT, tls->cert);
        mysql_options(link->mysql, MYSQL_OPT_SSL_KEY, tls->key);
    }
}

/* A fake server must not be able to ask for the password in clear text. False: the connector is too old. */
static bool restrict_auth(MYSQL *mysql)
{
    const char *plugins = "mysql_native_password,client_ed25519,parsec";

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
    /* Connector 3.4 and later verifies by default, even on a unix socket. Only set_tls() enables it. */
    mysql_options(link->mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &no);
}

/*
 * Without restricted authentication we must know who the server is. That rules out loopback without TLS, too:
 * any local user can listen on the port while the server is down.
 */
static bool choose_transport(struct link *link, bool *ret_tls, struct worker_result *result)
{
    const struct worker_config *c = link->config;
    char text[WORKER_TEXT_MAX + 1];

    link->facts.plain_tcp = restrict_auth(link->mysql);
    bool must_verify = !link->facts.plain_tcp && !c->endpoint.socket[0];

    *ret_tls = c->tls.ca[0] && (must_verify || access_endpoint_remote(&c->endpoint));
    if (*ret_tls || !must_verify)
        return true;
    snprintf(
        text, sizeof text,
        "TCP without TLS is refused: this host's Connector/C, %s, would give the password to a fake server",
        mysql_get_client_info());
    link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_CLEAR_TCP, text);
    return false;
}

/* Gets the current password. */
static bool read_password(const struct link *link, char *password, struct worker_result *result)
{
    const struct worker_config *c = link->config;
    char text[WORKER_TEXT_MAX + 1];

    if (!c->password_file[0]) {
        strcpy(password, c->password);
        return true;
    }
    int r = access_password_read(c->password_file, password);
    if (r == ACCESS_OK)
        return true;
    snprintf(text, sizeof(text), "password_file %s %s", c->password_file, access_result_text(r));
    link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_PASSWORD, text);
    return false;
}

/*
 * A server refuses a host before TLS begins. Newer connectors then report CR_CONNECTION_ERROR, with the
 * server's error in its text. Anyone on the network could have sent that, so we accept only what a server
 * says this early.
 */
static bool fail_before_tls(const char *message, struct worker_result *result)
{
    const char *words = "cannot be verified:", *found = strstr(message, words);
    char *text = NULL;
    long error = found ? strtol(found + strlen(words), &text, 10) : 0;

    if (error != ER_CON_COUNT_ERROR && error != ER_HOST_IS_BLOCKED && error != ER_HOST_NOT_PRIVILEGED)
        return false;
    link_fail(result, ANSWER_STAGE_CONNECT, (unsigned)error, text + strspn(text, " -"));
    return true;
}

/* The connector gives a reason for each certificate error except a wrong host name. Add that hint. */
static bool fail_connect(struct link *link, bool secure, struct worker_result *result)
{
    char text[WORKER_TEXT_MAX + 1];
    const char *message = mysql_error(link->mysql), *bare = "Validation of SSL server certificate failed";
    size_t length = strlen(message);

    if (fail_before_tls(message, result))
        return false;
    if (!secure || length < strlen(bare) || strcmp(message + length - strlen(bare), bare) != 0)
        return fail_mysql(link, result, ANSWER_STAGE_CONNECT);
    snprintf(text, sizeof(text), "%s (is it issued for the host %s?)", message, link->config->endpoint.host);
    link_fail(result, ANSWER_STAGE_CONNECT, mysql_errno(link->mysql), text);
    return false;
}

/*
 * After a failed login the connector has freed the server's version, but not its capabilities. Only MariaDB
 * clears CLIENT_MYSQL. A proxy in front of MariaDB may set it, so other errors keep their number and text.
 */
static void explain_mysql(const struct link *link, struct worker_result *result)
{
    char text[WORKER_TEXT_MAX + 1];

    if (!(link->mysql->server_capabilities & CLIENT_MYSQL))
        return;
    if (strstr(result->text, "caching_sha2_password") || strstr(result->text, "sha256_password")) {
        link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_MYSQL,
                  "the server is MySQL or Percona XtraDB Cluster, which is not supported");
        return;
    }
    snprintf(text, sizeof text,
             "the server is a proxy, or else MySQL or Percona XtraDB Cluster, which is not supported: %s",
             result->text);
    utf8_copy(result->text, sizeof result->text, text);
}

static bool handshake(struct link *link, const char *password, bool secure, struct worker_result *result)
{
    const struct worker_config *c = link->config;
    bool in_socket = c->endpoint.socket[0] != '\0';

    if (secure)
        set_tls(link);
    if (!mysql_real_connect(link->mysql, in_socket ? NULL : c->endpoint.host, c->user,
                            password[0] ? password : NULL, NULL, in_socket ? 0 : c->endpoint.port,
                            in_socket ? c->endpoint.socket : NULL, 0))
        return fail_connect(link, secure, result);
    /* Some connector versions accept a server without TLS despite MYSQL_OPT_SSL_ENFORCE. */
    if (secure && !mysql_get_ssl_cipher(link->mysql)) {
        link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_TLS,
                  "the server does not use TLS, but tls_ca requires it: refused");
        return false;
    }
    return true;
}

/*
 * A handshake has failed if the server has greeted us, and one side then broke off. A timeout is no such
 * failure, nor is a lost connection without TLS. Servers block only other hosts.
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
    return access_endpoint_remote(&c->endpoint) ? BACKOFF_HANDSHAKE : BACKOFF_LOGIN;
}

static bool log_in(struct link *link, const char *password, struct worker_result *result)
{
    uint64_t begun_ns = clocks_boot_ns();
    struct backoff_attempt attempt;
    bool secure;

    if (!choose_transport(link, &secure, result) || !backoff_begin(link->config, begun_ns, &attempt, result))
        return false;
    bool ok = handshake(link, password, secure, result);
    uint64_t now_ns = clocks_boot_ns();

    if (!ok)
        explain_mysql(link, result);
    backoff_end(link->config, now_ns, &attempt, failure_kind(link, result->error, now_ns - begun_ns), result);
    if (ok && !link_socket(link)) {
        link_fail(result, ANSWER_STAGE_CONNECT, CR_SERVER_LOST, "cancelled");
        return false;
    }
    return ok;
}

bool link_open(struct link *link, struct worker_result *result)
{
    char password[ACCESS_PASSWORD_MAX + 1];

    link->facts = (struct worker_facts){};
    link->proven = link->stalled = false;
    link->admitted_until_ns = 0;
    if (!read_password(link, password, result))
        return false;
    link->mysql = mysql_init(NULL);
    if (!link->mysql) {
        explicit_bzero(password, sizeof(password));
        link_fail(result, ANSWER_STAGE_CONNECT, CR_OUT_OF_MEMORY, "out of memory");
        return false;
    }
    set_options(link);
    bool ok = log_in(link, password, result);
    explicit_bzero(password, sizeof(password));
    if (ok && facts_read(link, result))
        return true;
    link_close(link);
    return false;
}
