/* Proves that a scan shows all files at one instant (R23). */
#include "optional/files/disk/instant.h"

#include <errno.h>
#include <sys/mman.h>

#include "util/cleanup.h"
#include "util/macro.h"

#define RELEASE_BYTES ((size_t)2 << 20) /* a multiple of the size of a page */

bool instant_init(struct instant *instant, uint64_t expected_bytes)
{
    uint8_t *memory = mmap(NULL, SYNC_BYTES_MAX, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (memory == MAP_FAILED)
        return false;
    if (expected_bytes >= RELEASE_BYTES)
        madvise(memory, SYNC_BYTES_MAX, MADV_HUGEPAGE);
    memset(memory, 0, min_u64(expected_bytes, SYNC_BYTES_MAX));
    *instant = (struct instant){.memory = memory};
    return true;
}

void instant_deinit(struct instant *instant)
{
    if (instant->memory)
        munmap(instant->memory, SYNC_BYTES_MAX);
    free(instant->entries);
    *instant = (struct instant){};
}

int instant_copy(struct instant *instant, int fd, struct statx *st)
{
    uint8_t *copy = instant->memory + instant->used;
    ssize_t size =
        st->stx_size > SYNC_BYTES_MAX - instant->used ? -EFBIG : disk_read_fully(fd, copy, st->stx_size);

    if (size < 0)
        return (int)size;
    st->stx_size = (size_t)size;
    instant->used += (size_t)size;
    instant->last_copy = copy;
    return 0;
}

bool instant_note(struct instant *instant, const struct statx *st)
{
    if (!sync_grow(&instant->entries, instant->count, sizeof *instant->entries))
        return false;
    instant->entries[instant->count++] =
        (struct seen_entry){disk_stamp(st), st->stx_mode, st->stx_uid, st->stx_gid, instant->last_copy};
    instant->last_copy = NULL;
    return true;
}

const struct seen_entry *instant_match(struct instant *instant, const struct manifest *manifest,
                                       const struct manifest_entry *entry, const struct statx *st)
{
    const struct stamp stamp = disk_stamp(st);
    size_t at = instant->compared++;

    if (at >= instant->count)
        return NULL;
    const struct seen_entry *seen = &instant->entries[at];
    const struct manifest_entry *noted = &manifest->entries[at];
    bool same = strcmp(noted->path, entry->path) == 0 && memcmp(&seen->stamp, &stamp, sizeof stamp) == 0 &&
                seen->mode == st->stx_mode && seen->uid == st->stx_uid && seen->gid == st->stx_gid &&
                (!entry->target || strcmp(noted->target, entry->target) == 0);

    return same ? seen : NULL;
}

bool instant_same_bytes(const struct seen_entry *seen, const struct folder *folder, const char *name,
                        uint8_t buffer[MANIFEST_CHUNK_SIZE])
{
    struct statx st;

    if (!seen->copy)
        return true;
    _cleanup_(closep) int fd = disk_open_file(folder, name, &st);

    for (size_t at = 0; fd >= 0 && at < seen->stamp.size; at += MANIFEST_CHUNK_SIZE) {
        size_t size = min_u64(seen->stamp.size - at, MANIFEST_CHUNK_SIZE);

        if (disk_read_fully(fd, buffer, size) != (ssize_t)size || memcmp(buffer, seen->copy + at, size) != 0)
            return false;
    }
    return fd >= 0;
}

void instant_release(struct instant *instant, const uint8_t *end)
{
    for (; (size_t)(end - instant->memory) - instant->released >= RELEASE_BYTES;
         instant->released += RELEASE_BYTES)
        madvise(instant->memory + instant->released, RELEASE_BYTES, MADV_DONTNEED);
}

/* ------------------------------------------------------------------ quiet entries */

#define REST_S    5
#define NO_PARENT SIZE_MAX

struct quiet_subtree {
    size_t parent, end; /* positions of the entry's directory, and of the first entry after its subtree */
    bool busy;          /* the entry, or one below it, is not quiet */
    bool left_out;
};

void quiet_deinit(struct quiet *quiet)
{
    manifest_deinit(&quiet->manifest);
    instant_deinit(&quiet->instant);
    free(quiet->subtrees);
    *quiet = (struct quiet){};
}

/*
 * Guesses from its times whether an entry is quiet. A regular file must also be in @cache. That catches a
 * change that the times do not show: a scan that sees such a change drops the file from the cache.
 */
bool quiet_guess(const struct quiet *quiet, const struct stat_cache *cache, struct stamp stamp, uint32_t mode)
{
    int64_t now_s = quiet->began.tv_sec;

    return cache_can_trust(&stamp, &quiet->began) &&
           (stamp.mtime_s < now_s - REST_S || stamp.mtime_s > now_s + REST_S) &&
           (!S_ISREG(mode) || cache_find(cache, &stamp));
}

bool quiet_find_subtrees(struct quiet *quiet, const struct stat_cache *cache)
{
    const struct manifest_entry *entries = quiet->manifest.entries;
    struct quiet_subtree *subtrees = quiet->subtrees =
        sync_array(quiet->manifest.entry_count, sizeof *subtrees);

    for (size_t i = 0; subtrees && i < quiet->manifest.entry_count; i++) {
        const struct seen_entry *seen = &quiet->instant.entries[i];
        bool busy = !quiet_guess(quiet, cache, seen->stamp, seen->mode);
        size_t parent = i > 0 ? i - 1 : NO_PARENT;

        while (parent != NO_PARENT && !sync_path_within(entries[i].path, entries[parent].path))
            parent = subtrees[parent].parent;
        subtrees[i].parent = parent;
        quiet->busy_bytes += busy ? entries[i].size : 0;
        for (size_t k = i; k != NO_PARENT; k = subtrees[k].parent) {
            subtrees[k].end = i + 1;
            subtrees[k].busy = subtrees[k].busy || busy;
        }
    }
    return subtrees != NULL;
}

/*
 * Is @folder the directory in which @subtree was noted? Compares the inodes, because another directory may
 * have that name just during the pause.
 */
static bool is_in(const struct quiet *quiet, const struct quiet_subtree *subtree, const struct folder *folder)
{
    return subtree->parent == NO_PARENT ||
           quiet->instant.entries[subtree->parent].stamp.inode == folder->st.stx_ino;
}

bool quiet_leave_out(struct quiet *quiet, const char *path, const struct folder *folder, bool first)
{
    const struct manifest *m = &quiet->manifest;

    for (; quiet->next < m->entry_count && strcmp(m->entries[quiet->next].path, path) != 0; quiet->next++)
        if (sync_path_compare(m->entries[quiet->next].path, path) > 0)
            return false;
    if (quiet->next == m->entry_count)
        return false;

    const struct quiet_subtree *subtree = &quiet->subtrees[quiet->next];

    if (subtree->busy || !is_in(quiet, subtree, folder) || !(first || subtree->left_out))
        return false;
    for (; quiet->next < subtree->end; quiet->next++)
        quiet->subtrees[quiet->next].left_out = true;
    return true;
}

/*
 * Checks that the entries that the pause has left out are unchanged. A quiet entry's ctime was more than one
 * clock tick old when it was noted, so any later change gives another stamp. Directories and links therefore
 * need not be read again.
 */
bool quiet_is_unchanged(const struct quiet *quiet, struct disk_tree *tree,
                        uint8_t buffer[MANIFEST_CHUNK_SIZE])
{
    for (size_t i = 0; i < quiet->manifest.entry_count; i++) {
        const struct seen_entry *seen = &quiet->instant.entries[i];
        const struct folder *folder = NULL;
        const char *name = NULL;
        struct statx st;

        if (!quiet->subtrees[i].left_out)
            continue;
        if (disk_tree_enter(tree, quiet->manifest.entries[i].path, &folder, &name) < 0 ||
            disk_stat(folder->fd, name, &st) < 0)
            return false;

        const struct stamp stamp = disk_stamp(&st);

        if (memcmp(&stamp, &seen->stamp, sizeof stamp) != 0)
            return false;
        if (!instant_same_bytes(seen, folder, name, buffer))
            return false;
    }
    return true;
}

static int compare_entries(const void *a, const void *b)
{
    const struct manifest_entry *x = a, *y = b;

    return sync_path_compare(x->path, y->path);
}

bool quiet_merge(const struct quiet *quiet, struct manifest *manifest)
{
    for (size_t i = 0; i < quiet->manifest.entry_count; i++)
        if (quiet->subtrees[i].left_out && !manifest_add(manifest, &quiet->manifest.entries[i]))
            return false;
    if (manifest->entry_count > 1)
        qsort(manifest->entries, manifest->entry_count, sizeof *manifest->entries, compare_entries);
    return true;
}
