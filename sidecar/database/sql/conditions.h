#pragma once
/*
 * The *conditions* of a member: all that is wrong with it, in one list (R35). That list decides whether the
 * member may be elected. It also feeds the member's log and status, and the findings that reports show on
 * every host.
 *
 * To add a condition, give it a name here and a row in conditions.c, and call condition_set()
 * (daemon/status/condition.h). Pure. Thread: any.
 */
#include <stddef.h>

#include "util/problem.h"

#define CONDITIONS_MAX       64   /* each code once, plus a failed rehearsal for each database node */
#define CONDITIONS_JSON_SIZE 3072 /* the column member_detail.conditions, with the NUL */

/* Ordered by importance. Where only one condition can be shown, the first one is. */
enum condition_code {
    CONDITION_NONE,

    CONDITION_DRAINED, /* R41 */
    CONDITION_NODE_UNCHECKED,
    CONDITION_NODE_SILENT,
    CONDITION_SELFTEST,
    CONDITION_WATCHDOG,
    CONDITION_PACKAGE,
    CONDITION_START_CHECK,
    CONDITION_READ_ONLY,
    CONDITION_ADDRESS,
    CONDITION_TRACKED_UNIT,
    CONDITION_FILES,
    CONDITION_FILES_UNCHECKED,
    CONDITION_START_UNCHECKED,
    CONDITION_PRECHECK_UNCHECKED,
    CONDITION_PRECHECK,
    /*
     * The member needs a systemd unit that runs only on the leader of another lease (R26.7). That is no
     * fault, so it comes last in this group.
     */
    CONDITION_OTHER_LEASE,

    CONDITION_ROGUE,         /* a copy of the controller runs outside the lease (R13.5) */
    CONDITION_COPY_SEARCH,   /* ... or the search for one has failed */
    CONDITION_PID_DIRECTORY, /* the pid file's directory is missing, and its owner is not known (R32.12) */

    CONDITION_CANNOT_CLAIM, /* the rehearsal has failed on all database nodes (R36) */
    CONDITION_REHEARSAL,    /* ... on some */
    CONDITION_LOOKUP,
    CONDITION_ADDRESS_GONE, /* the host has no address in the configured network any more (R10.3) */
    CONDITION_ADDRESS_STALE,
    CONDITION_UNLISTED_NODE, /* a new database node has ended the holder's pulses (R15.16) */
    CONDITION_QUICK_UNUSED,  /* a failover takes the ttl, in spite of quick_ttl (R15.23) */
    CONDITION_TIMER_IDLE,    /* a timer that should repeat has no next run (R37.9) */
    CONDITION_HTTP,          /* it cannot listen at http_listen */

    /* The member does not add a new floating IP, which may be in use elsewhere (R19). */
    CONDITION_WITHHELD,
    CONDITION_CORRECTION, /* the configuration has an error */
    CONDITION_ENABLE,     /* a reload has not applied changed options: run `galera-lease enable` */
    CONDITION_REFUSED,    /* a restarted sidecar uses options that a reload had refused */
    CONDITION_FILES_OFF,  /* the option sync was removed, but the lease still syncs files */
    CONDITION_SEED,       /* no host has stored a first copy of a synced path yet */
    /* The promote hook has left no process to track, and the option controller_untracked is not set (R32). */
    CONDITION_DECLARATION,
    CONDITION_PID_FILE, /* the pid file does not name the daemon that runs */
    CONDITION_DATABASE, /* file sync would lose or damage data (R18.28); so do EXCLUDE and LINK */
    CONDITION_EXCLUDE,
    CONDITION_SIDECAR_RESTART,
    CONDITION_CONTROLLER_RESTART, /* new extra hooks have not run yet */
    CONDITION_LINK,
    CONDITION_HANDOVER, /* the sidecar restarts by itself once it no longer leads */

    CONDITION_OTHER, /* an unknown code, published by a later version */
    CONDITION_CODES
};

