#pragma once
/* Builds and encodes manifests. For the code in disk/ and its tests. */

#include <limits.h>

#include "optional/files/acl.h"
#include "optional/files/manifest.h"
#include "optional/files/wire.h"

#define MANIFEST_CHUNK_SIZE      ((size_t)32 << 10) /* files are split into chunks of this size */
#define MANIFEST_SIZE_MAX        ((size_t)8 << 20)  /* bytes of all pages together */
#define MANIFEST_DEPTH_MAX       100                /* components below a synced path */
#define MANIFEST_OWNER_SIZE      256
#define MANIFEST_FILE_MODES      01777U /* no setuid, no setgid */
#define MANIFEST_DIRECTORY_MODES 03777U

/* Like calloc(), but NULL always means no memory, also for a @count of 0. */
void *sync_array(size_t count, size_t item_size);

/*
 * Makes room for one more item in *@array, which holds @count items. The capacity is derived from @count, so
 * only this function may allocate the array. False: no memory.
 */
bool sync_grow(void *array, size_t count, size_t item_size);

/* ------------------------------------------------------------------ paths */

/* Absolute and not too long, without ".", ".." or an empty component. "/" is not valid. */
bool sync_path_valid(const char *path);

/*
 * Makes @path absolute, starting from @directory, and resolves "." and "..". "/" becomes "". False: the
 * result is too long.
 */
bool sync_path_normalise(const char *directory, const char *path, char ret[PATH_MAX]);

/* The order of entries: like strcmp(), but a slash comes before every other byte. */
int sync_path_compare(const char *a, const char *b);

/* Is @path equal to @directory, or below it? */
bool sync_path_within(const char *path, const char *directory);

/* ------------------------------------------------------------------ building. False: no memory. */

/* These two keep their list sorted, and drop duplicates. */
bool manifest_add_path(struct manifest *manifest, const char *path);
bool manifest_add_exclude(struct manifest *manifest, const char *pattern);

/* Appends a copy of @entry. The caller must add the entries in sorted order. */
bool manifest_add(struct manifest *manifest, const struct manifest_entry *entry);

/* Inserts a copy of @entry into manifest->parents, unless its path is there already. */
bool manifest_add_parent(struct manifest *manifest, const struct manifest_entry *entry);
const struct manifest_entry *manifest_find_parent(const struct manifest *manifest, const char *path);

/* The position of the first entry that does not come before @path. */
size_t manifest_position(const struct manifest *manifest, const char *path);
const struct manifest_entry *manifest_find(const struct manifest *manifest, const char *path);

static inline size_t manifest_chunk_count(uint64_t size)
{
    return (size_t)((size + MANIFEST_CHUNK_SIZE - 1) / MANIFEST_CHUNK_SIZE);
}

static inline size_t manifest_chunk_size(const struct manifest_entry *file, size_t index)
{
    return index + 1 < file->chunk_count ? MANIFEST_CHUNK_SIZE
                                         : (size_t)file->size - index * MANIFEST_CHUNK_SIZE;
}

/* Compares the kind, and a file's bytes or a link's target. */
bool manifest_same_content(const struct manifest_entry *a, const struct manifest_entry *b);

/* Compares the mode, the user, the group, and the ACL if both entries record it. */
bool manifest_same_access(const struct manifest_entry *a, const struct manifest_entry *b);

/* Compares all fields but the path. */
bool manifest_same_entry(const struct manifest_entry *a, const struct manifest_entry *b);

/* ------------------------------------------------------------------ the format */

/* Computes manifest->pages and manifest->root. Checks the total size, but does not validate the entries. */
enum sync_result manifest_encode(struct manifest *manifest, const struct seal_key *key,
                                 struct problem *ret_problem);

/* A decoded entry, with buffers for its strings. entry.chunks points into the buffer that was decoded. */
struct manifest_record {
    struct manifest_entry entry;
    char path[PATH_MAX], target[PATH_MAX], user[MANIFEST_OWNER_SIZE], group[MANIFEST_OWNER_SIZE];
    char acl[ACL_TEXT_SIZE];
};

void manifest_put_text(struct wire *w, const char *text);
size_t manifest_entry_size(const struct manifest_entry *entry);
void manifest_put_entry(struct wire *w, const struct manifest_entry *entry);

/* False: not valid. */
bool manifest_get_text(struct wire *w, char *ret, size_t size);
bool manifest_get_entry(struct wire *w, struct manifest_record *ret);
