#pragma once
/* Finds a *gap*: data that the next leader would not get, because of the sync settings (R18). */

#include "optional/files/disk/disk.h"

/*
 * Walks the synced paths, and finds links that lead out of them, and databases that syncing would damage.
 * Only the head's owner calls this. Leaves *@gap unchanged if the walk fails before it finds a gap.
 */
void gaps_find_on_disk(const struct disk_settings *settings, struct sync_gap *gap);

/*
 * Compares this host's synced paths and exclude patterns with those of @head. The owner does not call this.
 */
void gaps_find_in_head(const struct disk_settings *settings, const struct manifest *head,
                       struct sync_gap *ret);
