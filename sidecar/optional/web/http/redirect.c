#include "optional/web/http/redirect.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"

static const char address_placeholder[] = "{address}", port_placeholder[] = "{port}";

int redirect_check_template(const char *url)
{
    if (!starts_with(url, "http://") && !starts_with(url, "https://"))
        return -EINVAL;
    for (const char *at = url; *at; at++) {
        if (starts_with(at, address_placeholder))
            at += strlen(address_placeholder) - 1;
        else if (starts_with(at, port_placeholder))
            at += strlen(port_placeholder) - 1;
        else if (*at <= ' ' || *at > '~' || strchr("{}\"<>\\^`|", *at))
            return -EINVAL;
    }
    return 0;
}

/* Allows only host names and addresses: no character that could end the URL's host part or a header. */
static int is_safe_host(const char *address)
{
    return strspn(address, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.:-") ==
           strlen(address);
}

/* Also accepts "10.0.0.1:9501" and "[fd00::1]". @ret_port is unchanged if @text has no port. */
static void split_host_port(const char *text, char *ret_host, size_t size, uint16_t *ret_port)
{
    const char *colon = strchr(text, ':'), *end = text + strlen(text);
    uint64_t port;

    if (text[0] == '[' && strchr(text, ']')) {
        end = strchr(++text, ']');
        colon = end[1] == ':' ? end + 1 : NULL;
    } else if (colon && !strchr(colon + 1, ':')) {
        end = colon;
    } else {
        colon = NULL; /* an IPv6 address, or a host alone */
    }
    snprintf(ret_host, size, "%.*s", (int)(end - text), text);
    if (colon && *ret_port == 0 && parse_u64(colon + 1, &port) == 0 && port <= UINT16_MAX)
        *ret_port = (uint16_t)port;
}

int redirect_format_url(const char *url, const char *address, uint16_t port, char *buf, size_t size)
{
    char host[REDIRECT_URL_MAX];
    struct strbuf out;

    split_host_port(address, host, sizeof host, &port);
    if (host[0] == '\0' || (port == 0 && strstr(url, port_placeholder)))
        return -ENOENT;
    if (!is_safe_host(host))
        return -EINVAL;
    strbuf_init(&out, buf, size);
    while (*url) {
        if (starts_with(url, address_placeholder)) {
            strbuf_add(&out, strchr(host, ':') ? "[%s]" : "%s", host);
            url += strlen(address_placeholder);
        } else if (starts_with(url, port_placeholder)) {
            strbuf_add(&out, "%u", port);
            url += strlen(port_placeholder);
        } else {
            strbuf_add(&out, "%c", *url++);
        }
    }
    return out.overflow ? -EINVAL : 0;
}
