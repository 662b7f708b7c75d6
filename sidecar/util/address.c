#include "util/address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "util/parse.h"

bool address_equal(const struct address *a, const struct address *b)
{
    return address_in_network(a, b, address_bits(a));
}

const char *address_format(const struct address *a, char ret[ADDRESS_TEXT_SIZE])
{
    inet_ntop(a->family, a->bytes, ret, ADDRESS_TEXT_SIZE);
    return ret;
}

unsigned address_mask_bits(const struct address *netmask)
{
    unsigned bits = 0;

    for (size_t i = 0; i < sizeof netmask->bytes; i++)
        bits += (unsigned)__builtin_popcount(netmask->bytes[i]);
    return bits;
}

bool address_parse(const char *text, struct address *ret)
{
    *ret = (struct address){.family = strchr(text, ':') ? AF_INET6 : AF_INET};
    return inet_pton(ret->family, text, ret->bytes) == 1;
}

bool address_parse_network(const char *text, struct address *ret, unsigned *ret_bits)
{
    char host[INET6_ADDRSTRLEN];
    const char *slash = strchr(text, '/');
    uint64_t bits;

    if (!slash || snprintf(host, sizeof host, "%.*s", (int)(slash - text), text) >= (int)sizeof host ||
        !address_parse(host, ret) || parse_u64(slash + 1, &bits) < 0 || bits > address_bits(ret))
        return false;
    *ret_bits = (unsigned)bits;
    return true;
}

bool address_from_sockaddr(const struct sockaddr *a, struct address *ret)
{
    *ret = (struct address){.family = a ? a->sa_family : AF_UNSPEC};
    if (ret->family == AF_INET)
        memcpy(ret->bytes, &((const struct sockaddr_in *)a)->sin_addr, 4);
    else if (ret->family == AF_INET6)
        memcpy(ret->bytes, &((const struct sockaddr_in6 *)a)->sin6_addr, 16);
    return ret->family == AF_INET || ret->family == AF_INET6;
}

bool address_in_network(const struct address *a, const struct address *b, unsigned bits)
{
    size_t whole_bytes = bits / 8;
    uint8_t mask = (uint8_t)(0xff00 >> bits % 8);

    return a->family == b->family && memcmp(a->bytes, b->bytes, whole_bytes) == 0 &&
           (mask == 0 || ((a->bytes[whole_bytes] ^ b->bytes[whole_bytes]) & mask) == 0);
}

static bool host_has(const struct address *wanted)
{
    struct ifaddrs *list = NULL;
    struct address own;
    bool found = false;

    if (getifaddrs(&list) < 0)
        return false;
    for (const struct ifaddrs *i = list; i && !found; i = i->ifa_next)
        found = address_from_sockaddr(i->ifa_addr, &own) && address_equal(&own, wanted);
    freeifaddrs(list);
    return found;
}

bool address_is_local(const char *host)
{
    char name[256] = "";
    struct address a;

    if (address_parse(host, &a))
        return host_has(&a);
    gethostname(name, sizeof name - 1);
    size_t first_part = strcspn(name, ".");

    return first_part > 0 && strncasecmp(host, name, first_part) == 0 &&
           (host[first_part] == '.' || host[first_part] == '\0');
}

bool address_format_network(const char *address, char *buf, size_t size)
{
    struct ifaddrs *list = NULL;
    struct address wanted, own, mask;
    bool found = false;

    if (!address_parse(address, &wanted) || getifaddrs(&list) < 0)
        return false;
    for (const struct ifaddrs *i = list; i && !found; i = i->ifa_next) {
        if (!address_from_sockaddr(i->ifa_addr, &own) || !address_equal(&own, &wanted) ||
            !address_from_sockaddr(i->ifa_netmask, &mask))
            continue;
        for (size_t b = 0; b < sizeof mask.bytes; b++)
            own.bytes[b] &= mask.bytes[b];
        found = true;
        snprintf(buf, size, "%s/%u", ADDRESS_TEXT(&own), address_mask_bits(&mask));
    }
    freeifaddrs(list);
    return found;
}