enum condition_effect {
    EFFECT_WARNS = 1 << 0, /* reports show it as a warning, with its text and remedy unchanged */
    EFFECT_STEP = 1 << 1,  /* an operator must do something; the report builds a sentence from the text */
    EFFECT_RANKS_LAST = 1 << 2,      /* the member ranks after the others, but may still be elected */
    EFFECT_UNFIT = 1 << 3,           /* the member is not eligible (R11) */
    EFFECT_SPARES_ADOPTION = 1 << 4, /* ... except to adopt a controller that already runs (R14) */
    EFFECT_CANNOT_START = 1 << 5,    /* a leader could not even restart its controller (R9.9) */
    EFFECT_START_PROBLEM = 1 << 6,   /* the member's heartbeat gives the reason code "cannot-start" */
    EFFECT_UNPUBLISHED = 1 << 7,     /* not written to the database: it only means that a check is pending */
};

/*
 * The log messages of a condition: @set when it begins, and @cleared when it ends. If several conditions
 * share the messages, @cleared is logged when the last of them ends.
 */
struct condition_log {
    const char *event, *set, *set_as_leader /* NULL: use `set` */, *cleared;
};

struct condition_kind {
    const char *name;
    unsigned effects;
    const char *before, *after;      /* put around the text to make a sentence; may be NULL */
    const struct condition_log *log; /* NULL: the code that finds the condition logs it */
};

/*
 * A condition is a problem whose code is an enum condition_code. Its texts are sanitised, and both may be
 * empty. The list is sorted by code, so the most important condition is first.
 */
struct conditions {
    size_t count;
    struct problem list[CONDITIONS_MAX];
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @c
#define CONDITIONS_FOREACH(c, conditions)                                                                    \
    for (const struct problem *c = (conditions)->list; (c) < (conditions)->list + (conditions)->count; (c)++)
// NOLINTEND(bugprone-macro-parentheses)

const struct condition_kind *condition_kind(enum condition_code code);
enum condition_code condition_code_of(const char *name);
bool condition_has_effect(const struct problem *condition, unsigned effects); /* any of @effects */
const char *condition_sentence(const struct problem *condition, char *buf, size_t size);

/* Is @sentence that of a condition with this code and text? The text may have been cut. */
bool condition_is_sentence(enum condition_code code, const char *text, const char *sentence);

/*
 * The database's error in the @sentence of CONDITION_CANNOT_CLAIM, as all releases publish it; empty: there
 * is none. The text of that condition has the form "ENDPOINTS: ERROR".
 */
const char *condition_claim_error(const char *sentence);

/* A code may have several entries. @remedy may be NULL. */
void conditions_add(struct conditions *conditions, enum condition_code code, const char *text,
                    const char *remedy);
void conditions_remove(struct conditions *conditions, enum condition_code code);

/* The first entry with that code, or with any of those effects; NULL: there is none. */
const struct problem *conditions_find(const struct conditions *conditions, enum condition_code code);
const struct problem *conditions_first(const struct conditions *conditions, unsigned effects);

/*
 * Is the member eligible (R11)? If it @adopts a controller that already runs, conditions that only block a
 * start do not count (R14).
 */
bool conditions_allow_election(const struct conditions *conditions, bool adopts);

/*
 * Would a start of the controller surely fail (R9.9)? @after_package: apt has stopped the controller to
 * upgrade its package, and we have not restarted it yet (R25). Conditions with EFFECT_START_PROBLEM are then
 * ignored, because they may date from the middle of that upgrade.
 */
bool conditions_prevent_start(const struct conditions *conditions, bool after_package);

/* A JSON array; "" for an empty list. If it is too long, all texts are shortened, and no entry is lost. */
void conditions_encode(const struct conditions *conditions, char ret_json[CONDITIONS_JSON_SIZE]);
void conditions_decode(const char *json, struct conditions *ret); /* @json is untrusted */
