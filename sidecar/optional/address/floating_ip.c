#include "optional/address/floating_ip.h"

#include <stdio.h>
#include <string.h>

#include "util/macro.h"

/*
 * The kernel removes an expired address late: it batches its checks of lifetimes, and each of its timers may
 * be late by an eighth. These constants allow for both delays.
 */
#define EXPIRY_DELAY_NS   (750 * NS_PER_MS)
#define LONGEST_SECOND_NS (NS_PER_S * 8 / 7)

#define NOT_AN_ADDRESS                                                                                       \
    "is not an address with its prefix length, like \"10.0.0.100/24\" or \"10.0.0.100/24 dev eth0\""

static bool is_reserved(const struct address *a)
{
    static const char *const networks[] = {"0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3",
                                           "::/8",      "fe80::/10",   "ff00::/8"};
    struct address network;
    unsigned bits;

    for (size_t i = 0; i < ARRAY_SIZE(networks); i++)
        if (address_parse_network(networks[i], &network, &bits) && address_in_network(a, &network, bits))
            return true;
    return false;
}

static bool names_whole_network(const struct floating_ip *ip)
{
    unsigned host_bits = address_bits(&ip->address) - ip->bits, ones = 0;

    for (unsigned i = ip->bits; i < address_bits(&ip->address); i++)
        ones += (ip->address.bytes[i / 8] & (0x80 >> i % 8)) != 0;
    return host_bits > 1 && (ones == 0 || (ones == host_bits && ip->address.family == AF_INET));
}

const char *floating_ip_parse(const char *text, struct floating_ip *ret)
{
    char address[64], keyword[8], name[64] = "", rest;
    int words = sscanf(text, "%63s %7s %63s %c", address, keyword, name, &rest);

    *ret = (struct floating_ip){};
    if (words != 1 && (words != 3 || strcmp(keyword, "dev") != 0))
        return NOT_AN_ADDRESS;
    if (address_parse(address, &ret->address))
        ret->bits = address_bits(&ret->address);
    else if (!address_parse_network(address, &ret->address, &ret->bits) || ret->bits == 0)
        return NOT_AN_ADDRESS;
    if (strlen(name) >= sizeof ret->interface || strpbrk(name, "/:\"\\"))
        return "has no valid name of an interface after \"dev\"";
    strcpy(ret->interface, name);
    if (is_reserved(&ret->address))
        return "is a loopback, link-local, multicast or reserved address";
    return names_whole_network(ret) ? "stands for the whole network: choose a free address in it" : NULL;
}

const struct floating_ip *floating_ip_find(const struct floating_ip_list *all, const struct address *address)
{
    for (size_t i = 0; i < all->count; i++)
        if (address_equal(&all->list[i].address, address))
            return &all->list[i];
    return NULL;
}

static bool has_prefix(const struct floating_ip *ip)
{
    return ip->bits < address_bits(&ip->address);
}

/*
 * Is @ip in the network of @own? For IPv6, also try the prefix length of @ip, because DHCPv6 gives the host's
 * own address a /128.
 */
static bool shares_network(const struct floating_ip *ip, const struct interface_address *own)
{
    return address_in_network(&ip->address, &own->address, own->bits) ||
           (ip->address.family == AF_INET6 && address_in_network(&ip->address, &own->address, ip->bits));
}

/* The host's own address in the smallest network that contains @ip. Among equals, a link that is up wins. */
static const struct interface_address *find_own_address(const struct floating_ip *ip,
                                                        const struct floating_ip_list *all,
                                                        const struct interfaces *host,
                                                        const struct interface *named)
{
    const struct interface_address *best = NULL;

    for (size_t i = 0; i < host->address_count; i++) {
        const struct interface_address *own = &host->addresses[i];

        if ((named && own->interface != named) || floating_ip_find(all, &own->address) ||
            !shares_network(ip, own))
            continue;
        if (!best || own->bits > best->bits || (own->bits == best->bits && !best->interface->up))
            best = own;
    }
    return best;
}

/*
 * An IPv4 floating IP must have the prefix length of the host's own address. Otherwise the kernel would make
 * it a primary address. It would add a route, and become the source of the host's own connections, which
 * would then break at each handover.
 */
