/* Checks and stores the value of one option. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "config/reader.h"
#include "optional/web/http/client.h"
#include "util/address.h"
#include "util/format.h"
#include "util/parse.h"

/* ------------------------------------------------------------------ suspicious values */

/* Warns about valid values that probably do not mean what the user intended. */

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

    /* A network is fine, and validate.c reports a URL. */
    if (strstr(text, "//") || address_parse_network(text, &network, &bits))
        return;
    if (strpbrk(text, ",; /"))
        config_warn(r, where, o->name, "\"%s\" is neither one host nor one network", text);
    else if (!v6)
        config_warn_about_host(r, o, text, where);
}

static void config_warn_about_text(struct config_reader *r, const struct option_row *o, const char *text,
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

/* ------------------------------------------------------------------ storing */

static const char *skip_printable(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return text;
}

bool config_is_printable(const char *text)
{
    return *skip_printable(text) == '\0';
}

static void store_string(struct config_reader *r, const struct option_row *o, const char *text,
                         const config_setting_t *where)
{
    const char *odd = skip_printable(text);

    if (text[0] == '\0' && (o->flags & OPTION_REQUIRED))
        config_error(r, where, o->name, "must not be empty (%s)", o->help);
    else if (*odd)
        config_error(r, where, o->name, "\"%s\" at position %td of its value is not printable ASCII",
                     CONFIG_ODD_BYTES(odd), odd - text + 1);
    else if (strlen(text) >= o->size)
        config_error(r, where, o->name, "longer than %zu characters", o->size - 1);
    else if (o->type == OPTION_PATH && text[0] != '\0' && text[0] != '/')
        config_error(r, where, o->name, "\"%s\" must be an absolute path", text);
    else {
        strcpy(config_field(r->base, o), text);
        config_warn_about_text(r, o, text, where);
    }
}

static void store_url(struct config_reader *r, const struct option_row *o, const char *text,
                      const config_setting_t *where)
{
    char reason[128];

    if (config_is_printable(text) && text[0] != '\0' &&
        http_client_url_check(text, reason, sizeof reason) != 0)
        config_error(r, where, o->name, "\"%.200s\" %s", text, reason);
    else
        store_string(r, o, text, where);
}

static void store_name(struct config_reader *r, const struct option_row *o, const char *text,
                       const config_setting_t *where)
{
    if (parse_name_valid(text))
        strcpy(config_field(r->base, o), text);
    else
        config_error(r, where, o->name,
                     "\"%s\" is not a valid name: 1 to 63 letters, digits, '.', '_' or '-', not beginning "
                     "with '.' or '-'",
                     text);
}

/* True if 0 turns the option off. That 0 needs neither a unit nor quotes. */
static bool zero_turns_off(const struct option_row *o)
{
    return o->type == OPTION_DURATION && o->min == 0 && o->max != 0;
}

static void store_duration(struct config_reader *r, const struct option_row *o, const char *text,
                           const config_setting_t *where)
{
    char min[64], max[32];
    uint64_t ns;

    if (zero_turns_off(o) && strcmp(text, "0") == 0)
        text = "0s";
    int result = parse_duration_ns(text, &ns);

    if (result < 0) {
        const char *suggestion =
            result == -ERANGE ? "a shorter time" : parse_suggest_duration(text, min, sizeof min);

        config_error(r, where, o->name, "\"%s\" is %s: write %s", text,
                     result == -ERANGE ? "too long" : "not a duration",
                     suggestion ?: "whole numbers with ms, s, m, h or d, like \"20s\" or \"1m30s\"");
        r->errors->timing_invalid = r->errors->timing_invalid || (o->flags & OPTION_TIMING);
    } else if (o->max != 0 && (ns < o->min * LEASE_NS_PER_MS || ns > o->max * LEASE_NS_PER_MS)) {
        format_duration(o->min * LEASE_NS_PER_MS, min, sizeof min);
        format_duration(o->max * LEASE_NS_PER_MS, max, sizeof max);
        config_error(r, where, o->name, "%s is not between %s and %s", text, min, max);
    } else {
        memcpy(config_field(r->base, o), &ns, sizeof ns);
    }
}

static void store_count(struct config_reader *r, const struct option_row *o, const char *text,
                        const config_setting_t *where)
{
    uint64_t value;

    if (parse_u64(text, &value) < 0 || value < o->min || value > o->max)
        config_error(r, where, o->name, "%s is not between %u and %u", text, o->min, o->max);
    else
        memcpy(config_field(r->base, o), &value, sizeof value);
}

/* The text of any option but a list, from the file or (@where NULL) from the table. */
static void store_by_type(struct config_reader *r, const struct option_row *o, const char *text,
                          const config_setting_t *where)
{
    switch (o->type) {
    case OPTION_NAME: store_name(r, o, text, where); break;
    case OPTION_PATH:
    case OPTION_UNITS:
    case OPTION_TEXT: store_string(r, o, text, where); break;
    case OPTION_DURATION: store_duration(r, o, text, where); break;
    case OPTION_NUMBER: store_count(r, o, text, where); break;
    case OPTION_BOOL: *(bool *)config_field(r->base, o) = strcmp(text, "true") == 0; break;
    case OPTION_URL: store_url(r, o, text, where); break;
    case OPTION_ENDPOINTS:
    case OPTION_EVENTS:
    case OPTION_MEMBERS:
    case OPTION_ADDRESSES:
    case OPTION_PATHS:
    case OPTION_PATTERNS:
    case OPTION_WEBHOOKS: break;
    }
}

void config_store_value(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    int type = config_setting_type(s);
    char number[24];

    if (o->type == OPTION_ENDPOINTS || option_is_text_list(o) || o->type == OPTION_EVENTS ||
        (o->type == OPTION_UNITS && type != CONFIG_TYPE_STRING)) {
        config_store_list(r, o, s);
    } else if (o->type == OPTION_NUMBER && type != CONFIG_TYPE_INT && type != CONFIG_TYPE_INT64) {
        config_error(r, s, o->name, "must be a whole number without quotes");
    } else if (o->type == OPTION_NUMBER || (zero_turns_off(o) && type == CONFIG_TYPE_INT)) {
        snprintf(number, sizeof number, "%lld", config_setting_get_int64(s));
        store_by_type(r, o, number, s);
    } else if (o->type == OPTION_BOOL && type != CONFIG_TYPE_BOOL) {
        config_error(r, s, o->name, "must be true or false, without quotes");
    } else if (o->type == OPTION_BOOL) {
        store_by_type(r, o, config_setting_get_bool(s) ? "true" : "false", s);
    } else if (type != CONFIG_TYPE_STRING) {
        config_error(r, s, o->name, "must be a string in quotes%s",
                     o->type == OPTION_DURATION ? " with its unit, like \"20s\"" : "");
        r->errors->timing_invalid = r->errors->timing_invalid || (o->flags & OPTION_TIMING);
    } else {
        store_by_type(r, o, config_setting_get_string(s), s);
    }
}

void config_store_default(struct config_reader *r, const struct option_row *o)
{
    if (o->default_text)
        store_by_type(r, o, o->default_text, NULL);
}
