#include "daemon/web/http_child.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "controller/proc/confine.h"
#include "daemon/controller/guardian.h"
#include "daemon/status/condition.h"
#include "daemon/status/errors.h"
#include "daemon/web/http_protocol.h"
#include "daemon/web/relay_protocol.h"
#include "optional/web/http/dashboard.h"
#include "optional/web/http/keypair.h"
#include "optional/web/http/server.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/parse.h"

/*
 * An HTTP process that sends us more messages than this in one second is killed, so that it cannot keep the
 * loop busy. The limit is above what the socket can queue while the loop hangs.
 */
#define REPORTS_PER_TICK_MAX  1000
#define OUTCOMES_PER_TICK_MAX 4

/* After this uptime, a restart has no pause. */
#define STABLE_UPTIME_NS (HTTP_START_RETRY_S * LEASE_NS_PER_S)
#define HISTORY_EVERY_NS LEASE_NS_PER_S

/* ---------------------------------------------------------------- reports */

static const char *error_text(int error)
{
    return error == -EKEYREJECTED ? "http_tls_cert and http_tls_key are no certificate and its key"
                                  : strerror(-error);
}

static const char *remedy_of(int error)
{
    switch (-error) {
    case EADDRINUSE:
        return "give each lease its own port in http_listen, and reload. To see what has the port: ss -ltnp";
    case EADDRNOTAVAIL: return "name an address of that host in http_listen, or 0.0.0.0, and reload";
    default: return "check http_listen, http_tls_cert and http_tls_key, and reload";
    }
}

/*
 * Logs a failed setup, such as a port in use or an address that does not exist yet. Any thread may call it.
 */
static void log_failure(void *userdata, int error)
{
    struct http_child *h = userdata;
    const struct config *c = h->ctx->config;

    pthread_mutex_lock(&h->ctx->config_lock);
    const char *listen = strdupa(c->http_listen);

    pthread_mutex_unlock(&h->ctx->config_lock);
    log_error("http",
              "Cannot set up HTTP, retrying. It is off, or keeps its previous certificate. The lease is "
              "not affected",
              "Check http_listen, http_tls_cert and http_tls_key",
              "lease=%s listen=%s error=\"%s\" retry_s=%d", c->name, listen, error_text(error),
              HTTP_START_RETRY_S);
}

static void on_outcome(struct http_child *h, int error)
{
    const struct config *c = h->ctx->config;

    if (error == 0)
        log_info("http", "The HTTP server listens", NULL, "lease=%s listen=%s tls=%s", c->name,
                 c->http_listen, c->http_tls_cert[0] ? "yes" : "no");
    else if (error != h->outcome)
        log_failure(h, error);
    h->outcome = error;
    if (error == 0)
        condition_clear(h->ctx, CONDITION_HTTP);
    else if (!h->serves)
        condition_set(h->ctx, CONDITION_HTTP,
                      FORMAT(PROBLEM_TEXT_SIZE, "%s: %s", c->http_listen, error_text(error)),
                      remedy_of(error));
    if (error == 0 && !h->serves) {
        h->serves = true;
        h->ctx->heartbeat_due = true; /* the heartbeat publishes the port */
    }
}

static void log_confine_gaps(struct http_child *h, int gaps)
{
    if (h->gaps_logged)
        return;
    h->gaps_logged = true;
    if (gaps & CONFINE_STILL_ROOT)
        log_warning("http", "The HTTP process cannot change its user. It runs as root, without capabilities",
                    "Give the sidecar CAP_SETUID and CAP_SETGID, or run it as another user", "lease=%s",
                    h->ctx->config->name);
    if (gaps & CONFINE_NO_FILTER)
        log_warning("http", "The HTTP process runs without a system call filter: this host has none for it",
                    NULL, "lease=%s", h->ctx->config->name);
}

void http_child_post_table(struct http_child *h, enum double_buffer_part part, const struct client_answer *a)
{
    dashboard_post_table(h->double_buffer, part, *a->table, h->ctx->clocks.fast_ns);
}

static void post_handovers(const struct client_answer *a, void *userdata)
{
    http_child_post_table(userdata, BUFFER_HANDOVERS, a);
}

static void post_history(const struct client_answer *a, void *userdata)
{
    http_child_post_table(userdata, BUFFER_HISTORY, a);
}

