#include "report/findings.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

static const struct report_kind_info kinds[REPORT_KINDS] = {
    [REPORT_UNREAD] = {"unknown", REPORT_UNKNOWN, REPORT_UNKNOWN, "members"},
    [REPORT_OUTAGE] = {"outage", REPORT_FAIL, REPORT_FAIL, "members"},
    [REPORT_STALL] = {"write-stall", REPORT_WARN, REPORT_WARN, "stall"},
    [REPORT_STALL_WITHOUT_PULSES] = {"write-stall", REPORT_WARN, REPORT_FAIL, "stall"},
    [REPORT_STOPPED] = {"stopped", REPORT_NOTE, REPORT_WARN, "members",
                        "the lease is stopped, so no member takes it; {list} shows who stopped it, and why"},
    [REPORT_STOP_UNCONFIRMED] = {"stop-unconfirmed", REPORT_WARN, REPORT_WARN, "members",
                                 "it has not confirmed the stop: its controller may still run"},
    [REPORT_RETIRED] = {"retired", REPORT_NOTE, REPORT_WARN, "members"},
    [REPORT_BLOCKED_BY_MARK] = {"blocked-by-mark", REPORT_FAIL, REPORT_FAIL, "stall"},
    [REPORT_OBSTACLE] = {"obstacle", REPORT_NOTE, REPORT_FAIL, "replication"},
    [REPORT_LEADER] = {"leader", REPORT_OK, REPORT_OK, "members"},
    [REPORT_LEADER_UNKNOWN] = {"leader-unknown", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_CHANGING] = {"changing", REPORT_INFO, REPORT_INFO, "members"},
    [REPORT_NO_LEADER] = {"no-leader", REPORT_NOTE, REPORT_WARN, "members"},
    [REPORT_NO_LEADER_FOR_GOOD] = {"no-leader", REPORT_NOTE, REPORT_FAIL, "members"},
    [REPORT_NO_FAILOVER] = {"no-failover", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_SYNC_UNSTORED] = {"files-unstored", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_NEAR_LIMIT] = {"files-near-limit", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_UNSEEDED] = {"files-unseeded", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_OFF] = {"files-off", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_PROBLEM] = {"files-problem", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_SUSPECT] = {"files-suspect", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_EDITED] = {"files-edited", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_ACCESS] = {"files-access", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_DATABASE] = {"files-database", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_EXCLUDE] = {"files-exclude", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_LINK] = {"files-link", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_SYNC_TORN] = {"files-torn", REPORT_WARN, REPORT_WARN, "sync", .exits_0 = true},
    [REPORT_CRASH_LOOP] = {"crash-loop", REPORT_WARN, REPORT_WARN, "lease"},
    [REPORT_ROGUE] = {"rogue", REPORT_FAIL, REPORT_FAIL, "members"},
    [REPORT_ROGUE_ACKNOWLEDGED] = {"rogue", REPORT_NOTE, REPORT_NOTE, "members"},
    [REPORT_ALARMS] = {"alarms", REPORT_WARN, REPORT_WARN, "lease"},
    [REPORT_HOLD] = {"hold", REPORT_NOTE, REPORT_NOTE, "lease"},
    [REPORT_NOT_SEEN] = {"not-seen", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_NOT_ELECTED] = {"not-elected", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_NOT_ELECTED_FOR_SYNC] = {"not-elected", REPORT_WARN, REPORT_WARN, "sync"},
    [REPORT_CANNOT_LEAD] = {"cannot-lead", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_CANNOT_CLAIM] = {"cannot-claim", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_REHEARSAL] = {"rehearsal-failed", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_LOOKUP] = {"name-unresolved", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_CONDITION] = {"condition", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_START_FAILED] = {"start-failed", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_START_UNPROVEN] = {"start-unproven", REPORT_INFO, REPORT_INFO, "members"},
    [REPORT_DIFFERS] = {"differs", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_DRIFT] = {"drift", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_SAME_ADDRESS] = {"same-address", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_UPGRADING] = {"upgrading", REPORT_NOTE, REPORT_NOTE, "members"},
    [REPORT_UNTRACKED] = {"untracked", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_PID_FILE] = {"pid-file", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_OLD_PROGRAM] = {"old-program", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_VERSION_DIFFERS] = {"version-differs", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_PENDING] = {"pending", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_PENDING_SANDBOX] = {"pending-sandbox", REPORT_NOTE, REPORT_NOTE, "members"},
    [REPORT_TRACKED_DOWN] = {"tracked-down", REPORT_WARN, REPORT_WARN, "members"},
    [REPORT_NETWORK_SILENT] = {"network-silent", REPORT_WARN, REPORT_WARN, "network"},
    [REPORT_NETWORK_CUT_OFF] = {"network-cut-off", REPORT_WARN, REPORT_WARN, "network"},
    [REPORT_NETWORK_UNWATCHED] = {"network-unwatched", REPORT_INFO, REPORT_INFO, "network"},
    [REPORT_ADDRESS_CONFLICT] = {"address-conflict", REPORT_FAIL, REPORT_FAIL, "network"},
    [REPORT_ADDRESS_WITHHELD] = {"address-withheld", REPORT_WARN, REPORT_WARN, "network"},
};

void report_add(struct lease_report *report, enum report_kind kind, const char *member, const char *remedy,
                const char *format, ...)
{
    va_list args;

    if (report->count == REPORT_FINDINGS_MAX)
        return;
    struct report_finding *finding = &report->list[report->count++];

    finding->kind = kind;
    utf8_copy(finding->member, sizeof finding->member, member ? member : "");
    utf8_copy(finding->remedy, sizeof finding->remedy, remedy ? remedy : "");
    va_start(args, format);
    vsnprintf(finding->text, sizeof finding->text, format, args);
    va_end(args);
    utf8_sanitise(finding->text);
}

bool report_has(const struct lease_report *report, enum report_kind kind)
{
    REPORT_FOREACH (finding, report)
        if (finding->kind == kind)
            return true;
    return false;
}

const struct report_kind_info *report_info(const struct report_finding *finding)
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

bool report_is_warning(const struct report_finding *finding)
{
    return report_info(finding)->level >= REPORT_NOTE;
}

const char *report_line(const struct report_finding *finding, char ret[REPORT_LINE_SIZE])
{
    if (finding->member[0] && !starts_with(finding->text, FORMAT(LEASE_NAME_MAX + 2, "%s ", finding->member)))
        return format_text(ret, REPORT_LINE_SIZE, "%s: %s", finding->member, finding->text);
    strcpy(ret, finding->text);
    if (report_info(finding)->level == REPORT_NOTE && ret[0] >= 'a' && ret[0] <= 'z')
        ret[0] = (char)(ret[0] - 'a' + 'A');
    return ret;
}

const char *report_level_name(enum report_level level)
{
    static const char *const names[] = {"OK", "SKIP", "NOTE", "NOTE", "WARN", "FAIL"};

    return names[level];
}

bool report_quotes(const struct lease_report *report, const char *text)
{
    REPORT_FOREACH (finding, report)
        if (text[0] && strstr(finding->text, text))
            return true;
    return false;
}
