#pragma once
/* Numeric addresses, and which of them are this host's. Names are not resolved: that can take long. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct address {
    int family; /* AF_INET or AF_INET6 */
    uint8_t bytes[16];
};

/* "10.0.0.1" or "fe80::1"; false: not an address. */
bool address_parse(const char *text, struct address *ret);

/* "10.0.0.0/24"; false: not a network. */
bool address_parse_network(const char *text, struct address *ret, unsigned *ret_bits);

bool address_in_network(const struct address *address, const struct address *network, unsigned bits);

/* Writes the first address of this host whose first @bits are those of @network; false: it has none. */
bool address_find_local(const struct address *network, unsigned bits, char *buf, size_t size);

/* Does @host, an address or a name, refer to this host? */
bool address_is_local(const char *host);

/* Writes the network of the local @address. False: this host does not have that address. */
bool address_format_network(const char *address, char *buf, size_t size);
