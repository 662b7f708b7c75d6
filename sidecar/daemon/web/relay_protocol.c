#include "daemon/web/relay_protocol.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/run_dir.h"

#define SOCKET_TYPE (SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC)

/* The path of run_dir may be too long for an address. */
static struct sockaddr_un address_through(int fd, const char *rest)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d%s", fd, rest);
    return address;
}

int relay_listen(const char *run_dir)
{
    _cleanup_(closep) int directory = open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    _cleanup_(closep) int fd = directory < 0 ? -1 : socket(AF_UNIX, SOCKET_TYPE, 0);
    const struct sockaddr_un address = address_through(directory, "/" RUN_WEB_SOCKET);

    if (fd < 0 || (unlink(address.sun_path) < 0 && errno != ENOENT) || fchmod(fd, 0600) < 0 ||
        bind(fd, (const struct sockaddr *)&address, sizeof address) < 0 || listen(fd, 1) < 0)
        return -errno;
    return steal_fd(&fd);
}

/* It follows no link: run_dir may belong to a user who must not choose whom root talks to. */
int relay_connect(const char *run_dir)
{
    _cleanup_(closep) int file = open(FSIO_PATH(run_dir, RUN_WEB_SOCKET), O_PATH | O_NOFOLLOW | O_CLOEXEC);
    _cleanup_(closep) int fd = file < 0 ? -1 : socket(AF_UNIX, SOCKET_TYPE, 0);
    const struct sockaddr_un address = address_through(file, "");

    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof address) < 0)
        return -errno;
    return steal_fd(&fd);
}

static int send_parts(int fd, const char *head, const char *rest, size_t rest_size)
{
    struct iovec parts[] = {{(char *)head, strlen(head)}, {(char *)rest, rest_size}};

    return sendmsg(fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = ARRAY_SIZE(parts)},
                   MSG_DONTWAIT | MSG_NOSIGNAL) < 0
               ? -errno
               : 0;
}

/* Ends each of the first @count - 1 lines. The last of the @fields is the rest. */
static int receive_fields(int fd, char *buffer, size_t size, char *fields[], size_t count)
{
    ssize_t length = recv(fd, buffer, size - 1, MSG_DONTWAIT | MSG_TRUNC);

    if (length <= 0 || (size_t)length >= size)
        return length < 0 ? -errno : length == 0 ? -EPIPE : -EMSGSIZE;
    buffer[length] = '\0';
    for (size_t i = 0; i + 1 < count; i++)
        fields[i] = strsep(&buffer, "\n");
    fields[count - 1] = buffer;
    return buffer ? 0 : -EBADMSG;
}

int relay_send_request(int fd, const struct relay_request *r)
{
    return send_parts(fd, FORMAT(RELAY_REQUEST_MAX / 2, "%s\n%s\n", r->lease, r->page), r->path,
                      strnlen(r->path, RELAY_REQUEST_MAX / 4));
}

int relay_receive_request(int fd, char buffer[RELAY_REQUEST_MAX], struct relay_request *ret)
{
    char *fields[3] = {};
    int r = receive_fields(fd, buffer, RELAY_REQUEST_MAX, fields, ARRAY_SIZE(fields));

    *ret = (struct relay_request){fields[0], fields[1], fields[2]};
    return r;
}

int relay_send_reply(int fd, const struct handler_reply *r)
{
    const int room = RELAY_REPLY_MAX; /* a datagram must fit into the socket's buffer */

    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    return send_parts(fd,
                      FORMAT(RELAY_REQUEST_MAX, "%u\n%s\n%s\n%s\n", r->status, r->type ?: "", r->location,
                             r->security_policy ?: ""),
                      r->body.text, r->body.length);
}

int relay_receive_reply(int fd, char buffer[RELAY_REPLY_MAX], struct handler_reply *ret)
{
    enum { STATUS, TYPE, LOCATION, POLICY, BODY, FIELDS };
    char *fields[FIELDS] = {};
    uint64_t status;
    int r = receive_fields(fd, buffer, RELAY_REPLY_MAX, fields, FIELDS);

    if (r < 0 || parse_u64(fields[STATUS], &status) < 0 || (status != 0 && (status < 200 || status > 599)))
        return r < 0 ? r : -EBADMSG;
    *ret = (struct handler_reply){.status = (unsigned)status,
                                  .type = fields[TYPE],
                                  .security_policy = fields[POLICY][0] ? fields[POLICY] : NULL,
                                  .body = {.text = fields[BODY], .length = strlen(fields[BODY])}};
    snprintf(ret->location, sizeof ret->location, "%s", fields[LOCATION]);
    return 0;
}
