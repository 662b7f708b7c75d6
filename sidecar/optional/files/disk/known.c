/*
 * The file `known`: what was at the synced paths, and on which mounts. Later releases must be able to read
 * this format, in which a number after a colon is a size in bytes:
 *
 *   "GLK", version:1, then the head, the body and the ACLs. Each has: size:4, bytes, their FNV-1a hash:8
 *   head   flags:1, then for each path: text, directory:1, depth:4, type:4
 *   body   for each entry: list:1, entry (see manifest_format.c)
 *   ACLs   for each entry: 0 (not recorded) | 1 (none) | 2, text. Release 0.3.0 neither writes nor reads it.
 *
 * `depth` counts the components of the path's mount point, and `type` is its file system's magic number.
 * `list` says whether the entry was on the disk, or was about to be written. A scan needs only the head. The
 * body is read on demand, and does not stay in memory.
 *
 * The body lists the files that a snapshot or a backup has. An apply may replace those without another
 * backup.
 */
#include <errno.h>
#include <malloc.h>

#include "optional/files/disk/internal.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/unreadable.h"

#define MAGIC         0x474c4b01
#define PART_SIZE_MAX ((size_t)256 << 20)
#define HASH_SIZE     8

enum { FLAG_UNFINISHED = 1, FLAG_BACKED_UP = 2 };
enum { LIST_HERE, LIST_STAGED };
enum { ACL_UNKNOWN, ACL_NONE, ACL_FOLLOWS };

#define KNOWN_PATH(disk) FSIO_PATH((disk)->settings.directory, "known")

void known_deinit(struct known *known)
{
    manifest_deinit(&known->here);
    manifest_deinit(&known->staged);
    *known = (struct known){};
}

/* ------------------------------------------------------------------ reading (-EBADMSG: corrupt file) */

static int read_exactly(int fd, uint8_t *buffer, size_t size)
{
    ssize_t n = disk_read_fully(fd, buffer, size);

    return n < 0 ? (int)n : (size_t)n == size ? 0 : -EBADMSG;
}

static int read_number(int fd, size_t size, uint64_t *ret)
{
    uint8_t bytes[8] = {};
    int r = read_exactly(fd, bytes, size);

    *ret = wire_get(&(struct wire){.data = bytes, .size = size}, size);
    return r;
}

static int read_part(int fd, struct blob *ret)
{
    uint64_t size, hash;
    int r = read_number(fd, 4, &size);

    if (r < 0 || size > PART_SIZE_MAX)
        return r < 0 ? r : -EBADMSG;
    *ret = (struct blob){.data = malloc(size + 1), .size = size};
    r = ret->data ? read_exactly(fd, ret->data, size) : -ENOMEM;
    if (r == 0)
        r = read_number(fd, HASH_SIZE, &hash);
    return r == 0 && hash != hash_bytes(HASH_INIT, ret->data, size) ? -EBADMSG : r;
}

static int read_head(const struct disk *disk, int fd, struct known *known)
{
    _cleanup_(blob_deinit) struct blob part = {};
    char path[PATH_MAX];
    uint64_t magic;
    int r = read_number(fd, 4, &magic);

    if (r == 0)
        r = magic == MAGIC ? read_part(fd, &part) : -EBADMSG;
    if (r < 0)
        return r;

    struct wire w = {.data = part.data, .size = part.size};
    uint64_t flags = wire_get(&w, 1);

    known->unfinished = flags & FLAG_UNFINISHED;
    known->backed_up = flags & FLAG_BACKED_UP;
    while (w.at < w.size && manifest_get_text(&w, path, sizeof path)) {
        int index = disk_list_find(disk->settings.paths, path);
        struct known_path decoded = {.directory = wire_get(&w, 1)};

        decoded.mount.depth = (uint32_t)wire_get(&w, 4);
        decoded.mount.type = (uint32_t)wire_get(&w, 4);
        if (index >= 0)
            known->paths[index] = decoded;
    }
    return wire_done(&w) ? 0 : -EBADMSG;
}

static bool get_acl(struct wire *w, struct manifest_record *record)
{
    uint64_t state = wire_get(w, 1);

    record->acl[0] = '\0';
    record->entry.acl = state == ACL_UNKNOWN ? NULL : record->acl;
    return state != ACL_FOLLOWS || manifest_get_text(w, record->acl, sizeof record->acl);
}

static int read_body(int fd, struct known *known)
{
    _cleanup_(blob_deinit) struct blob part = {}, last = {};
    struct manifest_record record;
    int r = read_part(fd, &part);
    struct wire w = {.data = part.data, .size = part.size};
    struct wire acls = {};

    if (r == 0 && read_part(fd, &last) == 0)
        acls = (struct wire){.data = last.data, .size = last.size};
    while (r == 0 && w.at < w.size) {
        struct manifest *list = wire_get(&w, 1) == LIST_HERE ? &known->here : &known->staged;

        r = !manifest_get_entry(&w, &record) || !get_acl(&acls, &record) ? -EBADMSG
            : manifest_add(list, &record.entry)                          ? 0
                                                                         : -ENOMEM;
    }
    return r;
}

