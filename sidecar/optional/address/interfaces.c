#include "optional/address/interfaces.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if_arp.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <string.h>

#include "util/cleanup.h"

#define REMOVE_TRIES 16

struct address_request {
    struct nlmsghdr header;
    struct ifaddrmsg body;
    char attributes[64];
};

const struct interface *interfaces_find(const struct interfaces *host, const char *name)
{
    for (size_t i = 0; i < host->count; i++)
        if (strcmp(host->list[i].name, name) == 0)
            return &host->list[i];
    return NULL;
}

const struct interface_address *interfaces_find_address(const struct interfaces *host,
                                                        const struct address *address)
{
    for (size_t i = 0; i < host->address_count; i++)
        if (address_equal(&host->addresses[i].address, address))
            return &host->addresses[i];
    return NULL;
}

/* entry->ifa_addr is NULL for an interface without a hardware address, such as a tunnel. */
static void add_interface(struct interfaces *host, const struct ifaddrs *entry)
{
    const struct sockaddr_ll *link = (const struct sockaddr_ll *)entry->ifa_addr;
    struct interface *i = &host->list[host->count++];

    snprintf(i->name, sizeof i->name, "%s", entry->ifa_name);
    i->index = link ? link->sll_ifindex : (int)if_nametoindex(i->name);
    i->up = (entry->ifa_flags & IFF_UP) && (entry->ifa_flags & IFF_RUNNING);
    i->ethernet = link && link->sll_hatype == ARPHRD_ETHER;
    if (i->ethernet)
        memcpy(&i->mac, link->sll_addr, sizeof i->mac);
}

/* The entry's name may be a label, like eth0:1. The interface's name is the part before the colon. */
static void add_address(struct interfaces *host, const struct ifaddrs *entry)
{
    struct interface_address *a = &host->addresses[host->address_count];
    struct address mask;
    char name[IF_NAMESIZE];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
    a->interface = interfaces_find(host, name);
    if (!a->interface || !address_from_sockaddr(entry->ifa_addr, &a->address) ||
        !address_from_sockaddr(entry->ifa_netmask, &mask))
        return;
    a->bits = address_mask_bits(&mask);
    host->address_count++;
}

int interfaces_read(struct interfaces *ret)
{
    struct ifaddrs *entries;
    size_t capacity = 1;

    *ret = (struct interfaces){};
    if (getifaddrs(&entries) < 0)
        return -errno;
    for (const struct ifaddrs *e = entries; e; e = e->ifa_next)
        capacity++;
    ret->list = calloc(capacity, sizeof *ret->list);
    ret->addresses = calloc(capacity, sizeof *ret->addresses);
    int r = ret->list && ret->addresses ? 0 : -ENOMEM;

    for (const struct ifaddrs *e = entries; r == 0 && e; e = e->ifa_next) /* the interfaces come first */
        if (!e->ifa_addr || e->ifa_addr->sa_family == AF_PACKET)
            add_interface(ret, e);
        else
            add_address(ret, e);
    freeifaddrs(entries);
    return r;
}

void interfaces_deinit(struct interfaces *host)
{
    free(host->list);
    free(host->addresses);
    *host = (struct interfaces){};
}

/* ---------------------------------------------------------------- changes */

static void add_attribute(struct address_request *request, unsigned short type, const void *data, size_t size)
{
    const struct rtattr head = {.rta_type = type, .rta_len = (unsigned short)RTA_LENGTH(size)};
    char *at = request->attributes + request->header.nlmsg_len - offsetof(struct address_request, attributes);

    memcpy(at, &head, sizeof head);
    memcpy(at + sizeof head, data, size);
    request->header.nlmsg_len += RTA_ALIGN(head.rta_len);
}

static struct address_request make_request(uint16_t type, const struct interface_address *a)
{
    struct address_request request = {.header = {.nlmsg_len = offsetof(struct address_request, attributes),
                                                 .nlmsg_type = type,
                                                 .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK},
                                      .body = {.ifa_family = (uint8_t)a->address.family,
                                               .ifa_prefixlen = (uint8_t)a->bits,
                                               .ifa_index = (uint32_t)a->interface->index}};

    add_attribute(&request, IFA_LOCAL, a->address.bytes, address_bits(&a->address) / 8);
    return request;
}

/* Does not wait in recv(): the kernel has already queued its answer when send() returns. */
static int send_request(const struct address_request *request)
{
    _cleanup_(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } answer = {};

    if (fd < 0 || send(fd, request, request->header.nlmsg_len, 0) < 0 ||
        recv(fd, &answer, sizeof answer, MSG_DONTWAIT) < 0)
        return -errno;
    return answer.header.nlmsg_type == NLMSG_ERROR ? answer.body.error : -EPROTO;
}

/*
 * An IPv6 address is added as deprecated (preferred lifetime 0). Otherwise the kernel would use it as the
 * source of new connections, also to the database. Duplicate address detection is off, because it would keep
 * the controller from binding the address for a second.
 */
int interfaces_set_address(const struct interface_address *a, uint32_t lifetime_s)
{
    bool v6 = a->address.family == AF_INET6;
    const struct ifa_cacheinfo times = {.ifa_valid = lifetime_s, .ifa_prefered = v6 ? 0 : lifetime_s};
    const uint32_t flags = v6 ? IFA_F_NODAD | IFA_F_NOPREFIXROUTE : 0;
    struct address_request request = make_request(RTM_NEWADDR, a);

    request.header.nlmsg_flags |= NLM_F_CREATE | NLM_F_REPLACE;
    add_attribute(&request, IFA_CACHEINFO, &times, sizeof times);
    add_attribute(&request, IFA_FLAGS, &flags, sizeof flags);
    return send_request(&request);
}

static int delete_address(const struct interface_address *a)
{
    const struct address_request request = make_request(RTM_DELADDR, a);

    return send_request(&request);
}

/*
 * Reads the kernel's list until the address was absent twice: one read can skip an entry while another entry
 * changes.
 */
int interfaces_remove_address(const struct address *address)
{
    unsigned absent = 0;

    for (unsigned i = 0; i < REMOVE_TRIES && absent < 2; i++) {
        struct interfaces host;
        int r = interfaces_read(&host);
        const struct interface_address *found = interfaces_find_address(&host, address);

        if (found)
            r = delete_address(found);
        absent += !found;
        interfaces_deinit(&host);
        if (r < 0 && r != -EADDRNOTAVAIL && r != -ENODEV)
            return r;
    }
    return absent == 2 ? 0 : -EBUSY;
}

/*
 * Tries to delete an address from interface 0, which never exists. The kernel checks the permission first, so
 * only EPERM means that we lack it.
 */
bool interfaces_may_change(void)
{
    static const struct interface none = {};

    return delete_address(&(struct interface_address){&none, {.family = AF_INET}}) != -EPERM;
}
