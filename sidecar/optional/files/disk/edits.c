/*
 * Finds what was changed on this host while no controller ran here (R24).
 *
 * The file `baseline` lists the synced paths as the last controller left them, or as they were when this host
 * joined. If it is missing or not valid, a new one is made. So it needs no fsync().
 *
 *   tag:8, for each entry: path, whole:8, shared:8; then the FNV-1a hash of all that:8
 */
#include <errno.h>

#include "optional/files/disk/internal.h"
#include "optional/files/suspects.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/hash.h"

#define HASH_SIZE         ((size_t)8)
#define BASELINE_SIZE_MAX ((off_t)64 << 20)

/* Hashes of an entry's content and access rights. Zero: the entry does not exist. */
struct hashes {
    uint64_t whole;
    uint64_t shared; /* without the lines that match ignore_lines, which an apply keeps */
};

struct search {
    struct disk *disk;
    const struct manifest *head;
    const struct chunk_source *source;
    struct manifest paths;
    struct disk_tree tree;
    struct survey local;
    struct wire old, next; /* the old and the new baseline; data NULL: none */
    struct sync_found_edits *found;
    struct problem *problem;
};

static void search_deinit(struct search *s)
{
    disk_tree_close(&s->tree);
    manifest_deinit(&s->paths);
    survey_deinit(&s->local);
    free(s->old.data);
    free(s->next.data);
}

/* ------------------------------------------------------------------ hashes */

static uint64_t add_text(uint64_t hash, const char *text)
{
    return text ? hash_bytes(hash, text, strlen(text) + 1) : hash;
}

static uint64_t add_list(uint64_t hash, struct disk_list list)
{
    for (size_t i = 0; i < list.count; i++)
        hash = add_text(hash, list.items[i]);
    return add_text(hash, "");
}

static uint64_t hash_access(const struct manifest_entry *e)
{
    const uint32_t numbers[] = {e->kind, e->mode};
    uint64_t hash = add_text(hash_bytes(HASH_INIT, numbers, sizeof numbers), e->user);

    return add_text(add_text(hash, e->group), e->acl ? e->acl : "");
}

static uint64_t hash_whole(const struct manifest_entry *e)
{
    if (!e)
        return 0;
    return e->kind == MANIFEST_LINK ? add_text(hash_access(e), e->target)
                                    : hash_bytes(hash_access(e), e->chunks, e->chunk_count * SYNC_ID_SIZE);
}

static bool may_have_own_lines(const struct search *s, const struct manifest_entry *e)
{
    return e && s->disk->ignore_lines.count > 0 && e->kind == MANIFEST_FILE && e->size <= LINES_FILE_SIZE_MAX;
}

static uint64_t hash_shared(const struct search *s, const struct manifest_entry *e,
                            const struct blob *content)
{
    return lines_is_text(content) ? lines_hash_shared(s->disk, content, hash_access(e)) : hash_whole(e);
}

static struct hashes hash_local(struct search *s, const struct manifest_entry *e)
{
    _cleanup_(blob_deinit) struct blob content = {};
    struct hashes hashes = {hash_whole(e), hash_whole(e)};
    struct statx st;

    if (may_have_own_lines(s, e) &&
        disk_tree_read(&s->tree, e->path, LINES_FILE_SIZE_MAX, &content, &st) == 0)
        hashes.shared = hash_shared(s, e, &content);
    return hashes;
}

/* Would applying the head leave @path as it is? */
static enum sync_result equals_head(struct search *s, const char *path, struct hashes local, bool *ret)
{
    const struct manifest_entry *e = manifest_find(s->head, path);
    _cleanup_(chunks_deinit) struct chunks chunks = {};
    _cleanup_(blob_deinit) struct blob content = {};

    *ret = hash_whole(e) == local.whole;
    if (*ret || local.whole == local.shared || !may_have_own_lines(s, e))
        return SYNC_OK;
    enum sync_result r =
        s->source->fetch(s->source->userdata, e->chunks, e->chunk_count, &chunks, s->problem);

    *ret = r == SYNC_OK && disk_assemble(&chunks, e, &content) && hash_shared(s, e, &content) == local.shared;
    return r;
}

