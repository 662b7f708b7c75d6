#include "db/standing.h"

#include <stdio.h>
#include <string.h>

bool standing_holds(const struct standing *s, const struct rows_member *m)
{
    return s->row->state != LEASE_ROW_FREE && strcmp(s->row->holder, m->member.name) == 0;
}

char standing_sign(const struct standing *s, const struct rows_member *m)
{
    if (rows_member_silent(m, s->ttl_ms, s->row))
        return '-';
    if (strcmp(m->role, "leader") == 0 && standing_holds(s, m))
        return 'l';
    return strcmp(m->role, "follower") == 0 ? 'f' : '?';
}

bool standing_starts(const struct standing *s, const struct rows_member *m)
{
    return standing_sign(s, m) == 'l' && strcmp(m->why_not, ROWS_LEADER_STARTS) == 0;
}

void standing_comment(const struct standing *s, const struct rows_member *m, char *buf, size_t size)
{
    switch (standing_sign(s, m)) {
    case 'l': snprintf(buf, size, "Acting as leader."); break;
    case '-':
        if (strcmp(m->role, "ended") == 0)
            snprintf(buf, size, "Ended at %s.", m->seen_at);
        else
            snprintf(buf, size, "Not seen since %s%s.", m->seen_at,
                     standing_holds(s, m) ? "; it holds the lease" : "");
        break;
    case 'f':
        /* The member list has its own wording for a normal follower. */
        snprintf(buf, size, "%s%s%s",
                 strcmp(m->why_not, LEASE_WHY_HELD) == 0 ? "Accepting heartbeats." : m->why_not,
                 m->drift[0] ? " " : "", m->drift);
        break;
    default: snprintf(buf, size, "%s: %s", m->role, m->why_not);
    }
}

uint64_t standing_epoch(const struct standing *s, const struct rows_member *m)
{
    return standing_holds(s, m) ? s->row->version.epoch : m->member.epoch_seen;
}
