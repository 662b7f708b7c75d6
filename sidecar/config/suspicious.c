/* Warns about valid values that probably do not mean what the user intended. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "config/reader.h"
#include "util/address.h"

/* The resolver reads 10.0.0.070 as 10.0.0.56, and 10.0.2 as 10.0.0.2. */
void config_warn_about_host(struct config_reader *r, const struct option_row *o, const char *text,
                            const config_setting_t *where)
{
    char host[CONFIG_TEXT_MAX], parsed[INET_ADDRSTRLEN];
    struct in_addr v4;
    struct address exact;

    snprintf(host, sizeof host, "%.*s", (int)strcspn(text, ":/?#"), text);
    if (!host[0] || host[strspn(host, "0123456789.")] || address_parse(host, &exact))
        return;
    if (inet_aton(host, &v4) && inet_ntop(AF_INET, &v4, parsed, sizeof parsed))
        config_warn(r, where, o->name, "%s is read as %s: write four numbers without leading zeros", host,
                    parsed);
    else
        config_error_nonfatal(r, where, o->name,
                              "%s is no IP address: write four numbers up to 255 without leading zeros",
                              host);
}

static void warn_about_address(struct config_reader *r, const struct option_row *o, const char *text,
                               const config_setting_t *where)
{
    struct address network;
    unsigned bits;
    bool v6 = strchr(text, ':') != strrchr(text, ':');

    if (strstr(text, "//") || address_parse_network(text, &network, &bits)) /* a URL has its own message */
        return;
    if (strpbrk(text, ",; /"))
        config_warn(r, where, o->name, "\"%s\" is neither one host nor one network", text);
    else if (!v6)
        config_warn_about_host(r, o, text, where);
}

void config_warn_about_text(struct config_reader *r, const struct option_row *o, const char *text,
                            const config_setting_t *where)
{
    const char *scheme_end = strstr(text, "://");
    bool free_text = strcmp(o->name, "health_text") == 0 || strstr(o->name, "_command");

    if (!text[0] || free_text)
        return;
    if (text[0] == ' ' || text[strlen(text) - 1] == ' ')
        config_warn(r, where, o->name,
                    "\"%s\" begins or ends with a blank: it is taken as a part of the value", text);
    else if (strcmp(o->name, "address") == 0)
        warn_about_address(r, o, text, where);
    else if (o->type == OPTION_URL && scheme_end)
        config_warn_about_host(r, o, scheme_end + strlen("://"), where);
}
