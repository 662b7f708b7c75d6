#pragma once
/* Removes a host's old backups, once an operator has acknowledged their alarms (R18.4). */

#include "optional/files/disk/disk.h"
#include "optional/files/store.h"

/* The event files-kept begins like this, and so names its backup. Released versions write the same text. */
#define ROTATION_EVENT_PREFIX "Not stored, and kept in %s: "

/* Blocks. Removes nothing if the events cannot be read. */
void rotation_run(const struct disk *disk, struct store *store);
