/* Reads the synced paths into a manifest. */
#include <errno.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <time.h>

#include "optional/files/disk/access.h"
#include "optional/files/disk/instant.h"
#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define READ_TRIES        3   /* reads of a file that keeps changing, in disk_survey() */
#define OPEN_TRIES        100 /* for an entry that is replaced between two system calls */
#define WRONG_GUESSES_MAX 2   /* after so many wrong guesses in a row, a pause covers all entries */
#define LARGEST_NAMED     3
#define UNFINISHED_FACTOR 4 /* multiplies the limits: each interrupted apply may have left a snapshot */
/* A walk goes on past the limits, to name the largest files. */
#define VISITS_MAX (UINT64_C(10) * SYNC_ENTRIES_MAX)

#define REMEDY_LIMIT                                                                                         \
    "move files out of the synced paths, or leave them out with sync_exclude, "                              \
    "but never a database's journal or WAL; "                                                                \
    "this host may have their only copy"

struct large_file {
    uint64_t size;
    char path[SHORT_PATH_SIZE];
};

/* A plain scan is one WALK_READ. With DISK_INSTANT it is the other three walks, in this order. */
enum walk { WALK_READ, WALK_COPY, WALK_COMPARE, WALK_SYNC };

struct scanner {
    enum walk walk;
    struct instant instant;
    struct quiet quiet;
    bool before_pause, in_pause, guessed_wrong;
    bool needs_sync;
    uint64_t copy_bytes;
    struct disk *disk;
    unsigned flags;
    const struct chunks *stored, *old_contents; /* NULL: no contents are kept */
    struct disk_list more_excludes;
    struct survey *survey; /* NULL: no apply follows */
    struct manifest *manifest;
    struct chunks contents;
    struct stat_cache cache; /* replaces disk->cache after the scan */
    struct owners owners;
    struct seen_acl acl;
    const struct place *place;
    uint64_t files, directories, bytes;
    uint64_t limit_factor;
    struct large_file largest[LARGEST_NAMED];
    struct large_file fullest; /* the directory with the most entries */
    bool unsteady;
    bool dry; /* a dry run: it is repeated while it fails, and nothing is stored or applied from it */
    struct problem *problem;
    char path[PATH_MAX];
    uint8_t buffer[MANIFEST_CHUNK_SIZE];
    struct sync_id ids[SYNC_BYTES_MAX / MANIFEST_CHUNK_SIZE];
};

/* The entry was replaced or changed: scan it again. This result never leaves this file. */
#define LOOK_AGAIN SYNC_RETRY
/* Ends WALK_COMPARE. */
#define DIFFERS SYNC_FAILED

static enum sync_result fail(const struct scanner *s, int error)
{
    return disk_fail(s->problem, error, "read", s->path);
}

static enum sync_result look_again_or_fail(const struct scanner *s, int error)
{
    return error == -ENOENT || error == -ESTALE || error == -ENOTDIR ? LOOK_AGAIN : fail(s, error);
}

/* ------------------------------------------------------------------ limits */

static bool over_limit(const struct scanner *s)
{
    return max_u64(s->files, s->directories) > s->limit_factor * SYNC_ENTRIES_MAX ||
           s->bytes > s->limit_factor * SYNC_BYTES_MAX || s->largest[0].size > SYNC_BYTES_MAX;
}

static void count(struct scanner *s, const struct statx *st)
{
    uint64_t size = S_ISREG(st->stx_mode) ? st->stx_size : 0;
    size_t at = LARGEST_NAMED;

    s->directories += S_ISDIR(st->stx_mode);
    s->files += !S_ISDIR(st->stx_mode);
    s->bytes += min_u64(size, UINT64_MAX / (2 * VISITS_MAX));
    while (at > 0 && s->largest[at - 1].size < size)
        at--;
    if (at == LARGEST_NAMED)
        return;
    memmove(&s->largest[at + 1], &s->largest[at], (LARGEST_NAMED - 1 - at) * sizeof s->largest[0]);
    s->largest[at].size = size;
    strcpy(s->largest[at].path, SHORT_PATH(s->path));
}

static void count_entries(struct scanner *s, uint64_t entries)
{
    if (entries <= s->fullest.size)
        return;
    s->fullest.size = entries;
    strcpy(s->fullest.path, SHORT_PATH(s->path));
}

