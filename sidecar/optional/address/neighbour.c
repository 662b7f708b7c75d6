#include "optional/address/neighbour.h"

#include <errno.h>
#include <linux/filter.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"

#define PROBES 3

/*
 * An IPv6 neighbour advertisement. A solicitation has the same layout, but it ends before `option` if it has
 * no sender address.
 */
struct discovery_packet {
    struct ip6_hdr ip;
    struct nd_neighbor_advert message;
    struct nd_opt_hdr option;
    struct ether_addr mac;
};

union packet {
    struct discovery_packet discovery;
    struct ether_arp arp;
};

int neighbour_open(void)
{
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    return fd < 0 ? -errno : fd;
}

static struct sockaddr_ll broadcast_on(const struct interface *i, int family)
{
    return (struct sockaddr_ll){.sll_family = AF_PACKET,
                                .sll_protocol = htons(family == AF_INET ? ETH_P_ARP : ETH_P_IPV6),
                                .sll_ifindex = i->index,
                                .sll_halen = ETH_ALEN,
                                .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
}

static int send_packet(int fd, const void *packet, size_t size, const struct sockaddr_ll *to)
{
    return sendto(fd, packet, size, 0, (const struct sockaddr *)to, sizeof *to) < 0 ? -errno : 0;
}

static int send_arp(int fd, const struct interface *i, uint16_t operation, const struct address *sender,
                    const struct address *target)
{
    struct ether_arp p = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, 4, htons(operation)}};
    const struct sockaddr_ll to = broadcast_on(i, AF_INET);

    memcpy(p.arp_sha, &i->mac, ETH_ALEN);
    memcpy(p.arp_spa, sender->bytes, 4);
    if (operation == ARPOP_REPLY)
        memcpy(p.arp_tha, &i->mac, ETH_ALEN);
    memcpy(p.arp_tpa, target->bytes, 4);
    return send_packet(fd, &p, sizeof p, &to);
}

/* The ICMPv6 checksum (RFC 4443). It covers the length, the protocol, both addresses and the message. */
static uint16_t checksum(const struct discovery_packet *p, size_t size)
{
    const uint8_t *bytes = (const uint8_t *)p;
    size_t sum = size - sizeof p->ip + IPPROTO_ICMPV6;

    for (size_t i = offsetof(struct ip6_hdr, ip6_src); i < size; i += 2)
        sum += (size_t)bytes[i] << 8 | bytes[i + 1];
    while (sum > UINT16_MAX)
        sum = (sum & UINT16_MAX) + (sum >> 16);
    return htons((uint16_t)~sum);
}

/* Completes the headers. The destination is a multicast group. */
static int send_discovery(int fd, const struct interface *i, struct discovery_packet *p, size_t size)
{
    struct sockaddr_ll to = broadcast_on(i, AF_INET6);

    p->ip.ip6_vfc = 6 << 4;
    p->ip.ip6_plen = htons((uint16_t)(size - sizeof p->ip));
    p->ip.ip6_nxt = IPPROTO_ICMPV6;
    p->ip.ip6_hlim = 255;
    p->message.nd_na_cksum = checksum(p, size);
    to.sll_addr[0] = to.sll_addr[1] = 0x33;
    memcpy(to.sll_addr + 2, p->ip.ip6_dst.s6_addr + 12, 4);
    return send_packet(fd, p, size, &to);
}

static int send_advertisement(int fd, const struct interface *i, const struct address *a)
{
    static const struct in6_addr all_nodes = {.s6_addr = {0xff, 0x02, [15] = 1}};
    struct discovery_packet p = {
        .ip.ip6_dst = all_nodes, .option = {ND_OPT_TARGET_LINKADDR, 1}, .mac = i->mac};

    p.message.nd_na_type = ND_NEIGHBOR_ADVERT;
    p.message.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
    memcpy(&p.ip.ip6_src, a->bytes, 16);
    memcpy(&p.message.nd_na_target, a->bytes, 16);
    return send_discovery(fd, i, &p, sizeof p);
}

/* @sender: all zero for a probe. */
static int send_solicitation(int fd, const struct interface *i, const struct address *sender,
                             const struct address *a)
{
    static const struct in6_addr solicited_nodes = {.s6_addr = {0xff, 0x02, [11] = 1, 0xff}};
    struct discovery_packet p = {
        .ip.ip6_dst = solicited_nodes, .option = {ND_OPT_SOURCE_LINKADDR, 1}, .mac = i->mac};

    p.message.nd_na_type = ND_NEIGHBOR_SOLICIT;
    memcpy(&p.ip.ip6_src, sender->bytes, 16);
    memcpy(p.ip.ip6_dst.s6_addr + 13, a->bytes + 13, 3);
    memcpy(&p.message.nd_na_target, a->bytes, 16);
    return send_discovery(fd, i, &p, sender->family ? sizeof p : offsetof(struct discovery_packet, option));
}

int neighbour_ask(int fd, const struct interface_address *own, const struct address *target)
{
    return target->family == AF_INET ? send_arp(fd, own->interface, ARPOP_REQUEST, &own->address, target)
                                     : send_solicitation(fd, own->interface, &own->address, target);
}

