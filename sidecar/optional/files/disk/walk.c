/*
 * One walk over the synced paths. While a file's stamp is unchanged, a walk can take the ids of its chunks
 * from a cache.
 */
#include "optional/files/disk/walk.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <time.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define READ_TRIES 3   /* reads of a file that keeps changing, in disk_survey() */
#define OPEN_TRIES 100 /* for an entry that is replaced between two system calls */
/*
 * A walk that exceeds a size limit goes on up to this many entries, so its error can name the largest files.
 */
#define VISITS_MAX (UINT64_C(10) * SYNC_ENTRIES_MAX)

#define REMEDY_LIMIT                                                                                         \
    "move files out of the synced paths, or leave them out with sync_exclude, "                              \
    "but never a database's journal or WAL; "                                                                \
    "this host may have their only copy"

/* The entry was replaced or changed: scan it again. Callers outside this file never see this result. */
#define LOOK_AGAIN SYNC_RETRY
/* An entry differs from what WALK_COPY noted. This result ends WALK_COMPARE. */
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

bool walk_over_limit(const struct scanner *s)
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

enum sync_result walk_fail_limit(const struct scanner *s)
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
    if (walk_over_limit(s))
        return s->files + s->directories > VISITS_MAX ? walk_fail_limit(s) : SYNC_OK;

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

/*
 * Reads the link's owner and target through one descriptor. Otherwise a user could swap the link in between,
 * and we would store the user's target with root as its owner.
 */
static enum sync_result scan_link(struct scanner *s, const struct folder *folder, const char *name)
{
    char target[PATH_MAX];
    struct statx st = {};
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
 * Would each write change the file's times? A write through mmap() does so only if the page was clean. Pages
 * are clean after an fsync() (@durable), but never on a file system in memory. An overlayfs may lie on such a
 * file system.
 */
static bool times_show_all_writes(const struct scanner *s, bool durable)
{
    uint32_t type = s->place->mount.type;

    return durable && type != TMPFS_MAGIC && type != RAMFS_MAGIC && type != OVERLAYFS_SUPER_MAGIC;
}

/*
 * Fills s->ids from the cache. For chunks that the database lacks, takes the data from the last scan. False:
 * the file must be read.
 */
static bool take_from_cache(struct scanner *s, const struct statx *st)
{
    struct stamp stamp = disk_stamp(st);
    const struct cached *cached = cache_find(&s->disk->cache, &stamp);
    size_t id_count = manifest_chunk_count(st->stx_size);

    if (!cached || ((s->flags & (DISK_DURABLE | DISK_FINAL | DISK_INSTANT)) &&
                    !times_show_all_writes(s, cached->durable)))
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
 * Waits for a write() that is under way. That write has already set the file's times, so it would change the
 * data without changing the stamp. SEEK_DATA waits for the inode's lock, which the write holds. On XFS,
 * read() waits for it, too.
 */
static int wait_for_writes(int fd)
{
    return lseek(fd, 0, SEEK_DATA) > 0 && lseek(fd, 0, SEEK_SET) < 0 ? -errno : 0;
}

bool walk_add_chunk(struct scanner *s, const uint8_t *data, size_t size, struct sync_id *ret)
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
        if (size > 0 && !walk_add_chunk(s, s->buffer, (size_t)size, id))
            return -ENOMEM;
    }
    return 0;
}

static bool fits(const struct scanner *s, const struct statx *st)
{
    return !walk_over_limit(s) &&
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
    /*
     * Start again if the file was replaced, or its rights changed, since its ACL was read. Check that before
     * instant_copy(): an abandoned copy would be taken for the content of the next entry.
     */
    if (!xattr_acl_fits(&s->acl, &st))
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
        /* Only list a file that has changed recently. It is read later, while the controller is frozen. */
        return add_entry(s, file_entry(s, st), st);
    if (!fits(s, st) || (disk_may_read(folder, st) && take_from_cache(s, st)))
        return add_entry(s, file_entry(s, st), st);
    return read_file(s, folder, name, last_try);
}

/* ------------------------------------------------------------------ directories */

static bool is_left_out(struct scanner *s, const struct folder *folder)
{
    return s->in_pause && quiet_leave_out(&s->quiet, s->path, folder, s->walk == WALK_COPY);
}

/* Calls fsync() on a directory whose entries may have changed since its last fsync(). */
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
    _cleanup_(names_deinit) struct names names = {};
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

/* ------------------------------------------------------------------ whole trees */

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

    if (r != SYNC_OK || walk_over_limit(s))
        return r;
    /* disk_tree_open() has seen a directory here, so fail if it is gone. Do not store that as a removal. */
    if (s->walk <= WALK_COPY && place->exists && S_ISDIR(place->st.stx_mode) &&
        (first == s->manifest->entry_count || s->manifest->entries[first].kind != MANIFEST_DIRECTORY))
        return fail(s, -ESTALE);

    int error = sync_directory(s, place->parent.fd);

    return error < 0 && error != -EACCES ? fail(s, error) : SYNC_OK;
}

/*
 * Fails if a synced directory has vanished during the scan. Its files would otherwise be stored as deleted.
 */
static enum sync_result check_still_there(struct scanner *s, const struct place *place)
{
    struct statx st;

    if (!place->exists || !S_ISDIR(place->st.stx_mode) || disk_stat(place->parent.fd, place->name, &st) == 0)
        return SYNC_OK;
    return disk_fail(s->problem, -ESTALE, "read", place->path);
}

enum sync_result walk_tree(struct scanner *s, const struct disk_tree *tree, enum walk_kind walk)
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
    return r == SYNC_OK && walk_over_limit(s) ? walk_fail_limit(s) : r;
}
