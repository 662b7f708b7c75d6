#include "report/findings.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

static const struct report_kind_info kinds[REPORT_KINDS] = {
    [REPORT_UNREAD] = {"unknown", FINDING_SKIP, FINDING_SKIP, "members"},
    [REPORT_RESTORED] = {"restored", FINDING_FAIL, FINDING_FAIL, "lease"},
    [REPORT_OUTAGE] = {"outage", FINDING_FAIL, FINDING_FAIL, "members"},
    [REPORT_STALL] = {"write-stall", FINDING_WARN, FINDING_WARN, "stall"},
    [REPORT_STALL_WITHOUT_PULSES] = {"write-stall", FINDING_WARN, FINDING_FAIL, "stall"},
    [REPORT_STOPPED] = {"stopped", FINDING_STATE, FINDING_WARN, "members",
                        "the lease is stopped, so no member takes it; {list} shows who stopped it, and why"},
    [REPORT_STOP_UNCONFIRMED] = {"stop-unconfirmed", FINDING_WARN, FINDING_WARN, "members",
                                 "it has not confirmed the stop: its controller may still run"},
    [REPORT_RETIRED] = {"retired", FINDING_STATE, FINDING_WARN, "members"},
    [REPORT_BLOCKED_BY_MARK] = {"blocked-by-mark", FINDING_FAIL, FINDING_FAIL, "stall"},
    [REPORT_OBSTACLE] = {"obstacle", FINDING_STATE, FINDING_FAIL, "replication"},
    [REPORT_LEADER] = {"leader", FINDING_OK, FINDING_OK, "members"},
    [REPORT_COMMANDS] = {"commands", FINDING_OK, FINDING_OK, "members"},
    [REPORT_LEADER_UNKNOWN] = {"leader-unknown", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_CHANGING] = {"changing", FINDING_NOTE, FINDING_NOTE, "members"},
    [REPORT_NO_LEADER] = {"no-leader", FINDING_STATE, FINDING_WARN, "members"},
    [REPORT_NO_LEADER_FOR_GOOD] = {"no-leader", FINDING_STATE, FINDING_FAIL, "members"},
    [REPORT_NO_FAILOVER] = {"no-failover", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_SYNC_UNSTORED] = {"files-unstored", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_NEAR_LIMIT] = {"files-near-limit", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_UNSEEDED] = {"files-unseeded", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_OFF] = {"files-off", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_PROBLEM] = {"files-problem", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_SUSPECT] = {"files-suspect", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_EDITED] = {"files-edited", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_ACCESS] = {"files-access", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_DATABASE] = {"files-database", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_EXCLUDE] = {"files-exclude", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_LINK] = {"files-link", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_SYNC_TORN] = {"files-torn", FINDING_WARN, FINDING_WARN_EXIT_0, "sync"},
    [REPORT_CRASH_LOOP] = {"crash-loop", FINDING_WARN, FINDING_WARN, "lease"},
    [REPORT_JOB_FAILED] = {"job-failed", FINDING_WARN, FINDING_WARN, "lease"},
    [REPORT_ROGUE] = {"rogue", FINDING_FAIL, FINDING_FAIL, "members"},
    [REPORT_ROGUE_ACKNOWLEDGED] = {"rogue", FINDING_STATE, FINDING_NOTE, "members"},
    [REPORT_ALARMS] = {"alarms", FINDING_WARN, FINDING_WARN, "lease"},
    [REPORT_HOLD] = {"hold", FINDING_STATE, FINDING_NOTE, "lease"},
    [REPORT_DRAINED] = {"drained", FINDING_STATE, FINDING_NOTE, "members"},
    [REPORT_NOT_SEEN] = {"not-seen", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_NOT_ELECTED] = {"not-elected", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_NOT_ELECTED_FOR_SYNC] = {"not-elected", FINDING_WARN, FINDING_WARN, "sync"},
    [REPORT_CANNOT_LEAD] = {"cannot-lead", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_CANNOT_CLAIM] = {"cannot-claim", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_REHEARSAL] = {"rehearsal-failed", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_LOOKUP] = {"name-unresolved", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_UNLISTED_NODE] = {"node-unlisted", FINDING_WARN, FINDING_WARN, "stall"},
    [REPORT_QUICK_UNUSED] = {"quick-ttl-unused", FINDING_WARN, FINDING_WARN, "times"},
    [REPORT_HTTP_OFF] = {"http-off", FINDING_WARN, FINDING_WARN, "http"},
    [REPORT_CONDITION] = {"condition", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_START_FAILED] = {"start-failed", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_START_UNPROVEN] = {"start-unproven", FINDING_NOTE, FINDING_NOTE, "members"},
    [REPORT_DIFFERS] = {"differs", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_DRIFT] = {"drift", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_SAME_ADDRESS] = {"same-address", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_UPGRADING] = {"upgrading", FINDING_STATE, FINDING_NOTE, "members"},
    [REPORT_UNTRACKED] = {"untracked", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_PID_FILE] = {"pid-file", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_OLD_PROGRAM] = {"old-program", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_VERSION_DIFFERS] = {"version-differs", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_PENDING] = {"pending", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_PENDING_SANDBOX] = {"pending-sandbox", FINDING_STATE, FINDING_NOTE, "members"},
    [REPORT_TRACKED_DOWN] = {"tracked-down", FINDING_WARN, FINDING_WARN, "members"},
    [REPORT_NETWORK_SILENT] = {"network-silent", FINDING_WARN, FINDING_WARN, "network"},
    [REPORT_NETWORK_CUT_OFF] = {"network-cut-off", FINDING_WARN, FINDING_WARN, "network"},
    [REPORT_NETWORK_UNWATCHED] = {"network-unwatched", FINDING_NOTE, FINDING_NOTE, "network"},
    [REPORT_ADDRESS_CONFLICT] = {"address-conflict", FINDING_FAIL, FINDING_FAIL, "network"},
    [REPORT_ADDRESS_WITHHELD] = {"address-withheld", FINDING_WARN, FINDING_WARN, "network"},
};

