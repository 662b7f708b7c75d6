#include "optional/files/selection.h"

#include "optional/files/disk/internal.h"
#include "optional/files/sqlite.h"
#include "util/cleanup.h"
#include "util/hash.h"

static uint64_t digest_of(const char *path, size_t length, bool with_journals)
{
    return hash_bytes(HASH_INIT, path, length) << 1 | with_journals;
}

void selection_add(struct sync_selection *s, const char *path, bool with_journals)
{
    s->digests[s->count++] = digest_of(path, strlen(path), with_journals);
}

static bool has_digest(const struct sync_selection *s, uint64_t digest)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->digests[i] == digest)
            return true;
    return false;
}

bool selection_has(const struct sync_selection *s, const char *path)
{
    size_t length = strlen(path), stem = sqlite_stem_length(path, SQLITE_SUFFIXES);

    if (stem != 0 && has_digest(s, digest_of(path, stem, true)))
        return true;
    for (size_t i = 0; i <= length; i++)
        if ((i == length || path[i] == '/') &&
            (has_digest(s, digest_of(path, i, false)) || has_digest(s, digest_of(path, i, true))))
            return true;
    return false;
}

bool selection_in_scope(const struct manifest *m, const char *path)
{
    char above[PATH_MAX];

    for (snprintf(above, sizeof above, "%s", path); above[0] == '/'; *strrchr(above, '/') = '\0') {
        if (manifest_has_path(m, above))
            return true;
        if (disk_excludes(disk_list_of(m->excludes, m->exclude_count), above))
            return false;
    }
    return false;
}

/* Copies @entry from @from to @into. First copies each parent directory of @entry that @into lacks. */
static enum sync_result add_with_parents(struct manifest *into, const struct manifest *from,
                                         const struct manifest_entry *entry, struct problem *problem)
{
    char parent[PATH_MAX];

    for (const char *slash = entry->path; (slash = strchr(slash + 1, '/'));) {
        snprintf(parent, sizeof parent, "%.*s", (int)(slash - entry->path), entry->path);
        const struct manifest_entry *have = manifest_find(into, parent),
                                    *needed = manifest_find(from, parent);

        if (have && have->kind != MANIFEST_DIRECTORY)
            return sync_fail(problem, "name that directory with --path, or restore the whole snapshot",
                             "%s is a directory in only one of the snapshots, so %s has no place",
                             SHORT_PATH(parent), SHORT_PATH(entry->path));
        if (!have && needed && selection_in_scope(into, parent) && !manifest_add(into, needed))
            return sync_no_memory(problem);
    }
    return manifest_add(into, entry) ? SYNC_OK : sync_no_memory(problem);
}

static bool copy_scope(struct manifest *into, const struct manifest *from)
{
    bool ok = true;

    for (size_t i = 0; ok && i < from->path_count; i++)
        ok = manifest_add_path(into, from->paths[i]);
    for (size_t i = 0; ok && i < from->exclude_count; i++)
        ok = manifest_add_exclude(into, from->excludes[i]);
    return ok;
}

/*
 * Copies the list of the directories above the synced paths. A snapshot omits them for a synced path that did
 * not exist, so the merged list may be incomplete. @into->has_access therefore stays false. The restore then
 * uses the list only to create missing directories, and changes no existing one.
 */
static bool copy_parents(struct manifest *into, const struct manifest *from)
{
    for (size_t i = 0; i < from->parent_count; i++)
        if (!manifest_add_parent(into, &from->parents[i]))
            return false;
    return true;
}

enum sync_result selection_merge(const struct sync_selection *s, const struct manifest *head,
                                 struct manifest *older, struct problem *problem)
{
    _cleanup_(manifest_deinit) struct manifest merged = {};
    enum sync_result r =
        copy_scope(&merged, head) && copy_parents(&merged, head) && copy_parents(&merged, older)
            ? SYNC_OK
            : sync_no_memory(problem);

    for (size_t i = 0, k = 0; r == SYNC_OK && (i < older->entry_count || k < head->entry_count);) {
        int order = i == older->entry_count ? 1
                    : k == head->entry_count
                        ? -1
                        : sync_path_compare(older->entries[i].path, head->entries[k].path);
        const char *path = order <= 0 ? older->entries[i].path : head->entries[k].path;
        bool goes_back =
            selection_has(s, path) && selection_in_scope(older, path) && selection_in_scope(head, path);

        if (goes_back && order <= 0)
            r = add_with_parents(&merged, older, &older->entries[i], problem);
        else if (!goes_back && order >= 0)
            r = add_with_parents(&merged, head, &head->entries[k], problem);
        i += order <= 0;
        k += order >= 0;
    }
    if (r != SYNC_OK)
        return r;
    manifest_deinit(older);
    *older = merged;
    merged = (struct manifest){};
    return SYNC_OK;
}
