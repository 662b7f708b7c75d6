#include "optional/files/disk/quiet.h"

#include "util/cleanup.h"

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
    *quiet = (struct quiet){0};
}

/* The cache lacks each file that has changed since this push began, also if its times do not show that. */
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

/* Compares the inodes: another directory may have taken the name just during the pause. */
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

/* Each stamp is older than a clock tick. So it also stands for a directory's names, and a link's target. */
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