static enum sync_result fail_limit(const struct scanner *s)
{
    char text[2 * SYNC_TEXT_SIZE] = "";

    if (s->bytes <= SYNC_BYTES_MAX)
        return sync_fail(s->problem, REMEDY_LIMIT,
                         "the synced paths hold more than %d %s; %s has %" PRIu64 " entries",
                         SYNC_ENTRIES_MAX, s->files > SYNC_ENTRIES_MAX ? "files" : "directories",
                         s->fullest.path, s->fullest.size);
    for (size_t i = 0; i < LARGEST_NAMED && s->largest[i].size > 0; i++) {
        uint64_t size = s->largest[i].size;
        unsigned shift = size >> 20 > 0 ? 20 : 10;

        strbuf_append_or_cut(text, sizeof text, "%s%s (%" PRIu64 " %s)", i == 0 ? "; the largest: " : ", ",
                             s->largest[i].path, ((size - 1) >> shift) + 1, shift == 20 ? "MB" : "KB");
    }
    return sync_fail(s->problem, REMEDY_LIMIT, "the synced paths hold more than %" PRIu64 " MB%s",
                     SYNC_BYTES_MAX >> 20, text);
}

/* ------------------------------------------------------------------ entries */

static enum sync_result add_entry(struct scanner *s, struct manifest_entry entry, const struct statx *st)
{
    entry.path = s->path;
    if (s->walk == WALK_SYNC)
        return SYNC_OK;
    if (s->walk == WALK_COMPARE)
        return instant_match(&s->instant, s->manifest, &entry, st) ? SYNC_OK : DIFFERS;
    if (!xattr_acl_fits(&s->acl, st))
        return LOOK_AGAIN;
    count(s, st);
    if (over_limit(s))
        return s->files + s->directories > VISITS_MAX ? fail_limit(s) : SYNC_OK;

    int r = place_owner_name(s->place, &s->owners, OWNER_USER, st->stx_uid, &entry.user);

    if (r == 0)
        r = place_owner_name(s->place, &s->owners, OWNER_GROUP, st->stx_gid, &entry.group);
    if (r < 0)
        return disk_fail(s->problem, r, "look up the owner of", s->path);
    if (s->survey) {
        if (!sync_grow(&s->survey->stamps, s->manifest->entry_count, sizeof *s->survey->stamps))
            return sync_no_memory(s->problem);
        s->survey->stamps[s->manifest->entry_count] = disk_stamp(st);
    }
    if (s->walk == WALK_COPY && !instant_note(&s->instant, st))
        return sync_no_memory(s->problem);
    entry.acl = s->acl.text;
    return manifest_add(s->manifest, &entry) ? SYNC_OK : sync_no_memory(s->problem);
}

static enum sync_result skip(struct scanner *s, bool leftover)
{
    struct manifest_entry entry = {.path = s->path, .user = (char[]){""}, .group = (char[]){""}};

    if (s->survey && !manifest_add(leftover ? &s->survey->leftover : &s->survey->skipped, &entry))
        return sync_no_memory(s->problem);
    return SYNC_OK;
}

/* Reads by descriptor: otherwise a swap could combine a user's link target with the owner of root's link. */
static enum sync_result scan_link(struct scanner *s, const struct folder *folder, const char *name)
{
    char target[PATH_MAX];
    struct statx st = {0};
    _cleanup_(closep) int fd = disk_open_entry(folder, name, S_IFLNK, &st);

    if (fd < 0)
        return look_again_or_fail(s, fd);

    ssize_t length = readlinkat(fd, "", target, sizeof target - 1);

    if (length <= 0)
        return look_again_or_fail(s, length == 0 ? -ESTALE : -errno);
    target[length] = '\0';
    return add_entry(s, (struct manifest_entry){.kind = MANIFEST_LINK, .mode = 0777, .target = target}, &st);
}

/* ------------------------------------------------------------------ files */

static struct manifest_entry file_entry(struct scanner *s, const struct statx *st)
{
    return (struct manifest_entry){.kind = MANIFEST_FILE,
                                   .mode = st->stx_mode & MANIFEST_FILE_MODES,
                                   .mtime_s = st->stx_mtime.tv_sec,
                                   .mtime_ns = st->stx_mtime.tv_nsec,
                                   .size = st->stx_size,
                                   .chunks = s->ids,
                                   .chunk_count = manifest_chunk_count(st->stx_size)};
}

