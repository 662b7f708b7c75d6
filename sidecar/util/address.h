#pragma once
/* Numeric addresses, and which of them are this host's. Names are not resolved: that can take long. */
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

struct address {
    int family; /* AF_INET or AF_INET6 */
    uint8_t bytes[16];
};

#define ADDRESS_TEXT_SIZE 46

static inline unsigned address_bits(const struct address *a)
{
    return a->family == AF_INET ? 32 : 128;
}

bool address_equal(const struct address *a, const struct address *b);

/* Returns @ret. */
const char *address_format(const struct address *address, char ret[ADDRESS_TEXT_SIZE]);

/* The same, in memory that lasts until the end of the enclosing block. */
#define ADDRESS_TEXT(address) address_format(address, (char[ADDRESS_TEXT_SIZE]){""})

/* False: @from is NULL, or neither IPv4 nor IPv6. */
bool address_from_sockaddr(const struct sockaddr *from, struct address *ret);

/* The length of the prefix that @netmask stands for. */
unsigned address_mask_bits(const struct address *netmask);

/* "10.0.0.1" or "fe80::1"; false: not an address. */
bool address_parse(const char *text, struct address *ret);

/* "10.0.0.0/24"; false: not a network. */
bool address_parse_network(const char *text, struct address *ret, unsigned *ret_bits);

bool address_in_network(const struct address *address, const struct address *network, unsigned bits);

/* Does @host, an address or a name, refer to this host? */
bool address_is_local(const char *host);

/* Writes the network of the local @address. False: this host does not have that address. */
bool address_format_network(const char *address, char *buf, size_t size);
