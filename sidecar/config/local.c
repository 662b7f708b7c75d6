/* Adapts a configuration that all hosts share to this host. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config/local.h"
#include "config/reader.h"
#include "optional/address/owned.h"
#include "util/address.h"
#include "util/cleanup.h"
#include "util/fsio.h"

/* Tests the directory of the socket, which exists even while the server is down. */
static bool socket_directory_exists(const char *socket)
{
    char directory[sizeof((struct endpoint *)0)->socket];

    snprintf(directory, sizeof directory, "%.*s", (int)(strrchr(socket, '/') - socket), socket);
    return fsio_exists(directory[0] ? directory : "/");
}

/*
 * Picks the first node for a host without a local server. Hashing the name spreads such hosts over the nodes.
 */
static size_t spread_index(const char *member, size_t count)
{
    size_t hash = 0;

    for (; *member; member++)
        hash = hash * 31 + (unsigned char)*member;
    return hash % count;
}

/* After the removal of this host's node, the socket's directory remains. The list has only sockets yet. */
static void drop_missing_sockets(struct config *c)
{
    size_t kept = 0;

    for (size_t i = 0; i < c->endpoint_count; i++)
        if (fsio_exists(c->endpoints[i] + strlen("unix:")))
            memmove(c->endpoints[kept++], c->endpoints[i], CONFIG_TEXT_MAX);
    c->endpoint_count = kept;
}

/* Puts the local node first, only once, and by its socket if it has one. The other nodes follow in turn. */
static void put_own_node_first(struct config *c)
{
    char listed[CONFIG_ENDPOINTS_MAX][CONFIG_TEXT_MAX], nodes[CONFIG_ENDPOINTS_MAX][CONFIG_TEXT_MAX];
    size_t count = c->endpoint_count, node_count = 0, own = CONFIG_ENDPOINTS_MAX;
    struct endpoint e;

    memcpy(listed, c->endpoints, sizeof listed);
    c->endpoint_count = 0;
    for (size_t i = 0; i < count; i++) {
        endpoint_parse(listed[i], &e);
        if (e.socket[0] &&
            (socket_directory_exists(e.socket) || strcmp(listed[i], c->controller_endpoint) == 0))
            strcpy(c->endpoints[c->endpoint_count++], listed[i]);
        if (e.socket[0])
            continue;
        if (own == CONFIG_ENDPOINTS_MAX && address_is_local(e.host))
            own = node_count;
        strcpy(nodes[node_count++], listed[i]);
    }
    bool has_node = own < node_count;

    if (c->needs_no_node && !has_node && node_count > 0)
        drop_missing_sockets(c);
    bool has_socket = c->endpoint_count > 0;
    size_t first = has_node ? own : node_count > 0 ? spread_index(c->member, node_count) : 0;

    for (size_t i = 0; i < node_count; i++) {
        const char *text = nodes[(first + i) % node_count];

        if (i > 0 || !has_node || !has_socket || strcmp(text, c->controller_endpoint) == 0)
            strcpy(c->endpoints[c->endpoint_count++], text);
    }
    if (!has_socket && !has_node && node_count > 0 && !c->controller_endpoint[0])
        c->needs_no_node = true;
    /* Only sockets are listed, and their directories do not exist yet: keep the list as it was. */
    if (c->endpoint_count == 0) {
        memcpy(c->endpoints, listed, sizeof listed);
        c->endpoint_count = count;
    }
}

void config_find_address(const char *network, const struct floating_ip_list *floating, const char *run_dir,
                         char address[CONFIG_TEXT_MAX])
{
    _cleanup_(interfaces_deinit) struct interfaces host = {};
    char found[ADDRESS_TEXT_SIZE] = "";
    struct address prefix;
    unsigned bits;

    if (!address_parse_network(network, &prefix, &bits) || interfaces_read(&host) < 0)
        return;
    for (size_t i = 0; i < host.address_count; i++) {
        const struct address *own = &host.addresses[i].address;

        if (address_in_network(own, &prefix, bits) && !floating_ip_find(floating, own) &&
            !owned_has(run_dir, own) && (!found[0] || strcmp(ADDRESS_TEXT(own), address) == 0))
            address_format(own, found);
    }
    strcpy(address, found);
}

static void resolve_address(struct config *c)
{
    const struct floating_ip_list floating = config_floating_ips(&c->floating_ip);
    struct address network;
    unsigned bits;

    if (!address_parse_network(c->address, &network, &bits))
        return;
    strcpy(c->address_network, c->address);
    c->address[0] = '\0';
    config_find_address(c->address_network, &floating, c->run_dir, c->address);
}

void config_adapt_to_host(struct config *c)
{
    c->needs_no_node = config_says_any_node(c);
    if (c->own_node_first)
        put_own_node_first(c);
    resolve_address(c);
}

bool config_find_floating_ip_problem(const struct config *c, struct problem *ret)
{
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);
    _cleanup_(interfaces_deinit) struct interfaces host = {};

    if (ips.count == 0 || interfaces_read(&host) < 0)
        return false;
    for (const struct floating_ip *ip = ips.list; ip < ips.list + ips.count; ip++) {
        const struct interface_address *found = interfaces_find_address(&host, &ip->address);

        if (!floating_ip_choose_interface(ip, &ips, &host, ret))
            return true;
        if (found && !owned_has(c->run_dir, &ip->address) && floating_ip_is_main_address(found, &ips, &host))
            return floating_ip_explain_main_address(found, ret);
    }
    return false;
}
