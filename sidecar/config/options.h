#pragma once
/* The one table of options: the single source for the parser, the sample configuration and the manual. */
#include <stdbool.h>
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
    OPTION_SET_IN_SAMPLE = 8, /* optional, but not commented out in the sample */
    OPTION_PEM = 16,          /* a file that must be readable before the sidecar runs */
    OPTION_SECRET = 64,       /* a file with a secret: private, as the password file */
    OPTION_RELOADABLE = 32,   /* may change while the sidecar runs, also while it leads: SIGHUP */
    OPTION_LATE_FILE = 256,   /* an OPTION_PEM that may be missing until the controller starts */
    OPTION_SETUP = 1024,      /* a change needs the checks and steps of enable, also in a reload */
    OPTION_NEIGHBOURS = 2048, /* an OPTION_ADDRESSES of other machines, without a prefix */
    OPTION_SYNC = 512,        /* a list for file sync: plain paths, or shell patterns */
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
};

extern const struct option_row option_rows[];
extern const size_t option_row_count;

/* Is its field a struct config_list? */
static inline bool option_is_text_list(const struct option_row *o)
{
    return o->type == OPTION_PATHS || o->type == OPTION_PATTERNS || o->type == OPTION_MEMBERS ||
           o->type == OPTION_ADDRESSES;
}

const struct option_row *option_find(const char *name);

/* The field of an option with OPTION_TIMING. As with strchr(), write to it only if @timing is not const. */
struct lease_timing;
uint64_t *option_timing_field(const struct lease_timing *timing, const struct option_row *o);

/* One group of `webhooks`; offsets are those of struct config_webhook. */
extern const struct option_row option_webhook_rows[];
extern const size_t option_webhook_row_count;