enum sync_result known_load(const struct disk *disk, bool with_entries, struct known *ret,
                            struct problem *problem)
{
    if (!disk->settings.directory)
        return SYNC_OK;

    _cleanup_(closep) int fd = open(KNOWN_PATH(disk), O_RDONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : read_head(disk, fd, ret);

    if (r == 0 && with_entries)
        r = read_body(fd, ret);
    if (r == -EBADMSG) {
        known_deinit(ret);
        ret->damaged = true;
    } else if (r < 0 && r != -ENOENT) {
        unreadable_note(KNOWN_PATH(disk), -r);
        return disk_fail(problem, r, "read", KNOWN_PATH(disk));
    }
    return SYNC_OK;
}

/* ------------------------------------------------------------------ writing */

/* Writes the part's size into the 4 bytes at @start, and appends its hash. */
static void end_part(struct wire *w, size_t start)
{
    size_t size = w->at - start - 4;

    wire_put(&(struct wire){.data = w->data + start, .size = 4}, size, 4);
    wire_put(w, hash_bytes(HASH_INIT, w->data + start + 4, size), HASH_SIZE);
}

static size_t list_size(const struct manifest *list)
{
    size_t size = 0;

    for (size_t i = 0; i < list->entry_count; i++)
        size += 1 + manifest_entry_size(&list->entries[i]) + 1 + 2 + strlen(list->entries[i].acl ?: "");
    return size;
}

static void put_list(struct wire *w, unsigned tag, const struct manifest *list)
{
    for (size_t i = 0; i < list->entry_count; i++) {
        wire_put(w, tag, 1);
        manifest_put_entry(w, &list->entries[i]);
    }
}

static void put_acls(struct wire *w, const struct manifest *list)
{
    for (size_t i = 0; i < list->entry_count; i++) {
        const char *acl = list->entries[i].acl;

        wire_put(w, acl_present(acl) ? ACL_FOLLOWS : acl ? ACL_NONE : ACL_UNKNOWN, 1);
        if (acl_present(acl))
            manifest_put_text(w, acl);
    }
}

static void encode(const struct disk *disk, const struct known *known, struct wire *w)
{
    wire_put(w, MAGIC, 4);
    wire_put(w, 0, 4);
    wire_put(w, (known->unfinished ? FLAG_UNFINISHED : 0) | (known->backed_up ? FLAG_BACKED_UP : 0), 1);
    for (size_t i = 0; i < disk->settings.paths.count; i++) {
        if (known->paths[i].mount.type == 0)
            continue;
        manifest_put_text(w, disk->settings.paths.items[i]);
        wire_put(w, known->paths[i].directory, 1);
        wire_put(w, known->paths[i].mount.depth, 4);
        wire_put(w, known->paths[i].mount.type, 4);
    }
    end_part(w, 4);

    size_t body = w->at;

    wire_put(w, 0, 4);
    put_list(w, LIST_HERE, &known->here);
    put_list(w, LIST_STAGED, &known->staged);
    end_part(w, body);

    size_t acls = w->at;

    wire_put(w, 0, 4);
    put_acls(w, &known->here);
    put_acls(w, &known->staged);
    end_part(w, acls);
}

static bool is_on_disk(const char *path, const struct wire *w)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    _cleanup_(freep) uint8_t *old = sync_array(w->at + 1, 1);

    return fd >= 0 && old && disk_read_fully(fd, old, w->at + 1) == (ssize_t)w->at &&
           memcmp(old, w->data, w->at) == 0;
}

enum sync_result known_save(const struct disk *disk, const struct known *known, struct problem *problem)
{
    size_t size = 64 + disk->settings.paths.count * (PATH_MAX + 16) + list_size(&known->here) +
                  list_size(&known->staged);
    _cleanup_(freep) uint8_t *data = malloc(size);
    struct wire w = {.data = data, .size = size};

    if (!data)
        return sync_no_memory(problem);
    encode(disk, known, &w);
    if (is_on_disk(KNOWN_PATH(disk), &w))
        return SYNC_OK;

    int r = fsio_mkdir_p(disk->settings.directory, 0700);

    if (r == 0)
        r = fsio_replace(KNOWN_PATH(disk), (const char *)data, w.at, 0600, true);
    return r < 0 ? disk_fail(problem, r, "write", KNOWN_PATH(disk)) : SYNC_OK;
}

/* ------------------------------------------------------------------ changing */

static bool is_below_one(struct disk_list paths, const char *path)
{
    for (size_t i = 0; i < paths.count; i++)
        if (sync_path_within(path, paths.items[i]))
            return true;
    return false;
}