static bool is_needed(const struct scanner *s, const struct sync_id *id)
{
    return s->stored && !chunks_find(s->stored, id);
}

/*
 * A write through mmap() changes the times only if the page was clean. So they show each write after a sync,
 * but never on a file system that keeps its files in memory. An overlay may lie on one.
 */
static bool times_show_all_writes(const struct scanner *s, bool durable)
{
    uint32_t type = s->place->mount.type;

    return durable && type != TMPFS_MAGIC && type != RAMFS_MAGIC && type != OVERLAYFS_SUPER_MAGIC;
}

/* Fills s->ids, and takes the needed chunks from the last scan. False: the file must be read. */
static bool take_from_cache(struct scanner *s, const struct statx *st)
{
    struct stamp stamp = disk_stamp(st);
    const struct cached *cached = cache_find(&s->disk->cache, &stamp);
    size_t id_count = manifest_chunk_count(st->stx_size);

    if (!cached || ((s->flags & DISK_DURABLE) && !cached->durable) ||
        ((s->flags & (DISK_FINAL | DISK_INSTANT)) && !times_show_all_writes(s, cached->durable)))
        return false;
    for (size_t i = 0; i < id_count; i++) {
        s->ids[i] = s->disk->cache.ids[cached->first_id + i];
        if (!is_needed(s, &s->ids[i]))
            continue;

        const struct chunk *old = chunks_find(s->old_contents, &s->ids[i]);

        if (!old || !old->data || !chunks_add(&s->contents, &old->id, old->data, old->size))
            return false;
    }
    cache_add(&s->cache, &stamp, cached->durable, s->ids, id_count);
    return true;
}

/*
 * A write sets the times when it begins. So one that is under way would change the file, but not its stamp.
 * SEEK_DATA takes the lock of the inode, which that write holds. On XFS, read() does that, too.
 */
static int wait_for_writes(int fd)
{
    return lseek(fd, 0, SEEK_DATA) > 0 && lseek(fd, 0, SEEK_SET) < 0 ? -errno : 0;
}

static bool name_and_keep(struct scanner *s, const uint8_t *data, size_t size, struct sync_id *ret)
{
    return seal_name_chunk(s->disk->settings.key, data, size, ret) &&
           (!is_needed(s, ret) || chunks_add(&s->contents, ret, data, size));
}

static bool is_durable(const struct scanner *s, struct stamp stamp)
{
    const struct cached *cached = cache_find(&s->disk->cache, &stamp);

    return cached && cached->durable;
}

/* Reads up to st->stx_size bytes, and lowers that size if the file ends earlier. */
static int read_chunks(struct scanner *s, int fd, struct statx *st)
{
    for (uint64_t at = 0; at < st->stx_size; at += MANIFEST_CHUNK_SIZE) {
        struct sync_id *id = &s->ids[at / MANIFEST_CHUNK_SIZE];
        size_t wanted = min_u64(st->stx_size - at, MANIFEST_CHUNK_SIZE);
        ssize_t size = disk_read_fully(fd, s->buffer, wanted);

        if (size < 0)
            return (int)size;
        if ((size_t)size < wanted)
            st->stx_size = at + (size_t)size;
        if (size > 0 && !name_and_keep(s, s->buffer, (size_t)size, id))
            return -ENOMEM;
    }
    return 0;
}

static bool fits(const struct scanner *s, const struct statx *st)
{
    return !over_limit(s) &&
           st->stx_size <= min_u64(SYNC_BYTES_MAX, s->limit_factor * SYNC_BYTES_MAX - s->bytes);
}

