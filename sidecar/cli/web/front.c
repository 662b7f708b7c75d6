#include "cli/web/front.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "cli/web/routes.h"
#include "controller/proc/confine.h"
#include "daemon/web/http_protocol.h"
#include "optional/web/http/keypair.h"
#include "optional/web/http/server.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define POLL_MS       1000
#define FIRST_POLL_MS 50                 /* until the server has started */
#define BODY_MAX      ((size_t)16 << 20) /* the metrics of several hundred leases */

union passed_fd {
    struct cmsghdr header;
    char room[CMSG_SPACE(sizeof(int))];
};

struct front {
    const struct double_buffer *double_buffer;
    struct http_server *server;
    struct routes routes;
    struct keypair keypair;
    uint64_t keypair_version;
    bool serves;
};

int front_send(int fd, const struct front_message *message, const char *text, int passed_fd)
{
    struct iovec parts[] = {{(void *)message, sizeof *message},
                            {(char *)text, strnlen(text, FRONT_TEXT_MAX)}};
    struct msghdr all = {.msg_iov = parts, .msg_iovlen = ARRAY_SIZE(parts)};
    union passed_fd control = {.header = {CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}};

    if (passed_fd >= 0) {
        memcpy(CMSG_DATA(&control.header), &passed_fd, sizeof passed_fd);
        all.msg_control = &control;
        all.msg_controllen = sizeof control;
    }
    return sendmsg(fd, &all, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static void report(enum http_report_kind kind, int value)
{
    send(FRONT_CONTROL_FD, &(struct http_report){kind, value}, sizeof(struct http_report),
         MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* Takes all that wait. False: the supervisor has ended. */
static bool take_messages(struct front *f)
{
    static char text[FRONT_TEXT_MAX + 1];
    struct front_message message;

    for (;;) {
        union passed_fd control = {};
        struct iovec parts[] = {{&message, sizeof message}, {text, FRONT_TEXT_MAX}};
        struct msghdr all = {.msg_iov = parts,
                             .msg_iovlen = ARRAY_SIZE(parts),
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
        ssize_t size = recvmsg(FRONT_CONTROL_FD, &all, MSG_DONTWAIT);
        int fd = -1;

        if (size < (ssize_t)sizeof message)
            return size < 0 && errno == EAGAIN;
        if (all.msg_controllen >= CMSG_LEN(sizeof fd))
            memcpy(&fd, CMSG_DATA(&control.header), sizeof fd);
        text[(size_t)size - sizeof message] = '\0';
        routes_apply(&f->routes, &message, text, fd);
    }
}

static bool on_request(void *userdata, const char *path, const struct http_counts *,
                       struct handler_reply *reply)
{
    struct front *f = userdata;
    bool is_answered = routes_respond(&f->routes, path, reply);

    if (routes_claim_read(&f->routes))
        report(HTTP_REPORT_VIEWER, 0);
    return is_answered;
}

/* Begins to serve, or loads a renewed certificate. */
static void open_server_if_due(struct front *f)
{
    bool has_tls = starts_with(f->routes.url, "https:");

    if (!f->routes.url[0] ||
        (has_tls ? !double_buffer_read(f->double_buffer, BUFFER_KEYPAIR, &f->keypair_version, &f->keypair,
                                       sizeof f->keypair)
                 : f->serves))
        return;
    int r = http_server_start(f->server, has_tls ? f->keypair.cert : NULL, f->keypair.key);

    report(HTTP_REPORT_OUTCOME, r);
    f->serves = f->serves || r == 0;
}

void front_main(void)
{
    static struct front f;
    const struct http_config config = {.listen_fd = FRONT_PORT_FD,
                                       .stop_fd = FRONT_CONTROL_FD,
                                       .idle_ns = HTTP_IDLE_TIMEOUT_NS,
                                       .body_max = BODY_MAX,
                                       .handler = on_request,
                                       .userdata = &f};

    http_detach(FRONT_PROGRAM);
    int r = double_buffer_map(FRONT_BUFFER_FD, &f.double_buffer) ?: http_server_new(&config, &f.server);

    close(FRONT_BUFFER_FD);
    if (r == 0)
        r = confine_self(getppid());
    if (r != 0)
        report(r < 0 ? HTTP_REPORT_OUTCOME : HTTP_REPORT_CONFINE_GAPS, r);
    while (r >= 0 && (http_server_iterate(f.server, f.serves ? POLL_MS : FIRST_POLL_MS) || take_messages(&f)))
        open_server_if_due(&f);
    _exit(r < 0);
}
