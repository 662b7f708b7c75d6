#include "config/config.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "config/reader.h"
#include "util/format.h"
#include "util/parse.h"
#include "http/client.h"
#include "util/utf8.h"

#define MESSAGE_SIZE sizeof((struct config_errors *)0)->list[0]

/* @line 0: about the file as a whole. */
static void put(const struct config_reader *r, char *buf, struct config_line at, const char *kind,
                const char *format, va_list args)
{
    char text[400], number[16] = "";
    int begin = snprintf(text, sizeof text, "%s%s", kind, r->within ? r->within : "");

    vsnprintf(text + begin, sizeof text - (size_t)begin, format, args);
    utf8_sanitise(text);
    if (at.line > 0)
        snprintf(number, sizeof number, ":%d", at.line);
    snprintf(buf, MESSAGE_SIZE, "%.255s%s: %s", at.file ? at.file : r->path, number, text);
}

static void complain(struct config_reader *r, struct config_line at, const char *format, va_list args)
{
    struct config_errors *e = r->errors;

    if (e->count < CONFIG_ERRORS_MAX - 1)
        put(r, e->list[e->count++], at, "", format, args);
    else if (e->count == CONFIG_ERRORS_MAX - 1)
        snprintf(e->list[e->count++], sizeof e->list[0], "%.255s: and more", r->path);
}

static void warn(struct config_reader *r, struct config_line at, const char *format, va_list args)
{
    if (r->errors->warning_count < CONFIG_WARNINGS_MAX)
        put(r, r->errors->warnings[r->errors->warning_count++], at, "warning: ", format, args);
}

static struct config_line location_of(const struct config_reader *r, const config_setting_t *where)
{
    return config_text_line(&r->text, where ? (int)config_setting_source_line(where) : 0);
}

void config_error(struct config_reader *r, const config_setting_t *where, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    complain(r, location_of(r, where), format, args);
    va_end(args);
}

void config_error_at(struct config_reader *r, const char *file, int line, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    complain(r, (struct config_line){file, line}, format, args);
    va_end(args);
}

void config_error_nonfatal(struct config_reader *r, const config_setting_t *where, const char *format, ...)
{
    struct config_errors *e = r->errors;
    va_list args;

    va_start(args, format);
    if (e->nonfatal_count < CONFIG_WARNINGS_MAX)
        put(r, e->nonfatal[e->nonfatal_count++], location_of(r, where), "", format, args);
    va_end(args);
}

void config_warn(struct config_reader *r, const config_setting_t *where, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    warn(r, location_of(r, where), format, args);
    va_end(args);
}

void config_warn_at(struct config_reader *r, const char *file, int line, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    warn(r, (struct config_line){file, line}, format, args);
    va_end(args);
}

static bool printable(const char *text)
{
    for (; *text; text++)
        if (*text < ' ' || *text > '~')
            return false;
    return true;
}

static void store_line(struct config_reader *r, const struct option_row *o, const char *text,
                       const config_setting_t *where)
{
    if (text[0] == '\0' && (o->flags & OPTION_REQUIRED))
        config_error(r, where, "%s: must not be empty (%s)", o->name, o->help);
    else if (!printable(text))
        config_error(r, where, "%s: \"%s\" contains characters that are not printable ASCII", o->name, text);
    else if (strlen(text) >= o->size)
        config_error(r, where, "%s: longer than %zu characters", o->name, o->size - 1);
    else if (o->type == OPTION_PATH && text[0] != '\0' && text[0] != '/')
        config_error(r, where, "%s: \"%s\" must be an absolute path", o->name, text);
    else {
        strcpy(config_field(r->base, o), text);
        config_warn_about_text(r, o, text, where);
    }
}

static void store_url(struct config_reader *r, const struct option_row *o, const char *text,
                      const config_setting_t *where)
{
    char reason[128];

    if (printable(text) && text[0] != '\0' && http_client_url_check(text, reason, sizeof reason) != 0)
        config_error(r, where, "%s: \"%.200s\" %s", o->name, text, reason);
    else
        store_line(r, o, text, where);
}

static void store_name(struct config_reader *r, const struct option_row *o, const char *text,
                       const config_setting_t *where)
{
    if (parse_name_valid(text))
        strcpy(config_field(r->base, o), text);
    else
        config_error(r, where,
                     "%s: \"%s\" is not a valid name: 1 to 63 letters, digits, '.', '_' or '-', not "
                     "beginning with '.' or '-'",
                     o->name, text);
}

/* Where 0 turns something off, it needs neither a unit nor quotes. */
static bool may_be_zero(const struct option_row *o)
{
    return o->type == OPTION_DURATION && o->min == 0 && o->max != 0;
}