static enum sync_result read_file(struct scanner *s, const struct folder *folder, const char *name,
                                  bool last_try)
{
    struct timespec read_at;
    struct statx st, after;

    clock_gettime(CLOCK_REALTIME, &read_at);

    _cleanup_(closep) int fd = disk_open_file(folder, name, &st);

    if (fd < 0)
        return look_again_or_fail(s, fd);
    if (!xattr_acl_fits(&s->acl, &st)) /* check before the copy, or the next entry would get that copy */
        return LOOK_AGAIN;
    if (!fits(s, &st))
        return add_entry(s, file_entry(s, &st), &st);

    struct stamp stamp = disk_stamp(&st);
    int r = wait_for_writes(fd);

    s->copy_bytes += st.stx_size;
    if (r == 0 && s->walk == WALK_COPY) {
        r = instant_copy(&s->instant, fd, &st);
        return r < 0 ? fail(s, r) : add_entry(s, file_entry(s, &st), &st);
    }
    if (r == 0 && (s->flags & DISK_DURABLE))
        r = disk_sync(fd);
    if (r == 0)
        r = read_chunks(s, fd, &st);
    if (r == 0)
        r = disk_stat(fd, "", &after);
    if (r < 0)
        return fail(s, r);

    struct stamp stamp_after = disk_stamp(&after);
    struct manifest_entry entry = file_entry(s, &st);

    if (memcmp(&stamp, &stamp_after, sizeof stamp) != 0 || st.stx_size != stamp.size) {
        if (!last_try)
            return LOOK_AGAIN;
        s->unsteady = true;
    } else if (cache_can_trust(&stamp, &read_at)) {
        cache_add(&s->cache, &stamp, s->flags & DISK_DURABLE, s->ids, entry.chunk_count);
        if (times_show_all_writes(s, s->flags & DISK_DURABLE))
            s->copy_bytes -= stamp.size;
    }
    return add_entry(s, entry, &st);
}

static enum sync_result compare_file(struct scanner *s, const struct folder *folder, const char *name,
                                     const struct statx *st)
{
    const struct seen_entry *seen =
        instant_match(&s->instant, s->manifest, &(struct manifest_entry){.path = s->path}, st);

    return seen && instant_same_bytes(seen, folder, name, s->buffer) ? SYNC_OK : DIFFERS;
}

static enum sync_result sync_file(const struct scanner *s, const struct folder *folder, const char *name)
{
    struct statx st;
    _cleanup_(closep) int fd = disk_open_file(folder, name, &st);
    int r = fd < 0 ? fd : disk_sync(fd);

    return r < 0 ? look_again_or_fail(s, r) : SYNC_OK;
}

static enum sync_result scan_file(struct scanner *s, const struct folder *folder, const char *name,
                                  const struct statx *st, bool last_try)
{
    if (s->walk == WALK_COMPARE)
        return compare_file(s, folder, name, st);
    if (s->walk == WALK_SYNC)
        return is_durable(s, disk_stamp(st)) ? SYNC_OK : sync_file(s, folder, name);
    if (s->before_pause && !quiet_guess(&s->quiet, &s->disk->cache, disk_stamp(st), st->stx_mode))
        return add_entry(s, file_entry(s, st), st); /* a busy file is read in the pause */
    if (!fits(s, st) || (disk_may_read(folder, st) && take_from_cache(s, st)))
        return add_entry(s, file_entry(s, st), st);
    return read_file(s, folder, name, last_try);
}

/* ------------------------------------------------------------------ directories */

static bool is_left_out(struct scanner *s, const struct folder *folder)
{
    return s->in_pause && quiet_leave_out(&s->quiet, s->path, folder, s->walk == WALK_COPY);
}

/* Syncs a directory whose entries may have changed since its last sync. */
static int sync_directory(struct scanner *s, int fd)
{
    struct timespec read_at;
    struct statx st;

    clock_gettime(CLOCK_REALTIME, &read_at);

    int r = disk_stat(fd, "", &st);

    if (r < 0)
        return r;

    struct stamp stamp = disk_stamp(&st);
    bool durable = cache_find(&s->disk->cache, &stamp) != NULL;

    if (s->walk == WALK_COMPARE || s->walk == WALK_SYNC)
        return durable || s->walk == WALK_COMPARE ? 0 : disk_sync(fd);
    s->needs_sync = s->needs_sync || !durable;
    if (!durable && (s->flags & DISK_DURABLE) && s->walk == WALK_READ) {
        r = disk_sync(fd);
        durable = r == 0 && cache_can_trust(&stamp, &read_at);
    }
    if (durable)
        cache_add(&s->cache, &stamp, true, NULL, 0);
    return r;
}

static enum sync_result scan_entry(struct scanner *s, const struct folder *folder, const char *name,
                                   unsigned depth);