static void read_history_if_due(struct http_child *h)
{
    uint64_t now = clocks_boot_ns();

    if (h->ctx->exiting || now - h->history_read_ns < HISTORY_EVERY_NS)
        return;
    h->history_read_ns = now;
    client_read_for_dashboard(h->ctx->client, post_handovers, post_history, h);
}

/* False: the report is invalid, or exceeds a rate limit. */
static bool handle_report(struct http_child *h, const struct child_process *from, const struct http_report *r)
{
    if (++h->report_count > REPORTS_PER_TICK_MAX)
        return false;
    if (r->kind == HTTP_REPORT_VIEWER)
        read_history_if_due(h);
    else if (r->kind == HTTP_REPORT_CONFINE_GAPS)
        log_confine_gaps(h, r->value);
    else if (r->kind == HTTP_REPORT_OUTCOME && from == &h->process && r->value <= 0 &&
             r->value >= -EHWPOISON && ++h->outcome_count <= OUTCOMES_PER_TICK_MAX)
        on_outcome(h, r->value);
    else
        return false;
    return true;
}

static void take_reports(struct http_child *h, struct child_process *from)
{
    struct http_report r;
    ssize_t size;

    do
        size = recv(from->socket_fd, &r, sizeof r, MSG_DONTWAIT | MSG_TRUNC);
    while (size == sizeof r && handle_report(h, from, &r));
    if (size < 0 && errno == EAGAIN)
        return;
    child_process_kill(from); /* the process is ending, or it misbehaves */
    child_process_close_socket(from);
}

static void on_reports(void *userdata)
{
    struct http_child *h = userdata;

    take_reports(h, &h->process);
}

/* ---------------------------------------------------------------- start and restart */

/* The process is gone. Sets the time of the next start. */
static void schedule_restart(struct http_child *h)
{
    uint64_t now = clocks_boot_ns();

    if (now - h->started_ns >= STABLE_UPTIME_NS)
        h->pause_s = 0;
    h->restart_ns = now + h->pause_s * LEASE_NS_PER_S;
    /*
     * Make the next pause a second longer, but keep it below HTTP_START_RETRY_S: we test only once a second
     * whether a restart is due.
     */
    h->pause_s += h->pause_s + 1 < HTTP_START_RETRY_S;
    h->serves = false;
}

static void log_end(struct http_child *h, const char *how, const char *detail)
{
    char text[ERRORS_TEXT_SIZE];

    snprintf(text, sizeof text, "the HTTP process: %s %s", how, detail);
    if (!errors_throttle(h->uses.errors, text))
        log_error(
            "http",
            "The HTTP process has ended or cannot start, retrying. HTTP is off until then. The lease is "
            "not affected",
            "If it repeats, check the limits on memory and processes, and restart the sidecar",
            "lease=%s error=\"%s %s\"", h->ctx->config->name, how, detail);
}

static void start_if_due(struct http_child *h);