static void store_duration(struct config_reader *r, const struct option_row *o, const char *text,
                           const config_setting_t *where)
{
    char min[64], max[32];
    uint64_t ns;

    if (may_be_zero(o) && strcmp(text, "0") == 0)
        text = "0s";
    if (parse_duration_ns(text, &ns) < 0) {
        const char *advice = parse_duration_advice(text, min, sizeof min);

        config_error(r, where, "%s: \"%s\" is not a duration: write %s", o->name, text,
                     advice ? advice : "whole numbers with ms, s, m, h or d, like \"20s\" or \"1m30s\"");
        r->errors->timing_invalid = r->errors->timing_invalid || (o->flags & OPTION_TIMING);
    } else if (o->max != 0 && (ns < o->min * LEASE_NS_PER_MS || ns > o->max * LEASE_NS_PER_MS)) {
        format_duration(o->min * LEASE_NS_PER_MS, min, sizeof min);
        format_duration(o->max * LEASE_NS_PER_MS, max, sizeof max);
        config_error(r, where, "%s: %s is not between %s and %s", o->name, text, min, max);
    } else {
        memcpy(config_field(r->base, o), &ns, sizeof ns);
    }
}

static void store_count(struct config_reader *r, const struct option_row *o, const char *text,
                        const config_setting_t *where)
{
    uint64_t value;

    if (parse_u64(text, &value) < 0 || value < o->min || value > o->max)
        config_error(r, where, "%s: %s is not between %u and %u", o->name, text, o->min, o->max);
    else
        memcpy(config_field(r->base, o), &value, sizeof value);
}

static void store_switch(struct config_reader *r, const struct option_row *o, const char *text)
{
    bool value = strcmp(text, "true") == 0;

    memcpy(config_field(r->base, o), &value, sizeof value);
}

/* The text of any option but a list, from the file or (@where NULL) from the table. */
static void store_text(struct config_reader *r, const struct option_row *o, const char *text,
                       const config_setting_t *where)
{
    switch (o->type) {
    case OPTION_NAME: store_name(r, o, text, where); break;
    case OPTION_PATH:
    case OPTION_UNITS:
    case OPTION_TEXT: store_line(r, o, text, where); break;
    case OPTION_DURATION: store_duration(r, o, text, where); break;
    case OPTION_COUNT: store_count(r, o, text, where); break;
    case OPTION_SWITCH: store_switch(r, o, text); break;
    case OPTION_URL: store_url(r, o, text, where); break;
    case OPTION_ENDPOINTS:
    case OPTION_EVENTS:
    case OPTION_PATHS:
    case OPTION_PATTERNS:
    case OPTION_WEBHOOKS: break;
    }
}

bool config_has_endpoint(const struct config *c, const char *text)
{
    for (size_t i = 0; i < c->endpoint_count; i++)
        if (strcmp(c->endpoints[i], text) == 0)
            return true;
    return false;
}

static void store_endpoints(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    struct config *c = r->config;
    int count = config_setting_is_aggregate(s) ? config_setting_length(s) : 0;

    if (count < 1 || count > CONFIG_ENDPOINTS_MAX) {
        config_error(r, s,
                     "%s: must be a list of 1 to %d endpoints, like (\"unix:/run/mysqld/mysqld.sock\", "
                     "\"10.0.0.2:3306\")",
                     o->name, CONFIG_ENDPOINTS_MAX);
        return;
    }
    for (int i = 0; i < count; i++) {
        const config_setting_t *entry = config_setting_get_elem(s, (unsigned)i);
        char buf[CONFIG_TEXT_MAX + 1];
        const char *text = config_list_entry(r, o, s, i, buf, sizeof buf);
        struct access_endpoint parsed;

        if (!text)
            continue;
        if (access_endpoint_parse(text, &parsed) != ACCESS_OK)
            config_error(r, entry, "%s: \"%s\" %s", o->name, text, access_result_text(ACCESS_MALFORMED));
        else if (config_has_endpoint(c, text))
            config_error(r, entry, "%s: \"%s\" is given twice", o->name, text);
        else {
            strcpy(c->endpoints[c->endpoint_count++], text);
            config_warn_about_host(r, o, text, entry);
        }
    }
}

