#pragma once
/* Internal to the reader: config.c reads each setting, validate.c checks the whole configuration. */
#include <libconfig.h>
#include <stdbool.h>

#include "config/config.h"
#include "config/text.h"
#include "config/options.h"

struct config_reader {
    const char *path;
    struct config *config;
    void *base;         /* where values land: config, or the group that is being read */
    const char *within; /* message prefix inside a group: "webhooks: "; NULL: none */
    struct config_errors *errors;
    config_verify_fn verify;
    struct config_text text;
};

/* One mistake, with file and line; @where NULL: about the file as a whole. */
__attribute__((format(printf, 3, 4))) void
config_error(struct config_reader *r, const config_setting_t *where, const char *format, ...);
__attribute__((format(printf, 4, 5))) void config_error_at(struct config_reader *r, const char *file,
                                                           int line, const char *format, ...);

/* Reports a mistake that does not keep this member from leading: --check-config fails, `run` continues. */
__attribute__((format(printf, 3, 4))) void
config_error_nonfatal(struct config_reader *r, const config_setting_t *where, const char *format, ...);

/* Reports a value that is accepted but may be unintended. */
__attribute__((format(printf, 3, 4))) void config_warn(struct config_reader *r, const config_setting_t *where,
                                                       const char *format, ...);
__attribute__((format(printf, 4, 5))) void config_warn_at(struct config_reader *r, const char *file, int line,
                                                          const char *format, ...);

/* syntax.c: says what is wrong with r->text, which libconfig refuses at @line. */
void config_explain_syntax_error(struct config_reader *r, int line);

static inline void *config_field(void *base, const struct option_row *o)
{
    return (char *)base + o->offset;
}

/* Stores the value of a setting in the field that @o names. */
void config_store_value(struct config_reader *r, const struct option_row *o, const config_setting_t *s);
void config_store_default(struct config_reader *r, const struct option_row *o);

/* Checks the option's file or hook on this host, as its flags require. @given NULL: report without a line. */
void config_check_flags(struct config_reader *r, const struct option_row *o, const config_setting_t *given);

/* lists.c: copies list entry @index to @buf. If it is not a string, reports that and returns NULL. */
const char *config_list_entry(struct config_reader *r, const struct option_row *o,
                              const config_setting_t *list, int index, char *buf, size_t size);

/* OPTION_PATHS, OPTION_PATTERNS */
void config_store_list(struct config_reader *r, const struct option_row *o, const config_setting_t *s);

/* OPTION_UNITS, as a list */
void config_store_units(struct config_reader *r, const struct option_row *o, const config_setting_t *s);

/* suspicious.c: warns about a suspicious accepted value, or about the host at the start of @text. */
void config_warn_about_text(struct config_reader *r, const struct option_row *o, const char *text,
                            const config_setting_t *where);
void config_warn_about_host(struct config_reader *r, const struct option_row *o, const char *text,
                            const config_setting_t *where);

/* webhooks.c */
void config_store_webhooks(struct config_reader *r, const config_setting_t *s);
void config_store_events(struct config_reader *r, const struct option_row *o, const config_setting_t *s);

bool config_has_endpoint(const struct config *c, const char *text);

/*
 * Checks the whole configuration: missing or conflicting options, times that do not fit together, and
 * settings that cannot be used on this host.
 */
void config_check(struct config_reader *r, const config_t *file);

/* The default times for this ttl. The file may override them. */
void config_default_times(const config_t *file, uint64_t ttl_ns, struct lease_timing *ret);

/* Adapts a configuration that all hosts share to this host. */
void config_adapt_to_host(struct config *config);
