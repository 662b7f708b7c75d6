/* Chooses a manifest format that all members can read. */
#include <stdio.h>

#include "database/sql/sync_sql.h"
#include "optional/files/store_internal.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/utf8.h"

static bool reads_new_layout(const char *version)
{
    unsigned major = 0, minor = 0;

    return sscanf(version, "%3u.%3u", &major, &minor) == 2 && (major > 0 || minor >= 4);
}

enum sync_result store_find_old_reader(struct store *s, char ret[LEASE_NAME_MAX + 1], struct problem *problem)
{
    _cleanup_(table_freep) struct table *t = NULL;
    enum sync_result r =
        store_run(s, false, FORMAT(WORKER_SQL_MAX, SYNC_VERSIONS_SQL, s->lease, s->member), &t, problem);

    ret[0] = '\0';
    for (size_t i = 0; r == SYNC_OK && i < t->rows; i++)
        if (!reads_new_layout(table_text(t, i, 0)))
            utf8_copy(ret, LEASE_NAME_MAX + 1, table_text(t, i, 1));
    return r;
}

enum sync_result store_choose_layout(struct store *s, struct manifest *manifest, struct problem *problem)
{
    char old_reader[LEASE_NAME_MAX + 1] = "";
    enum sync_result r =
        manifest_needs_new_layout(manifest) ? store_find_old_reader(s, old_reader, problem) : SYNC_OK;

    return old_reader[0] ? manifest_use_old_layout(manifest, s->key, problem) : r;
}