void config_store_value(struct config_reader *r, const struct option_row *o, const config_setting_t *s)
{
    const char *name = o->name;
    int type = config_setting_type(s);
    char number[24];

    if (o->type == OPTION_ENDPOINTS) {
        store_endpoints(r, o, s);
    } else if (o->type == OPTION_PATHS || o->type == OPTION_PATTERNS) {
        config_store_list(r, o, s);
    } else if (o->type == OPTION_UNITS && type != CONFIG_TYPE_STRING) {
        config_store_units(r, o, s);
    } else if (o->type == OPTION_EVENTS) {
        config_store_events(r, o, s);
    } else if (o->type == OPTION_COUNT || (may_be_zero(o) && type == CONFIG_TYPE_INT)) {
        if (type != CONFIG_TYPE_INT && type != CONFIG_TYPE_INT64) {
            config_error(r, s, "%s: must be a whole number without quotes", name);
            return;
        }
        snprintf(number, sizeof number, "%lld", config_setting_get_int64(s));
        store_text(r, o, number, s);
    } else if (o->type == OPTION_SWITCH) {
        if (type != CONFIG_TYPE_BOOL)
            config_error(r, s, "%s: must be true or false, without quotes", name);
        else
            store_text(r, o, config_setting_get_bool(s) ? "true" : "false", s);
    } else if (type != CONFIG_TYPE_STRING) {
        config_error(r, s, "%s: must be a string in quotes%s", name,
                     o->type == OPTION_DURATION ? " with its unit, like \"20s\"" : "");
        r->errors->timing_invalid = r->errors->timing_invalid || (o->flags & OPTION_TIMING);
    } else {
        store_text(r, o, config_setting_get_string(s), s);
    }
}

void config_store_default(struct config_reader *r, const struct option_row *o)
{
    if (o->default_text)
        store_text(r, o, o->default_text, NULL);
}

static void store_setting(struct config_reader *r, const config_setting_t *s)
{
    const struct option_row *o = option_find(config_setting_name(s));
    struct config_line at = location_of(r, s);
    size_t errors_before = r->errors->count;

    if (!o) {
        config_error(r, s, "%s: there is no such option", config_setting_name(s));
        return;
    }
    if (o->type == OPTION_WEBHOOKS)
        config_store_webhooks(r, s);
    else
        config_store_value(r, o, s);
    if (r->errors->count == errors_before) {
        struct config_origin *origin = &r->config->origins[o - option_rows];

        snprintf(origin->file, sizeof origin->file, "%s", at.file ? at.file : r->path);
        origin->line = (unsigned)at.line;
    }
}

static void set_defaults(struct config_reader *r, const config_t *file)
{
    const config_setting_t *ttl = config_lookup(file, "ttl");
    struct lease_timing *t = &r->config->timing;

    for (size_t i = 0; i < option_row_count; i++)
        config_store_default(r, &option_rows[i]);
    /* Set the defaults for the ttl first. The times in the file then override them. */
    if (ttl && config_setting_type(ttl) == CONFIG_TYPE_STRING)
        parse_duration_ns(config_setting_get_string(ttl), &t->ttl_ns);
    config_default_times(file, t->ttl_ns, t);
}

/* Parses the text with libconfig; false on error. */
static bool parse(struct config_reader *r, config_t *file)
{
    if (config_text_read(r, r->path, &r->text) != 0)
        return false;
    if (config_read_string(file, r->text.text) == CONFIG_TRUE)
        return true;
    int line = config_error_line(file);
    struct config_line at = config_text_line(&r->text, line);

    if (strncmp(config_error_text(file), "syntax error", strlen("syntax error")) == 0)
        config_explain_syntax_error(r, line);
    else if (strcmp(config_error_text(file), "memory exhausted") == 0) /* the parser's stack is full */
        config_error_at(r, at.file, at.line, "the brackets are nested too deeply: remove the extra ones");
    else
        config_error_at(r, at.file, at.line, "%s", config_error_text(file));
    return false;
}

int config_load(const char *path, config_verify_fn verify, struct config *ret, struct config_errors *errors)
{
    struct config_reader r = {.path = path, .config = ret, .base = ret, .errors = errors, .verify = verify};
    config_t file;

    memset(ret, 0, sizeof *ret);
    snprintf(ret->file, sizeof ret->file, "%s", path);
    errors->count = errors->nonfatal_count = errors->warning_count = 0;
    errors->timing_invalid = false;
    config_init(&file);
    if (parse(&r, &file)) {
        const config_setting_t *root = config_root_setting(&file);

        set_defaults(&r, &file);
        for (int i = 0; i < config_setting_length(root); i++)
            store_setting(&r, config_setting_get_elem(root, (unsigned)i));
        config_check(&r, &file);
    } else {
        errors->timing_invalid = true;
    }
    config_destroy(&file);
    config_text_free(&r.text);
    return errors->count > 0;
}

const char *config_libexec_dir(const struct config *c)
{
    return c->libexec_dir[0] ? c->libexec_dir : GALERA_LEASE_LIBEXECDIR;
}
