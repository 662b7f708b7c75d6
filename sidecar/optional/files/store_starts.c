/* The table file_start: the last good start, and its snapshot (R24). Schemas before 0.4.0 lack it. */
#include "database/sql/sync_sql.h"
#include "optional/files/store_internal.h"
#include "util/cleanup.h"
#include "util/format.h"

#define UPGRADE_EVERY_READS 15 /* read again this often: the schema or a member may have been upgraded */

/*
 * Can the table file_start differ from our copy? A good start is revoked if its controller crashes early. Its
 * host then moves the head again, or releases the lease.
 */
static bool may_have_changed(struct store *s)
{
    if (s->stored.state != SYNC_HEAD_VALID || s->stored.closed ||
        (s->starts.last.epoch == sync_lineage_end(&s->stored.head.lineage).epoch && !s->lease_is_free))
        return false;
    return ++s->starts_age >= UPGRADE_EVERY_READS || s->starts.by_all || s->starts_epoch != s->stored.epoch;
}

enum sync_result store_read_starts(struct store *s, bool causal, struct problem *problem)
{
    enum { EPOCH, SNAPSHOT, PREVIOUS_EPOCH, PREVIOUS_SNAPSHOT, BY_ALL };
    _cleanup_(table_freep) struct table *t = NULL;

    if (causal || may_have_changed(s)) {
        enum sync_result r =
            store_run(s, false, FORMAT(WORKER_SQL_MAX, SYNC_STARTS_SQL, s->lease), &t, problem);

        if (r == SYNC_RETRY)
            return r;
        s->starts = (struct sync_starts){.recorded = r == SYNC_OK};
        s->starts_age = 0;
        s->starts_epoch = s->stored.epoch;
    }
    if (t) {
        table_u64(t, 0, EPOCH, &s->starts.last.epoch);
        table_u64(t, 0, SNAPSHOT, &s->starts.last.number);
        table_u64(t, 0, PREVIOUS_EPOCH, &s->starts.previous.epoch);
        table_u64(t, 0, PREVIOUS_SNAPSHOT, &s->starts.previous.number);
        s->starts.by_all = table_equals(t, 0, BY_ALL, "1");
    }
    s->stored.starts = s->starts;
    return SYNC_OK;
}

enum sync_result store_record_starts(struct store *s, uint64_t epoch, const struct sync_starts *starts,
                                     struct problem *problem)
{
    const char *sql = FORMAT(WORKER_SQL_MAX, SYNC_RECORD_START_SQL, s->lease, epoch, starts->last.epoch,
                             starts->last.number, starts->previous.epoch, starts->previous.number);
    enum sync_result r = store_run(s, false, sql, NULL, problem);

    if (r == SYNC_OK)
        s->stored.starts = s->starts = *starts;
    return r;
}
