#include "report/takeover.h"

#include "util/format.h"

static bool is_silent(const struct takeover_question *q, const struct rows_member *m)
{
    return q->patience_ms != 0 ? m->seen_ms > q->patience_ms
                               : member_status_state_char(&q->context, m) == '-';
}

/* The table in takeover.h. A member that backs off has priority 0, but says when it could take over. */
static bool is_eligible(const struct takeover_question *q, const struct rows_member *m)
{
    if (rows_member_is_drained(m))
        return false;
    switch (q->occasion) {
    case OCCASION_AT_ONCE: break;
    case OCCASION_STEP_DOWN:
        return m->member.priority != 0 || m->member.epoch_seen < q->context.row->version.epoch;
    case OCCASION_SWITCHOVER: return m->member.priority != 0 || m->has_takeover;
    case OCCASION_FAILOVER: return m->has_takeover || m->reason == ROWS_REASON_OTHER_LEASE;
    }
    return m->member.priority != 0;
}

static enum takeover find_doubt(const struct takeover_question *q, const struct rows_member *m)
{
    if (member_status_state_char(&q->context, m) != 'f')
        return TAKEOVER_UNSETTLED;
    if (m->has_takeover && m->takeover_ms > q->limit_ms)
        return TAKEOVER_SLOW;
    if (m->differs)
        return TAKEOVER_DIFFERS;
    if (m->cut_off)
        return TAKEOVER_CUT_OFF;
    return member_status_start_failed(m) ? TAKEOVER_START_FAILED : TAKEOVER_READY;
}

enum takeover takeover_judge(const struct takeover_question *q, const struct rows_member *m)
{
    if (q->incumbent && strcmp(m->member.name, q->incumbent) == 0)
        return TAKEOVER_INCUMBENT;
    if (rows_member_has_role(m, "ended"))
        return TAKEOVER_ENDED;
    if (is_silent(q, m))
        return TAKEOVER_SILENT;
    if (m->member.cannot_claim && !q->ignores_rehearsal)
        return TAKEOVER_CANNOT_CLAIM;
    if (!is_eligible(q, m))
        return TAKEOVER_INELIGIBLE;
    return q->occasion == OCCASION_FAILOVER ? find_doubt(q, m) : TAKEOVER_READY;
}

enum takeover takeover_judge_standby(const struct member_context *context, const struct rows_member *m,
                                     uint64_t limit_ms)
{
    const struct takeover_question q = {
        .occasion = OCCASION_FAILOVER,
        .context = *context,
        .incumbent = context->row->state != LEASE_ROW_FREE ? context->row->holder : NULL,
        .limit_ms = limit_ms};

    return takeover_judge(&q, m);
}

const char *takeover_describe(enum takeover answer, const struct rows_member *m,
                              char buf[static TAKEOVER_TEXT_SIZE])
{
    switch (answer) {
    case TAKEOVER_READY: return "It can take over.";
    case TAKEOVER_INCUMBENT: return "It holds the lease.";
    case TAKEOVER_ENDED:
        return format_text(buf, TAKEOVER_TEXT_SIZE, "Its sidecar ended at %s (UTC).", m->seen_at);
    case TAKEOVER_SILENT: return format_text(buf, TAKEOVER_TEXT_SIZE, "Not seen since %s (UTC).", m->seen_at);
    case TAKEOVER_CANNOT_CLAIM: return rows_member_claim_failure(m, buf, TAKEOVER_TEXT_SIZE);
    case TAKEOVER_SLOW:
        return format_text(buf, TAKEOVER_TEXT_SIZE, "It needs up to %.1f s.", (double)m->takeover_ms / 1e3);
    case TAKEOVER_DIFFERS: return m->difference;
    case TAKEOVER_CUT_OFF: return "It is cut off from a floating IP's network.";
    case TAKEOVER_START_FAILED: return "Its last start failed.";
    case TAKEOVER_INELIGIBLE:
    case TAKEOVER_UNSETTLED:
    case TAKEOVER_ANSWERS: break;
    }
    return member_status_why_not(m);
}
