#pragma once
/* A partial restore takes the selected paths from an older snapshot, and the rest from the newest (R18). */

#include "optional/files/head.h"
#include "optional/files/manifest.h"

/*
 * Selects @path and all below it; if @with_journals is set, also its SQLite journal files. The caller must
 * not add more than SYNC_SELECTION_MAX paths.
 */
void selection_add(struct sync_selection *selection, const char *path, bool with_journals);
bool selection_has(const struct sync_selection *selection, const char *path);

/*
 * Is @path within the paths of @manifest, and not excluded? Only then does a missing entry mean that the file
 * did not exist.
 */
bool selection_in_scope(const struct manifest *manifest, const char *path);

/*
 * Builds the manifest to restore, and stores it in *@older: the selected entries come from *@older, all
 * others from @head. The result is not encoded, so its fields `root` and `pages` are empty.
 */
enum sync_result selection_merge(const struct sync_selection *selection, const struct manifest *head,
                                 struct manifest *older, struct problem *ret_problem);
