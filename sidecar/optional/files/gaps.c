#include "optional/files/gaps.h"

#include "optional/files/disk/database.h"
#include "optional/files/disk/internal.h"
#include "util/format.h"
#include "util/utf8.h"

#define TEXT(...) FORMAT(2 * (size_t)SYNC_TEXT_SIZE, __VA_ARGS__)

static void keep_first(struct sync_gap *gap, enum sync_gap_kind kind, const char *text)
{
    if (!gap->text[kind][0])
        utf8_copy(gap->text[kind], SYNC_TEXT_SIZE, text);
}

static void on_hazard(void *userdata, const struct disk_hazard *hazard)
{
    keep_first(userdata, hazard->is_link ? SYNC_GAP_LINK : SYNC_GAP_DATABASE, hazard->reason);
}

void gaps_find_on_disk(const struct disk_settings *settings, struct sync_gap *gap)
{
    struct sync_gap found = {};
    struct problem ignored; /* the scan reports the same failure */

    if (disk_find_hazards(settings, on_hazard, &found, &ignored) == SYNC_OK || found.text[SYNC_GAP_LINK][0] ||
        found.text[SYNC_GAP_DATABASE][0])
        *gap = found;
}

/*
 * The first entry of the snapshot @head that this host would skip, because it excludes @pattern. NULL: none.
 */
static const char *find_dropped(const struct manifest *head, const char *pattern)
{
    for (size_t i = 0; i < head->entry_count; i++)
        if (disk_excludes((struct disk_list){&pattern, 1}, head->entries[i].path) &&
            !manifest_has_path(head, head->entries[i].path))
            return head->entries[i].path;
    return NULL;
}

void gaps_find_in_head(const struct disk_settings *settings, const struct manifest *head,
                       struct sync_gap *ret)
{
    const struct disk_list own = settings->excludes,
                           stored = disk_list_of(head->excludes, head->exclude_count);
    const char *only_here = NULL, *dropped = NULL;

    *ret = (struct sync_gap){};
    for (size_t i = 0; !dropped && i < own.count; i++)
        if (disk_list_find(stored, own.items[i]) < 0) {
            only_here = own.items[i];
            dropped = find_dropped(head, only_here);
        }
    if (dropped)
        keep_first(ret, SYNC_GAP_EXCLUDE,
                   TEXT("it would start without the stored %s, because its sync_exclude has \"%s\"",
                        SHORT_PATH(dropped), only_here));
    else if (only_here)
        keep_first(
            ret, SYNC_GAP_EXCLUDE,
            TEXT("its sync_exclude has \"%s\", unlike the leader's: it would not get such files", only_here));
    for (size_t i = 0; i < stored.count; i++)
        if (disk_list_find(own, stored.items[i]) < 0)
            keep_first(ret, SYNC_GAP_EXCLUDE,
                       TEXT("its sync_exclude lacks the leader's \"%s\": it would not get such files",
                            stored.items[i]));
    for (size_t i = 0; i < settings->paths.count; i++)
        if (!manifest_has_path(head, settings->paths.items[i]))
            keep_first(ret, SYNC_GAP_PATH, settings->paths.items[i]);
}
