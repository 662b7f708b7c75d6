#include "report/member_status.h"

#include <stdio.h>
#include <string.h>

#include "util/macro.h"

bool member_status_is_holder(const struct member_context *s, const struct rows_member *m)
{
    return s->row->state != LEASE_ROW_FREE && strcmp(s->row->holder, m->member.name) == 0;
}

/*
 * Does evidence other than its heartbeat show that @m leads? A write stall can begin before the holder has
 * published the role "leader". So with a pulse or local evidence, an earlier role is accepted, too.
 */
static bool leads_by_evidence(const struct member_context *s, const struct rows_member *m)
{
    if (!member_status_is_holder(s, m) || s->freshness.evidence == EVIDENCE_NONE)
        return false;
    if (s->freshness.evidence == EVIDENCE_RENEWAL)
        return rows_member_has_role(m, "leader");
    return !rows_member_has_role(m, "demoting") && !rows_member_has_role(m, "fenced") &&
           !rows_member_has_role(m, "ended");
}

/* True if a write stall explains the member's silence: it was still alive when writes stopped arriving. */
static bool heartbeat_stalled(const struct member_context *s, const struct rows_member *m)
{
    return s->freshness.stale_ms > 0 && !rows_member_has_role(m, "ended") &&
           (m->pace == ROWS_PACE_UNKNOWN || rows_member_silent(m, s->ttl_ms, s->row)) &&
           m->seen_ms <= s->freshness.stale_ms + rows_silence_ms(s->ttl_ms, s->row);
}

char member_status_state_char(const struct member_context *s, const struct rows_member *m)
{
    if (leads_by_evidence(s, m))
        return 'l';
    if (heartbeat_stalled(s, m) || m->pace == ROWS_PACE_UNKNOWN)
        return '?';
    if (rows_member_silent(m, s->ttl_ms, s->row))
        return '-';
    if (rows_member_has_role(m, "leader") && member_status_is_holder(s, m))
        return 'l';
    return rows_member_has_role(m, "follower") ? 'f' : '?';
}

bool member_status_starting(const struct member_context *s, const struct rows_member *m)
{
    return member_status_state_char(s, m) == 'l' && rows_member_reason(m) == ROWS_REASON_STARTING;
}

bool member_status_unproven(const struct rows_member *m)
{
    return rows_member_reason(m) == ROWS_REASON_UNPROVEN || rows_member_reason(m) == ROWS_REASON_STARTING;
}

bool member_status_start_failed(const struct rows_member *m)
{
    return m->detail.start.result == START_FAILED && !m->detail.start.acknowledged;
}

bool member_status_lacks_sync(const struct member_context *s, const struct rows_member *m)
{
    return s->row->syncs && rows_member_reason(m) == ROWS_REASON_NO_SYNC;
}

const char *member_status_why_not(const struct rows_member *m)
{
    if (rows_member_is_drained(m))
        return "It is drained.";
    return m->why_not[0] ? m->why_not : "It was the leader at its last heartbeat.";
}

void member_status_comment(const struct member_context *s, const struct rows_member *m, char *buf,
                           size_t size)
{
    switch (member_status_state_char(s, m)) {
    case 'l': snprintf(buf, size, "Acting as leader."); break;
    case '-':
        if (rows_member_has_role(m, "ended"))
            snprintf(buf, size, "Ended at %s.", m->seen_at);
        else
            snprintf(buf, size, "Not seen since %s%s.", m->seen_at,
                     member_status_is_holder(s, m) ? "; it holds the lease" : "");
        break;
    case 'f':
        /* The member list has its own wording for a normal follower. */
        snprintf(buf, size, "%s%s%s%s%s%s",
                 rows_member_reason(m) == ROWS_REASON_HELD && !rows_member_is_drained(m)
                     ? "Accepting heartbeats."
                     : member_status_why_not(m),
                 m->drift[0] ? " " : "", m->drift, m->differs ? " " : "", m->difference,
                 member_status_start_failed(m) ? " Its last start failed." : "");
        break;
    default:
        if (heartbeat_stalled(s, m))
            snprintf(buf, size, "Was %s when writes stopped arriving.", m->role);
        else if (m->pace == ROWS_PACE_UNKNOWN)
            snprintf(buf, size, "Was %s at %s; not watched for long enough to see a heartbeat.", m->role,
                     m->seen_at);
        else
            snprintf(buf, size, "%s: %s", m->role, m->why_not);
    }
}

bool member_status_leader_unknown(const struct member_context *s, const struct rows_member *members,
                                  size_t count)
{
    for (const struct rows_member *m = members; m < members + count; m++)
        if (member_status_is_holder(s, m) && m->pace == ROWS_PACE_UNKNOWN &&
            rows_member_has_role(m, "leader"))
            return !leads_by_evidence(s, m);
    return freshness_leader_unknown(&s->freshness);
}

bool member_status_blocked_by_mark(const struct member_context *s, const struct rows_member *members,
                                   size_t count)
{
    bool has_candidate = false;

    if (!s->row->marked || s->freshness.stale_ms > 0 || s->freshness.evidence != EVIDENCE_NONE)
        return false;
    for (size_t i = 0; i < count; i++) {
        const struct rows_member *m = &members[i];

        if (member_status_state_char(s, m) == '-')
            continue;
        if (m->member.reads_pulse && (m->member.priority > 0 || member_status_is_holder(s, m)))
            return false;
        has_candidate = has_candidate || !m->member.reads_pulse;
    }
    return has_candidate;
}

uint64_t member_status_epoch(const struct member_context *s, const struct rows_member *m)
{
    return member_status_is_holder(s, m) ? s->row->version.epoch : m->member.epoch_seen;
}
