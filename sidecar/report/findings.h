#pragma once
/*
 * A finding is a verdict with its reason and its remedy. A lease's report and `galera-lease check` are both
 * lists of findings. Those of the report have a kind; docs/findings.md explains each. Pure.
 */
#include <stddef.h>

#include "lease/core/lease.h"

#define FINDING_TOPIC_SIZE  16
#define FINDING_WHERE_SIZE  256
#define FINDING_TEXT_SIZE   768
#define REPORT_FINDINGS_MAX 96
#define REPORT_LINE_SIZE    (FINDING_TEXT_SIZE + LEASE_NAME_MAX + 2)

enum finding_level {
    FINDING_OK,
    FINDING_SKIP,        /* a fact is missing; the text says which */
    FINDING_NOTE,        /* worth knowing, but nothing is wrong */
    FINDING_STATE,       /* only in the report: a state that an operator asked for, or why no member leads */
    FINDING_WARN_EXIT_0, /* only in `check`: a warning that leaves the exit code at 0 */
    FINDING_WARN,        /* it works, but needs attention */
    FINDING_FAIL,        /* it does not work, or will fail when needed */
    FINDING_LEVELS
};

enum report_kind {
    REPORT_UNREAD,
    REPORT_RESTORED,
    REPORT_OUTAGE,
    REPORT_STALL,
    REPORT_STALL_WITHOUT_PULSES,
    REPORT_STOPPED,
    REPORT_STOP_UNCONFIRMED,
    REPORT_RETIRED,
    REPORT_BLOCKED_BY_MARK,
    REPORT_OBSTACLE,
    REPORT_LEADER,
    REPORT_COMMANDS,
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
    REPORT_JOB_FAILED,
    REPORT_ROGUE,
    REPORT_ROGUE_ACKNOWLEDGED,
    REPORT_ALARMS,
    REPORT_HOLD,
    REPORT_DRAINED,
    REPORT_NOT_SEEN,
    REPORT_NOT_ELECTED,
    REPORT_NOT_ELECTED_FOR_SYNC,
    REPORT_CANNOT_LEAD,
    REPORT_CANNOT_CLAIM,
    REPORT_REHEARSAL,
    REPORT_LOOKUP,
    REPORT_UNLISTED_NODE,
    REPORT_QUICK_UNUSED,
    REPORT_HTTP_OFF,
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
    REPORT_KINDS,
    REPORT_NO_KIND = REPORT_KINDS /* a finding that only `check` makes */
};

/*
 * Describes a kind of finding. Monitoring acts on the exit code of `check`, so a kind has a separate level
 * there: @check_level. All other outputs use @level.
 */
struct report_kind_info {
    const char *code; /* one word, for scripts. Two kinds share one if they differ only in `check` */
    enum finding_level level, check_level;
    const char *topic;      /* of `check` */
    const char *check_text; /* replaces the finding's text in `check`; mostly NULL */
};

/* It has no pointers, because the HTTP process gets a copy. Texts are sanitised. */
struct finding {
    enum finding_level level;
    enum report_kind kind;
    char topic[FINDING_TOPIC_SIZE];                          /* one word */
    char where[FINDING_WHERE_SIZE];                          /* a member. May be empty */
    char text[FINDING_TEXT_SIZE], remedy[FINDING_TEXT_SIZE]; /* the remedy may be empty */
};

const char *finding_code(const struct finding *finding);
const char *finding_level_name(enum finding_level level); /* "OK", "SKIP", "NOTE", "WARN", "FAIL" */

/* Findings about the whole lease are added first. So an overflow drops only findings about members. */
struct lease_report {
    size_t count;
    struct finding list[REPORT_FINDINGS_MAX];
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @finding
#define REPORT_FOREACH(finding, report)                                                                      \
    for (const struct finding *finding = (report)->list; (finding) < (report)->list + (report)->count;       \
         (finding)++)
// NOLINTEND(bugprone-macro-parentheses)

/* @member and @remedy may be NULL. */
[[gnu::format(printf, 5, 6)]] void report_add(struct lease_report *report, enum report_kind kind,
                                              const char *member, const char *remedy, const char *format,
                                              ...);

/*
 * R22.7: a remedy that comes from the database, as the word of @member. Each holder of the sidecars' password
 * can write it, so it must not look like our own advice. Empty for an empty @published. Returns @ret.
 */
const char *report_attribute(const char *member, const char *published, char ret[FINDING_TEXT_SIZE]);
#define REPORT_ATTRIBUTE(member, published) report_attribute(member, published, (char[FINDING_TEXT_SIZE]){""})

bool report_has(const struct lease_report *report, enum report_kind kind);
bool report_has_for(const struct lease_report *report, enum report_kind kind, const char *member);
const struct report_kind_info *report_info(const struct finding *finding);
enum report_kind
report_kind_of_condition(const char *name); /* the kind with that code, or REPORT_CONDITION */
bool report_is_warning(const struct finding *finding);

/*
 * The finding's text, after the member's name if it has one. A FINDING_STATE is printed without a level
 * before it, so its text gets a capital letter.
 */
const char *report_line(const struct finding *finding, char ret[REPORT_LINE_SIZE]);
