#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <arpa/inet.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "fixture.h"
#include "util/format.h"

static char directory[64];
static const char *server_user;
pid_t server_pid;
struct endpoint root_endpoint;

uint64_t now_ns(void)
{
    struct timespec ts;
    clock_gettime(CLOCK_MONOTONIC, &ts);
    return (uint64_t)ts.tv_sec * LEASE_NS_PER_S + (uint64_t)ts.tv_nsec;
}

static int remove_entry(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st, (void)flag, (void)ftw;
    return remove(path);
}

static unsigned free_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    close(fd);
    return ntohs(address.sin_port);
}

static pid_t spawn(const char *command)
{
    pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        execl("/bin/sh", "sh", "-c", command, NULL);
        _exit(127);
    }
    return pid;
}

struct blocking *open_as(const char *user, const char *password, bool require_lease_support,
                         struct blocking_error *ret_error)
{
    struct blocking_config config = {.endpoints = {root_endpoint},
                                     .endpoint_count = 1,
                                     .user = user,
                                     .password = password,
                                     .limit_ns = 10 * LEASE_NS_PER_S,
                                     .require_lease_support = require_lease_support};
    struct blocking *db = NULL;
    return blocking_open(&config, &db, ret_error) == BLOCKING_OK ? db : NULL;
}

static bool start_server(const char *options)
{
    struct blocking_error error = {};
    char command[2048];
    int status;

    snprintf(
        command, sizeof(command),
        "export TMPDIR=%s; exec mariadbd --no-defaults --user=%s --datadir=%s/data --socket=%s/s "
        "--pid-file=%s/pid --port=%u "
        "--bind-address=127.0.0.1 --log-error=%s/err --binlog-format=ROW --default-storage-engine=InnoDB "
        "--innodb-autoinc-lock-mode=2 --innodb-buffer-pool-size=16M --innodb-log-file-size=8M --wsrep-on=ON "
        "--wsrep-provider=/usr/lib/galera/libgalera_smm.so --wsrep-cluster-address=gcomm:// "
        "--wsrep-node-address=127.0.0.1 --wsrep-new-cluster --wsrep-provider-options='"
        "gmcast.listen_addr=tcp://127.0.0.1:%u;ist.recv_addr=127.0.0.1:%u;gcache.size=8M' %s > %s/out 2>&1",
        directory, server_user, directory, directory, directory, free_port(), directory, free_port(),
        free_port(), options, directory);
    server_pid = spawn(command);
    for (int i = 0; i < 300; i++) {
        struct blocking *db = open_as("root", NULL, false, &error);
        bool primary = db && blocking_facts(db)->primary && blocking_facts(db)->galera;
        blocking_close(db);
        if (primary)
            return true;
        if (waitpid(server_pid, &status, WNOHANG) != 0)
            break;
        poll(NULL, 0, 100);
    }
    print_error("the database did not start: %u %s. The end of its log:\n", error.error, error.text);
    waitpid(spawn(FORMAT(256, "cd %s && tail out err >&2", directory)), &status, 0);
    server_pid = 0;
    return false;
}

int fixture_setup(void **state)
{
    char command[2048], text[128];
    int status;
    (void)state;

    server_user = getuid() == 0 ? "mysql" : getpwuid(getuid())->pw_name;
    setenv("PATH", FORMAT(4096, "%s:/usr/sbin", getenv("PATH")), 1); /* only root has mariadbd in it */
    strcpy(directory, "/tmp/galera-lease-live-XXXXXX");
    if (!mkdtemp(directory))
        return -1;
    snprintf(command, sizeof(command),
             "chown %s %s; export TMPDIR=%s; exec mariadb-install-db --no-defaults --force --user=%s "
             "--datadir=%s/data "
             "--auth-root-authentication-method=normal --skip-test-db > %s/install.log 2>&1",
             server_user, directory, directory, server_user, directory, directory);
    if (waitpid(spawn(command), &status, 0) < 0 || status != 0) {
        print_error("mariadb-install-db failed: is mariadb-server installed? Its output:\n");
        snprintf(command, sizeof command, "cat %s/install.log >&2", directory);
        waitpid(spawn(command), &status, 0);
        return -1;
    }
    snprintf(text, sizeof(text), "unix:%s/s", directory);
    endpoint_parse(text, &root_endpoint);
    for (int i = 0; i < 3; i++) /* a port that was free may be taken when the server wants it */
        if (start_server(""))
            return 0;
    return -1;
}

void restart_server(const char *options)
{
    bool started = false;

    kill(server_pid, SIGTERM); /* it can bootstrap again only after a clean stop */
    assert_int_equal(waitpid(server_pid, NULL, 0), server_pid);
    for (int i = 0; i < 3 && !started; i++)
        started = start_server(options);
    assert_true(started);
}

