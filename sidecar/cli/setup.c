#include "cli/setup.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/admin.h"
#include "cli/service.h"
#include "db/cluster.h"
#include "db/login.h"
#include "doctor/judge.h"
#include "util/address.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/parse.h"

#define USER             "galera_lease" /* as in setup_text.c */
#define PASSWORD         "/etc/galera-lease/password"
#define CA               "/etc/galera-lease/ca.pem"
#define CA_MAX           ((size_t)1024 * 1024)
#define TEXT_MAX         32768
#define TTL_LEAST        4 /* s: what was measured on tuned clusters */
#define TRY_NS           (5 * LEASE_NS_PER_S)
#define APPLIED_TRIES    25
#define APPLIED_PAUSE_MS 200
#define CONNECTOR_ERRORS 2000
#define INIT_NS          (60 * LEASE_NS_PER_S)

void setup_program(const char *command, char *buf, size_t size)
{
    size_t length = strcspn(command, " ");

    if (command[length] == ' ' && command[length + 1] == '/') {
        command += length + 1;
        length = strcspn(command, " ");
    }
    snprintf(buf, size, "%.*s", (int)length, command);
}

void setup_lease_name(const struct cli_options *o, char *buf, size_t size)
{
    char program[CONFIG_TEXT_MAX];

    if (o->units[0])
        snprintf(program, sizeof program, "%.*s", (int)strcspn(o->units, " "), o->units);
    else
        setup_program(o->command, program, sizeof program);
    const char *folder = strrchr(program, '/');

    snprintf(buf, size, "%s", folder ? folder + 1 : program);
    char *type = o->units[0] ? strrchr(buf, '.') : NULL;

    if (type)
        *type = '\0';
    for (char *c = buf; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("._-", *c))
            *c = '-';
}

/* /etc/galera-lease/NAME.conf */
static bool name_of(const struct cli_options *o, char *buf, size_t size)
{
    snprintf(buf, size, "%s", strrchr(o->config_path, '/') + 1);
    char *end = strrchr(buf, '.');

    if (end)
        *end = '\0';
    return parse_name_valid(buf);
}

/* Where Debian and others have the socket of a server on this host. */
static bool find_server(const struct cli_options *o, char *buf, size_t size)
{
    static const char *const sockets[] = {"/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock",
                                          "/tmp/mysql.sock"};

    if (o->endpoint || o->socket) {
        snprintf(buf, size, "%s%s", o->endpoint ? "" : "unix:", o->endpoint ? o->endpoint : o->socket);
        return true;
    }
    for (size_t i = 0; i < sizeof sockets / sizeof sockets[0]; i++) {
        snprintf(buf, size, "unix:%s", sockets[i]);
        if (access(sockets[i], F_OK) == 0)
            return true;
    }
    fprintf(
        stderr,
        "galera-lease: no MariaDB server runs on this host: start it, or name a node of the Galera cluster: "
        "--endpoint HOST:3306 --tls-ca FILE\n");
    return false;
}

static int ask_text(struct blocking *db, const char *sql, size_t column, char *buf, size_t size)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error;
    int r = blocking_query(db, false, sql, &t, &error);

    buf[0] = '\0';
    if (r != BLOCKING_OK)
        return session_failed("cannot query the database", r, &error);
    if (t->rows > 0)
        table_sanitise(buf, size, table_text(t, 0, column));
    return CLI_OK;
}

/* How many of the sidecars' accounts log in with the password on this host, and how many with another one. */
struct logins {
    size_t same, other;
};

static struct logins compare_logins(struct blocking *db)
{
    _cleanup_(table_freep) struct table *t = NULL;
    char password[ACCESS_PASSWORD_MAX + 1];
    struct blocking_error error;
    struct logins found = {0};

    if (access_password_read(PASSWORD, password) != ACCESS_OK ||
        blocking_query(db, false, "SELECT Host FROM mysql.global_priv WHERE User = '" USER "'", &t, &error) !=
            BLOCKING_OK)
        return found; /* init says what is wrong */
    for (size_t i = 0; i < t->rows; i++) {
        enum login login = login_compare(db, USER, table_text(t, i, 0), password);

        found.same += login == LOGIN_SAME;
        found.other += login == LOGIN_OTHER;
    }
    explicit_bzero(password, sizeof password);
    return found;
}

static int say_copy(struct blocking *db)
{
    char host[CONFIG_TEXT_MAX] = "";
    int r = ask_text(
        db, "SELECT IF(address = '', name, address) FROM galera_lease.member ORDER BY seen_at DESC LIMIT 1",
        0, host, sizeof host);

    fprintf(stderr,
            "galera-lease: another host of this cluster has been enabled, and has the sidecars' password. "
            "Copy its configuration and enable this host with it:\n"
            "  scp -rp %s:/etc/galera-lease /etc/\n"
            "  galera-lease enable\n"
            "If no host uses that password any more, add --change-password here\n",
            r == CLI_OK && host[0] ? host : "HOST");
    return CLI_FAILED;
}

