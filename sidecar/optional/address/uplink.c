#include "optional/address/uplink.h"

#include <stdio.h>
#include <string.h>

#include "optional/address/neighbour.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define ROUND_NS NS_PER_S
/* An unanswered round ends after half of ROUND_NS, until this many rounds in a row were unanswered. */
#define QUICK_ROUNDS    12
#define ROUNDS_IN_A_ROW 3
#define CONFLICT_ROUNDS 5 /* rounds between two checks whether another machine has our floating IP */
#define CONFLICT_NS     (12 * NS_PER_S)
#define GATEWAYS_NS     (10 * NS_PER_S)
#define ROUTES_MAX      2000 /* read no more routes than this: a router may have a million */
#define ANSWERS_MAX     1000

/* ---------------------------------------------------------------- whom to ask */

static bool list_has(const struct neighbour_list *all, const struct address *a)
{
    for (size_t i = 0; i < all->count; i++)
        if (address_equal(&all->list[i], a))
            return true;
    return false;
}

/* One line of /proc/net/route or ipv6_route. False: that route has no gateway. */
static bool parse_route(const char *line, char ret_interface[IF_NAMESIZE], struct address *gateway)
{
    char hex[33] = "";

    if (gateway->family == AF_INET) {
        if (sscanf(line, "%15s %*s %8[0-9A-F]", ret_interface, hex) != 2)
            return false;
        memcpy(gateway->bytes, &(uint32_t){(uint32_t)strtoul(hex, NULL, 16)}, 4);
    } else {
        if (sscanf(line, "%*s %*s %*s %*s %32s %*s %*s %*s %*s %15s", hex, ret_interface) != 2)
            return false;
        for (size_t i = 0; i < sizeof gateway->bytes; i++)
            gateway->bytes[i] = (uint8_t)strtoul((char[]){hex[2 * i], hex[2 * i + 1], '\0'}, NULL, 16);
    }
    return hex[strspn(hex, "0")] != '\0';
}

static void add_gateways(const struct interface *interface, int family, struct neighbour_list *all)
{
    _cleanup_(fclosep) FILE *f = fopen(family == AF_INET ? "/proc/net/route" : "/proc/net/ipv6_route", "re");
    char line[256], name[IF_NAMESIZE];

    for (unsigned i = 0; f && i < ROUTES_MAX && all->count < NEIGHBOURS_MAX && fgets(line, sizeof line, f);
         i++) {
        struct address gateway = {.family = family};

        if (parse_route(line, name, &gateway) && strcmp(name, interface->name) == 0 &&
            !list_has(all, &gateway))
            all->list[all->count++] = gateway;
    }
}

/*
 * Reads the gateways from the routing table. If it has none while our requests go unanswered, the old list
 * stays: routes that were learned from a router expire when the uplink is dead.
 */
static void read_gateways_if_due(struct uplink *u, const struct interface *interface)
{
    struct neighbour_list found = {};

    if (clocks_until_ns(u->read_gateways_at_ns) > 0)
        return;
    u->read_gateways_at_ns = clocks_boot_ns() + GATEWAYS_NS;
    add_gateways(interface, AF_INET, &found);
    add_gateways(interface, AF_INET6, &found);
    if (found.count > 0 || u->misses == 0)
        u->gateways = found;
}

/*
 * Chooses our source address for a request to @target. It is never a floating IP, because the neighbour would
 * then send that IP's traffic to this host. @anywhere: @target may be outside of our networks.
 */
static const struct interface_address *find_sender(const struct uplink_facts *f,
                                                   const struct interface *interface,
                                                   const struct address *target, bool anywhere)
{
    const struct interface_address *other = NULL;

    for (size_t i = 0; i < f->host->address_count; i++) {
        const struct interface_address *own = &f->host->addresses[i];

        if (own->interface != interface || own->address.family != target->family ||
            floating_ip_find(f->ips, &own->address))
            continue;
        if (address_in_network(target, &own->address, own->bits))
            return own;
        other = other ? other : own;
    }
    return anywhere ? other : NULL;
}

static const struct interface *interface_of(const struct uplink_facts *f, size_t i)
{
    struct problem ignored = {};
    const struct interface *found = floating_ip_choose_interface(&f->ips->list[i], f->ips, f->host, &ignored);

    return found && found->ethernet ? found : NULL;
}