int fixture_teardown(void **state)
{
    (void)state;
    if (server_pid > 0) {
        kill(server_pid, SIGKILL);
        waitpid(server_pid, NULL, 0);
    }
    nftw(directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
    return 0;
}

void exec_expect(struct blocking *db, const char *sql, unsigned expected)
{
    struct blocking_error error = {};
    assert_non_null(db); /* open_as() could not connect */
    blocking_exec(db, sql, NULL, &error);
    if (error.error != expected)
        print_error("%s: %u %s\n", sql, error.error, error.text);
    assert_int_equal(error.error, expected);
}

static void on_answer(const struct client_answer *answer, void *userdata)
{
    struct answers *answers = userdata;
    answers->count++;
    answers->last = *answer;
    snprintf(answers->text, sizeof(answers->text), "%s", answer->text ? answer->text : "");
    if (answer->member_count)
        answers->member = answer->members[0];
    client_deliver(answer);
}

static const struct lease_nonce incarnation = {{7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7}};

int client_send_heartbeat(struct client *client, const struct statement_heartbeat *beat)
{
    const struct client_statement s = {.if_queued = CLIENT_REPLACE, .is_heartbeat = true, .userdata = client};

    return CLIENT_QUEUE(client, &s, statement_write_heartbeat, "cmon", "n1", &incarnation, beat);
}

int client_send_event(struct client *client, const struct statement_event *event)
{
    const struct client_statement s = {.low_priority = true, .must_be_stored = true};

    return CLIENT_QUEUE(client, &s, statement_insert_event, "cmon", "n1", &incarnation, event);
}

void wait_answer(struct client *client, struct answers *answers)
{
    struct pollfd fd = {.fd = client_fd(client), .events = POLLIN};
    unsigned before = answers->count;
    for (int i = 0; i < 200 && answers->count == before; i++) {
        assert_true(poll(&fd, 1, 10000) == 1);
        client_dispatch(client);
    }
    assert_int_equal(answers->count, before + 1);
}

void wait_worker(struct worker *worker, struct worker_result *ret_result)
{
    struct pollfd fd = {.fd = worker_fd(worker), .events = POLLIN};
    assert_int_equal(poll(&fd, 1, 10000), 1);
    assert_int_equal(worker_take_result(worker, ret_result), 1);
}

struct client *client_open(struct answers *answers, size_t endpoints)
{
    struct client_config config = {.lease = "cmon",
                                   .member = "n1",
                                   .incarnation = incarnation,
                                   .endpoint_count = endpoints,
                                   .user = "sc",
                                   .silence_ns = 8 * LEASE_NS_PER_S};
    struct client *client = NULL;
    for (size_t i = 0; i < endpoints; i++)
        config.endpoints[i] = root_endpoint;
    snprintf(config.password_file, sizeof(config.password_file), "%s/password", directory);
    int fd = open(config.password_file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, "it's\\secret\n", 12), 12);
    close(fd);
    assert_int_equal(client_new(&config, on_answer, answers, &client), 0);
    client_tick(client, now_ns());
    return client;
}

struct lease_row wanted_row(const struct lease_version *from, uint64_t epoch, uint8_t nonce)
{
    struct lease_row row = {
        .version = {.epoch = epoch, .counter = from->counter + 1}, .ttl_ms = 20000, .holder = "n1"};
    memset(&row.version.nonce, nonce, sizeof(row.version.nonce));
    row.state = nonce ? LEASE_ROW_HELD : LEASE_ROW_FREE;
    return row;
}

struct lease_row read_row(struct client *client, struct answers *answers)
{
    assert_int_equal(client_read_lease(client, 1, false, false), 0);
    wait_answer(client, answers);
    assert_int_equal(answers->last.outcome, LEASE_RESULT_OK);
    return answers->last.row;
}

enum lease_result write_row(struct client *client, struct answers *answers, enum lease_write kind,
                            const struct lease_version *from, const struct lease_row *to)
{
    assert_int_equal(client_write_lease(client, 2, kind, from, to, NULL), 0);
    wait_answer(client, answers);
    return answers->last.outcome;
}

struct lease_row take_lease(struct client *client, struct answers *answers)
{
    struct lease_row old_row = read_row(client, answers),
                     held = wanted_row(&old_row.version, old_row.version.epoch + 1,
                                       (uint8_t)(old_row.version.counter % 100 + 10));

    assert_int_equal(write_row(client, answers, LEASE_WRITE_ACQUIRE, &old_row.version, &held),
                     LEASE_RESULT_OK);
    return held;
}