bool known_replace(const struct disk *disk, struct known *known, const struct manifest *manifest)
{
    struct disk_list replaced = disk_list_of(manifest->paths, manifest->path_count);
    struct manifest all = {};
    size_t next = 0;
    bool ok = true;

    for (size_t i = 0; ok && i < known->here.entry_count; i++) {
        const struct manifest_entry *old = &known->here.entries[i];

        if (is_below_one(replaced, old->path) || !is_below_one(disk->settings.paths, old->path))
            continue;
        while (ok && next < manifest->entry_count &&
               sync_path_compare(manifest->entries[next].path, old->path) < 0)
            ok = manifest_add(&all, &manifest->entries[next++]);
        ok = ok && manifest_add(&all, old);
    }
    while (ok && next < manifest->entry_count)
        ok = manifest_add(&all, &manifest->entries[next++]);
    manifest_deinit(&known->here);
    manifest_deinit(&known->staged);
    known->here = all;
    known->unfinished = false;
    return ok;
}

static struct known_path describe_path(const struct manifest *manifest, const char *path,
                                       struct mount_summary mount)
{
    const struct manifest_entry *entry = manifest_find(manifest, path);

    if (!entry)
        return (struct known_path){};
    return (struct known_path){.directory = entry->kind == MANIFEST_DIRECTORY, .mount = mount};
}

void known_set_paths(const struct disk *disk, struct known *known, const struct disk_tree *tree,
                     const struct manifest *manifest)
{
    for (size_t i = 0; i < tree->count; i++) {
        const struct place *place = &tree->places[i];

        known->paths[disk_list_find(disk->settings.paths, place->path)] =
            describe_path(manifest, place->path, place->mount);
    }
}

enum sync_result disk_remember(struct disk *disk, const struct manifest *manifest,
                               struct problem *ret_problem)
{
    _cleanup_(known_deinit) struct known known = {};
    enum sync_result r = known_load(disk, true, &known, ret_problem);

    for (size_t i = 0; r == SYNC_OK && i < manifest->path_count; i++) {
        _cleanup_(disk_tree_close) struct disk_tree tree = {};
        int index = disk_list_find(disk->settings.paths, manifest->paths[i]);

        if (index < 0)
            continue;

        /*
         * Record the mount that the scan saw, not the present one. Otherwise an unmount since the scan would
         * look like a removal of all files.
         */
        struct mount_summary mount = disk->scanned[index];

        if (mount.type == 0) {
            r = disk_tree_open(disk, disk_list_of(&manifest->paths[i], 1), &tree, ret_problem);
            mount = r == SYNC_OK ? tree.places[0].mount : mount;
        }
        known.paths[index] = describe_path(manifest, manifest->paths[i], mount);
    }
    if (r != SYNC_OK)
        return r;
    known.backed_up = false;
    r = known_replace(disk, &known, manifest) ? known_save(disk, &known, ret_problem)
                                              : sync_no_memory(ret_problem);
    known_deinit(&known);
    /* Give the memory back to the kernel: the entries may have taken some MB, and this process idles next. */
    malloc_trim(0);
    return r;
}

/* ------------------------------------------------------------------ checking */

#define REMEDY_SEED "to store this host's files as they are now, run `{files seed}`"

enum sync_result known_check(const struct disk *disk, const struct known *known, const struct disk_tree *tree,
                             bool own_files, struct problem *problem)
{
    if (known->damaged && own_files)
        return sync_fail(problem, advise("check the synced paths; " REMEDY_SEED), "%s is damaged",
                         SHORT_PATH(KNOWN_PATH(disk)));
    for (size_t i = 0; i < tree->count; i++) {
        const struct place *place = &tree->places[i];
        const struct known_path *was = &known->paths[disk_list_find(disk->settings.paths, place->path)];
        enum sync_result r = mounts_check(disk, known, place, own_files, problem);

        if (r != SYNC_OK)
            return r;
        if (own_files && was->directory && !(place->exists && S_ISDIR(place->st.stx_mode)))
            return sync_fail(problem, advise("bring it back, or restore a snapshot; " REMEDY_SEED),
                             "the synced directory %s is gone", SHORT_PATH(place->path));
    }
    return SYNC_OK;
}

enum sync_result disk_check_known_but(struct disk *disk, struct disk_list may_be_gone,
                                      struct problem *ret_problem)
{
    _cleanup_(manifest_deinit) struct manifest recorded = {};
    _cleanup_(known_deinit) struct known known = {};
    _cleanup_(disk_tree_close) struct disk_tree tree = {};
    enum sync_result r = known_load(disk, false, &known, ret_problem);

    for (size_t i = 0; r == SYNC_OK && i < disk->settings.paths.count; i++)
        if (known.paths[i].mount.type != 0 && !manifest_add_path(&recorded, disk->settings.paths.items[i]))
            r = sync_no_memory(ret_problem);
    for (size_t i = 0; i < may_be_gone.count; i++)
        known.paths[disk_list_find(disk->settings.paths, may_be_gone.items[i])].directory = false;
    if (r == SYNC_OK)
        r = disk_tree_open(disk, disk_list_of(recorded.paths, recorded.path_count), &tree, ret_problem);
    return r == SYNC_OK ? known_check(disk, &known, &tree, true, ret_problem) : r;
}

enum sync_result disk_check_known(struct disk *disk, struct problem *ret_problem)
{
    return disk_check_known_but(disk, (struct disk_list){}, ret_problem);
}
