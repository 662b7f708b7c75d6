#pragma once
/*
 * Keeps the *quiet* entries out of a pause (R23). They are noted before it, and compared after it. The other
 * entries are noted and compared within it. If nothing differs, all was as noted at one moment of the pause.
 *
 * That an entry is quiet is only a guess. A wrong guess costs another try. Nothing relies on inotify.
 */

#include <time.h>

#include "optional/files/disk/instant.h"

/* Begins as zero. */
struct quiet {
    struct timespec began; /* when the walk before the pause began */
    struct manifest manifest;
    struct instant instant; /* the notes of that walk; no copies of busy files */
    struct quiet_subtree *subtrees;
    size_t next; /* position in `manifest`; each walk in the pause begins at 0 */
    uint64_t busy_bytes;
};

void quiet_deinit(struct quiet *quiet);

/* Has the entry been unchanged for some seconds? */
bool quiet_guess(const struct quiet *quiet, const struct stat_cache *cache, struct stamp stamp,
                 uint32_t mode);

/* After the walk before the pause: finds the subtrees that are entirely quiet. False: no memory. */
bool quiet_find_subtrees(struct quiet *quiet, const struct stat_cache *cache);

/*
 * May a walk in the pause leave out @path, which is in @folder? Ask in the order of a manifest. The @first
 * walk decides, and the second one leaves out no more than it did.
 */
bool quiet_leave_out(struct quiet *quiet, const char *path, const struct folder *folder, bool first);

/* After the pause: is all that was left out still as noted? */
bool quiet_is_unchanged(const struct quiet *quiet, struct disk_tree *tree,
                        uint8_t buffer[MANIFEST_CHUNK_SIZE]);

/* Adds what was left out to the entries of @manifest. False: no memory. */
bool quiet_merge(const struct quiet *quiet, struct manifest *manifest);