/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static enum sync_result scan_child(struct scanner *s, const struct folder *folder, const char *name,
                                   unsigned depth)
{
    size_t length = strlen(s->path);
    enum sync_result r = disk_refuse_database(s->path, name, s->problem);
    struct statx st;

    if (r != SYNC_OK)
        return r;
    if (length + 1 + strlen(name) >= PATH_MAX)
        return fail(s, -ENAMETOOLONG);
    s->path[length] = '/';
    strcpy(s->path + length + 1, name);
    if (is_left_out(s, folder))
        r = SYNC_OK;
    else if (disk_excludes(s->disk->settings.excludes, s->path) || disk_excludes(s->more_excludes, s->path))
        r = skip(s, starts_with(name, DISK_TEMPORARY_PREFIX) && disk_stat(folder->fd, name, &st) == 0 &&
                        (S_ISREG(st.stx_mode) || S_ISLNK(st.stx_mode)));
    else if (depth > MANIFEST_DEPTH_MAX)
        r = sync_fail(s->problem, "leave it out with sync_exclude", "%s is more than %d directories deep",
                      SHORT_PATH(s->path), MANIFEST_DEPTH_MAX);
    else
        r = scan_entry(s, folder, name, depth);
    s->path[length] = '\0';
    return r;
}

static enum sync_result fail_mount(const struct scanner *s)
{
    return fail(s, DISK_MOUNT_BELOW);
}

/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static enum sync_result scan_directory(struct scanner *s, const struct folder *parent, const char *name,
                                       unsigned depth)
{
    _cleanup_(folder_close) struct folder folder = {.fd = -1};
    _cleanup_(names_deinit) struct names names = {0};
    int error = folder_open(parent, name, &folder);

    if (error < 0)
        return look_again_or_fail(s, error);
    if (depth == 0 && place_has_other_mount(s->place, &folder.st))
        return fail(s, -ESTALE);
    if (depth > 0 && disk_stamp(&folder.st).device != disk_stamp(&parent->st).device)
        return fail_mount(s);
    if (s->flags & DISK_WATCH)
        watches_add(&s->disk->watches, folder.fd, s->path, false);
    error = names_read(folder.fd, &names);
    if (error == 0)
        error = sync_directory(s, folder.fd);
    if (error == -E2BIG)
        return sync_fail(s->problem, REMEDY_LIMIT, "%s has more than %zu entries", SHORT_PATH(s->path),
                         names.count);
    if (error < 0)
        return look_again_or_fail(s, error);
    count_entries(s, names.count);

    struct manifest_entry entry = {.kind = MANIFEST_DIRECTORY,
                                   .mode = folder.st.stx_mode & MANIFEST_DIRECTORY_MODES};
    enum sync_result r = add_entry(s, entry, &folder.st);

    for (size_t i = 0; r == SYNC_OK && i < names.count; i++)
        r = scan_child(s, &folder, names.items[i], depth + 1);
    return r;
}

/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static enum sync_result scan_entry(struct scanner *s, const struct folder *folder, const char *name,
                                   unsigned depth)
{
    enum sync_result r = LOOK_AGAIN;
    struct statx st;

    for (int attempt = 1; r == LOOK_AGAIN && attempt <= OPEN_TRIES; attempt++) {
        int error = disk_stat(folder->fd, name, &st);

        if (error < 0)
            return error == -ENOENT ? SYNC_OK : fail(s, error);
        if (s->walk <= WALK_COPY)
            error = xattr_see_acl(s->disk, folder, name, &st, &s->owners, &s->acl);
        if (error < 0)
            r = look_again_or_fail(s, error);
        else if (depth > 0 && disk_is_mount_point(&st))
            r = fail_mount(s);
        else if (S_ISDIR(st.stx_mode))
            r = scan_directory(s, folder, name, depth);
        else if (S_ISREG(st.stx_mode))
            r = scan_file(s, folder, name, &st, !s->survey || attempt >= READ_TRIES);
        else if (S_ISLNK(st.stx_mode))
            r = depth > 0 ? scan_link(s, folder, name) : LOOK_AGAIN;
        else
            r = skip(s, false);
    }
    /* Fail for an entry that keeps being replaced: skipping it would store it as removed. */
    return r == LOOK_AGAIN ? fail(s, -ESTALE) : r;
}

/* ------------------------------------------------------------------ whole scans */

