#include "util/parse.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "util/macro.h"

#define ASCII_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

static const struct {
    const char *unit;
    uint64_t ns;
} units[] = {
    {"d", UINT64_C(86400000000000)}, {"h", UINT64_C(3600000000000)}, {"m", UINT64_C(60000000000)},
    {"s", UINT64_C(1000000000)},     {"ms", UINT64_C(1000000)},
};

static int parse_digits(const char *text, size_t length, uint64_t *ret)
{
    uint64_t value = 0;

    if (length == 0)
        return -EINVAL;
    for (size_t i = 0; i < length; i++) {
        if (text[i] < '0' || text[i] > '9')
            return -EINVAL;
        if (ckd_mul(&value, value, (uint64_t)10) || ckd_add(&value, value, (uint64_t)(text[i] - '0')))
            return -ERANGE;
    }
    *ret = value;
    return 0;
}

int parse_u64(const char *text, uint64_t *ret)
{
    return parse_digits(text, strlen(text), ret);
}

#define UNITS (ARRAY_SIZE(units))

int parse_duration_ns(const char *text, uint64_t *ret_ns)
{
    uint64_t total = 0, value;
    size_t next = 0; /* from the largest unit to the smallest, each once */

    do {
        size_t length = strspn(text, "0123456789"), word = strspn(text + length, "dhms");
        int r = parse_digits(text, length, &value);

        if (r < 0)
            return r;
        text += length;
        while (next < UNITS &&
               (strlen(units[next].unit) != word || strncmp(text, units[next].unit, word) != 0))
            next++;
        if (next == UNITS)
            return -EINVAL;
        if (ckd_mul(&value, value, units[next++].ns) || ckd_add(&total, total, value))
            return -ERANGE;
        text += word;
    } while (*text);
    *ret_ns = total;
    return 0;
}

const char *parse_suggest_duration(const char *text, char *buf, size_t size)
{
    size_t length = strspn(text, "0123456789");
    const char *word = text + length + strspn(text + length, " ");
    bool millis = strncasecmp(word, "ms", 2) == 0 || strncasecmp(word, "mil", 3) == 0;

    if (length == 0 || length > 18 || strncasecmp(word, "mo", 2) == 0) /* do not read months as minutes */
        return NULL;
    if (*word == '\0')
        snprintf(buf, size, "\"%.*ss\" or \"%.*sm\"", (int)length, text, (int)length, text);
    else if (strchr("dhmsDHMS", *word) && strspn(word, ASCII_LETTERS) == strlen(word))
        snprintf(buf, size, "\"%.*s%s\"", (int)length, text,
                 millis ? "ms" : (char[]){(char)tolower(*word), '\0'});
    else
        return NULL;
    /* No advice if the spelling is already right: the value is just too large. */
    return strlen(buf) == strlen(text) + 2 && starts_with(buf + 1, text) ? NULL : buf;
}

bool parse_name_valid(const char *text)
{
    static const char allowed[] = ASCII_LETTERS "0123456789._-";
    size_t length = strlen(text);

    return length >= 1 && length <= 63 && text[0] != '-' && text[0] != '.' && strspn(text, allowed) == length;
}

static int hex_digit_value(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return -1;
}

int parse_hex(const char *text, uint8_t *ret, size_t size)
{
    if (strlen(text) != 2 * size)
        return -EINVAL;
    for (size_t i = 0; i < 2 * size; i++)
        if (hex_digit_value(text[i]) < 0)
            return -EINVAL;
    for (size_t i = 0; i < size; i++)
        ret[i] = (uint8_t)(hex_digit_value(text[2 * i]) * 16 + hex_digit_value(text[2 * i + 1]));
    return 0;
}

int parse_socket_address(const char *text, struct sockaddr_storage *ret, socklen_t *ret_size)
{
    const char *colon = strrchr(text, ':');
    bool brackets = text[0] == '[' && colon && colon > text && colon[-1] == ']';
    struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6};
    struct sockaddr_in ipv4 = {.sin_family = AF_INET};
    char host[INET6_ADDRSTRLEN] = "";
    uint64_t port;

    if (!colon || parse_u64(colon + 1, &port) < 0 || port == 0 || port > UINT16_MAX)
        return -EINVAL;
    size_t length = (size_t)(colon - text) - (brackets ? 2 : 0);

    if (length >= sizeof host)
        return -EINVAL;
    memcpy(host, text + brackets, length);
    ipv4.sin_port = ipv6.sin6_port = htons((uint16_t)port);
    if (inet_pton(brackets ? AF_INET6 : AF_INET, host,
                  brackets ? (void *)&ipv6.sin6_addr : (void *)&ipv4.sin_addr) != 1)
        return -EINVAL;
    *ret_size = brackets ? sizeof ipv6 : sizeof ipv4;
    memcpy(ret, brackets ? (void *)&ipv6 : (void *)&ipv4, *ret_size);
    return 0;
}
