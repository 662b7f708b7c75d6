#include "cli/web/supervisor.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "cli/service.h"
#include "cli/web/front.h"
#include "cli/web/reader.h"
#include "controller/systemd/unit_info.h"
#include "daemon/child_process.h"
#include "daemon/web/http_protocol.h"
#include "daemon/web/relay_protocol.h"
#include "optional/web/http/keypair.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/parse.h"
#include "util/service.h"
#include "util/unreadable.h"

#define TICK_NS       (250 * NS_PER_MS)
#define LEFT_EVERY_NS (10 * NS_PER_S) /* it takes a question to systemd */

struct served {
    struct front_message lease;
    char run_dir[CONFIG_PATH_MAX];
    int fd; /* the front has a copy. This one only shows when the connection has ended */
    bool is_shown, has_left;
    uint64_t left_asked_ns;
};

struct supervisor {
    const struct cli_options *options;
    struct session *session;
    struct loop *loop;
    struct child_process front;
    int buffer_fd, port_fd;
    bool serves;
    pid_t reader;
    struct site site;
    uint64_t fingerprint; /* of the configurations */
    struct served *list;  /* one for each lease of the site */
    size_t count;
};

/* ---------------------------------------------------------------- the leases */

/* A front that has missed a message is replaced. */
static void tell(struct supervisor *s, struct front_message message, const char *text, int fd)
{
    poll(&(struct pollfd){s->front.socket_fd, POLLOUT}, 1, 2000);
    if (s->front.pid != 0 && front_send(s->front.socket_fd, &message, text, fd) < 0)
        child_process_kill(&s->front);
}

static void hide(struct supervisor *s, struct served *one)
{
    struct front_message message = one->lease;

    message.kind = FRONT_GONE;
    if (one->is_shown)
        tell(s, message, "", -1);
    one->is_shown = false;
    closep(&one->fd);
}

/* A sidecar keeps running when its file gets an error. So the route stays, or has the defaults. */
static struct served take_over(struct supervisor *s, const struct site_lease *lease)
{
    const struct config *c = &lease->config;
    struct served wanted = {
        .lease = {FRONT_LEASE, .is_for_commands = lease->group && config_driver(c)->starts_once}, .fd = -1};

    snprintf(wanted.lease.name, sizeof wanted.lease.name, "%.*s", LEASE_NAME_MAX, lease->name);
    strcpy(wanted.lease.lease, lease->group ? c->name : wanted.lease.name);
    strcpy(wanted.run_dir,
           lease->group ? c->run_dir : FORMAT(CONFIG_PATH_MAX, CONFIG_RUN_DIRS "%s", wanted.lease.name));
    for (struct served *old = s->list; old && old < s->list + s->count; old++)
        if (strcmp(old->lease.name, wanted.lease.name) == 0 &&
            (!lease->group ||
             (strcmp(old->lease.lease, c->name) == 0 && strcmp(old->run_dir, c->run_dir) == 0 &&
              old->lease.is_for_commands == wanted.lease.is_for_commands))) {
            wanted = *old;
            *old = (struct served){.fd = -1};
        }
    return wanted;
}

static void load_if_changed(struct supervisor *s)
{
    _cleanup_(globfree) glob_t found = {};
    bool has_files = fsio_glob(SERVICE_CONFIG_DIR, "*.conf", 0, &found) == 0;
    uint64_t fingerprint = fsio_fingerprint((const char *const *)found.gl_pathv, found.gl_pathc);
    struct served *list = NULL;
    size_t count = 0;

    if (fingerprint == s->fingerprint)
        return;
    s->fingerprint = fingerprint;
    site_deinit(&s->site);
    if (has_files && site_load_files(s->session, false, &s->site) == CLI_OK)
        SITE_FOREACH (lease, &s->site) {
            const struct served one = take_over(s, lease);

            *HEAP_ADD(list, count) = one;
        }
    for (size_t i = 0; i < s->count; i++)
        hide(s, &s->list[i]);
    free(s->list);
    s->list = list;
    s->count = count;
}

/* Without systemd no verb takes a host out of a lease, so a sidecar that does not run is missing. */
static bool has_left(struct served *one, const struct site_lease *lease)
{
    if (one->left_asked_ns == 0 || clocks_boot_ns() - one->left_asked_ns >= LEFT_EVERY_NS) {
        one->left_asked_ns = clocks_boot_ns();
        one->has_left = lease->group && fsio_exists(UNIT_RUNTIME_DIR) && service_has_left(&lease->config) &&
                        !unreadable_any();
        unreadable_take();
    }
    return one->has_left;
}

static void connect_if_due(struct supervisor *s, struct served *one, const struct site_lease *lease)
{
    if (one->fd >= 0 && poll(&(struct pollfd){one->fd}, 1, 0) == 0)
        return;
    closep(&one->fd);
    if (!parse_name_valid(lease->name))
        return;
    if (!one->lease.is_for_commands)
        one->fd = relay_connect(one->run_dir);
    if (one->fd < 0 && has_left(one, lease)) {
        hide(s, one);
    } else if (one->fd >= 0 || !one->is_shown) {
        tell(s, one->lease, "", one->fd);
        one->is_shown = true;
    }
}

/* ---------------------------------------------------------------- the front and the reader */

/* At most one runs. It has no loop, and ends within the verb's time limit. */
static void start_reader(struct supervisor *s)
{
    if (s->reader > 0 && waitpid(s->reader, NULL, WNOHANG) == 0)
        return;
    s->reader = fork();
    if (s->reader != 0)
        return;
    close(s->port_fd);
    if (!freopen("/dev/null", "w", stderr)) /* else each look at the page would repeat the error */
        _exit(1);
    reader_run(&s->site, s->front.socket_fd);
    worker_wait_abandoned(CLI_CLOSE_TIMEOUT_NS);
    _exit(0);
}

