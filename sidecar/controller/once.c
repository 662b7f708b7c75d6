#include "controller/once.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "util/cleanup.h"
#include "util/run_dir.h"

/* The path goes through /proc, because that of run_dir may be too long for a socket. */
static int open_socket(const char *run_dir, bool listens)
{
    _cleanup_(closep) int directory = open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    _cleanup_(closep) int fd = directory < 0 ? -1 : socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (fd < 0)
        return -errno;
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/" RUN_ONCE_SOCKET, directory);
    if (listens)
        unlinkat(directory, RUN_ONCE_SOCKET, 0);
    if (listens ? bind(fd, (struct sockaddr *)&address, sizeof address) < 0 || listen(fd, 1) < 0
                : connect(fd, (struct sockaddr *)&address, sizeof address) < 0)
        return -errno;
    return steal_fd(&fd);
}

static int require_own_user(int fd)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    if (fd < 0 || (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == geteuid()))
        return fd;
    close(fd);
    return -EPERM;
}

int once_listen(const char *run_dir)
{
    return open_socket(run_dir, true);
}

int once_accept(int listener)
{
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    return require_own_user(fd < 0 ? -errno : fd);
}

int once_connect(const char *run_dir)
{
    return require_own_user(open_socket(run_dir, false));
}

union control {
    struct cmsghdr header;
    char space[CMSG_SPACE(sizeof(int[ONCE_FDS]))];
};

int once_send_order(int socket, const struct once_order *order)
{
    union control control = {
        {.cmsg_len = CMSG_LEN(sizeof order->fds), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    struct iovec data = {(void *)order, sizeof *order};
    const struct msghdr m = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};

    memcpy(CMSG_DATA(&control.header), order->fds, sizeof order->fds);
    return sendmsg(socket, &m, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

int once_receive_order(int socket, struct once_order *ret)
{
    union control control = {};
    struct iovec data = {ret, sizeof *ret};
    struct msghdr m = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    ssize_t length = recvmsg(socket, &m, MSG_CMSG_CLOEXEC);

    if (length < 0)
        return -errno;
    if (length != sizeof *ret || control.header.cmsg_len != CMSG_LEN(sizeof ret->fds))
        return -ECONNRESET;
    memcpy(ret->fds, CMSG_DATA(&control.header), sizeof ret->fds);
    return 0;
}
