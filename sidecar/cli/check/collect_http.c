/* The HTTP ports of the other members, as seen from this host: all at once, within one limit. */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/check/collect.h"
#include "controller/hook/hook.h"
#include "util/clocks.h"
#include "util/macro.h"

#define CONNECT_TIMEOUT_NS LEASE_NS_PER_S

/* Returns a connecting socket, or -1 with errno. Numeric addresses only: a name lookup has no time limit. */
static int start_connect(const struct rows_member *m)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char port[8];

    snprintf(port, sizeof port, "%u", m->http_port);
    if (getaddrinfo(m->address, port, &hints, &found) != 0) {
        errno = EAGAIN; /* a host name: skipped */
        return -1;
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) < 0 && errno != EINPROGRESS) {
        close(fd);
        fd = -1;
        errno = ECONNREFUSED;
    }
    freeaddrinfo(found);
    return fd;
}

static bool is_connected(int fd)
{
    int error = 0;
    socklen_t size = sizeof error;

    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
}

/* Waits until every port has answered, or until the time limit. */
static void wait_for_connects(struct pollfd *fds, bool *unreachable, size_t count)
{
    uint64_t end = clocks_boot_ns() + CONNECT_TIMEOUT_NS;

    for (;;) {
        uint64_t now = clocks_boot_ns();
        size_t pending = 0;

        for (size_t i = 0; i < count; i++) {
            pending += fds[i].fd >= 0;
            if (fds[i].fd >= 0 && fds[i].revents) {
                unreachable[i] = !is_connected(fds[i].fd);
                close(fds[i].fd);
                fds[i].fd = -1;
                pending--;
            }
        }
        if (pending == 0 || now >= end)
            break;
        poll(fds, count, (int)((end - now) / LEASE_NS_PER_MS) + 1);
    }
    for (size_t i = 0; i < count; i++)
        if (fds[i].fd >= 0)
            close(fds[i].fd);
}

void collect_http(struct check_facts *facts)
{
    struct database_facts *d = &facts->database;
    const char *listen = facts->config->http_listen;

    /* If this member listens only on loopback, assume that the others do too. */
    if (listen[0] == '\0' || starts_with(listen, "127.") || starts_with(listen, "[::1]"))
        return;
    struct pollfd *fds = calloc(d->member_count + 1, sizeof *fds);

    d->http_unreachable = calloc(d->member_count + 1, sizeof *d->http_unreachable);
    for (size_t i = 0; fds && d->http_unreachable && i < d->member_count; i++) {
        const struct rows_member *m = &d->members[i];
        bool other = strcmp(m->member.name, facts->config->member) != 0;

        fds[i] = (struct pollfd){.fd = -1, .events = POLLOUT};
        if (!other || m->http_port == 0 || m->address[0] == '\0')
            continue;
        fds[i].fd = start_connect(m);
        d->http_unreachable[i] = fds[i].fd >= 0 || errno != EAGAIN; /* until it answers */
    }
    if (fds && d->http_unreachable)
        wait_for_connects(fds, d->http_unreachable, d->member_count);
    free(fds);
}
