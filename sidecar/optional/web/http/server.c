#include "optional/web/http/server.h"

#include <errno.h>
#include <microhttpd.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/library.h"
#include "util/parse.h"

// clang-format off
#define FUNCTIONS(X) \
    X(MHD_add_connection) X(MHD_add_response_header) X(MHD_create_response_from_buffer) \
    X(MHD_destroy_response) X(MHD_get_connection_info) X(MHD_get_daemon_info) X(MHD_get_timeout) \
    X(MHD_queue_response) X(MHD_resume_connection) X(MHD_run) X(MHD_start_daemon) X(MHD_stop_daemon) \
    X(MHD_suspend_connection)
// clang-format on
LIBRARY_DEFINE(mhd, "libmicrohttpd.so.12", FUNCTIONS);

#define ACCEPT_BATCH 8 /* accepted per iteration; all are answered before newer ones can evict them */
#define SLOT_COUNT                                                                                           \
    (HTTP_CONNECTIONS_MAX + ACCEPT_BATCH) /* a closing connection keeps its slot one more iteration */
#define BACKLOG            128
#define POSTPONED_RETRY_MS 10 /* how soon the handler is called again if it had no reply yet */
#define CIPHERS            "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"

/*
 * Without this flag, newer versions of libmicrohttpd queue added connections, as if another thread added
 * them.
 */
#if MHD_VERSION >= 0x00097707
#define SINGLE_THREAD_FLAG MHD_USE_NO_THREAD_SAFETY
#else
#define SINGLE_THREAD_FLAG 0
#endif

struct slot {
    int fd;                 /* -1: free. The library owns it; we only call shutdown() */
    uint64_t idle_since_ns; /* time of the accept, or of the last completed request */
    bool closing;
    struct MHD_Connection *postponed; /* suspended, because its request has no reply yet; else NULL */
};

struct http_server {
    struct http_config config;
    struct MHD_Daemon *daemon;
    struct slot slots[SLOT_COUNT];
    struct http_counts counts;
    char body[]; /* only the pages in use cost memory */
};

/* ---------------------------------------------------------------- requests */

static enum MHD_Result send_reply(struct MHD_Connection *connection, const struct handler_reply *r)
{
    struct MHD_Response *response =
        mhd.MHD_create_response_from_buffer(r->body.length, r->body.text, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = MHD_NO;

    if (!response)
        return MHD_NO;
    if (mhd.MHD_add_response_header(response, "Cache-Control", "no-store") == MHD_YES &&
        (!r->type || mhd.MHD_add_response_header(response, "Content-Type", r->type) == MHD_YES) &&
        (r->type || mhd.MHD_add_response_header(response, "Allow", "GET, HEAD, OPTIONS") == MHD_YES) &&
        (!r->security_policy ||
         (mhd.MHD_add_response_header(response, "Content-Security-Policy", r->security_policy) == MHD_YES &&
          mhd.MHD_add_response_header(response, "X-Content-Type-Options", "nosniff") == MHD_YES)) &&
        (!r->location[0] || mhd.MHD_add_response_header(response, "Location", r->location) == MHD_YES))
        result = mhd.MHD_queue_response(connection, r->status, response);
    mhd.MHD_destroy_response(response);
    return result;
}

/* Sends a response that does not depend on the path. It has an Allow header and no content type. */
static enum MHD_Result send_allow_header(struct http_server *s, struct MHD_Connection *connection,
                                         unsigned status)
{
    struct handler_reply r = {.status = status};

    strbuf_init(&r.body, s->body, s->config.body_max);
    return send_reply(connection, &r);
}

/* Finds the slot by descriptor: newer library versions may start a connection some time after we add it. */
static struct slot *slot_of(struct http_server *s, struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info =
        mhd.MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);

    for (unsigned i = 0; info && i < SLOT_COUNT; i++)
        if (s->slots[i].fd == info->connect_fd)
            return &s->slots[i];
    return NULL;
}

/* Lets the request wait for the next iteration. The other connections are served meanwhile. */
static enum MHD_Result postpone_request(struct http_server *s, struct MHD_Connection *connection)
{
    struct slot *slot = slot_of(s, connection);

