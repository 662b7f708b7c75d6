#pragma once
/*
 * This host's interfaces and their addresses. Each call may wait for the kernel's network lock, so the event
 * loop must not call these functions. The guardian links only libc, so the two netlink requests are built
 * here.
 */
#include <net/ethernet.h>
#include <net/if.h>

#include "util/address.h"

#define INTERFACES_FOREVER UINT32_MAX

struct interface {
    char name[IF_NAMESIZE];
    int index;
    bool up;       /* the link is up, and has a carrier */
    bool ethernet; /* its neighbours find it by @mac */
    struct ether_addr mac;
};

struct interface_address {
    const struct interface *interface;
    struct address address;
    unsigned bits;
};

struct interfaces {
    struct interface *list;
    struct interface_address *addresses; /* IPv4: a network's primary address comes before the others */
    size_t count, address_count;
};

int interfaces_read(struct interfaces *ret); /* 0 or -errno */
void interfaces_deinit(struct interfaces *interfaces);

/* These return NULL if there is none. */
const struct interface *interfaces_find(const struct interfaces *interfaces, const char *name);
const struct interface_address *interfaces_find_address(const struct interfaces *interfaces,
                                                        const struct address *address);

/* Adds the address, or changes its lifetime. The host does not choose it as a source. 0 or -errno. */
int interfaces_set_address(const struct interface_address *address, uint32_t lifetime_s);

/* Removes @address from every interface, and confirms that. 0 or -errno. */
int interfaces_remove_address(const struct address *address);

/* Does this process have the right to these changes? */
bool interfaces_may_change(void);
