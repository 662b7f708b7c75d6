#include "optional/files/rotation.h"

#include "database/sql/sync_sql.h"
#include "optional/files/store_internal.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

/*
 * A backup stays unless its newest event is an acknowledged alarm. A missing event proves nothing: it may be
 * on its way, or lost in a crash or a restore. An event without an alarm has reached no operator.
 */
static bool is_dismissed(void *userdata, const char *directory)
{
    const struct table *events = userdata;
    const char *prefix = FORMAT(PATH_MAX, ROTATION_EVENT_PREFIX, directory);

    for (size_t i = 0; i < events->rows; i++)
        if (starts_with(table_text(events, i, 0), prefix))
            return table_equals(events, i, 1, "1");
    return false;
}

void rotation_run(const struct disk *disk, struct store *store)
{
    _cleanup_(table_freep) struct table *events = NULL;
    const char *sql = FORMAT(WORKER_SQL_MAX, SYNC_OWN_EVENTS_SQL, store->lease, store->member,
                             sync_note_name(SYNC_NOTE_KEPT));
    struct problem ignored;

    if (store_run(store, false, sql, &events, &ignored) == SYNC_OK)
        disk_rotate_backups(disk, is_dismissed, events);
}