/* Checks whether another host was enabled already. Then the sidecars' password exists and must be reused. */
static int check_first(const struct cli_options *o, struct blocking *db)
{
    char accounts[32];
    int r = ask_text(db, "SELECT COUNT(*) FROM mysql.global_priv WHERE User = '" USER "'", 0, accounts,
                     sizeof accounts);

    if (r != CLI_OK || strcmp(accounts, "0") == 0 || o->change_password)
        return r;
    struct logins logins = compare_logins(db);

    return access(PASSWORD, F_OK) == 0 && (logins.same > 0 || logins.other == 0) ? CLI_OK : say_copy(db);
}

/* Refuses a node that was bootstrapped as a new cluster, or a restored copy. */
static int check_cluster(const struct cli_options *o, struct blocking *db)
{
    char accepted[WORKER_CLUSTER_SIZE];

    return o->accept_cluster || !cluster_is_other(db, accepted) ? CLI_OK : admin_refuse_cluster(db, accepted);
}

static void add_endpoint(struct setup *s, const char *text)
{
    struct access_endpoint e;

    for (size_t i = 0; i < s->endpoint_count; i++)
        if (strcmp(s->endpoints[i], text) == 0)
            return;
    if (s->endpoint_count < CONFIG_ENDPOINTS_MAX && access_endpoint_parse(text, &e) == ACCESS_OK)
        strcpy(s->endpoints[s->endpoint_count++], text);
}

/* If all nodes are in one network, each member finds its own address by that network. */
static void find_network(struct setup *s)
{
    struct access_endpoint e;
    struct address network, node;
    unsigned bits = 0;

    for (size_t i = 0; i < s->endpoint_count && !s->network[0]; i++) {
        access_endpoint_parse(s->endpoints[i], &e);
        if (!e.socket[0])
            address_network_of(e.host, s->network, sizeof s->network);
    }
    if (!address_parse_network(s->network, &network, &bits))
        return;
    for (size_t i = 0; i < s->endpoint_count; i++) {
        access_endpoint_parse(s->endpoints[i], &e);
        if (!e.socket[0] && !(address_parse(e.host, &node) && address_in(&node, &network, bits)))
            s->network[0] = '\0';
    }
}

/* The CA that the server trusts has usually signed the certificates of the other nodes too. */
static int find_ca(const struct cli_options *o, struct blocking *db, char *buf, size_t size)
{
    if (o->tls_ca) {
        snprintf(buf, size, "%s", o->tls_ca);
        return CLI_OK;
    }
    return ask_text(db, "SELECT COALESCE(@@global.ssl_ca, '')", 0, buf, size);
}

static int find_nodes(const struct cli_options *o, struct blocking *db, struct setup *s, char *ca,
                      size_t size)
{
    char addresses[TABLE_CELL_MAX], port[16], text[CONFIG_TEXT_MAX];
    int r =
        ask_text(db, "SHOW GLOBAL STATUS LIKE 'wsrep_incoming_addresses'", 1, addresses, sizeof addresses);

    if (r == CLI_OK)
        r = ask_text(db, "SELECT @@global.port", 0, port, sizeof port);
    if (r == CLI_OK)
        r = find_ca(o, db, ca, size);
    if (r != CLI_OK)
        return r;
    if (!ca[0] && !o->no_tls)
        return CLI_OK;
    s->clear = o->no_tls;
    for (char *rest = addresses, *one; (one = strsep(&rest, ", "));) {
        char *end = strrchr(one, ':');

        if (end &&
            strcmp(end, ":0") == 0) { /* wsrep_node_incoming_address is AUTO: it does not tell the port */
            snprintf(text, sizeof text, "%.*s:%s", (int)(end - one), one, port);
            one = text;
        }
        if (one[0] && strcmp(one, "AUTO") != 0)
            add_endpoint(s, one);
    }
    find_network(s);
    return CLI_OK;
}

static int find_ttl(struct blocking *db, struct setup *s)
{
    static const struct config nothing_given;
    char options[2 * TABLE_CELL_MAX];
    uint64_t stall_ns = 0;
    int r = ask_text(db, "SELECT SUBSTRING(@@global.wsrep_provider_options, 1, 4000)", 0, options,
                     TABLE_CELL_MAX);

    if (r == CLI_OK)
        r = ask_text(db, "SELECT SUBSTRING(@@global.wsrep_provider_options, 4001, 4000)", 0,
                     options + strlen(options), TABLE_CELL_MAX);

    s->ttl_s = judge_stall_ns(options, &stall_ns) ? judge_ttl_needed_s(&nothing_given, stall_ns) : 0;
    if (s->ttl_s == 0)
        s->ttl_s = 20;
    if (s->ttl_s < TTL_LEAST)
        s->ttl_s = TTL_LEAST;
    return r;
}

