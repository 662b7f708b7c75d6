/* What the first host learns from the database server. Changes nothing. */
#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "cli/check/check.h"
#include "cli/session.h"
#include "cli/setup/admin.h"
#include "cli/setup/dba.h"
#include "cli/setup/setup.h"
#include "config/reader.h"
#include "database/blocking/cluster.h"
#include "database/link/option_files.h"
#include "database/link/password_tls.h"
#include "database/schema/login.h"
#include "database/sql/node_sql.h"
#include "database/sql/verb_sql.h"
#include "util/address.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/utf8.h"

#define TTL_MIN_S 4 /* measured on tuned clusters */

static const char *const usual_sockets[] = {"/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock",
                                            "/tmp/mysql.sock"};

bool setup_socket_is_trusted(const char *path)
{
    const struct passwd *server = getpwnam("mysql");
    struct stat st;

    return lstat(path, &st) == 0 && (st.st_uid == 0 || (server && st.st_uid == server->pw_uid));
}

/* Several --endpoint flags are the full list of nodes. With only one, we ask that node for the others. */
static bool lists_all_nodes(const struct cli_options *o)
{
    return o->given->endpoint_count > 1;
}

bool setup_is_on_this_host(const char *text)
{
    struct addrinfo *list = NULL;
    struct address address;
    struct endpoint e;

    if (endpoint_parse(text, &e) != ENDPOINT_OK || !endpoint_is_remote(&e))
        return false;
    bool found = address_is_local(e.host);

    if (found || getaddrinfo(e.host, NULL, NULL, &list) != 0)
        return found;
    for (const struct addrinfo *a = list; a && !found; a = a->ai_next)
        if (address_from_sockaddr(a->ai_addr, &address)) {
            address_format(&address, e.host);
            found = endpoint_is_remote(&e) && address_is_local(e.host);
        }
    freeaddrinfo(list);
    return found;
}

/*
 * Prefers the local socket, because root can log in there. But if no --endpoint names this host, the local
 * server may belong to another cluster, so its socket is not chosen by default.
 */
static bool prefers_socket(const struct cli_options *o)
{
    if (!lists_all_nodes(o))
        return o->given->endpoint_count == 0;
    for (size_t i = 0; !o->user && i < o->given->endpoint_count; i++)
        if (setup_is_on_this_host(o->given->endpoints[i]))
            return true;
    return o->socket != NULL;
}

/* A server that was killed leaves its socket behind. */
static bool is_listening(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    _cleanup_(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    return connect(fd, (struct sockaddr *)&address, sizeof address) == 0 || errno != ECONNREFUSED;
}

/* Any user can create a socket in /tmp, and an option file can name any directory. */
static bool may_use_socket(const char *path)
{
    return strcmp(path, usual_sockets[0]) == 0 || strcmp(path, usual_sockets[1]) == 0 ||
           setup_socket_is_trusted(path);
}

/* The first usual path that exists. If that is of no use, the path in @files. NULL: none exists. */
static const char *find_socket(const struct option_files *files)
{
    const char *usual = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(usual_sockets) && !usual; i++)
        if (fsio_exists(usual_sockets[i]))
            usual = usual_sockets[i];
    if (files->socket[0] != '/' || !fsio_exists(files->socket))
        return usual;
    bool keeps_usual =
        usual && (strcmp(usual, files->socket) == 0 || (may_use_socket(usual) && is_listening(usual)));

    return keeps_usual ? usual : files->socket;
}

/* Uses the first --endpoint or --socket, or else looks for the socket of this host's server. */
static bool find_server(const struct cli_options *o, char *buf, size_t size)
{
    struct option_files files;

    snprintf(buf, size, "%s", o->given->endpoints[0]);
    if (!prefers_socket(o))
        return true;
    if (o->socket) {
        snprintf(buf, size, "unix:%s", o->socket);
        return true;
    }
    option_files_read(&files);
    explicit_bzero(files.password, sizeof files.password);
    const char *path = find_socket(&files);

    if (!path && o->given->endpoint_count > 0)
        return true;
    if (!path)
        return output_fail(false, "found no socket of a database server, at the usual paths or in the option "
                                  "files. Nothing was changed\n"
                                  "if this host has a server, start it, or add --socket PATH. Else "
                                  "name a node of the Galera cluster: --endpoint HOST:3306 [--tls-ca FILE]");
    snprintf(buf, size, "unix:%s", path);
    return may_use_socket(path) ||
           output_fail(false,
                       "%s belongs neither to root nor to mysql, so another user could get the login. If it "
                       "is your server's, add --socket %s",
                       path, path);
}

