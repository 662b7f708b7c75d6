#pragma once
/* Finds the synced files whose changes may have made the controller's starts fail (R24). Pure. */

#include "optional/files/manifest.h"

/* A file that an editor keeps while it is open, or leaves behind. No controller reads it. */
bool suspects_is_editor_file(const char *path);

/*
 * Lists the files that differ between @good, the snapshot of the last successful start, and @head, that of
 * the head. A new mtime alone is no difference. The caller sets ret->since.
 */
void suspects_find(const struct manifest *good, const struct manifest *head, struct sync_suspects *ret);
