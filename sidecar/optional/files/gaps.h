#pragma once
/* Finds a *gap*: data that the next leader would not get, because of the sync settings (R18). */

#include "optional/files/disk/disk.h"

/*
 * For the head's owner: walks the synced paths. Leaves *@gap unchanged if the walk fails before it finds a
 * gap.
 */
void gaps_find_on_disk(const struct disk_settings *settings, struct sync_gap *gap);

/* For any other host: compares its settings with those of @head. */
void gaps_find_in_head(const struct disk_settings *settings, const struct manifest *head,
                       struct sync_gap *ret);
