/*
 * Fuzzes the parser of manifests. The input is one page, and also a root. An accepted manifest has only
 * entries inside its paths, and survives being stored again.
 */
#include <string.h>

#include "fuzz.h"
#include "optional/files/manifest_internal.h"

static enum sync_result fetch(void *userdata, const struct sync_id *ids, size_t count, struct chunks *into,
                              struct problem *problem)
{
    (void)problem;
    for (size_t i = 0; i < count; i++) {
        const struct chunk *chunk = chunks_find(userdata, &ids[i]);

        FUZZ_ASSERT(!chunk || chunks_add(into, &ids[i], chunk->data, chunk->size));
    }
    return SYNC_OK;
}

/* Equal rights must have only one text. */
static void check_acl(const char *text)
{
    static struct acl_item items[ACL_TEXT_SIZE / 8];
    char again[ACL_TEXT_SIZE];
    size_t count = 0;

    for (const char *rest = text; acl_next(&rest, &items[count]);)
        count++;
    FUZZ_ASSERT(acl_format(items, count, again) && strcmp(again, text) == 0);
}

static void check_entry(const struct manifest *manifest, size_t index)
{
    const struct manifest_entry *entry = &manifest->entries[index];
    size_t places = 0;

    for (size_t i = 0; i < manifest->path_count; i++)
        places += sync_path_within(entry->path, manifest->paths[i]);
    FUZZ_ASSERT(places == 1);
    FUZZ_ASSERT((acl_safe_mode(entry->acl, entry->mode) & ~entry->mode) == 0);
    if (entry->acl)
        check_acl(entry->acl);
    FUZZ_ASSERT(!strstr(entry->path, "//") && !strstr(entry->path, "/../") && !strstr(entry->path, "/./"));
    FUZZ_ASSERT(strcmp(strrchr(entry->path, '/'), "/..") != 0);
    for (size_t i = 0; i < index; i++)
        FUZZ_ASSERT(manifest->entries[i].kind == MANIFEST_DIRECTORY ||
                    !sync_path_within(entry->path, manifest->entries[i].path));
}

static void load(struct chunks *store, const struct sync_id *root)
{
    static const struct seal_key key;
    struct manifest manifest = {}, again = {};
    struct problem problem;

    if (manifest_load(root, &(struct chunk_source){fetch, store}, NULL, &manifest, &problem) != SYNC_OK)
        return;
    for (size_t i = 0; i < manifest.entry_count; i++)
        check_entry(&manifest, i);
    FUZZ_ASSERT(manifest_encode(&manifest, &key, &problem) == SYNC_OK);
    FUZZ_ASSERT(manifest_load(&manifest.root, &(struct chunk_source){fetch, &manifest.pages}, NULL, &again,
                              &problem) == SYNC_OK);
    FUZZ_ASSERT(manifest_compare(&manifest, &again, NULL, NULL) == 0);
    FUZZ_ASSERT(again.parent_count == manifest.parent_count);
    manifest_deinit(&manifest);
    manifest_deinit(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct sync_id input = {{1}}, root = {{2}};
    uint8_t bytes[8 + SYNC_ID_SIZE + 4];
    struct wire w = {.data = bytes, .size = sizeof bytes};
    struct chunks store = {};

    wire_put_bytes(&w, "GLM\1\0\0\0\1", 8);
    wire_put_bytes(&w, &input, sizeof input);
    wire_put(&w, size, 4);
    FUZZ_ASSERT(chunks_add(&store, &input, data, size) && chunks_add(&store, &root, bytes, sizeof bytes));
    load(&store, &root);
    load(&store, &input);
    chunks_deinit(&store);
    return 0;
}