static int query_text(struct session *admin, const char *sql, size_t column, char *buf, size_t size)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = session_query(admin, "cannot query the database", &t, "%s", sql);

    utf8_copy(buf, size, r == CLI_OK ? table_text(t, 0, column) : "");
    return r;
}

struct setup_logins setup_compare_logins(struct blocking *db, const char *user, const char *password_file)
{
    _cleanup_(table_freep) struct table *t = NULL;
    char password[ENDPOINT_PASSWORD_MAX + 1];
    struct setup_logins logins = {};

    if (rows_name_ok(user)) /* else init reports the error */
        t = blocking_query_or_null(db, blocking_dialect(db)->accounts->hosts, user);
    if (!t)
        return logins;
    logins.total = t->rows;
    if (password_file[0] && endpoint_password_read(password_file, password) != ENDPOINT_OK)
        return logins;
    for (size_t i = 0; i < t->rows; i++) {
        enum login login =
            login_compare_account(db, user, table_text(t, i, 0), password_file[0] ? password : NULL);

        logins.same_password += login == LOGIN_SAME;
        logins.other_password += login == LOGIN_DIFFERS;
    }
    explicit_bzero(password, sizeof password);
    return logins;
}

/* The address is untrusted: any member can write it, and root pastes the printed command. */
const char *setup_format_scp_host(const char *address, char ret[CONFIG_TEXT_MAX + 2])
{
    bool plain = isalnum((unsigned char)address[0]) || address[0] == ':';

    for (const char *c = address; *c; c++)
        plain = plain && (isalnum((unsigned char)*c) || strchr(".:_-", *c));
    if (plain && strchr(address, ':'))
        snprintf(ret, CONFIG_TEXT_MAX + 2, "[%s]", address);
    else
        snprintf(ret, CONFIG_TEXT_MAX + 2, "%s", plain ? address : "HOST");
    return ret;
}

/*
 * The advice repeats the user's command. That joins the lease if the copied files have it, or else creates
 * it.
 */
int setup_refuse_second_host(struct session *admin)
{
    const struct cli_options *o = admin->options;
    char address[CONFIG_TEXT_MAX] = "", host[CONFIG_TEXT_MAX + 2];

    query_text(admin, NEWEST_MEMBER_ADDRESS_SQL, 0, address, sizeof address);
    output_error("another host of this cluster has been enabled, and has the sidecars' password. Copy "
                 "its configuration and enable this host with it:");
    fprintf(stderr, "    scp -rp %s:/etc/galera-lease /etc/\n", setup_format_scp_host(address, host));
    fputs("    ", stderr);
    setup_print_command(o, &o->given->sync, &o->given->sync_exclude);
    fputs("If this controller has a lease with another name there, give that name with --lease. If no host "
          "uses that password any more, add --change-password here\n",
          stderr);
    return CLI_FAILED;
}

/* Checks whether another host was enabled already. Then the sidecars' password exists and must be reused. */
static int verify_is_first_host(struct session *admin, const struct config *s)
{
    struct setup_logins logins = setup_compare_logins(admin->db, s->user, s->password_file);
    int r =
        session_require_reads(admin, "cannot tell whether another host is enabled, so nothing was changed");

    if (r != CLI_OK || logins.total == 0 || admin->options->change_password)
        return r;
    bool has_password =
        fsio_exists(s->password_file) && (logins.same_password > 0 || logins.other_password == 0);

    r = session_require_readable_files(PLAN_UNKNOWN_TEXT);
    if (r != CLI_OK || has_password)
        return r;
    if (blocking_facts(admin->db)->schema != WORKER_SCHEMA_NONE)
        return setup_refuse_second_host(admin);
    return output_fail(
        CLI_FAILED,
        "the account %s exists with a password that this host lacks, but no database galera_lease "
        "was seen. Nothing was changed\n"
        "if another host has %s, copy it here. Else add --change-password",
        s->user, s->password_file);
}

/* Refuses a node that was bootstrapped as a new cluster, or a restored copy. */
static int verify_cluster(struct session *admin)
{
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    if (!admin->options->accept_cluster && cluster_is_other(admin->db, accepted))
        return admin_refuse_cluster(admin->db, accepted);
    return session_require_reads(admin,
                                 "cannot tell which cluster the leases belong to, so nothing was changed");
}

