/*
 * A scan walks the synced files once, or several times to prove that it shows all files as of one instant
 * (R23).
 *
 * A scan is *unsteady* if a file changed during it. If a quiet entry (instant.h) changes, that was a *wrong
 * guess*.
 */
#include <time.h>

#include "optional/files/disk/walk.h"
#include "util/cleanup.h"

#define WRONG_GUESSES_MAX 2 /* after so many wrong guesses in a row, read all entries in the pause */
/*
 * Multiplies the size limits after an interrupted write of a snapshot: files of several snapshots may be on
 * the disk.
 */
#define UNFINISHED_FACTOR 4

/* ------------------------------------------------------------------ instants */

/*
 * For a file that was copied into memory: keeps its chunk ids in the cache if it was already synced to disk.
 * If the scan was unsteady, the file's content must also be unchanged. Without this, each retry on overlayfs
 * would fsync() all files again.
 */
static void cache_copy(struct scanner *s, const struct stamp *stamp, const struct manifest_entry *file)
{
    const struct cached *cached = cache_find(&s->disk->cache, stamp);

    if (!cached || !cached->durable)
        s->needs_sync = true;
    else if (!s->unsteady || file->chunk_count == 0 ||
             memcmp(file->chunks, &s->disk->cache.ids[cached->first_id],
                    file->chunk_count * sizeof *file->chunks) == 0)
        cache_add(&s->cache, stamp, true, file->chunks, file->chunk_count);
}

static bool hash_copies(struct scanner *s, struct instant *instant, struct manifest *manifest)
{
    for (size_t i = 0; i < instant->count; i++) {
        const struct seen_entry *seen = &instant->entries[i];
        struct manifest_entry *file = &manifest->entries[i];

        if (!seen->copy)
            continue;
        for (size_t k = 0; k < file->chunk_count; k++) {
            const uint8_t *data = seen->copy + k * MANIFEST_CHUNK_SIZE;

            instant_release(instant, data);
            if (!walk_add_chunk(s, data, manifest_chunk_size(file, k), &file->chunks[k]))
                return false;
        }
        cache_copy(s, &seen->stamp, file);
    }
    return true;
}

/*
 * Copies the files in one walk, and checks in a second walk that none has changed. It checks even during a
 * pause: the pause may end early, and it does not stop other writers.
 */
static enum sync_result copy_and_compare(struct scanner *s, const struct disk_tree *tree, uint64_t bytes)
{
    const struct disk_settings *settings = &s->disk->settings;

    if (!instant_init(&s->instant, bytes))
        return sync_no_memory(s->problem);
    s->in_pause = s->flags & DISK_PAUSE;
    if (s->in_pause)
        settings->pause(settings->userdata, true);

    enum sync_result r = walk_tree(s, tree, WALK_COPY);

    if (r == SYNC_OK &&
        (walk_tree(s, tree, WALK_COMPARE) != SYNC_OK || s->instant.compared != s->instant.count))
        s->unsteady = true;
    if (s->in_pause)
        settings->pause(settings->userdata, false);
    s->in_pause = false;
    return r;
}

static enum sync_result note_quiet(struct scanner *s, const struct disk_tree *tree)
{
    struct manifest *result = s->manifest;

    if (!instant_init(&s->instant, 0))
        return sync_no_memory(s->problem);
    clock_gettime(CLOCK_REALTIME, &s->quiet.began);
    s->manifest = &s->quiet.manifest;
    s->before_pause = true;

    enum sync_result r = walk_tree(s, tree, WALK_COPY);

    s->before_pause = false;
    s->manifest = result;
    s->quiet.instant = s->instant;
    s->instant = (struct instant){};
    s->files = s->directories = s->bytes = 0;
    memset(s->largest, 0, sizeof s->largest);
    return r != SYNC_OK || quiet_find_subtrees(&s->quiet, &s->disk->cache) ? r : sync_no_memory(s->problem);
}

/*
 * Completes the manifest after the walks. Compares the quiet entries before the slow hashing, because the
 * controller runs again and may soon change them.
 */
static enum sync_result finish_instant(struct scanner *s, struct disk_tree *tree)
{
    s->guessed_wrong = !s->unsteady && !quiet_is_unchanged(&s->quiet, tree, s->buffer);
    s->unsteady = s->unsteady || s->guessed_wrong;
    if (!hash_copies(s, &s->instant, s->manifest) || !hash_copies(s, &s->quiet.instant, &s->quiet.manifest) ||
        (s->quiet.subtrees && !quiet_merge(&s->quiet, s->manifest)))
        return sync_no_memory(s->problem);
    s->files = s->manifest->files;
    s->directories = s->manifest->entry_count - s->files;
    s->bytes = s->manifest->bytes;
    return walk_over_limit(s) ? walk_fail_limit(s) : SYNC_OK;
}

static enum sync_result read_instant(struct scanner *s, struct disk_tree *tree)
{
    struct disk *disk = s->disk;
    bool pauses = s->flags & DISK_PAUSE, guesses = pauses && disk->wrong_guesses < WRONG_GUESSES_MAX;

    if (pauses) {
        s->owners = disk->owners;
        disk->owners = (struct owners){};
    }
    enum sync_result r = guesses ? note_quiet(s, tree) : SYNC_OK;

