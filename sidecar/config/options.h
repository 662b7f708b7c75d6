#pragma once
/*
 * The table of options. A row drives the parser, the option's flag of `enable`, and the file that `enable`
 * writes. `tests/lint/run --rewrite` makes the sample and the manual's headings from it.
 */
#include <stddef.h>
#include <stdint.h>

enum option_type {
    OPTION_NAME,      /* lease or member name */
    OPTION_TEXT,      /* printable ASCII */
    OPTION_PATH,      /* absolute path */
    OPTION_DURATION,  /* "20s", "500ms": always with a unit */
    OPTION_BOOL,      /* true or false */
    OPTION_NUMBER,    /* whole number, min..max */
    OPTION_ENDPOINTS, /* list of "unix:/path" or "host:port" */
    OPTION_URL,       /* http or https */
    OPTION_EVENTS,    /* list of events to send: "role", "alarm", or a note's name */
    OPTION_PATHS,     /* list of at most max absolute paths */
    OPTION_PATTERNS,  /* list of at most max extended regular expressions */
    OPTION_MEMBERS,   /* a member's name, or a list of at most max */
    OPTION_ADDRESSES, /* a floating IP, or a list of at most max */
    OPTION_UNITS,     /* a unit's name, or a list of them; stored as a word list (util/wordlist.h) */
    OPTION_WEBHOOKS,  /* list of groups, with rows of their own */
};

enum {
    OPTION_REQUIRED = 1,      /* must be given, and not empty */
    OPTION_TIMING = 2,        /* part of struct lease_timing: checked as a whole by lease_timing_check() */
    OPTION_HOOK = 4,          /* verified as a hook before the sidecar runs */
    OPTION_PEM = 16,          /* a file that must be readable before the sidecar runs */
    OPTION_SECRET = 64,       /* a file with a secret: private, as the password file */
    OPTION_RELOADABLE = 32,   /* may change while the sidecar runs, also while it leads: SIGHUP */
    OPTION_LATE_FILE = 256,   /* an OPTION_PEM that may be missing until the controller starts */
    OPTION_SETUP = 1024,      /* a change needs the checks and steps of enable, also in a reload */
    OPTION_NEIGHBOURS = 2048, /* an OPTION_ADDRESSES of other machines, without a prefix */
    OPTION_SYNC = 512,        /* a list for file sync: plain paths, or shell patterns */
};

/* Where the help of a verb lists a flag. */
enum flag_group { GROUP_CONTROLLER, GROUP_FILES, GROUP_OTHER, GROUP_DATABASE, GROUP_RISK, GROUP_COMMON };

/* What `enable` does if the configuration exists, and lacks the flag's value. */
enum flag_rule {
    RULE_REFUSE,
    RULE_APPEND,  /* add the entries to the list, or add an option that the file lacks */
    RULE_REPLACE, /* for one value; the default removes the option, because older sidecars may refuse it */
};

struct option_flag {
    const char *name;     /* NULL: `enable` has no flag for the option */
    const char *argument; /* NULL for an OPTION_BOOL: the flag gives the opposite of the default */
    enum flag_group group;
    enum flag_rule rule;
    const char *help;
};

struct option_row {
    const char *name;
    enum option_type type;
    unsigned flags;
    size_t offset, size;      /* of the field in struct config */
    const char *default_text; /* as text; NULL: computed (timing from the ttl), or empty */
    /*
     * The range of an OPTION_NUMBER, or of an OPTION_DURATION in milliseconds. If both are 0, the duration is
     * checked together with the others (OPTION_TIMING).
     */
    unsigned min, max;
    const char *help;
    const char *derived_from; /* for the help: what a computed default derives from */
    struct option_flag flag;
};

extern const struct option_row option_rows[];
extern const size_t option_row_count;

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @o
#define OPTION_FOREACH(o)                                                                                    \
    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++)
// NOLINTEND(bugprone-macro-parentheses)

/* The field of @o in @base, which is a struct config or a struct config_webhook. */
static inline const void *option_value(const void *base, const struct option_row *o)
{
    return (const char *)base + o->offset;
}

/* Is its field one string? */
static inline bool option_is_text(const struct option_row *o)
{
    return o->type == OPTION_NAME || o->type == OPTION_TEXT || o->type == OPTION_PATH ||
           o->type == OPTION_URL;
}

/* Is its field a struct config_list? */
static inline bool option_is_text_list(const struct option_row *o)
{
    return o->type == OPTION_PATHS || o->type == OPTION_PATTERNS || o->type == OPTION_MEMBERS ||
           o->type == OPTION_ADDRESSES;
}

static inline bool option_is_list(const struct option_row *o)
{
    return option_is_text_list(o) || o->type == OPTION_UNITS || o->type == OPTION_ENDPOINTS;
}

const struct option_row *option_find(const char *name);

/* The field of an option with OPTION_TIMING. As with strchr(), write to it only if @timing is not const. */
struct lease_timing;
uint64_t *option_timing_field(const struct lease_timing *timing, const struct option_row *o);

/* One group of `webhooks`; offsets are those of struct config_webhook. */
extern const struct option_row option_webhook_rows[];
extern const size_t option_webhook_row_count;