    s->counts.requests--;
    if (!slot || slot->closing)
        return MHD_NO;
    slot->postponed = connection;
    mhd.MHD_suspend_connection(connection);
    return MHD_YES;
}

/* The library calls first with the headers, then for each part of a body, then once more. */
static enum MHD_Result on_request(void *userdata, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_size, void **seen)
{
    struct http_server *s = userdata;
    bool reads = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
    struct handler_reply r = {.status = 500};

    (void)version;
    (void)upload;
    if (!reads && strcmp(method, "OPTIONS") != 0)
        return send_allow_header(s, connection, 405); /* do not wait for the body */
    if (!*seen || *upload_size > 0) {
        *seen = s;
        *upload_size = 0; /* discard the body */
        return MHD_YES;
    }
    s->counts.requests++;
    if (!reads)
        return send_allow_header(s, connection, 204);
    strbuf_init(&r.body, s->body, s->config.body_max);
    if (!s->config.handler(s->config.userdata, url, &s->counts, &r))
        return postpone_request(s, connection);
    return send_reply(connection, &r);
}

static void on_completed(void *userdata, struct MHD_Connection *connection, void **seen,
                         enum MHD_RequestTerminationCode how)
{
    const union MHD_ConnectionInfo *info =
        mhd.MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);

    (void)userdata;
    *seen = NULL;
    if (how == MHD_REQUEST_TERMINATED_COMPLETED_OK && info && info->socket_context)
        ((struct slot *)info->socket_context)->idle_since_ns = clocks_boot_ns();
}

/* ---------------------------------------------------------------- connections */

static void on_connection(void *userdata, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode what)
{
    struct http_server *s = userdata;

    if (what == MHD_CONNECTION_NOTIFY_STARTED) {
        *context = slot_of(s, connection);
        s->counts.connections++;
    } else {
        if (*context)
            ((struct slot *)*context)->fd = -1;
        s->counts.connections--;
    }
}

static void close_slot(struct http_server *s, struct slot *slot)
{
    shutdown(slot->fd, SHUT_RDWR); /* the library notices in this iteration, and closes the socket */
    slot->closing = true;
    s->counts.dropped++;
}

/* NULL: all slots are taken, some by closing connections. @ret_oldest: the one to evict, or NULL. */
static struct slot *find_free_slot(struct http_server *s, struct slot **ret_oldest)
{
    struct slot *oldest = NULL, *unused = NULL;
    unsigned taken = 0;

    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        struct slot *slot = &s->slots[i];

        if (slot->fd < 0) {
            unused = slot;
        } else if (!slot->closing) {
            taken++;
            if (!oldest || slot->idle_since_ns < oldest->idle_since_ns)
                oldest = slot;
        }
    }
    *ret_oldest = taken >= HTTP_CONNECTIONS_MAX ? oldest : NULL;
    return unused;
}

static void accept_connections(struct http_server *s)
{
    for (unsigned i = 0; i < ACCEPT_BATCH; i++) {
        struct sockaddr_storage address;
        socklen_t size = sizeof address;
        struct slot *oldest, *slot = find_free_slot(s, &oldest);

        if (!slot)
            return;
        int fd =
            accept4(s->config.listen_fd, (struct sockaddr *)&address, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM))
            clocks_sleep(10000000); /* avoid a busy loop */
        if (fd < 0)
            return;
        if (oldest)
            close_slot(s, oldest);
        *slot = (struct slot){.fd = fd, .idle_since_ns = clocks_boot_ns()};
        if (mhd.MHD_add_connection(s->daemon, fd, (struct sockaddr *)&address, size) != MHD_YES)
            slot->fd = -1; /* closed by the library */
    }
}

static void close_idle(struct http_server *s)
{
    uint64_t now = clocks_boot_ns();

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (s->slots[i].fd >= 0 && !s->slots[i].closing &&
            now - s->slots[i].idle_since_ns > s->config.idle_ns)
            close_slot(s, &s->slots[i]);
}

/* ---------------------------------------------------------------- the port and the certificates */

