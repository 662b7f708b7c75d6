#pragma once
/* Talks to the other machines on an Ethernet link: ARP (RFC 5227), and neighbour discovery (RFC 4861). */
#include "optional/address/interfaces.h"

#define NEIGHBOUR_MAC_TEXT_SIZE 18

/* A socket for announcements, or -errno. Keep it open: the kernel needs milliseconds to close one. */
int neighbour_open(void);

/* Tells the neighbours that @address is on @interface now. 0 or -errno. */
int neighbour_announce(int fd, const struct interface *interface, const struct address *address);

/* Asks for @target from this host's address @own, as the kernel would. 0 or -errno. */
int neighbour_ask(int fd, const struct interface_address *own, const struct address *target);

struct neighbour_answer {
    int interface; /* its index */
    struct address address;
    struct ether_addr mac;
};

/* A socket that gets the answers of one family, on all interfaces; or -errno. */
int neighbour_listen(int family);
bool neighbour_receive(int fd, struct neighbour_answer *ret); /* false: none is waiting */

/* Returns @ret. */
const char *neighbour_format_mac(const uint8_t mac[ETH_ALEN], char ret[NEIGHBOUR_MAC_TEXT_SIZE]);

/*
 * Asks who has @address, without changing any neighbour's cache. Answers from @ignored_mac do not count.
 * Probe only an address that we want: a machine that is just configuring @address may see the probe as a
 * conflict, and give the address up. Returns 1 with the hardware address of a machine that has it, 0 after
 * @wait_ns, or -errno.
 */
int neighbour_probe(const struct interface *interface, const struct address *address, uint64_t wait_ns,
                    const char *ignored_mac, char ret_mac[NEIGHBOUR_MAC_TEXT_SIZE]);
