/* Builds, searches and compares manifests in memory. */
#include <stdio.h>
#include <stdlib.h>

#include "optional/files/manifest_internal.h"
#include "optional/files/problem.h"

#define GROW_MIN 16

void *sync_array(size_t count, size_t item_size)
{
    return calloc(count > 0 ? count : 1, item_size);
}

bool sync_grow(void *array, size_t count, size_t item_size)
{
    void **items = array;

    if (count > 0 && (count < GROW_MIN || (count & (count - 1)) != 0))
        return true;

    void *larger = reallocarray(*items, count > 0 ? 2 * count : GROW_MIN, item_size);

    if (larger)
        *items = larger;
    return larger != NULL;
}

/* ------------------------------------------------------------------ paths */

bool sync_path_valid(const char *path)
{
    if (path[0] != '/' || strlen(path) >= PATH_MAX)
        return false;
    while (*path == '/') {
        size_t length = strcspn(++path, "/");

        if (length > NAME_MAX || (length <= 2 && strspn(path, ".") == length))
            return false;
        path += length;
    }
    return true;
}

bool sync_path_normalise(const char *directory, const char *path, char ret[PATH_MAX])
{
    char whole[PATH_MAX], *rest = NULL;

    if (snprintf(whole, sizeof whole, "%s/%s", path[0] == '/' ? "" : directory, path) >= (int)sizeof whole)
        return false;
    ret[0] = '\0';
    for (const char *name = strtok_r(whole, "/", &rest); name; name = strtok_r(NULL, "/", &rest)) {
        if (strcmp(name, "..") == 0)
            *(strrchr(ret, '/') ?: ret) = '\0';
        else if (strcmp(name, ".") != 0)
            sprintf(ret + strlen(ret), "/%s", name);
    }
    return true;
}

static int rank(char c)
{
    return c == '\0' ? 0 : c == '/' ? 1 : (unsigned char)c + 1;
}

int sync_path_compare(const char *a, const char *b)
{
    while (*a != '\0' && *a == *b) {
        a++;
        b++;
    }
    return rank(*a) - rank(*b);
}

bool sync_path_within(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    return strncmp(path, directory, length) == 0 && (path[length] == '\0' || path[length] == '/');
}

/* ------------------------------------------------------------------ building */

void manifest_deinit(struct manifest *manifest)
{
    for (size_t i = 0; i < manifest->path_count; i++)
        free(manifest->paths[i]);
    for (size_t i = 0; i < manifest->exclude_count; i++)
        free(manifest->excludes[i]);
    for (size_t i = 0; i < manifest->entry_count; i++)
        free(manifest->entries[i].path);
    for (size_t i = 0; i < manifest->parent_count; i++)
        free(manifest->parents[i].path);
    free(manifest->parents);
    free(manifest->paths);
    free(manifest->excludes);
    free(manifest->entries);
    chunks_deinit(&manifest->pages);
    *manifest = (struct manifest){};
}

static bool insert_text(char ***list, size_t *count, const char *text)
{
    size_t at = *count;

    while (at > 0 && sync_path_compare((*list)[at - 1], text) > 0)
        at--;
    if (at > 0 && strcmp((*list)[at - 1], text) == 0)
        return true;

    char *copy = sync_grow(list, *count, sizeof **list) ? strdup(text) : NULL;

    if (!copy)
        return false;
    memmove(*list + at + 1, *list + at, (*count - at) * sizeof **list);
    (*list)[at] = copy;
    ++*count;
    return true;
}

bool manifest_add_path(struct manifest *manifest, const char *path)
{
    return insert_text(&manifest->paths, &manifest->path_count, path);
}

bool manifest_add_exclude(struct manifest *manifest, const char *pattern)
{
    return insert_text(&manifest->excludes, &manifest->exclude_count, pattern);
}

/* Copies the strings and chunk ids of @entry into one allocation. Freeing the copy's path frees them all. */
static bool append_copy(struct manifest_entry **list, size_t *count, const struct manifest_entry *entry)
{
    const char *target = entry->target ? entry->target : "";
    size_t ids_size = entry->chunk_count * sizeof *entry->chunks;
    size_t size = strlen(entry->path) + strlen(entry->user) + strlen(entry->group) + strlen(target) + 4;
    struct manifest_entry copy = *entry;

    if (!sync_grow(list, *count, sizeof copy))
        return false;
    copy.path = malloc(size + ids_size + (entry->acl ? strlen(entry->acl) + 1 : 0));
    if (!copy.path)
        return false;
    copy.user = stpcpy(copy.path, entry->path) + 1;
    copy.group = stpcpy(copy.user, entry->user) + 1;
    copy.target = stpcpy(copy.group, entry->group) + 1;
    strcpy(copy.target, target);
    if (entry->kind != MANIFEST_LINK)
        copy.target = NULL;
    copy.chunks = ids_size > 0 ? memcpy(copy.path + size, entry->chunks, ids_size) : NULL;
    copy.acl = entry->acl ? strcpy(copy.path + size + ids_size, entry->acl) : NULL;
    (*list)[(*count)++] = copy;
    return true;
}

