#pragma once
/*
 * Proves that a scan shows all files at one instant (R23). A first walk over the synced paths notes each
 * entry's metadata, and copies the changed files into memory. A second walk compares the disk with these
 * notes and copies. If nothing differs, they show the files at the moment between the two walks.
 *
 * The copies are compared byte by byte: file times may be coarse, and a write through mmap() need not change
 * them. Hashing and fsync() come later, so the files need to stay unchanged only for a short time.
 */
#include <time.h>

#include "optional/files/disk/internal.h"

/* An entry, as the first walk saw it. */
struct seen_entry {
    struct stamp stamp;
    uint32_t mode, uid, gid;
    const uint8_t *copy; /* the content; NULL: not a file, or not read, as when its chunk ids are cached */
};

struct instant {
    struct seen_entry *entries; /* one for each entry of the scan's manifest, in the same order */
    size_t count, compared;
    uint8_t *memory; /* for the copies */
    size_t used, released;
    const uint8_t *last_copy;
};

/* Touches the memory for @expected_bytes in advance: page faults cost more than a copy. False: no memory. */
bool instant_init(struct instant *instant, uint64_t expected_bytes);
void instant_deinit(struct instant *instant);

/*
 * For the first walk. instant_copy() copies the file @fd into memory, and lowers the size in @st if the file
 * has shrunk. instant_note() then records the entry's metadata, together with that copy.
 */
int instant_copy(struct instant *instant, int fd, struct statx *st);
bool instant_note(struct instant *instant, const struct statx *st); /* false: no memory */

/* The second walk: returns what the first walk noted for the next @entry; NULL: the entry has changed. */
const struct seen_entry *instant_match(struct instant *instant, const struct manifest *manifest,
                                       const struct manifest_entry *entry, const struct statx *st);
bool instant_same_bytes(const struct seen_entry *seen, const struct folder *folder, const char *name,
                        uint8_t buffer[MANIFEST_CHUNK_SIZE]);

/* Gives the memory of the copies before @end back to the kernel. */
void instant_release(struct instant *instant, const uint8_t *end);

/* ------------------------------------------------------------------ quiet entries */

/*
 * Shortens a pause (R23). *Quiet* entries, which have not changed for some seconds, are noted before the
 * pause, and compared after it. The other entries are noted and compared within it. If nothing differs, the
 * notes show all entries at one moment of the pause.
 *
 * That an entry is quiet is only a guess. If it changes after all, the scan must be repeated. Nothing relies
 * on inotify.
 */

/* Begins as zero. */
struct quiet {
    struct timespec began; /* when the walk before the pause began */
    struct manifest manifest;
    struct instant instant; /* the notes of that walk; it copies only quiet files */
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
 * May a walk in the pause leave out @path, which is in @folder? Yes if it and all below it are quiet. Pass
 * the paths in sorted order. The second walk (@first is false) may leave out only what the first walk has
 * left out.
 */
bool quiet_leave_out(struct quiet *quiet, const char *path, const struct folder *folder, bool first);

/* After the pause: are the entries that its walks have left out still as they were noted before it? */
bool quiet_is_unchanged(const struct quiet *quiet, struct disk_tree *tree,
                        uint8_t buffer[MANIFEST_CHUNK_SIZE]);

/* Adds the entries that the walks in the pause have left out to @manifest. False: no memory. */
bool quiet_merge(const struct quiet *quiet, struct manifest *manifest);