const struct address *uplinks_find_stray_neighbour(const struct uplink_facts *f)
{
    for (const struct address *a = f->neighbours->list; a < f->neighbours->list + f->neighbours->count; a++) {
        bool may_fit = false;

        for (size_t i = 0; i < f->ips->count; i++)
            may_fit = may_fit || !interface_of(f, i) || find_sender(f, interface_of(f, i), a, false);
        if (!may_fit || floating_ip_find(f->ips, a))
            return a;
    }
    return NULL;
}

/* ---------------------------------------------------------------- questions and answers */

/*
 * Sends a request to @target. False: there is no source address or no socket. A failed send returns true, so
 * that it counts as an unanswered request.
 */
static bool ask(struct uplinks *all, const struct interface_address *sender, const struct address *target)
{
    int *fd = &all->fds[target->family == AF_INET6];

    if (sender && *fd < 0)
        *fd = neighbour_listen(target->family);
    if (!sender || *fd < 0)
        return false;
    neighbour_ask(*fd, sender, target);
    return true;
}

/*
 * Asks each of @targets. Skips this host's own addresses: all hosts share one list, so it may name this host.
 */
static void ask_each(struct uplinks *all, struct uplink *u, const struct uplink_facts *f,
                     const struct interface *interface, const struct neighbour_list *targets)
{
    for (const struct address *a = targets->list; a < targets->list + targets->count; a++)
        if (!interfaces_find_address(f->host, a) && !floating_ip_find(f->ips, a) &&
            ask(all, find_sender(f, interface, a, targets == &u->gateways), a))
            u->asked.list[u->asked.count++] = *a;
}

static bool is_own_mac(const struct interfaces *host, const struct ether_addr *mac)
{
    for (size_t i = 0; i < host->count; i++)
        if (memcmp(&host->list[i].mac, mac, sizeof *mac) == 0)
            return true;
    return false;
}

static void take_answer(struct uplinks *all, const struct uplink_facts *f, const struct neighbour_answer *a)
{
    const struct floating_ip *ip = floating_ip_find(f->ips, &a->address);
    char mac[NEIGHBOUR_MAC_TEXT_SIZE];

    for (struct uplink *u = all->list; u < all->list + f->ips->count; u++)
        u->heard = u->heard || (u->interface == a->interface && list_has(&u->asked, &a->address));
    /*
     * Report a conflict only from the second round in which we hold the address. Before that, the socket may
     * still have an announcement of the previous leader.
     */
    if (!ip || all->held_rounds[ip - f->ips->list] < 2 || is_own_mac(f->host, &a->mac))
        return;
    snprintf(all->report.conflict, sizeof all->report.conflict, "%s has %s",
             neighbour_format_mac(a->mac.ether_addr_octet, mac), ADDRESS_TEXT(&a->address));
    all->conflict_until_ns = clocks_boot_ns() + CONFLICT_NS;
}

static void take_answers(struct uplinks *all, const struct uplink_facts *f)
{
    struct neighbour_answer answer;

    for (size_t i = 0; i < ARRAY_SIZE(all->fds); i++)
        for (unsigned n = 0; all->fds[i] >= 0 && n < ANSWERS_MAX && neighbour_receive(all->fds[i], &answer);
             n++)
            take_answer(all, f, &answer);
}

/* ---------------------------------------------------------------- one round */

static void end_round_and_ask(struct uplinks *all, struct uplink *u, const struct uplink_facts *f,
                              const struct interface *interface)
{
    if (u->interface != interface->index)
        *u = (struct uplink){.interface = interface->index};
    u->answers = u->heard ? u->answers + 1 : 0;
    u->misses = !u->heard && u->asked.count > 0 ? u->misses + 1 : 0;
    u->heard = false;
    u->asked.count = 0;
    ask_each(all, u, f, interface, f->neighbours);
    if (u->asked.count == 0) {
        read_gateways_if_due(u, interface);
        ask_each(all, u, f, interface, &u->gateways);
    }
}

static bool awaits_answer(const struct uplinks *all, const struct uplink_facts *f)
{
    for (const struct uplink *u = all->list; u < all->list + f->ips->count; u++)
        if (u->asked.count > 0 && !u->heard && u->misses < QUICK_ROUNDS)
            return true;
    return false;
}