/* ------------------------------------------------------------------ the baseline */

/*
 * Hashes the epoch of this host's last start, the encryption key and the sync options. A baseline is valid
 * only with the same tag, because another key or other options give other entries for the same files.
 */
static uint64_t make_tag(const struct search *s, uint64_t epoch)
{
    const struct disk_settings *settings = &s->disk->settings;
    uint64_t tag =
        hash_bytes(HASH_INIT + epoch, settings->key->fingerprint, sizeof settings->key->fingerprint);

    tag = add_list(tag, disk_list_of(s->paths.paths, s->paths.path_count));
    tag = add_list(tag, disk_list_of(s->head->excludes, s->head->exclude_count));
    return add_list(add_list(tag, settings->excludes), settings->ignore_lines);
}

static int load_baseline(struct search *s, uint64_t tag)
{
    _cleanup_(closep) int fd = open(BASELINE_PATH(s->disk), O_RDONLY | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (st.st_size > BASELINE_SIZE_MAX || (size_t)st.st_size < 2 * HASH_SIZE)
        return 0;
    size_t size = (size_t)st.st_size - HASH_SIZE;
    _cleanup_(freep) uint8_t *data = calloc(size + HASH_SIZE, 1);
    ssize_t n = data ? disk_read_fully(fd, data, size + HASH_SIZE) : -ENOMEM;

    if (n < 0)
        return (int)n;
    struct wire body = {.data = data, .size = size}, sum = {.data = data + size, .size = HASH_SIZE};

    if (wire_get(&body, HASH_SIZE) == tag && wire_get(&sum, HASH_SIZE) == hash_bytes(HASH_INIT, data, size)) {
        s->old = body;
        data = NULL;
    }
    return 0;
}

static bool begin_baseline(struct search *s, uint64_t tag)
{
    size_t size = s->old.size + 2 * HASH_SIZE;

    for (size_t i = 0; i < s->local.manifest.entry_count; i++)
        size += strlen(s->local.manifest.entries[i].path) + 3 * HASH_SIZE;
    s->next = (struct wire){.data = calloc(size, 1), .size = size};
    if (s->next.data)
        wire_put(&s->next, tag, HASH_SIZE);
    return s->next.data != NULL;
}

static void put_entry(struct wire *w, const char *path, struct hashes hashes)
{
    if (hashes.whole == 0)
        return;
    manifest_put_text(w, path);
    wire_put(w, hashes.whole, HASH_SIZE);
    wire_put(w, hashes.shared, HASH_SIZE);
}

/* Reads the next entry of a baseline. False: there is no further entry. */
static bool get_entry(struct wire *w, char ret_path[PATH_MAX], struct hashes *ret)
{
    if (w->at >= w->size || !manifest_get_text(w, ret_path, PATH_MAX))
        return false;
    ret->whole = wire_get(w, HASH_SIZE);
    ret->shared = wire_get(w, HASH_SIZE);
    return true;
}

static enum sync_result save_baseline(struct search *s)
{
    struct wire *w = &s->next;

    if (s->old.data && w->at == s->old.size && memcmp(w->data, s->old.data, w->at) == 0)
        return SYNC_OK;
    wire_put(w, hash_bytes(HASH_INIT, w->data, w->at), HASH_SIZE);
    int r = fsio_mkdir_p(s->disk->settings.directory, 0700);

    if (r == 0)
        r = fsio_replace(BASELINE_PATH(s->disk), (const char *)w->data, w->at, 0600, false);
    return r < 0 ? disk_fail(s->problem, r, "write", BASELINE_PATH(s->disk)) : SYNC_OK;
}

/* ------------------------------------------------------------------ the search */

static void take_baseline(struct search *s, struct disk_start start)
{
    for (size_t i = 0; i < s->local.manifest.entry_count; i++) {
        const struct manifest_entry *e = &s->local.manifest.entries[i];
        const struct stamp *stamp = &s->local.stamps[i];

        if (suspects_is_editor_file(e->path))
            continue;
        put_entry(&s->next, e->path, hash_local(s, e));
        if (start.began_ns != 0 && e->kind != MANIFEST_DIRECTORY &&
            (uint64_t)stamp->ctime_s * NS_PER_S + stamp->ctime_ns >= start.began_ns)
            s->found->touched |= UINT64_C(1) << hash_text(e->path) % 61;
    }
}

/*
 * Compares one entry with the baseline. Reports a change that an apply would undo. Any other change goes into
 * the new baseline. Otherwise the file would look edited here as soon as the leader changes it again.
 */
static enum sync_result compare_entry(struct search *s, const char *path, struct hashes was,
                                      const struct manifest_entry *e)
{
    enum sync_result r = SYNC_OK;

    if (hash_whole(e) != was.whole && !suspects_is_editor_file(path)) {
        struct hashes is = hash_local(s, e);
        bool kept = is.shared == was.shared;

        s->found->digest = hash_bytes(add_text(s->found->digest, path), &is, sizeof is);
        if (!kept)
            r = equals_head(s, path, is, &kept);
        if (kept) {
            was = is;
        } else {
            sync_names_add(&s->found->names, SHORT_PATH(path));
            s->found->named_digest = add_text(s->found->named_digest + is.shared, path);
        }
    }
    put_entry(&s->next, path, was);
    return r;
}

static enum sync_result compare_with_baseline(struct search *s)
{
    const struct manifest *local = &s->local.manifest;
    enum sync_result r = SYNC_OK;
    struct hashes was = {};
    char path[PATH_MAX];
    bool more = get_entry(&s->old, path, &was);

    for (size_t i = 0; r == SYNC_OK && (more || i < local->entry_count);) {
        int order = !more                     ? 1
                    : i == local->entry_count ? -1
                                              : sync_path_compare(path, local->entries[i].path);

        if (order > 0) {
            r = compare_entry(s, local->entries[i].path, (struct hashes){0}, &local->entries[i]);
        } else {
            r = compare_entry(s, path, was, order == 0 ? &local->entries[i] : NULL);
            more = get_entry(&s->old, path, &was);
        }
        i += order >= 0;
    }
    sync_names_finish(&s->found->names);
    return r;
}

/*
 * Lists the local files. Fails if a mount has changed, so that an unmounted disk does not look like deleted
 * files.
 */
static enum sync_result survey(struct search *s)
{
    const struct manifest *head = s->head;
    _cleanup_(known_deinit) struct known known = {};

    for (size_t i = 0; i < head->path_count; i++)
        if (disk_list_find(s->disk->settings.paths, head->paths[i]) >= 0 &&
            !manifest_add_path(&s->paths, head->paths[i]))
            return sync_no_memory(s->problem);
    enum sync_result r = known_load(s->disk, false, &known, s->problem);

    if (r == SYNC_OK)
        r = disk_tree_open(s->disk, disk_list_of(s->paths.paths, s->paths.path_count), &s->tree, s->problem);
    if (r == SYNC_OK)
        r = known_check(s->disk, &known, &s->tree, false, s->problem);
    if (r == SYNC_OK)
        r = disk_survey(s->disk, &s->tree, disk_list_of(head->excludes, head->exclude_count), false, true,
                        &s->local, s->problem);
    return r;
}

enum sync_result disk_find_edits(struct disk *disk, const struct manifest *head,
                                 const struct chunk_source *source, struct disk_start start,
                                 struct sync_found_edits *ret, struct problem *ret_problem)
{
    _cleanup_(search_deinit) struct search s = {
        .disk = disk, .head = head, .source = source, .found = ret, .problem = ret_problem};
    enum sync_result r = survey(&s);

    *ret = (struct sync_found_edits){};
    /* A local change may make an apply fail. So make disk_dry_run_if_due() test that again soon. */
    disk->dry_run.stable = false;
    if (r != SYNC_OK)
        return r;
    uint64_t tag = make_tag(&s, start.epoch);
    int error = load_baseline(&s, tag);

    if (error < 0)
        return disk_fail(ret_problem, error, "read", BASELINE_PATH(disk));
    if (!begin_baseline(&s, tag))
        return sync_no_memory(ret_problem);
    if (s.old.data)
        r = compare_with_baseline(&s);
    else
        take_baseline(&s, start);
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer does not know the cleanup attribute */
    return r == SYNC_OK ? save_baseline(&s) : r;
}
