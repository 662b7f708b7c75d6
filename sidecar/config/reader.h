#pragma once
/* Between the two halves of reading a configuration: config.c takes each setting, validate.c judges the
 * whole.
 */
#include <libconfig.h>
#include <stdbool.h>

#include "config/config.h"
#include "config/text.h"
#include "config/options.h"

struct config_reader {
    const char *path;
    struct config *config;
    void *base;         /* where values land: config, or the group that is being read */
    const char *within; /* of a group, before what is said of it: "webhooks: "; NULL: none */
    struct config_errors *errors;
    config_verify_fn verify;
    struct config_text text;
};

/* One mistake, with file and line; @where NULL: about the file as a whole. */
__attribute__((format(printf, 3, 4))) void
config_complain(struct config_reader *r, const config_setting_t *where, const char *format, ...);
__attribute__((format(printf, 4, 5))) void config_complain_at(struct config_reader *r, const char *file,
                                                              int line, const char *format, ...);

/* A mistake, but no reason to leave the lease without this member: --check-config refuses it, run goes on. */
__attribute__((format(printf, 3, 4))) void config_flaw(struct config_reader *r, const config_setting_t *where,
                                                       const char *format, ...);

/* What is taken as it is, and yet may not be meant so. */
__attribute__((format(printf, 3, 4))) void config_warn(struct config_reader *r, const config_setting_t *where,
                                                       const char *format, ...);
__attribute__((format(printf, 4, 5))) void config_warn_at(struct config_reader *r, const char *file, int line,
                                                          const char *format, ...);

/* syntax.c: says what is wrong with r->text, which libconfig refuses at @line. */
void config_explain(struct config_reader *r, int line);

static inline void *config_field(void *base, const struct option_row *o)
{
    return (char *)base + o->offset;
}

/* One setting's value to where its row says. */
void config_take_value(struct config_reader *r, const struct option_row *o, const config_setting_t *s);
void config_take_fallback(struct config_reader *r, const struct option_row *o);

/* What a row's flags ask of its file or hook on this host; @given NULL: about the file as a whole. */
void config_check_flags(struct config_reader *r, const struct option_row *o, const config_setting_t *given);

/*
 * lists.c: the text of entry @index of a list, in @buf; NULL when it has complained: it is no text.
 */
const char *config_entry(struct config_reader *r, const struct option_row *o, const config_setting_t *list,
                         int index, char *buf, size_t size);

/* OPTION_PATHS, OPTION_PATTERNS */
void config_take_list(struct config_reader *r, const struct option_row *o, const config_setting_t *s);

/* doubts.c: looks at a text that was taken, or at one that begins with a host. */
void config_doubt_text(struct config_reader *r, const struct option_row *o, const char *text,
                       const config_setting_t *where);
void config_doubt_host(struct config_reader *r, const struct option_row *o, const char *text,
                       const config_setting_t *where);

/* webhooks.c */
void config_take_webhooks(struct config_reader *r, const config_setting_t *s);
void config_take_events(struct config_reader *r, const struct option_row *o, const config_setting_t *s);

bool config_has_endpoint(const struct config *c, const char *text);

/* What no single setting shows: what is missing, contradicts, does not add up, or cannot be used on this
 * host. */
void config_check(struct config_reader *r, const config_t *file);

/* What follows from the ttl, where the file does not say otherwise. */
void config_default_times(const config_t *file, uint64_t ttl_ns, struct lease_timing *ret);

/* One file for all hosts: what it means on this one. */
void config_here(struct config *config);
