#include "database/link/local_account.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "util/cleanup.h"

#define IDENTITY_SQL "SELECT CURRENT_USER(), @@socket"

static bool peer_is_this_host(int fd)
{
    union {
        struct sockaddr_in6 v6;
        struct sockaddr_in v4;
        struct sockaddr any;
    } own = {0}, peer = {0};
    socklen_t own_size = sizeof own, peer_size = sizeof peer;

    if (getsockname(fd, &own.any, &own_size) < 0 || getpeername(fd, &peer.any, &peer_size) < 0)
        return false;
    if (own.any.sa_family == AF_INET6)
        return IN6_ARE_ADDR_EQUAL(&own.v6.sin6_addr, &peer.v6.sin6_addr);
    return own.any.sa_family == AF_INET && (own.v4.sin_addr.s_addr == peer.v4.sin_addr.s_addr ||
                                            own.v4.sin_addr.s_addr == htonl(INADDR_LOOPBACK));
}

static bool same_file(const char *a, const char *b)
{
    struct stat first, second;

    return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

void local_account_prefer_socket(struct link *link)
{
    _cleanup_(table_freep) struct table *by_tcp = NULL, *by_socket = NULL;
    struct worker_result ignored = {0}; /* the next statement reports a broken connection */

    if (!link->config->require_lease_support || !link->config->local_socket.socket[0] ||
        !peer_is_this_host(mysql_get_socket(link->mysql)) ||
        !link_run_auxiliary(link, IDENTITY_SQL, &ignored, &by_tcp) ||
        !same_file(table_text(by_tcp, 0, 1), link->config->local_socket.socket))
        return;
    struct worker_config config = *link->config;
    struct link local;

    config.endpoint = config.local_socket;
    link_init(&local, &config);
    if (link_open(&local, &ignored) && local.facts.instance == link->facts.instance &&
        link_run_auxiliary(&local, IDENTITY_SQL, &ignored, &by_socket) &&
        strcmp(table_text(by_tcp, 0, 0), table_text(by_socket, 0, 0)) != 0)
        link_exchange(link, &local);
    link_deinit(&local);
    explicit_bzero(config.password, sizeof config.password);
}