static enum sync_result scan_place(struct scanner *s, const struct place *place)
{
    char temporary[DISK_TEMPORARY_SIZE];
    struct statx st;
    size_t first = s->manifest->entry_count;

    s->place = place;
    strcpy(s->path, place->path);
    if (is_left_out(s, &place->parent))
        return SYNC_OK;
    if (s->flags & DISK_WATCH)
        watches_add(&s->disk->watches, place->parent.fd, place->name, true);
    if (place->parent_missing) {
        s->unsteady = s->unsteady || disk_stat(place->parent.fd, place->name, &st) == 0;
        return SYNC_OK;
    }
    place_temporary_name(place, temporary);
    if (s->survey && disk_stat(place->parent.fd, temporary, &st) == 0 && S_ISREG(st.stx_mode) &&
        skip(s, true) != SYNC_OK)
        return SYNC_FAILED;

    enum sync_result r = scan_entry(s, &place->parent, place->name, 0);

    if (r != SYNC_OK || over_limit(s))
        return r;
    /* disk_tree_open() has seen a directory here, so its absence is a fault and not a removal. */
    if (s->walk <= WALK_COPY && place->exists && S_ISDIR(place->st.stx_mode) &&
        (first == s->manifest->entry_count || s->manifest->entries[first].kind != MANIFEST_DIRECTORY))
        return fail(s, -ESTALE);

    int error = sync_directory(s, place->parent.fd);

    return error < 0 && error != -EACCES ? fail(s, error) : SYNC_OK;
}

/* A directory that vanishes during the scan looks empty, in part or in whole. */
static enum sync_result check_still_there(struct scanner *s, const struct place *place)
{
    struct statx st;

    if (!place->exists || !S_ISDIR(place->st.stx_mode) || disk_stat(place->parent.fd, place->name, &st) == 0)
        return SYNC_OK;
    return disk_fail(s->problem, -ESTALE, "read", place->path);
}

static enum sync_result walk_tree(struct scanner *s, const struct disk_tree *tree, enum walk walk)
{
    enum sync_result r = SYNC_OK;

    s->walk = walk;
    s->quiet.next = 0;
    if (s->flags & DISK_WATCH)
        watches_begin(&s->disk->watches);
    for (size_t i = 0; r == SYNC_OK && i < tree->count; i++) {
        r = scan_place(s, &tree->places[i]);
        if (r == SYNC_OK)
            r = check_still_there(s, &tree->places[i]);
    }
    if (s->flags & DISK_WATCH)
        watches_end(&s->disk->watches, r == SYNC_OK);
    s->flags &= ~(unsigned)DISK_WATCH;
    return r == SYNC_OK && over_limit(s) ? fail_limit(s) : r;
}

/* ------------------------------------------------------------------ instants */

/* An unsteady scan keeps unchanged files cached. Else each try on overlayfs would sync all files again. */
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
            if (!name_and_keep(s, data, manifest_chunk_size(file, k), &file->chunks[k]))
                return false;
        }
        cache_copy(s, &seen->stamp, file);
    }
    return true;
}

/* Compares even during a pause: the pause may end early, and it does not stop other writers. */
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
    s->instant = (struct instant){0};
    s->files = s->directories = s->bytes = 0;
    memset(s->largest, 0, sizeof s->largest);
    return r != SYNC_OK || quiet_find_subtrees(&s->quiet, &s->disk->cache) ? r : sync_no_memory(s->problem);
}

/* Completes the manifest. The quiet entries are compared first, because the controller runs again. */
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
    return over_limit(s) ? fail_limit(s) : SYNC_OK;
}

static enum sync_result read_instant(struct scanner *s, struct disk_tree *tree)
{
    struct disk *disk = s->disk;
    bool pauses = s->flags & DISK_PAUSE, guesses = pauses && disk->wrong_guesses < WRONG_GUESSES_MAX;

    if (pauses) {
        s->owners = disk->owners;
        disk->owners = (struct owners){0};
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
    _cleanup_(manifest_deinit) struct manifest manifest = {0};
    _cleanup_(scanner_freep) struct scanner *s = scanner_new(disk, flags, &manifest, ret_problem);
    _cleanup_(known_deinit) struct known known = {0};
    _cleanup_(disk_tree_close) struct disk_tree tree = {0};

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
    manifest = (struct manifest){0};
    s->contents = (struct chunks){0};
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
