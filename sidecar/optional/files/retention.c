#include "optional/files/retention.h"

#define NEWEST 10
#define WEEK_S (UINT64_C(7) * 86400)

struct tier {
    uint64_t period_s, left, last_period;
};

static bool tier_takes(struct tier *tier, uint64_t stored_s)
{
    if (tier->left == 0 || stored_s / tier->period_s == tier->last_period)
        return false;
    tier->left--;
    tier->last_period = stored_s / tier->period_s;
    return true;
}

uint64_t retention_last_whole(const struct sync_snapshot *snapshots, size_t count, uint64_t number)
{
    for (const struct sync_snapshot *s = snapshots; s < snapshots + count; s++)
        if (s->valid && !s->head.torn && s->number <= number)
            return s->number;
    return 0;
}

/* The index of the largest snapshot before a deletion, and of equal ones the newest. @count: none. */
static size_t find_before_deletion(const struct sync_snapshot *snapshots, size_t count, bool across_gaps)
{
    size_t best = count;

    for (size_t i = 0; i < count; i++) {
        const struct sync_snapshot *s = &snapshots[i], *next = &snapshots[s->next];

        if (s->deleted > s->files / 2 && (across_gaps || next->number == s->number + 1) &&
            next->head.stored_s + WEEK_S >= snapshots[0].head.stored_s &&
            (best == count || s->bytes > snapshots[best].bytes ||
             (s->bytes == snapshots[best].bytes && s->files > snapshots[best].files)))
            best = i;
    }
    return best;
}

/*
 * A gap in the numbers comes from a commit that was repeated, or from a prune. So the files may have gone at
 * once, or little by little. Such a snapshot counts, but never displaces one whose deletion is certain.
 */
bool retention_precedes_deletion(const struct sync_snapshot *snapshots, size_t count, size_t index)
{
    return index == find_before_deletion(snapshots, count, false) ||
           index == find_before_deletion(snapshots, count, true);
}

void retention_raise(enum retention *retention, enum retention at_least)
{
    if (*retention < at_least)
        *retention = at_least;
}

void retention_choose(const struct sync_snapshot *snapshots, size_t count, const struct sync_stored *stored,
                      uint64_t candidate, enum retention *ret)
{
    struct tier hours = {3600, 24, UINT64_MAX}, days = {86400, 7, UINT64_MAX};
    uint64_t last_whole = retention_last_whole(snapshots, count, UINT64_MAX);
    /*
     * Keep the last whole (consistent) snapshot from before the controller moved to its present host. If that
     * host started on a torn snapshot, whose files changed while they were read, all later snapshots may have
     * the same damage.
     */
    uint64_t whole_at_takeover =
        retention_last_whole(snapshots, count, sync_lineage_inherited(&stored->head.lineage));

    for (size_t i = 0; i < count; i++) {
        const struct sync_snapshot *s = &snapshots[i];
        bool whole = s->valid && !s->head.torn;
        bool of_hour = whole && tier_takes(&hours, s->head.stored_s);
        bool of_day = whole && tier_takes(&days, s->head.stored_s);

        if (s->number == sync_lineage_end(&stored->head.lineage).number || s->number == stored->head.proven ||
            s->number == last_whole || s->number == whole_at_takeover || s->number == candidate ||
            s->number == stored->starts.last.number ||
            (sync_restore_pending(stored) && s->number == stored->restore.number))
            ret[i] = RETENTION_KEEP;
        else
            ret[i] =
                (s->valid && i < NEWEST) || of_hour || of_day || s->number == stored->starts.previous.number
                    ? RETENTION_IF_ROOM
                    : RETENTION_DROP;
        if (retention_precedes_deletion(snapshots, count, i)) {
            retention_raise(&ret[i], RETENTION_BEFORE_DELETION);
            retention_raise(&ret[s->next], RETENTION_AFTER_DELETION);
        }
    }
}