int neighbour_announce(int fd, const struct interface *i, const struct address *a)
{
    if (!i->ethernet)
        return 0;
    if (a->family == AF_INET6)
        return send_advertisement(fd, i, a);
    int r = send_arp(fd, i, ARPOP_REQUEST, a, a);

    /* Send both forms: some neighbours accept only an ARP request, and others only a reply. */
    return r < 0 ? r : send_arp(fd, i, ARPOP_REPLY, a, a);
}

/*
 * A BPF filter lets only ARP replies or neighbour advertisements through. Without it, the host's other
 * traffic would fill the socket.
 */
int neighbour_listen(int family)
{
    bool v4 = family == AF_INET;
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS,
                 v4 ? offsetof(struct arphdr, ar_hln) : offsetof(struct ip6_hdr, ip6_nxt)),
        BPF_JUMP(BPF_JMP | BPF_JEQ, v4 ? ETH_ALEN : IPPROTO_ICMPV6, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, v4 ? offsetof(struct arphdr, ar_op) + 1 : sizeof(struct ip6_hdr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ, v4 ? ARPOP_REPLY : ND_NEIGHBOR_ADVERT, 0, 1),
        BPF_STMT(BPF_RET, sizeof(union packet)),
        BPF_STMT(BPF_RET, 0),
    };
    const struct sock_fprog filter = {ARRAY_SIZE(code), code};
    const struct sockaddr_ll all_links = broadcast_on(&(struct interface){}, family);
    _cleanup_(closep) int fd = neighbour_open();

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) < 0 ||
        bind(fd, (const struct sockaddr *)&all_links, sizeof all_links) < 0)
        return -errno;
    return steal_fd(&fd);
}

/*
 * Prefers the hardware address in the payload to the frame's source, because a switch may answer for another
 * machine.
 */
bool neighbour_receive(int fd, struct neighbour_answer *ret)
{
    union packet p = {};
    struct sockaddr_ll from = {};

    if (recvfrom(fd, &p, sizeof p, 0, (struct sockaddr *)&from, &(socklen_t){sizeof from}) < 0)
        return false;
    *ret = (struct neighbour_answer){.interface = from.sll_ifindex};
    if (from.sll_pkttype == PACKET_OTHERHOST || from.sll_pkttype == PACKET_LOOPBACK)
        return true; /* ignore the packet: ret->address stays empty, and matches nothing */
    if (from.sll_protocol == htons(ETH_P_ARP)) {
        ret->address.family = AF_INET;
        memcpy(ret->address.bytes, p.arp.arp_spa, 4);
        memcpy(&ret->mac, p.arp.arp_sha, ETH_ALEN);
    } else {
        bool has_mac = p.discovery.option.nd_opt_type == ND_OPT_TARGET_LINKADDR;

        ret->address.family = AF_INET6;
        memcpy(ret->address.bytes, &p.discovery.message.nd_na_target, 16);
        memcpy(&ret->mac, has_mac ? p.discovery.mac.ether_addr_octet : from.sll_addr, ETH_ALEN);
    }
    return true;
}

const char *neighbour_format_mac(const uint8_t m[ETH_ALEN], char ret[NEIGHBOUR_MAC_TEXT_SIZE])
{
    snprintf(ret, NEIGHBOUR_MAC_TEXT_SIZE, "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4],
             m[5]);
    return ret;
}

static bool claims_address(const union packet *p, const struct address *a)
{
    if (a->family == AF_INET)
        return memcmp(p->arp.arp_spa, a->bytes, 4) == 0;
    return p->discovery.ip.ip6_nxt == IPPROTO_ICMPV6 &&
           p->discovery.message.nd_na_type == ND_NEIGHBOR_ADVERT &&
           memcmp(&p->discovery.message.nd_na_target, a->bytes, 16) == 0;
}

static bool await_claim(int fd, const struct address *a, uint64_t until_ns,
                        char ret_mac[NEIGHBOUR_MAC_TEXT_SIZE])
{
    for (uint64_t left_ns; (left_ns = clocks_until_ns(until_ns)) > 0;) {
        union packet p = {};
        struct sockaddr_ll from = {};

        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)(left_ns / NS_PER_MS) + 1);
        if (recvfrom(fd, &p, sizeof p, 0, (struct sockaddr *)&from, &(socklen_t){sizeof from}) < 0 ||
            from.sll_pkttype == PACKET_OTHERHOST || from.sll_pkttype == PACKET_LOOPBACK ||
            !claims_address(&p, a))
            continue;
        neighbour_format_mac(from.sll_addr, ret_mac);
        return true;
    }
    return false;
}

int neighbour_probe(const struct interface *i, const struct address *a, uint64_t wait_ns,
                    const char *ignored_mac, char ret_mac[NEIGHBOUR_MAC_TEXT_SIZE])
{
    const struct interface_address no_sender = {.interface = i};
    const struct sockaddr_ll link = broadcast_on(i, a->family);

    if (!i->ethernet)
        return 0;
    _cleanup_(closep) int fd = neighbour_open();

    if (fd < 0 || bind(fd, (const struct sockaddr *)&link, sizeof link) < 0)
        return -errno;
    for (unsigned sent = 0; sent < PROBES; sent++) {
        int r = neighbour_ask(fd, &no_sender, a);
        uint64_t until_ns = clocks_boot_ns() + wait_ns / PROBES;

        if (r < 0)
            return r;
        while (await_claim(fd, a, until_ns, ret_mac))
            if (strcmp(ret_mac, ignored_mac) != 0)
                return 1;
    }
    return 0;
}