const char *finding_code(const struct finding *finding)
{
    return kinds[finding->kind].code;
}

const char *finding_level_name(enum finding_level level)
{
    static const char *const names[FINDING_LEVELS] = {"OK", "SKIP", "NOTE", "NOTE", "WARN", "WARN", "FAIL"};

    return names[level];
}

void report_add(struct lease_report *report, enum report_kind kind, const char *member, const char *remedy,
                const char *format, ...)
{
    va_list args;

    if (report->count == REPORT_FINDINGS_MAX)
        return;
    struct finding *finding = &report->list[report->count++];

    finding->kind = kind;
    finding->level = kinds[kind].level;
    utf8_copy(finding->topic, sizeof finding->topic, kinds[kind].topic);
    utf8_copy(finding->where, sizeof finding->where, member);
    utf8_copy(finding->remedy, sizeof finding->remedy, remedy);
    va_start(args, format);
    vsnprintf(finding->text, sizeof finding->text, format, args);
    va_end(args);
    utf8_sanitise(finding->text);
}

const char *report_attribute(const char *member, const char *published, char ret[FINDING_TEXT_SIZE])
{
    ret[0] = '\0';
    if (published[0]) /* nothing follows the text, so it cannot pretend to end */
        snprintf(ret, FINDING_TEXT_SIZE, "verify, and then follow what %s has published: %s", member,
                 published);
    utf8_sanitise(ret);
    return ret;
}

bool report_has(const struct lease_report *report, enum report_kind kind)
{
    REPORT_FOREACH (finding, report)
        if (finding->kind == kind)
            return true;
    return false;
}

bool report_has_for(const struct lease_report *report, enum report_kind kind, const char *member)
{
    REPORT_FOREACH (finding, report)
        if (finding->kind == kind && strcmp(finding->where, member) == 0)
            return true;
    return false;
}

const struct report_kind_info *report_info(const struct finding *finding)
{
    return &kinds[finding->kind];
}

enum report_kind report_kind_of_condition(const char *name)
{
    for (enum report_kind kind = 0; kind < REPORT_KINDS; kind++)
        if (strcmp(kinds[kind].code, name) == 0)
            return kind;
    return REPORT_CONDITION;
}

bool report_is_warning(const struct finding *finding)
{
    return finding->level >= FINDING_STATE;
}

const char *report_line(const struct finding *finding, char ret[REPORT_LINE_SIZE])
{
    if (finding->where[0] && finding->kind != REPORT_STOP_UNCONFIRMED) /* that text begins with the name */
        return format_text(ret, REPORT_LINE_SIZE, "%s: %s", finding->where, finding->text);
    strcpy(ret, finding->text);
    if (finding->level == FINDING_STATE && ret[0] >= 'a' && ret[0] <= 'z')
        ret[0] = (char)(ret[0] - 'a' + 'A');
    return ret;
}