int http_server_listen(const char *text, int *ret_fd)
{
    struct sockaddr_storage address;
    socklen_t size;
    const int on = 1;
    int r = parse_socket_address(text, &address, &size);

    if (r < 0)
        return r;
    if (mhd_load()) /* before the caller gives up its access to files */
        return -ELIBACC;
    _cleanup_(closep) int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -errno;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        bind(fd, (struct sockaddr *)&address, size) < 0 || listen(fd, BACKLOG) < 0)
        return -errno;
    *ret_fd = steal_fd(&fd);
    return 0;
}

static struct MHD_Daemon *start_mhd_daemon(struct http_server *s, const char *cert, const char *key)
{
    struct MHD_OptionItem tls[] = {{MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)cert},
                                   {MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)key},
                                   {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)CIPHERS},
                                   {MHD_OPTION_END, 0, NULL}};
    struct MHD_OptionItem no_tls[] = {{MHD_OPTION_END, 0, NULL}};

    return mhd.MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
                                    SINGLE_THREAD_FLAG | (cert ? MHD_USE_TLS : 0),
                                0, NULL, NULL, on_request, s, MHD_OPTION_CONNECTION_LIMIT,
                                (unsigned)SLOT_COUNT, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
                                HTTP_CONNECTION_MEMORY, MHD_OPTION_NOTIFY_COMPLETED, on_completed, s,
                                MHD_OPTION_NOTIFY_CONNECTION, on_connection, s, MHD_OPTION_ARRAY,
                                cert ? tls : no_tls, MHD_OPTION_END);
}

static void resume_postponed(struct http_server *s)
{
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (s->slots[i].postponed)
            mhd.MHD_resume_connection(steal_ptr(s->slots[i].postponed));
}

static void stop_mhd_daemon(struct http_server *s)
{
    resume_postponed(s); /* the library aborts otherwise */
    if (s->daemon)
        mhd.MHD_stop_daemon(s->daemon);
}

int http_server_start(struct http_server *s, const char *cert, const char *key)
{
    struct MHD_Daemon *daemon = start_mhd_daemon(s, cert, key);

    if (!daemon)
        return cert ? -EKEYREJECTED : -EMFILE;
    stop_mhd_daemon(s);
    s->daemon = daemon;
    return 0;
}

/* ---------------------------------------------------------------- iterations */

/* How long to wait for something to happen. */
static int poll_timeout_ms(struct http_server *s, int timeout_ms)
{
    MHD_UNSIGNED_LONG_LONG library_ms;

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (s->slots[i].postponed && timeout_ms > POSTPONED_RETRY_MS)
            timeout_ms = POSTPONED_RETRY_MS;
    if (s->daemon && mhd.MHD_get_timeout(s->daemon, &library_ms) == MHD_YES &&
        library_ms < (unsigned)timeout_ms)
        return (int)library_ms;
    return timeout_ms;
}

bool http_server_iterate(struct http_server *s, int timeout_ms)
{
    const union MHD_DaemonInfo *info =
        s->daemon ? mhd.MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD) : NULL;
    struct pollfd fds[] = {{.fd = s->config.stop_fd, .events = POLLIN},
                           {.fd = info ? s->config.listen_fd : -1, .events = POLLIN},
                           {.fd = info ? info->epoll_fd : -1, .events = POLLIN}};

    poll(fds, 3, poll_timeout_ms(s, timeout_ms));
    if (fds[0].revents || !s->daemon)
        return !fds[0].revents;
    if (fds[1].revents)
        accept_connections(s);
    close_idle(s);
    resume_postponed(s);
    mhd.MHD_run(s->daemon);
    return true;
}

/* ---------------------------------------------------------------- begin and end */

int http_server_new(const struct http_config *config, struct http_server **ret)
{
    if (mhd_load())
        return -ELIBACC;
    const size_t body_max = config->body_max ?: HTTP_BODY_MAX;
    struct http_server *s = calloc(1, sizeof *s + body_max);

    if (!s)
        return -ENOMEM;
    s->config = *config;
    s->config.body_max = body_max;
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        s->slots[i].fd = -1;
    *ret = s;
    return 0;
}

struct http_server *http_server_free(struct http_server *s)
{
    if (s)
        stop_mhd_daemon(s);
    free(s);
    return NULL;
}
