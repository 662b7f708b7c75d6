#pragma once
/* Internal: the state of one config_load(), and the parts that work on it. */
#include <libconfig.h>

#include "config/config.h"
#include "config/options.h"
#include "config/text.h"

struct config_reader {
    const char *path;
    struct config *config;
    void *base;                 /* where values are stored: config, or the group that is being read */
    const char *message_prefix; /* message prefix inside a group: "webhooks: "; NULL: none */
    struct config_errors *errors;
    config_verify_hook_fn verify_hook;
    bool may_lack_controller;
    bool is_for_command; /* `run --` loads the file */
    struct config_text text;
    config_t file; /* parsed from text */
};

static inline void *config_field(void *base, const struct option_row *o)
{
    return (char *)base + o->offset;
}

/* The setting of the option @name; NULL: the file does not have it. */
static inline const config_setting_t *config_find_setting(const struct config_reader *r, const char *name)
{
    return config_lookup(&r->file, name);
}

/* config.c: the first endpoint on another host; NULL: none. */
const char *config_first_remote_endpoint(const struct config *config);

/* reader.c */

/* @setting NULL: the file as a whole. */
struct config_line config_location(const struct config_reader *r, const config_setting_t *setting);
[[gnu::format(printf, 4, 5)]] void config_report(struct config_reader *r, enum config_severity severity,
                                                 struct config_line at, const char *format, ...);

/* These report on the option @name, at the line of the setting @where. */
#define config_report_option(r, severity, where, name, format, ...)                                          \
    config_report(r, severity, config_location(r, where), "%s: " format, name, ##__VA_ARGS__)
#define config_error(r, ...)          config_report_option(r, CONFIG_ERROR, __VA_ARGS__)
#define config_error_nonfatal(r, ...) config_report_option(r, CONFIG_NONFATAL, __VA_ARGS__)
#define config_warn(r, ...)           config_report_option(r, CONFIG_WARNING, __VA_ARGS__)

/* An error at the line of the option @name itself. */
#define config_reject_option(r, name, ...) config_error(r, config_find_setting(r, name), name, __VA_ARGS__)

/* One character that is not printable ASCII, escaped. No more is shown: it may be in a password or a key. */
const char *config_show_odd_bytes(const char *odd, char *buf, size_t size);
#define CONFIG_ODD_BYTES(odd) config_show_odd_bytes(odd, (char[20]){""}, 20)

/* The end of a message: ": ttl = 20s;". It has only the beginning of @line that cannot be a secret, if any.
 */
const char *config_show_line(struct config_line line, char *buf, size_t size);
#define CONFIG_SHOWN_LINE(line) config_show_line(line, (char[160]){""}, 160)

/* values.c: stores the value of a setting, or the default, in the field that @o names. */
void config_store_value(struct config_reader *r, const struct option_row *o, const config_setting_t *s);
void config_store_default(struct config_reader *r, const struct option_row *o);
bool config_is_printable(const char *text);

/* lists.c: the same for the lists of strings. */
void config_store_list(struct config_reader *r, const struct option_row *o, const config_setting_t *s);

/* values.c: warns if the host at the start of @text is probably not the address that was meant. */
void config_warn_about_host(struct config_reader *r, const struct option_row *o, const char *text,
                            const config_setting_t *where);

/* webhooks.c */
void config_store_webhooks(struct config_reader *r, const config_setting_t *s);

/* validate.c: checks the whole configuration for missing and conflicting options. */
void config_complete_and_check(struct config_reader *r);

/* timing.c */
void config_check_timing(struct config_reader *r);
/* The defaults for the ttl and the quick ttl of @given, which may be @ret. */
void config_get_default_timing(const struct config_reader *r, const struct lease_timing *given,
                               struct lease_timing *ret);

/* files.c: these check files on this host. Without r->verify_hook they only refuse what would hang. */
void config_check_option_file(struct config_reader *r, const struct option_row *o,
                              const config_setting_t *given);
void config_check_drift_paths(struct config_reader *r);
void config_check_sockets(struct config_reader *r);
void config_check_key_pair(struct config_reader *r, const char *name, const char *cert, const char *key);

/* local.c: adapts a configuration that all hosts share to this host. */
void config_adapt_to_host(struct config *config);