bool manifest_add_parent(struct manifest *manifest, const struct manifest_entry *entry)
{
    size_t at = manifest->parent_count;

    while (at > 0 && sync_path_compare(manifest->parents[at - 1].path, entry->path) > 0)
        at--;
    if (at > 0 && strcmp(manifest->parents[at - 1].path, entry->path) == 0)
        return true;
    if (!append_copy(&manifest->parents, &manifest->parent_count, entry))
        return false;

    struct manifest_entry *list = manifest->parents, copy = list[manifest->parent_count - 1];

    memmove(list + at + 1, list + at, (manifest->parent_count - 1 - at) * sizeof *list);
    list[at] = copy;
    return true;
}

bool manifest_add(struct manifest *manifest, const struct manifest_entry *entry)
{
    if (!append_copy(&manifest->entries, &manifest->entry_count, entry))
        return false;
    manifest->files += entry->kind != MANIFEST_DIRECTORY;
    manifest->bytes += entry->size;
    return true;
}

/* ------------------------------------------------------------------ looking up */

bool manifest_has_path(const struct manifest *manifest, const char *path)
{
    for (size_t i = 0; i < manifest->path_count; i++)
        if (strcmp(manifest->paths[i], path) == 0)
            return true;
    return false;
}

size_t manifest_position(const struct manifest *manifest, const char *path)
{
    size_t low = 0, high = manifest->entry_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (sync_path_compare(manifest->entries[middle].path, path) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct manifest_entry *manifest_find(const struct manifest *manifest, const char *path)
{
    size_t at = manifest_position(manifest, path);

    if (at == manifest->entry_count || strcmp(manifest->entries[at].path, path) != 0)
        return NULL;
    return &manifest->entries[at];
}

const struct manifest_entry *manifest_find_parent(const struct manifest *manifest, const char *path)
{
    return manifest_find(
        &(struct manifest){.entries = manifest->parents, .entry_count = manifest->parent_count}, path);
}

bool manifest_list_chunks(const struct manifest *manifest, struct chunks *into)
{
    for (const struct chunk *page = NULL; (page = chunks_next(&manifest->pages, page));)
        if (!chunks_add(into, &page->id, NULL, page->size))
            return false;
    for (size_t i = 0; i < manifest->entry_count; i++) {
        const struct manifest_entry *entry = &manifest->entries[i];

        for (size_t k = 0; k < entry->chunk_count; k++)
            if (!chunks_add(into, &entry->chunks[k], NULL, manifest_chunk_size(entry, k)))
                return false;
    }
    return true;
}

const char *manifest_path_of_chunk(const struct manifest *manifest, const struct sync_id *id)
{
    for (size_t i = 0; i < manifest->entry_count; i++)
        for (size_t k = 0; k < manifest->entries[i].chunk_count; k++)
            if (sync_id_equal(&manifest->entries[i].chunks[k], id))
                return manifest->entries[i].path;
    return NULL;
}

/* ------------------------------------------------------------------ comparing */

bool manifest_same_content(const struct manifest_entry *a, const struct manifest_entry *b)
{
    if (a->kind != b->kind || a->size != b->size)
        return false;
    if (a->kind == MANIFEST_LINK)
        return strcmp(a->target, b->target) == 0;
    return a->chunk_count == 0 || memcmp(a->chunks, b->chunks, a->chunk_count * sizeof *a->chunks) == 0;
}

bool manifest_same_access(const struct manifest_entry *a, const struct manifest_entry *b)
{
    if (strcmp(a->user, b->user) != 0 || strcmp(a->group, b->group) != 0)
        return false;
    if (a->acl && b->acl)
        return a->mode == b->mode && strcmp(a->acl, b->acl) == 0;
    /*
     * One entry has the format of release 0.3.0, which records no ACL. That release stored the file's mode
     * unchanged, but later ones stored acl_safe_mode() of it in that format. Accept both modes.
     */
    return a->mode == b->mode || acl_safe_mode(a->acl, a->mode) == acl_safe_mode(b->acl, b->mode);
}

bool manifest_same_entry(const struct manifest_entry *a, const struct manifest_entry *b)
{
    return a->mtime_s == b->mtime_s && a->mtime_ns == b->mtime_ns && manifest_same_content(a, b) &&
           manifest_same_access(a, b);
}

size_t manifest_compare(const struct manifest *from, const struct manifest *to, manifest_change_fn fn,
                        void *userdata)
{
    size_t count = 0;

    for (size_t i = 0, k = 0; i < from->entry_count || k < to->entry_count;) {
        int order = i == from->entry_count ? 1
                    : k == to->entry_count ? -1
                                           : sync_path_compare(from->entries[i].path, to->entries[k].path);

        if (order != 0 || !manifest_same_entry(&from->entries[i], &to->entries[k])) {
            count++;
            if (fn && order < 0)
                fn(userdata, MANIFEST_REMOVED, &from->entries[i]);
            else if (fn)
                fn(userdata, order > 0 ? MANIFEST_ADDED : MANIFEST_CHANGED, &to->entries[k]);
        }
        i += order <= 0;
        k += order >= 0;
    }
    return count;
}

static bool same_texts(char *const *a, char *const *b, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(a[i], b[i]) != 0)
            return false;
    return true;
}

bool manifest_same_files(const struct manifest *a, const struct manifest *b)
{
    return a->path_count == b->path_count && same_texts(a->paths, b->paths, a->path_count) &&
           a->exclude_count == b->exclude_count && same_texts(a->excludes, b->excludes, a->exclude_count) &&
           manifest_compare(a, b, NULL, NULL) == 0;
}
