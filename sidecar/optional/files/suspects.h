#pragma once
/* Which files may have made the starts fail (R24)? Pure. */

#include "optional/files/manifest.h"

/* A file that an editor keeps while it is open, or leaves behind. No controller reads it. */
bool suspects_is_editor_file(const char *path);

/* Names what a restore of @good would change in @head. A new mtime alone is no change. `since` stays 0. */
void suspects_find(const struct manifest *good, const struct manifest *head, struct sync_suspects *ret);