static void add_endpoint(struct config *s, const char *text)
{
    struct endpoint e;

    if (!config_has_endpoint(s, text) && s->endpoint_count < CONFIG_ENDPOINTS_MAX &&
        endpoint_parse(text, &e) == ENDPOINT_OK)
        strcpy(s->endpoints[s->endpoint_count++], text);
}

/*
 * If all nodes are in one network, each member finds its own address by that network. The first endpoint may
 * be a socket or a name: the cluster lists that node again.
 */
static void find_network(struct config *s)
{
    struct endpoint e;
    struct address network, node;
    unsigned bits = 0;

    for (size_t i = 0; i < s->endpoint_count && !s->address[0]; i++) {
        endpoint_parse(s->endpoints[i], &e);
        if (!e.socket[0])
            address_format_network(e.host, s->address, sizeof s->address);
    }
    if (!address_parse_network(s->address, &network, &bits))
        return;
    for (size_t i = 0; i < s->endpoint_count; i++) {
        endpoint_parse(s->endpoints[i], &e);
        if (address_parse(e.host, &node) ? !address_in_network(&node, &network, bits) : i > 0)
            s->address[0] = '\0';
    }
}

/* The CA that the server trusts has usually signed the certificates of the other nodes too. */
static int find_ca(struct session *admin, char *buf, size_t size)
{
    const struct cli_options *o = admin->options;

    if (o->given->tls_ca[0]) {
        snprintf(buf, size, "%s", o->given->tls_ca);
        return CLI_OK;
    }
    return query_text(admin, NODE_CA_FILE_SQL, 0, buf, size);
}

/* Would the sidecars get a short password? One that enable makes is long enough. */
static bool has_short_password(const struct cli_options *o, const struct config *s)
{
    char password[ENDPOINT_PASSWORD_MAX + 1];
    bool is_short = dba_has_prepared(o) ? !password_tls_is_long_enough(admin_password())
                                        : endpoint_password_read(s->password_file, password) == ENDPOINT_OK &&
                                              !password_tls_is_long_enough(password);

    explicit_bzero(password, sizeof password);
    return is_short;
}

/* Does an earlier lease use an account that cannot log in from other hosts? Only a flag may widen that. */
static bool keeps_local_account(struct session *admin, const struct config *s)
{
    const struct cli_options *o = admin->options;

    if (o->account_host || o->given->endpoint_count > 0 || dba_has_prepared(o))
        return false;
    _cleanup_(table_freep) struct table *hosts =
        blocking_query_or_null(admin->db, blocking_dialect(admin->db)->accounts->hosts, s->user);

    return hosts && hosts->rows == 1 && table_equals(hosts, 0, 0, "localhost");
}

/* NULL: the sidecars can verify the servers' own certificates. */
static const char *why_no_tls_by_password(struct session *admin, const struct config *s)
{
    if (!password_tls_is_supported())
        return "this host's Connector/C is older than " PASSWORD_TLS_CONNECTOR;
    if (has_short_password(admin->options, s))
        return "the sidecars' password has fewer than 32 characters";
    return keeps_local_account(admin, s) ? "the sidecars' account may log in only from localhost" : NULL;
}

static int choose_tls_by_password(struct session *admin, struct config *s)
{
    char makes_certificate[4];

    if (blocking_facts(admin->db)->server != SERVER_MARIADB || admin->options->given->tls_fingerprint[0])
        return CLI_OK;
    int r = query_text(admin, NODE_MAKES_CERTIFICATE_SQL, 0, makes_certificate, sizeof makes_certificate);

    if (r != CLI_OK || strcmp(makes_certificate, "1") != 0)
        return r;
    const char *obstacle = why_no_tls_by_password(admin, s);

    s->tls_by_password = !obstacle;
    if (!obstacle)
        strcpy(s->tls_proof_for, s->user);
    else
        output_error("warning: the servers' own certificates are not used (tls_by_password): %s", obstacle);
    return session_require_reads(admin, "cannot read the sidecars' accounts, so nothing was changed");
}