static int write_file(const char *path, const char *text, unsigned mode)
{
    int r = fsio_mkdir_p("/etc/galera-lease", 0755);

    if (r == 0)
        r = fsio_replace(path, text, strlen(text), mode, true);
    if (r == 0)
        return CLI_OK;
    fprintf(stderr, "galera-lease: %s cannot be written: %s\n", path, strerror(-r));
    return CLI_FAILED;
}

/* The password meets the server's rules: upper and lower case, digits, and a special character. */
static int make_password(void)
{
    uint8_t bytes[16];
    char text[2 * sizeof bytes + 8] = "Gl-";

    if (access(PASSWORD, F_OK) == 0)
        return CLI_OK;
    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        return CLI_FAILED;
    format_hex(bytes, sizeof bytes, text + strlen(text));
    strcat(text, "\n");
    printf("write %s\n", PASSWORD);
    return write_file(PASSWORD, text, 0600);
}

/* Copies the CA into the configuration folder, so that this folder is all that other hosts need. */
static int copy_ca(const char *from)
{
    _cleanup_(freep) char *text = malloc(CA_MAX);
    int r = text ? fsio_read(from, text, CA_MAX, NULL) : -ENOMEM;

    if (r < 0) {
        fprintf(stderr, "galera-lease: the certificates in %s cannot be read: %s\n", from, strerror(-r));
        return CLI_FAILED;
    }
    if (strcmp(from, CA) == 0)
        return CLI_OK;
    printf("write %s, from %s\n", CA, from);
    return write_file(CA, text, 0644);
}

static int write_config(const struct setup *s, const char *path)
{
    char text[TEXT_MAX];

    if (!setup_text(s, text, sizeof text)) {
        fprintf(stderr, "galera-lease: %s would be too long\n", path);
        return CLI_FAILED;
    }
    return write_file(path, text, 0644);
}

/* Connects as the sidecar would. Retries, because the changes of init may not have reached this node yet. */
static int open_node(const struct blocking_config *k, struct blocking **ret, struct blocking_error *error)
{
    int r;

    for (unsigned tries = 0; (r = blocking_open(k, ret, error)) != BLOCKING_OK && tries < APPLIED_TRIES;
         tries++) {
        if (error->error >= CONNECTOR_ERRORS) /* a connection error */
            break;
        poll(NULL, 0, APPLIED_PAUSE_MS);
    }
    return r;
}

/* True if the node answers, has a valid certificate, and is in the same cluster. */
static bool answers(const struct config *c, const char *text, const char *cluster)
{
    static char password[ACCESS_PASSWORD_MAX + 1];
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct access_endpoint endpoint;
    struct access_tls tls;
    struct blocking_error error = {0};
    struct blocking_config k = {.endpoints = &endpoint,
                                .endpoint_count = 1,
                                .tls = &tls,
                                .user = c->user,
                                .password = password,
                                .limit_ns = TRY_NS,
                                .lease_rules = true};

    config_tls(c, &tls);
    if (access_endpoint_parse(text, &endpoint) != ACCESS_OK ||
        access_password_read(c->password_file, password) != ACCESS_OK)
        return false;
    int r = open_node(&k, &db, &error);

    if (r == BLOCKING_OK && strcmp(blocking_facts(db)->cluster, cluster) == 0)
        return true;
    printf("%s is left out: %s\n", text, r == BLOCKING_OK ? "it is in another cluster" : error.text);
    return false;
}

static int keep_what_answers(struct setup *s, const struct cli_options *o, const char *cluster)
{
    static struct config config;
    size_t kept = 0;
    int r = session_config(o, false, &config);

    if (r != CLI_OK)
        return r;
    for (size_t i = 0; i < s->endpoint_count; i++)
        if (strncmp(s->endpoints[i], "unix:", 5) == 0 || answers(&config, s->endpoints[i], cluster))
            memmove(s->endpoints[kept++], s->endpoints[i], sizeof s->endpoints[0]);
    s->endpoint_count = kept;
    if (kept == 0) {
        fprintf(stderr, "galera-lease: no node of the cluster is left\n");
        return CLI_UNREACHABLE;
    }
    if (kept == 1 && strncmp(s->endpoints[0], "unix:", 5) == 0) {
        s->clear = false;
        s->tls_ca = NULL;
    }
    return CLI_OK;
}

