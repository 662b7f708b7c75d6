#pragma once
/* A floating IP: its text, its interface on a host, and its lifetime (R19). Pure. */
#include "optional/address/interfaces.h"
#include "util/clocks.h"
#include "util/problem.h"

#define FLOATING_IPS_MAX       16
#define FLOATING_IPS_TEXT_SIZE (FLOATING_IPS_MAX * ADDRESS_TEXT_SIZE) /* a list of all their addresses */

/*
 * The least time from a renewal to the lease's deadline. The address must expire before that deadline, and
 * the kernel takes its lifetime in whole seconds.
 */
#define FLOATING_IP_MIN_LEASE_NS (3 * NS_PER_S)

struct floating_ip {
    struct address address;
    unsigned bits;
    char interface[IF_NAMESIZE]; /* empty: each host finds it */
};

struct floating_ip_list {
    size_t count;
    struct floating_ip list[FLOATING_IPS_MAX];
};

/* "10.0.0.100/24", or "10.0.0.100/24 dev eth0". Returns what is wrong with @text; NULL: nothing. */
const char *floating_ip_parse(const char *text, struct floating_ip *ret);

/* NULL: the list does not have it. */
const struct floating_ip *floating_ip_find(const struct floating_ip_list *all, const struct address *address);

/* The interface for @ip, which is one of @all. NULL: it would not work on @host, and @ret says why. */
const struct interface *floating_ip_choose_interface(const struct floating_ip *ip,
                                                     const struct floating_ip_list *all,
                                                     const struct interfaces *host, struct problem *ret);

/* Is @found, one of @all, the address by which this host is in its network? That one must never float. */
bool floating_ip_is_main_address(const struct interface_address *found, const struct floating_ip_list *all,
                                 const struct interfaces *host);

/* Has the kernel made @found the primary address, although the host has one of its own in that network? */
bool floating_ip_is_promoted(const struct interface_address *found, const struct floating_ip_list *all,
                             const struct interfaces *host);

/* These describe why an address cannot be used, and return true. */
bool floating_ip_explain_main_address(const struct interface_address *found, struct problem *ret);
bool floating_ip_explain_foreign(const struct interface_address *found, struct problem *ret);
bool floating_ip_explain_conflict(const struct address *address, const char *mac, struct problem *ret);

/*
 * The longest lifetime with which the kernel surely removes an address within @left_ns. 0: none is short
 * enough.
 */
uint32_t floating_ip_lifetime_s(uint64_t left_ns);

/* How long the kernel may keep an address with that lifetime. */
uint64_t floating_ip_gone_after_ns(uint32_t lifetime_s);