static int find_endpoints(struct session *admin, struct config *s, char *ca, size_t size)
{
    const struct cli_options *o = admin->options;
    char addresses[TABLE_CELL_MAX], port[16], text[CONFIG_TEXT_MAX];
    int r = query_text(admin, NODE_ADDRESSES_SQL, 1, addresses, sizeof addresses);

    if (r == CLI_OK)
        r = query_text(admin, NODE_PORT_SQL, 0, port, sizeof port);
    if (r == CLI_OK)
        r = find_ca(admin, ca, size);
    if (r == CLI_OK && !ca[0] && o->given->tls)
        r = choose_tls_by_password(admin, s);
    if (r != CLI_OK)
        return r;
    if (!ca[0] && o->given->tls && !s->tls_by_password)
        return CLI_OK;
    if (!o->given->tls && !blocking_facts(admin->db)->auth_restricted)
        return output_fail(CLI_FAILED,
                           "--no-tls needs Connector/C 3.3 or later: an older one would give the password to "
                           "a fake server. Nothing was changed\n"
                           "give the database servers certificates, or leave out --no-tls");
    for (char *rest = addresses, *address; (address = strsep(&rest, ", "));) {
        char *end = strrchr(address, ':');

        /* With wsrep_node_incoming_address = AUTO the port is unknown. */
        if (end && strcmp(end, ":0") == 0) {
            snprintf(text, sizeof text, "%.*s:%s", (int)(end - address), address, port);
            address = text;
        }
        if (address[0] && strcmp(address, "AUTO") != 0)
            add_endpoint(s, address);
    }
    find_network(s);
    return CLI_OK;
}

static int find_ttl(struct session *admin, struct config *s)
{
    static const struct config defaults;
    char options[2 * TABLE_CELL_MAX];
    uint64_t stall_ns = 0;
    int r = query_text(admin, NODE_PROVIDER_OPTIONS_SQL, 0, options, TABLE_CELL_MAX);

    if (r == CLI_OK)
        r = query_text(admin, NODE_PROVIDER_OPTIONS_SQL, 1, options + strlen(options), TABLE_CELL_MAX);
    uint64_t ttl_s =
        check_node_death_stall_ns(options, &stall_ns) ? check_ttl_needed_s(&defaults, stall_ns) : 0;

    s->timing.ttl_ns = (ttl_s == 0 ? SETUP_DEFAULT_TTL_S : max_u64(ttl_s, TTL_MIN_S)) * LEASE_NS_PER_S;
    return r;
}

int setup_connect(struct session *admin)
{
    const struct cli_options *o = admin->options;
    struct config *login = admin->config; /* it has no name until a configuration is loaded */

    if (!find_server(o, login->endpoints[0], sizeof login->endpoints[0]))
        return CLI_USAGE;
    login->tls = o->given->tls;
    strcpy(login->tls_proof_for, SETUP_USER); /* a DBA's script has created its proof account */
    strcpy(login->tls_fingerprint, o->given->tls_fingerprint);
    login->experimental_pxc = o->given->experimental_pxc;
    strcpy(login->tls_ca, o->given->tls_ca);
    return admin_connect(admin);
}

int setup_probe(struct session *admin, struct config *s, char *ca, size_t size)
{
    const struct cli_options *o = admin->options;
    const struct blocking *db = admin->db;
    int r = setup_connect(admin);

    strcpy(s->endpoints[0], admin->config->endpoints[0]);
    s->endpoint_count = 1;
    if (r != CLI_OK)
        return r;
    if (!blocking_facts(db)->galera)
        return output_fail(CLI_FAILED,
                           "%s is not a member of a Galera cluster. Nothing was changed. %s must be in the "
                           "cluster: name one of its nodes with --endpoint HOST:3306 [--tls-ca FILE]",
                           blocking_endpoint(db),
                           cli_names_controller(o) ? "The controller's own database" : "The lease");
    if (o->given->experimental_pxc && blocking_facts(db)->server != SERVER_PXC)
        return output_fail(
            CLI_USAGE, "%s is not Percona XtraDB Cluster: leave out --experimental-pxc. Nothing was changed",
            blocking_endpoint(db));
    r = verify_cluster(admin);
    if (r == CLI_OK && !dba_has_prepared(o))
        r = verify_is_first_host(admin, s);
    if (r == CLI_OK)
        r = find_endpoints(admin, s, ca, size);
    if (lists_all_nodes(o))
        s->endpoint_count = 1;
    for (size_t i = 0; i < o->given->endpoint_count; i++)
        add_endpoint(s, o->given->endpoints[i]);
    return r == CLI_OK ? find_ttl(admin, s) : r;
}