static void on_end(void *userdata)
{
    struct http_child *h = userdata;
    char number[16];

    if (h->process.socket_fd >= 0)
        on_reports(h);
    int status = child_process_reap(&h->process);

    snprintf(number, sizeof number, "%d", WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    /* Log nothing if a reload has ended the process, or if the process has reported its own error. */
    if (h->started_ns != 0 && (h->serves || h->outcome == 0 || !WIFEXITED(status)))
        log_end(h, WIFEXITED(status) ? "exit" : "signal", number);
    schedule_restart(h);
    start_if_due(h);
}

static void start_if_due(struct http_child *h)
{
    if (!h->double_buffer || !h->ctx->config->http_listen[0] || h->process.pid != 0 ||
        clocks_boot_ns() < h->restart_ns)
        return;
    h->started_ns = clocks_boot_ns();
    const struct child_program program = {.name = HTTP_PROGRAM,
                                          .fds = {h->buffer_fd, h->page_fd},
                                          .on_readable = on_reports,
                                          .on_end = on_end,
                                          .userdata = h};
    int r = child_process_start(&h->process, h->ctx->loop, &program);

    if (r >= 0)
        return;
    log_end(h, "start:", strerror(-r));
    schedule_restart(h);
}

static int share_memory(struct http_child *h)
{
    int r = 0;

    if (h->page_fd < 0)
        r = h->page_fd = fsio_reopen_read_only(guardian_page_fd(h->uses.guardian));
    if (r >= 0 && !h->mapped)
        r = double_buffer_create(&h->mapped, &h->buffer_fd);
    return r < 0 ? r : 0;
}

/* ---------------------------------------------------------------- the relay */

static void on_relay_reports(void *userdata)
{
    struct http_child *h = userdata;

    take_reports(h, &h->relay);
}

static void on_relay_end(void *userdata)
{
    child_process_reap(&((struct http_child *)userdata)->relay);
}

/* A second connection is closed, and its peer tries again. A relay ends with its own connection. */
static void on_relay_connection(void *userdata)
{
    struct http_child *h = userdata;
    _cleanup_(closep) int fd = accept4(h->relay_listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    int r = fd < 0 && errno != EAGAIN ? -errno : 0;

    if (r < 0) { /* it would be readable without end. The next tick listens again */
        loop_unwatch(h->ctx->loop, h->relay_listen_fd);
        closep(&h->relay_listen_fd);
    } else if (fd >= 0 && h->relay.pid == 0 && (r = share_memory(h)) == 0) {
        h->double_buffer = h->mapped;
        h->has_had_relay = h->ctx->report_due = true;
        r = child_process_start(
            &h->relay, h->ctx->loop,
            &(struct child_program){
                HTTP_RELAY_PROGRAM, {h->buffer_fd, h->page_fd}, fd, on_relay_reports, on_relay_end, h});
    }
    if (r < 0)
        log_end(h, "relay:", strerror(-r));
}

/* A command has no daemon, so `galera-lease web` reads its lease from the database. */
static void listen_for_relay(struct http_child *h)
{
    if (h->relay_listen_fd >= 0 || h->ctx->job)
        return;
    int r = h->relay_listen_fd = relay_listen(h->ctx->config->run_dir);

    if (r >= 0 && loop_watch(h->ctx->loop, h->relay_listen_fd, on_relay_connection, h) < 0)
        closep(&h->relay_listen_fd);
}

/* ---------------------------------------------------------------- begin and end */

static int set_up(struct http_child *h)
{
    int r = share_memory(h);

    if (r >= 0 && !h->keypair && h->ctx->config->http_tls_cert[0])
        r = keypair_reader_new(
            &(struct keypair_config){.double_buffer = h->mapped, .on_error = log_failure, .userdata = h},
            &h->keypair);
    return r;
}

void http_child_reload(struct http_child *h)
{
    const struct config *c = h->ctx->config;
    int r = c->http_listen[0] ? set_up(h) : 0;

    if (r < 0)
        log_error("http", "HTTP is off. The lease is not affected",
                  "Check the limits on processes and open files, then restart the sidecar",
                  "lease=%s error=\"%s\"", c->name, strerror(-r));
    if (h->keypair)
        keypair_reader_set_paths(h->keypair, c->http_tls_cert, c->http_tls_key);
    h->double_buffer = (r >= 0 && c->http_listen[0]) || h->has_had_relay ? h->mapped : NULL;
    h->started_ns = h->restart_ns = 0; /* restart at once, and do not log the kill as an error */
    h->outcome = 0;
    h->serves = false;
    if (r < 0 || !c->http_listen[0])
        condition_clear(h->ctx, CONDITION_HTTP);
    child_process_kill(&h->process);
}

void http_child_init(struct http_child *h)
{
    h->process = h->relay = CHILD_PROCESS_NONE;
    h->page_fd = h->relay_listen_fd = -1;
    http_child_reload(h);
}

void http_child_supervise(struct http_child *h)
{
    h->report_count = h->outcome_count = 0;
    listen_for_relay(h);
    start_if_due(h);
}

/*
 * Kills the HTTP process. Call after the loop has ended. Waits briefly for the exit, so that the port is free
 * for the next sidecar.
 */
void http_child_end(struct http_child *h)
{
    h->keypair = keypair_reader_free(h->keypair);
    h->double_buffer = NULL; /* it stays mapped: the certificate reader may still write to it */
    child_process_kill(&h->relay);
    if (h->process.pid == 0)
        return;
    child_process_kill(&h->process);
    child_process_await_end(&h->process);
    child_process_reap(&h->process);
    schedule_restart(h);
}

uint16_t http_child_port(const struct http_child *h)
{
    struct sockaddr_storage address;
    socklen_t size;

    if (!h->serves || parse_socket_address(h->ctx->config->http_listen, &address, &size) < 0)
        return 0;
    return ntohs(((struct sockaddr_in *)&address)->sin_port); /* same offset in IPv4 and IPv6 */
}
