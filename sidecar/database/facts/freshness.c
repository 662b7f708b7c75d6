#include "database/facts/freshness.h"

#include <stdio.h>

#include "util/macro.h"

#define LONG_QUEUE_MIN 100 /* flow control keeps the queue of a synced node shorter */

bool freshness_backlog_persists(struct backlog first, struct backlog second)
{
    return first.waiting > 0 && second.waiting > 0 &&
           (first.committed == second.committed || second.waiting >= LONG_QUEUE_MIN);
}

struct freshness freshness_classify(const struct lease_row *row, uint64_t ttl_ms, struct freshness_ages ages,
                                    bool blocked)
{
    uint64_t silence_ms = rows_silence_ms(ttl_ms, row);
    uint64_t newest_ms = min_u64(ages.renewal_ms, ages.heartbeat_ms);
    bool held = row->state == LEASE_ROW_HELD && ages.renewal_ms != FRESHNESS_NEVER;

    if (held && ages.renewal_ms <= silence_ms / 2)
        return (struct freshness){.evidence = EVIDENCE_RENEWAL};
    if (held && ages.pulse_ms <= silence_ms && ages.pulse_ms < ages.renewal_ms)
        return (struct freshness){.stale_ms = ages.renewal_ms, .evidence = EVIDENCE_PULSE};
    /*
     * Use half of silence_ms, so that we report the stall before any member seems dead. When the oldest
     * heartbeat is silence_ms old, the newest one may be a heartbeat interval younger.
     */
    if (blocked && newest_ms > silence_ms / 2 && newest_ms != FRESHNESS_NEVER)
        return (struct freshness){.stale_ms = newest_ms};
    return (struct freshness){};
}

bool freshness_leader_unknown(const struct freshness *f)
{
    return f->stale_ms > 0 && f->evidence == EVIDENCE_NONE;
}

const char *freshness_describe(const struct freshness *f, const struct lease_row *row, char *buf, size_t size)
{
    static const char stale[] = "writes are stalled, or the database node is behind";

    if (f->stale_ms == 0)
        buf[0] = '\0';
    else if (f->evidence == EVIDENCE_PULSE)
        snprintf(buf, size, "writes are stalled; %s keeps leading", row->holder);
    else if (f->evidence != EVIDENCE_NONE)
        snprintf(buf, size, "%s; %s leads until its lease runs out", stale, row->holder);
    else if (row->state != LEASE_ROW_FREE)
        snprintf(buf, size, "%s; it is unknown whether %s still leads", stale, row->holder);
    else
        snprintf(buf, size, "%s; it is unknown who leads", stale);
    return buf;
}
