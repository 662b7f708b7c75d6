/*
 * The HTTP process: it opens the port, gives up its privileges, and only then accepts connections.
 * A relay gives the same answers, but has no port.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "controller/guardian/page.h"
#include "controller/proc/confine.h"
#include "controller/proc/priority.h"
#include "daemon/web/http_protocol.h"
#include "daemon/web/relay_protocol.h"
#include "optional/web/http/dashboard.h"
#include "optional/web/http/keypair.h"
#include "optional/web/http/server.h"
#include "util/executable.h"

#define NICE          5 /* under load, the sidecar gets the CPU first */
#define POLL_MS       1000
#define FIRST_POLL_MS 50 /* until the server has started */

static_assert(sizeof(struct view) <= BUFFER_PART_MAX && sizeof(struct keypair) <= BUFFER_PART_MAX &&
                  sizeof(struct dashboard_events) <= BUFFER_PART_MAX,
              "a part does not fit in the double buffer");

struct http_process {
    const struct double_buffer *double_buffer;
    const struct page *page;
    struct http_server *server;
    struct view view;
    struct keypair keypair;
    struct dashboard_reader dashboard;
    uint64_t view_version, keypair_version;
    uint64_t tried_ns; /* when we last tried to start the server */
    int outcome;       /* result of the last try; above zero: no try yet */
    bool serves;
    const char *page_url; /* of a relay's request */
};

static void send_report(enum http_report_kind kind, int value)
{
    const struct http_report r = {.kind = kind, .value = value};

    send(HTTP_REPORT_FD, &r, sizeof r, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/*
 * Reads the clock for each request. If the sidecar hangs, the reply then shows that the sidecar's last status
 * is old.
 */
static bool on_request(void *userdata, const char *path, const struct http_counts *counts,
                       struct handler_reply *reply)
{
    struct http_process *p = userdata;

    double_buffer_read(p->double_buffer, BUFFER_VIEW, &p->view_version, &p->view, sizeof p->view);
    struct view_now now = {.clocks = p->view.at,
                           .wall_s = (int64_t)time(NULL),
                           .old_build = executable_replaced(getpid()),
                           .requests = counts->requests,
                           .connections = counts->connections,
                           .dropped = counts->dropped,
                           .page_url = p->page_url};

    clocks_sample(&now.clocks);
    now.fencing = page_is_fencing(p->page);
    if (strcmp(path, DASHBOARD_SUMMARY_PATH) == 0) {
        dashboard_reply_summary(&p->dashboard, p->double_buffer, &p->view, &now, reply);
        return true;
    }
    if (strcmp(path, "/status.json") != 0) {
        handler_respond(&p->view, &now, path, reply);
        return true;
    }
    if (dashboard_claim_history_read(&p->dashboard))
        send_report(HTTP_REPORT_VIEWER, 0);
    return dashboard_reply(&p->dashboard, p->double_buffer, &p->view, &now, reply);
}

/* Begins to serve, loads a renewed certificate, or repeats a try that has failed. */
static void open_server_if_due(struct http_process *p)
{
    bool renewed = double_buffer_read(p->double_buffer, BUFFER_KEYPAIR, &p->keypair_version, &p->keypair,
                                      sizeof p->keypair);
    bool first = p->outcome > 0 && !p->view.constants.tls;
    bool retry = p->outcome < 0 && clocks_boot_ns() - p->tried_ns >= HTTP_START_RETRY_S * LEASE_NS_PER_S;

    if (!renewed && !first && !retry)
        return;
    int r = http_server_start(p->server, p->view.constants.tls ? p->keypair.cert : NULL, p->keypair.key);

    if (r == 0 || r != p->outcome)
        send_report(HTTP_REPORT_OUTCOME, r);
    p->tried_ns = clocks_boot_ns();
    p->outcome = r;
    p->serves = p->serves || r == 0;
}

void http_detach(const char *name)
{
    sigset_t none;

    prctl(PR_SET_NAME, name);
    setsid(); /* detach from the terminal, and from signals to the parent's group */
    setpriority(PRIO_PROCESS, 0, NICE);
    priority_oom_unprotect();
    /* A reload by `kill -HUP $(pidof galera-lease)` may reach this process, too. */
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

static int map_memory(struct http_process *p)
{
    int r = double_buffer_map(HTTP_BUFFER_FD, &p->double_buffer);

    if (r == 0)
        r = page_map_read_only(HTTP_PAGE_FD, &p->page);
    close(HTTP_BUFFER_FD);
    close(HTTP_PAGE_FD);
    return r;
}

static int listen_and_confine(struct http_process *p)
{
    struct http_config config = {
        .stop_fd = HTTP_REPORT_FD, .idle_ns = HTTP_IDLE_TIMEOUT_NS, .handler = on_request, .userdata = p};
    int r = map_memory(p);

    if (r < 0)
        return r;
    double_buffer_read(p->double_buffer, BUFFER_VIEW, &p->view_version, &p->view, sizeof p->view);
    r = http_server_listen(p->view.constants.listen, &config.listen_fd);
    if (r == 0)
        r = confine_self(p->view.constants.pid);
    if (r > 0)
        send_report(HTTP_REPORT_CONFINE_GAPS, r);
    return r < 0 ? r : http_server_new(&config, &p->server);
}

void http_main(void)
{
    static struct http_process p;

    http_detach(HTTP_PROGRAM);
    int r = listen_and_confine(&p);

    if (r < 0) {
        send_report(HTTP_REPORT_OUTCOME, r);
        _exit(1);
    }
    p.outcome = 1;
    do
        open_server_if_due(&p);
    while (http_server_iterate(p.server, p.serves ? POLL_MS : FIRST_POLL_MS));
    _exit(0);
}

/* ---------------------------------------------------------------- a relay */

/* False: the connection has ended, or is of no use. */
static bool answer_relayed(struct http_process *p, struct http_counts *counts)
{
    static char body[HTTP_BODY_MAX];
    char buffer[RELAY_REQUEST_MAX];
    struct handler_reply reply = {};
    struct relay_request request;
    int r = relay_receive_request(HTTP_RELAY_FD, buffer, &request);

    if (r < 0)
        return r == -EAGAIN;
    strbuf_init(&reply.body, body, sizeof body);
    double_buffer_read(p->double_buffer, BUFFER_VIEW, &p->view_version, &p->view, sizeof p->view);
    p->page_url = request.page;
    if (p->view_version == 0)
        handler_reply_text(&reply, 503, "the sidecar has not written its status yet");
    else if (strcmp(request.lease, p->view.constants.lease) != 0)
        handler_reply_text(&reply, 503, "the sidecar of this configuration serves another lease");
    else if (on_request(p, request.path, counts, &reply))
        counts->requests++;
    return relay_send_reply(HTTP_RELAY_FD, &reply) == 0;
}

void http_relay_main(void)
{
    static struct http_process p;
    struct pollfd fds[] = {{HTTP_REPORT_FD, POLLIN}, {HTTP_RELAY_FD, POLLIN}};
    struct http_counts counts = {};

    http_detach(HTTP_RELAY_PROGRAM);
    int r = map_memory(&p) ?: confine_self(getppid());

    if (r > 0)
        send_report(HTTP_REPORT_CONFINE_GAPS, r);
    while (r >= 0 && (poll(fds, 2, -1) < 0 || !fds[0].revents) && answer_relayed(&p, &counts))
        ;
    _exit(r < 0);
}