static void take_outcome(struct supervisor *s, int error)
{
    if (error == 0 && !s->serves)
        service_notify("READY=1");
    s->serves = s->serves || error == 0;
    if (error == 0)
        return;
    output_error("%s: %s", s->serves ? "the last certificate stays in use" : "HTTP cannot start",
                 error == -EKEYREJECTED ? "--tls-cert and --tls-key are no certificate and its key"
                                        : strerror(-error));
    if (!s->serves)
        loop_exit(s->loop, CLI_FAILED);
}

static void on_report(void *userdata)
{
    struct supervisor *s = userdata;
    struct http_report r;
    ssize_t size = recv(s->front.socket_fd, &r, sizeof r, MSG_DONTWAIT | MSG_TRUNC);

    if (size == sizeof r && r.kind == HTTP_REPORT_VIEWER) {
        start_reader(s);
    } else if (size == sizeof r && r.kind == HTTP_REPORT_CONFINE_GAPS) {
        output_error("warning: this host does not let the HTTP process give up all of its privileges");
    } else if (size == sizeof r && r.value <= 0 && r.value >= -EHWPOISON) {
        take_outcome(s, r.value);
    } else if (size >= 0 || errno != EAGAIN) {
        child_process_kill(&s->front);
        child_process_close_socket(&s->front);
    }
}

static void on_front_end(void *userdata)
{
    struct supervisor *s = userdata;

    if (s->front.socket_fd >= 0)
        on_report(s);
    child_process_reap(&s->front);
    output_error("the HTTP process has ended, and is started again. No lease is affected");
    for (size_t i = 0; i < s->count; i++)
        hide(s, &s->list[i]);
}

static const char *format_url(const struct cli_options *o, char ret[REDIRECT_URL_MAX])
{
    return format_text(ret, REDIRECT_URL_MAX, "http%s://{address}%s/", o->tls_cert ? "s" : "",
                       strrchr(o->listen, ':'));
}

/* A new front serves only after it has learnt the leases, so no route is missing for a moment. */
static void on_tick(void *userdata)
{
    struct supervisor *s = userdata;
    const struct child_program program = {
        FRONT_PROGRAM, {s->buffer_fd, s->port_fd}, 0, on_report, on_front_end, s};
    bool is_new = s->front.pid == 0 && child_process_start(&s->front, s->loop, &program) >= 0;
    struct front_message start = {FRONT_START};

    load_if_changed(s);
    for (size_t i = 0; s->front.pid != 0 && i < s->count; i++)
        connect_if_due(s, &s->list[i], s->site.leases[i]);
    gethostname(start.lease, LEASE_NAME_MAX);
    if (is_new)
        tell(s, start, format_url(s->options, (char[REDIRECT_URL_MAX]){""}), -1);
    if (s->reader > 0 && waitpid(s->reader, NULL, WNOHANG) != 0)
        s->reader = 0;
    service_send_pending();
    loop_set_inexact_timer(s->loop, 0, TICK_NS, on_tick, s);
}

/* ---------------------------------------------------------------- begin and end */

int supervisor_open_port(const struct cli_options *o, int *ret_fd)
{
    int r = http_server_listen(o->listen, ret_fd);

    if (r == -EINVAL)
        return output_verb_fail(CLI_USAGE, "web",
                                "--listen \"%s\" is no address with a port, such as 0.0.0.0:8008", o->listen);
    if (r == -EADDRINUSE)
        return output_fail(CLI_FAILED,
                           "%s is in use\nchoose another port, or remove http_listen from the lease that "
                           "has this one, and reload it. To see what has the port: ss -ltnp",
                           o->listen);
    return r < 0 ? output_fail(CLI_FAILED, "cannot listen at %s: %s", o->listen, strerror(-r)) : CLI_OK;
}

static void on_signal(void *userdata, int)
{
    loop_exit(userdata, CLI_OK);
}

static void print_keypair_error(void *, int error)
{
    output_error("--tls-cert or --tls-key cannot be read: %s", strerror(-error));
}

int supervisor_run(struct session *session)
{
    static struct supervisor s; /* it lasts as long as the process */
    const struct cli_options *o = session->options;
    struct keypair_config keypair = {.on_error = print_keypair_error};
    struct keypair_reader *keypair_reader = NULL;

    s = (struct supervisor){.options = o, .session = session, .front = CHILD_PROCESS_NONE};
    int code = supervisor_open_port(o, &s.port_fd);

    if (code != CLI_OK)
        return code;
    int r = loop_new(&s.loop);

    r = r < 0 ? r : loop_watch_signal(s.loop, SIGTERM, on_signal, s.loop);
    r = r < 0 ? r : loop_watch_signal(s.loop, SIGINT, on_signal, s.loop);
    r = r < 0 ? r : double_buffer_create(&keypair.double_buffer, &s.buffer_fd);
    if (r >= 0 && o->tls_cert && (r = keypair_reader_new(&keypair, &keypair_reader)) >= 0)
        keypair_reader_set_paths(keypair_reader, o->tls_cert, o->tls_key);
    if (r >= 0) {
        signal(SIGHUP, SIG_IGN);
        on_tick(&s);
        r = loop_run(s.loop);
    }
    child_process_kill(&s.front);
    if (s.front.pid != 0)
        child_process_await_end(&s.front); /* so the port is free */
    if (s.reader > 0)
        kill(s.reader, SIGKILL);
    keypair_reader_free(keypair_reader);
    return r < 0 ? output_fail(CLI_FAILED, "cannot serve HTTP: %s", strerror(-r)) : r;
}
