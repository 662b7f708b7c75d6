#pragma once
/* The findings of a lease's report, and the table of their kinds. docs/findings.md explains each. Pure. */
#include <stdbool.h>
#include <stddef.h>

#include "lease/core/lease.h"

#define REPORT_FINDINGS_MAX 96
#define REPORT_TEXT_SIZE    768
#define REPORT_LINE_SIZE    (REPORT_TEXT_SIZE + LEASE_NAME_MAX + 2)

enum report_level {
    REPORT_OK,
    REPORT_UNKNOWN, /* a fact is missing for now */
    REPORT_INFO,    /* worth knowing, also of a healthy lease. This and the above are no warnings */
    REPORT_NOTE,    /* a state that an operator has asked for, or the reason why no member leads */
    REPORT_WARN,
    REPORT_FAIL,
};

enum report_kind {
    REPORT_UNREAD,
    REPORT_OUTAGE,
    REPORT_STALL,
    REPORT_STALL_WITHOUT_PULSES,
    REPORT_STOPPED,
    REPORT_STOP_UNCONFIRMED,
    REPORT_RETIRED,
    REPORT_BLOCKED_BY_MARK,
    REPORT_OBSTACLE,
    REPORT_LEADER,
    REPORT_LEADER_UNKNOWN,
    REPORT_CHANGING,
    REPORT_NO_LEADER,
    REPORT_NO_LEADER_FOR_GOOD,
    REPORT_NO_FAILOVER,
    REPORT_SYNC_UNSTORED,
    REPORT_SYNC_NEAR_LIMIT,
    REPORT_SYNC_UNSEEDED,
    REPORT_SYNC_OFF,
    REPORT_SYNC_PROBLEM,
    REPORT_SYNC_SUSPECT,
    REPORT_SYNC_EDITED,
    REPORT_SYNC_ACCESS,
    REPORT_SYNC_DATABASE,
    REPORT_SYNC_EXCLUDE,
    REPORT_SYNC_LINK,
    REPORT_SYNC_TORN,
    REPORT_CRASH_LOOP,
    REPORT_ROGUE,
    REPORT_ROGUE_ACKNOWLEDGED,
    REPORT_ALARMS,
    REPORT_HOLD,
    REPORT_NOT_SEEN,
    REPORT_NOT_ELECTED,
    REPORT_NOT_ELECTED_FOR_SYNC,
    REPORT_CANNOT_LEAD,
    REPORT_CANNOT_CLAIM,
    REPORT_REHEARSAL,
    REPORT_LOOKUP,
    REPORT_CONDITION,
    REPORT_START_FAILED,
    REPORT_START_UNPROVEN,
    REPORT_DIFFERS,
    REPORT_DRIFT,
    REPORT_SAME_ADDRESS,
    REPORT_UPGRADING,
    REPORT_UNTRACKED,
    REPORT_PID_FILE,
    REPORT_OLD_PROGRAM,
    REPORT_VERSION_DIFFERS,
    REPORT_PENDING,
    REPORT_PENDING_SANDBOX,
    REPORT_TRACKED_DOWN,
    REPORT_NETWORK_SILENT,
    REPORT_NETWORK_CUT_OFF,
    REPORT_NETWORK_UNWATCHED,
    REPORT_ADDRESS_CONFLICT,
    REPORT_ADDRESS_WITHHELD,
    REPORT_KINDS
};

/* Monitoring acts on the exit code of `check`. So `check` gives some kinds a higher level than the others. */
struct report_kind_info {
    const char *code; /* one word, for scripts. Two kinds share one if they differ only in `check` */
    enum report_level level, check_level;
    const char *topic;      /* of `check` */
    const char *check_text; /* replaces the text there; mostly NULL */
    bool exits_0;           /* `check` warns, but its exit code stays 0 */
};

/* It has no pointers, because the HTTP process gets a copy. Texts are sanitised. */
struct report_finding {
    enum report_kind kind;
    char member[LEASE_NAME_MAX + 1];                       /* empty: it is about the whole lease */
    char text[REPORT_TEXT_SIZE], remedy[REPORT_TEXT_SIZE]; /* the remedy may be empty */
};

/* Findings about the whole lease come first. So a full list lacks only some about single members. */
struct lease_report {
    size_t count;
    struct report_finding list[REPORT_FINDINGS_MAX];
};

// NOLINTNEXTLINE(bugprone-macro-parentheses): it declares @finding
#define REPORT_FOREACH(finding, report)                                                                      \
    for (const struct report_finding *finding = (report)->list;                                              \
         (finding) < (report)->list + (report)->count; (finding)++)

/* @member and @remedy may be NULL. */
__attribute__((format(printf, 5, 6))) void report_add(struct lease_report *report, enum report_kind kind,
                                                      const char *member, const char *remedy,
                                                      const char *format, ...);

bool report_quotes(const struct lease_report *report, const char *text); /* does a finding contain it? */
bool report_has(const struct lease_report *report, enum report_kind kind);
const struct report_kind_info *report_info(const struct report_finding *finding);
enum report_kind
report_kind_of_condition(const char *name); /* the kind with that code, or REPORT_CONDITION */
bool report_is_warning(const struct report_finding *finding);

/* The text, with the member's name before it. A note has no level before it, so it begins a sentence. */
const char *report_line(const struct report_finding *finding, char ret[REPORT_LINE_SIZE]);

const char *report_level_name(enum report_level level); /* "OK", "SKIP", "NOTE", "WARN", "FAIL" */
