#include "database/link/local_account.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "util/address.h"
#include "util/cleanup.h"

#define IDENTITY_SQL "SELECT CURRENT_USER(), @@socket"

/* False: it is no TCP connection. */
static bool read_addresses(int fd, struct address *ret_own, struct address *ret_peer)
{
    struct sockaddr_storage own = {}, peer = {};
    socklen_t own_size = sizeof own, peer_size = sizeof peer;

    return getsockname(fd, (struct sockaddr *)&own, &own_size) == 0 &&
           getpeername(fd, (struct sockaddr *)&peer, &peer_size) == 0 &&
           address_from_sockaddr((struct sockaddr *)&own, ret_own) &&
           address_from_sockaddr((struct sockaddr *)&peer, ret_peer);
}

static bool peer_is_this_host(int fd)
{
    struct address own, peer;

    return read_addresses(fd, &own, &peer) &&
           (address_equal(&own, &peer) || (own.family == AF_INET && own.bytes[0] == IN_LOOPBACKNET));
}

void local_account_locate_server(struct link *link, const char *server_host, const char *user)
{
    int fd = mysql_get_socket(link->mysql);
    const char *at = strrchr(user, '@');
    struct address own, peer, seen;
    bool near = link->config->endpoint.socket[0] || peer_is_this_host(fd);
    bool seen_elsewhere =
        at && address_parse(at + 1, &seen) && read_addresses(fd, &own, &peer) && !address_equal(&own, &seen);

    link->facts.proxied = seen_elsewhere || (near && !address_is_local(server_host));
    link->facts.on_this_host = near && !link->facts.proxied;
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
    struct worker_result ignored = {}; /* the next statement reports a broken connection */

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