/*
 * The bit of @a in a report. It follows the sorted order of the addresses, so all hosts agree on it even if
 * they list their floating IPs in another order.
 */
static uint32_t bit_of(const struct floating_ip_list *ips, const struct address *a)
{
    uint32_t bit = 1;

    for (const struct floating_ip *ip = ips->list; ip < ips->list + ips->count; ip++)
        if (ip->address.family != a->family ? a->family == AF_INET6
                                            : memcmp(ip->address.bytes, a->bytes, address_bits(a) / 8) < 0)
            bit <<= 1;
    return bit;
}

/*
 * Asks whether another machine has our floating IP.
 *
 * IPv4 uses a probe, which has no sender address, although RFC 5227 2.1 forbids periodic probes. A router
 * with proxy ARP would answer an ordinary request, and that would look like a conflict. IPv6 uses an ordinary
 * request, because a probe would make the other machine announce itself to all clients.
 */
static void ask_for_own_address(struct uplinks *all, const struct uplink_facts *f,
                                const struct interface *interface, const struct address *address)
{
    const struct interface_address no_sender = {.interface = interface};

    ask(all, address->family == AF_INET ? &no_sender : find_sender(f, interface, address, true), address);
}

static void watch_address(struct uplinks *all, const struct uplink_facts *f, size_t i)
{
    const struct interface *interface = interface_of(f, i);
    const struct address *address = &f->ips->list[i].address;
    size_t first = 0;

    while (first < i && interface_of(f, first) != interface)
        first++;
    if (!interface || first < i)
        all->list[i] = (struct uplink){};
    else
        end_round_and_ask(all, &all->list[i], f, interface);
    if (all->list[first].answers >= ROUNDS_IN_A_ROW)
        all->report.answered |= bit_of(f->ips, address);
    if (all->list[first].misses >= ROUNDS_IN_A_ROW)
        all->report.silent |= bit_of(f->ips, address);
    if (interface && all->held_rounds[i] % CONFLICT_ROUNDS == 2)
        ask_for_own_address(all, f, interface, address);
}

static void name_neighbours(struct uplinks *all, const struct uplink_facts *f)
{
    struct uplink_report *r = &all->report;

    memset(r->neighbours, 0, sizeof r->neighbours);
    for (size_t i = 0; i < f->ips->count; i++) {
        const struct interface *interface = interface_of(f, i);
        const struct uplink *u = &all->list[i];

        if (!interface || (r->silent != 0 && u->misses < ROUNDS_IN_A_ROW))
            continue;
        for (size_t n = 0; n < u->asked.count; n++)
            strbuf_append_item(r->neighbours, sizeof r->neighbours,
                               FORMAT(80, "%s on %s", ADDRESS_TEXT(&u->asked.list[n]), interface->name));
    }
}

void uplinks_run_round_if_due(struct uplinks *all, const struct uplink_facts *f)
{
    struct uplink_report *r = &all->report;

    /* Reset on each call, not once a round: an address can leave and come back within one round. */
    for (size_t i = 0; i < FLOATING_IPS_MAX; i++)
        if (!(f->held >> i & 1))
            all->held_rounds[i] = 0;
    if (clocks_until_ns(all->next_round_ns) > 0)
        return;
    take_answers(all, f);
    all->next_round_ns = all->round_end_ns;
    if (clocks_until_ns(all->round_end_ns) > 0 && !awaits_answer(all, f))
        return;
    all->round_end_ns = clocks_boot_ns() + ROUND_NS;
    for (size_t i = 0; i < f->ips->count; i++)
        all->held_rounds[i] += f->held >> i & 1;
    if (f->held == 0 || clocks_until_ns(all->conflict_until_ns) == 0)
        memset(r->conflict, 0, sizeof r->conflict);
    r->answered = r->silent = 0;
    for (size_t i = 0; i < f->ips->count; i++)
        watch_address(all, f, i);
    r->silent_rounds = r->silent != 0 ? r->silent_rounds + 1 : 0;
    name_neighbours(all, f);
    all->next_round_ns = all->round_end_ns - (awaits_answer(all, f) ? ROUND_NS / 2 : 0);
}