const struct interface *floating_ip_choose_interface(const struct floating_ip *ip,
                                                     const struct floating_ip_list *all,
                                                     const struct interfaces *host, struct problem *ret)
{
    const char *text = ADDRESS_TEXT(&ip->address);
    const struct interface *named = ip->interface[0] ? interfaces_find(host, ip->interface) : NULL;
    const struct interface_address *own = find_own_address(ip, all, host, named);
    const struct interface *chosen = own ? own->interface : named;

    if (ip->interface[0] && !named)
        problem_set(ret,
                    "the floating IP %s needs the interface %s, which this host lacks\n"
                    "correct the name in floating_ip, or leave it out",
                    text, ip->interface);
    else if (chosen && !chosen->up)
        problem_set(ret,
                    "the floating IP %s needs the link %s, which is down\n"
                    "check its cable or switch port: ip link show %s",
                    text, chosen->name, chosen->name);
    else if (!own && (!named || has_prefix(ip)))
        problem_set(ret,
                    "%s has no address of its own in the network of the floating IP %s/%u\n"
                    "connect it to that network, or correct floating_ip",
                    named ? named->name : "this host", text, ip->bits);
    else if (own && ip->address.family == AF_INET && has_prefix(ip) && own->bits != ip->bits)
        problem_set(ret,
                    "the floating IP %s/%u does not fit the network of %s, which is a /%u\n"
                    "write %s/%u in floating_ip",
                    text, ip->bits, chosen->name, own->bits, text, own->bits);
    else
        return chosen;
    return NULL;
}

static bool has_other_address(const struct interface *interface, const struct floating_ip_list *all,
                              const struct interfaces *host)
{
    for (const struct interface_address *a = host->addresses; a < host->addresses + host->address_count; a++)
        if (a->interface == interface && !is_reserved(&a->address) && !floating_ip_find(all, &a->address))
            return true;
    return false;
}

bool floating_ip_is_promoted(const struct interface_address *found, const struct floating_ip_list *all,
                             const struct interfaces *host)
{
    const struct floating_ip ip = {found->address, found->bits};
    const struct interface_address *own = find_own_address(&ip, all, host, found->interface);
    bool own_is_listed_later = own && own > found;

    return ip.address.family == AF_INET && has_prefix(&ip) && own_is_listed_later;
}

/*
 * A primary IPv4 address also counts as the main one: if we removed it, the kernel might remove the host's
 * other addresses in that network, too.
 */
bool floating_ip_is_main_address(const struct interface_address *found, const struct floating_ip_list *all,
                                 const struct interfaces *host)
{
    const struct floating_ip ip = {found->address, found->bits};
    const struct interface_address *own = find_own_address(&ip, all, host, found->interface);

    /*
     * The host has no other address in that network. That is normal only for a routed floating IP: one
     * without a prefix, on a named interface that has another address.
     */
    if (!own)
        return has_prefix(&ip) || !floating_ip_find(all, &ip.address)->interface[0] ||
               !has_other_address(found->interface, all, host);
    return floating_ip_is_promoted(found, all, host);
}

bool floating_ip_explain_main_address(const struct interface_address *found, struct problem *ret)
{
    return problem_set(ret, "%s is this host's own address on %s\nchoose a free address as the floating IP",
                       ADDRESS_TEXT(&found->address), found->interface->name);
}

bool floating_ip_explain_foreign(const struct interface_address *found, struct problem *ret)
{
    return problem_set(ret,
                       "the floating IP %s is on %s, but galera-lease did not add it\n"
                       "remove it from this host and its network configuration, or correct floating_ip",
                       ADDRESS_TEXT(&found->address), found->interface->name);
}

bool floating_ip_explain_conflict(const struct address *address, const char *mac, struct problem *ret)
{
    return problem_set(ret,
                       "another machine, %s, answers for the floating IP %s\n"
                       "remove the address there, or choose a free one",
                       mac, ADDRESS_TEXT(address));
}

uint32_t floating_ip_lifetime_s(uint64_t left_ns)
{
    return (uint32_t)min_u64(sub_u64(left_ns, EXPIRY_DELAY_NS) / LONGEST_SECOND_NS, INT32_MAX);
}

uint64_t floating_ip_gone_after_ns(uint32_t lifetime_s)
{
    return lifetime_s * LONGEST_SECOND_NS + EXPIRY_DELAY_NS;
}
