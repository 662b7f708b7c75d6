/* The calls of takeover.h for a leader: who is alive, by what its core has seen. */
#include "report/takeover.h"

static const struct lease_peer *find_peer(const struct lease *l, const struct rows_member *m)
{
    static const struct lease_peer never_seen;

    for (const struct lease_peer *p = l->peers; p < l->peers + l->peer_count; p++)
        if (strcmp(p->member.name, m->member.name) == 0)
            return p;
    return &never_seen;
}

bool takeover_peer_is_alive(const struct lease *l, const struct rows_member *m)
{
    return lease_peer_alive(l, find_peer(l, m));
}

/*
 * The core has not seen a heartbeat of @m lately. But either of us may have just started. A handover that
 * nobody has asked for needs that proof all the same. For a step-down, a young row is enough
 * (database/sql/shared_time.h). An operator's choice is refused only if its silence is certain.
 */
static bool may_be_alive(const struct lease *l, const struct rows_member *m, enum takeover_occasion occasion)
{
    const struct lease_timing *t = &l->config.timing;
    uint64_t ttl_ms = t->ttl_ns / LEASE_NS_PER_MS;

    if (occasion == OCCASION_STEP_DOWN)
        return m->seen_ms <= lease_timing_peer_timeout_ns(t) / LEASE_NS_PER_MS;
    if (occasion != OCCASION_SWITCHOVER || find_peer(l, m)->heartbeat_slow_ns != 0)
        return false;
    return l->now.fast_ns - l->role_since_fast_ns <= t->ttl_ns ||
           (m->seen_ms <= rows_silence_ms(ttl_ms, &l->row) && !rows_member_silent(m, ttl_ms, &l->row));
}

enum takeover takeover_judge_peer(const struct lease *l, const struct rows_member *m,
                                  enum takeover_occasion occasion, bool ignores_rehearsal)
{
    const struct takeover_question q = {.occasion = occasion,
                                        .context.row = &l->row,
                                        .incumbent = l->config.member,
                                        .ignores_rehearsal = ignores_rehearsal,
                                        .patience_ms = TAKEOVER_WATCHED};
    enum takeover answer = takeover_judge(&q, m);

    if (answer == TAKEOVER_INCUMBENT || answer == TAKEOVER_ENDED)
        return answer;
    return takeover_peer_is_alive(l, m) || may_be_alive(l, m, occasion) ? answer : TAKEOVER_SILENT;
}