static void say_reach(const struct setup *s)
{
    if (s->endpoint_count == 1)
        printf("Each host uses its own database server only: when that server is stopped, the controller "
               "moves to another host. A long schema change stops it. To avoid this, use TLS between the "
               "hosts (--tls-ca FILE).\n");
}

/* Two hosts were enabled at the same time, and the other one has made the account. */
static int give_way(struct blocking *db, bool made_password)
{
    blocking_prolong(db, TRY_NS);
    struct logins logins = compare_logins(db);

    if (logins.other == 0)
        return CLI_FAILED; /* init has said why */
    if (made_password && logins.same == 0)
        unlink(PASSWORD);
    return say_copy(db);
}

static int prepare(const struct cli_options *o, struct blocking *db, struct setup *s, const char *ca,
                   const char *cluster)
{
    struct cli_options init = *o;
    bool first = access(PASSWORD, F_OK) < 0;
    int r = make_password();

    if (r == CLI_OK && s->tls_ca)
        r = copy_ca(ca);
    /* Use a temporary name, so that the service and verbs without --lease do not find the file yet. */
    if (snprintf(init.config_path, sizeof init.config_path, "%s.new", o->config_path) >=
        (int)sizeof init.config_path)
        return CLI_USAGE;
    init.timeout_ns = INIT_NS;
    if (r == CLI_OK)
        r = write_config(s, init.config_path);
    if (r == CLI_OK)
        r = verb_init(&init);
    if (r == CLI_FAILED)
        r = give_way(db, first);
    if (r == CLI_OK)
        r = keep_what_answers(s, &init, cluster);
    unlink(init.config_path);
    if (r != CLI_OK)
        return r;
    printf("write %s\n", o->config_path);
    say_reach(s);
    return write_config(s, o->config_path);
}

static int dry_run(const struct cli_options *o, const struct setup *s)
{
    char text[TEXT_MAX];

    setup_text(s, text, sizeof text);
    printf("write %s:\n%sgalera-lease init\n", o->config_path, text);
    return CLI_OK;
}

int setup_rest(const struct cli_options *o, const struct units *units)
{
    static struct config c;
    char service[CONFIG_PATH_MAX];

    name_of(o, c.name, sizeof c.name);
    snprintf(c.run_dir, sizeof c.run_dir, "/run/galera-lease/%s", c.name);
    snprintf(service, sizeof service, "galera-lease@%s.service", c.name);
    int r = service_link(o, service);

    if (r == CLI_OK && o->units[0])
        r = units_gate(o, &c, units);
    return r == CLI_OK ? service_manage(o, "enable", "--now", service) : r;
}

int setup_first_host(const struct cli_options *o, const struct units *units)
{
    static struct setup s;
    static struct config login;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    char name[LEASE_NAME_MAX + 1], ca[CONFIG_PATH_MAX] = "", cluster[WORKER_CLUSTER_SIZE];

    if (!name_of(o, name, sizeof name)) {
        fprintf(stderr, "galera-lease: \"%s\" is not a valid lease name: give one with --lease NAME\n", name);
        return CLI_USAGE;
    }
    s = (struct setup){.name = name,
                       .unit = o->units[0] ? units->names : NULL,
                       .excluded = o->excluded,
                       .accept_risk = o->accept_risk,
                       .command = o->command,
                       .ttl_s = 20};
    if (!find_server(o, s.endpoints[0], sizeof s.endpoints[0]))
        return CLI_USAGE;
    s.endpoint_count = 1;
    strcpy(login.endpoints[0], s.endpoints[0]);
    login.tls = !o->no_tls;
    snprintf(login.tls_ca, sizeof login.tls_ca, "%s", o->tls_ca ? o->tls_ca : "");
    int r = admin_open(o, &login, &db);

    if (r != CLI_OK)
        return r;
    if (!blocking_facts(db)->galera) {
        fprintf(stderr,
                "galera-lease: %s is not a member of a Galera cluster. Nothing was changed. The controller's "
                "own database must be in the cluster: name one of its nodes with --endpoint HOST:3306 "
                "--tls-ca FILE\n",
                blocking_endpoint(db));
        return CLI_FAILED;
    }
    strcpy(cluster, blocking_facts(db)->cluster);
    r = check_cluster(o, db);
    if (r == CLI_OK)
        r = check_first(o, db);
    if (r == CLI_OK)
        r = find_nodes(o, db, &s, ca, sizeof ca);
    if (r == CLI_OK)
        r = find_ttl(db, &s);
    if (s.endpoint_count > 1 && !s.clear)
        s.tls_ca = CA;
    if (r != CLI_OK)
        return r;
    return o->dry_run ? dry_run(o, &s) : prepare(o, db, &s, ca, cluster);
}