    if (r == SYNC_OK)
        r = copy_and_compare(s, tree, guesses ? s->quiet.busy_bytes : disk->copy_bytes);
    if (r == SYNC_OK)
        r = finish_instant(s, tree);
    if (pauses)
        disk->wrong_guesses = s->guessed_wrong ? disk->wrong_guesses + 1 : 0;
    return r == SYNC_OK && s->needs_sync && (s->flags & DISK_DURABLE) ? walk_tree(s, tree, WALK_SYNC) : r;
}

/* ------------------------------------------------------------------ the calls */

static enum sync_result scan_tree(struct scanner *s, struct disk_tree *tree)
{
    struct disk *disk = s->disk;
    enum sync_result r = s->flags & DISK_INSTANT ? read_instant(s, tree) : walk_tree(s, tree, WALK_READ);

    disk->copy_bytes = s->copy_bytes;
    if (r == SYNC_OK || s->dry || s->cache.count > disk->cache.count) {
        struct stat_cache old = disk->cache;

        cache_sort(&s->cache);
        disk->cache = s->cache;
        s->cache = old;
    }
    for (size_t i = 0; r == SYNC_OK && !s->dry && i < tree->count; i++)
        disk->scanned[disk_list_find(disk->settings.paths, tree->places[i].path)] = tree->places[i].mount;
    return r;
}

static void scanner_freep(struct scanner **s)
{
    if (!*s)
        return;
    chunks_deinit(&(*s)->contents);
    cache_deinit(&(*s)->cache);
    instant_deinit(&(*s)->instant);
    quiet_deinit(&(*s)->quiet);
    owners_deinit(&(*s)->disk->owners);
    (*s)->disk->owners = (*s)->owners;
    free(*s);
}

static struct scanner *scanner_new(struct disk *disk, unsigned flags, struct manifest *manifest,
                                   struct problem *problem)
{
    struct scanner *s = sync_array(1, sizeof *s);

    if (s) {
        s->disk = disk;
        s->flags = flags;
        s->limit_factor = 1;
        s->manifest = manifest;
        s->problem = problem;
    }
    return s;
}

static bool add_lists(struct manifest *manifest, struct disk_list paths, struct disk_list excludes)
{
    bool ok = true;

    for (size_t i = 0; ok && i < paths.count; i++)
        ok = manifest_add_path(manifest, paths.items[i]);
    for (size_t i = 0; ok && i < excludes.count; i++)
        ok = manifest_add_exclude(manifest, excludes.items[i]);
    return ok;
}

void disk_scan_deinit(struct disk_scan *scan)
{
    manifest_deinit(&scan->manifest);
    chunks_deinit(&scan->contents);
    scan->unsteady = scan->guessed_wrong = false;
}

enum sync_result disk_scan(struct disk *disk, struct disk_list paths, const struct chunks *stored,
                           unsigned flags, struct disk_scan *scan, struct problem *ret_problem)
{
    _cleanup_(manifest_deinit) struct manifest manifest = {};
    _cleanup_(scanner_freep) struct scanner *s = scanner_new(disk, flags, &manifest, ret_problem);
    _cleanup_(known_deinit) struct known known = {};
    _cleanup_(disk_tree_close) struct disk_tree tree = {};

    if (!s || !add_lists(&manifest, paths, disk->settings.excludes))
        return sync_no_memory(ret_problem);
    s->stored = stored;
    s->old_contents = &scan->contents;
    if (flags & DISK_WATCH)
        disk->watches.complete = false;

    enum sync_result r =
        disk_tree_open(disk, disk_list_of(manifest.paths, manifest.path_count), &tree, ret_problem);

    if (r == SYNC_OK && !(flags & (DISK_ACCEPT | DISK_ANY_MOUNT)))
        r = known_load(disk, false, &known, ret_problem);
    if (r == SYNC_OK && !(flags & DISK_ANY_MOUNT))
        r = known_check(disk, &known, &tree, true, ret_problem);
    if (r == SYNC_OK)
        r = scan_tree(s, &tree);
    if (r == SYNC_OK)
        r = parents_scan(&tree, &s->owners, &manifest, ret_problem);
    if (r == SYNC_OK)
        r = manifest_encode(&manifest, disk->settings.key, ret_problem);
    if (r != SYNC_OK)
        return r;
    disk_scan_deinit(scan);
    *scan = (struct disk_scan){.manifest = manifest,
                               .contents = s->contents,
                               .unsteady = s->unsteady,
                               .guessed_wrong = s->guessed_wrong};
    manifest = (struct manifest){};
    s->contents = (struct chunks){};
    return SYNC_OK;
}

void survey_deinit(struct survey *survey)
{
    manifest_deinit(&survey->manifest);
    manifest_deinit(&survey->skipped);
    manifest_deinit(&survey->leftover);
    free(steal_ptr(survey->stamps));
}

enum sync_result disk_survey(struct disk *disk, struct disk_tree *tree, struct disk_list excludes,
                             bool unfinished, bool dry, struct survey *ret, struct problem *problem)
{
    _cleanup_(scanner_freep) struct scanner *s =
        scanner_new(disk, dry ? DISK_WATCH : DISK_FINAL, &ret->manifest, problem);

    if (!s)
        return sync_no_memory(problem);
    for (size_t i = 0; i < tree->count; i++)
        if (!manifest_add_path(&ret->manifest, tree->places[i].path))
            return sync_no_memory(problem);
    s->dry = dry;
    s->survey = ret;
    s->limit_factor = unfinished ? UNFINISHED_FACTOR : 1;
    s->more_excludes = excludes;
    return scan_tree(s, tree);
}
