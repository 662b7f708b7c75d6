/* The SQL view `files` repeats these calculations, in its columns loss_s and limit_percent. */
#include "report/sync_cost.h"

#include <inttypes.h>

#include "optional/files/types.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define NOTHING_STORED "Above it nothing is stored, and a failover loses all later changes"
#define EXCLUDE_REMEDY "leave out logs and caches with sync_exclude, but never a database's journal or WAL"
#define SHRINK_REMEDY  "move files out of the synced paths. Or " EXCLUDE_REMEDY

static const struct {
    const char *name, *limit, *effect, *remedy;
} limits[SYNC_LIMITS] = {
    [SYNC_LIMIT_BYTES] = {"bytes", "64 MB", NOTHING_STORED, SHRINK_REMEDY},
    [SYNC_LIMIT_FILES] = {"files", "10,000 files", NOTHING_STORED, SHRINK_REMEDY},
    [SYNC_LIMIT_DIRECTORIES] = {"directories", "10,000 directories", NOTHING_STORED, SHRINK_REMEDY},
    [SYNC_LIMIT_RATE] = {"rate", "128 KB/s, over about ten minutes",
                         "Above it changes are stored later, and a failover can lose minutes",
                         EXCLUDE_REMEDY ". {files} names the busiest file"},
    [SYNC_LIMIT_TABLES] =
        {"tables", "320 MB in the database", NOTHING_STORED,
         "the leader deletes old snapshots after its next push. If this lasts, " SHRINK_REMEDY},
};

const char *sync_limit_name(enum sync_limit limit)
{
    return limits[limit].name;
}

bool sync_limit_percent(const struct sync_summary *s, enum sync_limit limit, uint64_t *ret)
{
    const struct sync_usage *u = &s->usage;
    const uint64_t percents[SYNC_LIMITS] = {
        [SYNC_LIMIT_BYTES] = 100 * s->bytes / SYNC_BYTES_MAX,
        [SYNC_LIMIT_FILES] = 100 * s->files / SYNC_ENTRIES_MAX,
        [SYNC_LIMIT_DIRECTORIES] = 100 * u->directories / SYNC_ENTRIES_MAX,
        [SYNC_LIMIT_RATE] = u->rate_percent,
        [SYNC_LIMIT_TABLES] = 100 * u->table_bytes / SYNC_TABLES_MAX,
    };

    *ret = percents[limit];
    return s->mode == SYNC_MODE_ON && s->snapshot != 0 && (limit != SYNC_LIMIT_RATE || u->known) &&
           (limit != SYNC_LIMIT_DIRECTORIES || u->has_directories);
}

/*
 * The owner of the files reports a change only after it has waited for SYNC_SUMMARY_USUAL_MS. An unreported
 * change is no older than the last snapshot, so a recent snapshot's age bounds the loss. That age is in whole
 * seconds, so add one. In a write stall the owner cannot report at all, so the whole stall may be lost.
 */
uint64_t sync_cost_loss_ms(const struct sync_summary *s, const struct lease_row *row, uint64_t stall_ms)
{
    const struct sync_member *m = sync_summary_unstored(s, row);

    if (m)
        return max_u64(1, m->unstored_ms);
    return max_u64(stall_ms, s->snapshot != 0 && s->age_ms < SYNC_SUMMARY_USUAL_MS ? s->age_ms + 1000 : 0);
}

const char *sync_cost_describe(const struct sync_summary *s, const struct lease_row *row, uint64_t stall_ms,
                               char ret[SYNC_SUMMARY_TEXT_SIZE])
{
    uint64_t loss_ms = sync_cost_loss_ms(s, row, stall_ms);
    char age[FORMAT_AGE_SIZE], size[FORMAT_BYTES_SIZE];

    format_text(ret, SYNC_SUMMARY_TEXT_SIZE, "a failover now loses %s",
                loss_ms == 0 ? "no known change"
                             : FORMAT(64, "up to %s of changes", format_age(max_u64(100, loss_ms), age)));
    if (s->usage.known)
        strbuf_append_or_cut(ret, SYNC_SUMMARY_TEXT_SIZE, "; %s a day go to the database",
                             format_bytes(s->usage.bytes_per_day, size));
    return ret;
}

void sync_cost_add_findings(const struct sync_summary *s, struct lease_report *report)
{
    uint64_t percent;

    for (enum sync_limit i = 0; i < SYNC_LIMITS; i++)
        if (sync_limit_percent(s, i, &percent) && percent >= SYNC_COST_WARN_PERCENT)
            report_add(report, REPORT_SYNC_NEAR_LIMIT, NULL, advise(limits[i].remedy),
                       "the synced files are at %" PRIu64 " %% of the limit of %s. %s", percent,
                       limits[i].limit, limits[i].effect);
}
