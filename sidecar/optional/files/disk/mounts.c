/*
 * The mount of each synced path on this host (R18.23).
 *
 * Each path has a *mount record*, a file in settings.directory with one line: the type of its file system,
 * and its mount point. It names no device, because device names can change at boot. The sidecar only adds a
 * missing record, and only an operator's command replaces one.
 */
#include <errno.h>
#include <inttypes.h>

#include "optional/files/disk/internal.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"

#define TYPE_LENGTH (sizeof "0000ef53 " - 1)
#define RECORD_PATH(disk, path)                                                                              \
    FORMAT(PATH_MAX, "%s/mount-%016" PRIx64, (disk)->settings.directory, hash_text(path))

/* ------------------------------------------------------------------ bind mounts */

/* Two fields of a line of /proc/self/mountinfo, still escaped. "/" is stored as "". */
struct mount_line {
    char root[PATH_MAX], point[PATH_MAX];
    bool found;
};

static void take_line(const char *line, uint64_t id, struct mount_line *ret)
{
    if (strtoull(line, NULL, 10) != id ||
        sscanf(line, "%*s %*s %*s %4095s %4095s", ret->root, ret->point) != 2)
        return;
    ret->found = true;
    if (!ret->root[1])
        ret->root[0] = '\0';
    if (!ret->point[1])
        ret->point[0] = '\0';
}

int mounts_hides_entry(const struct statx *parent, const struct statx *entry)
{
    if (!disk_is_mount_point(entry))
        return 0;
    if (disk_stamp(entry).device != disk_stamp(parent).device)
        return 1;

    _cleanup_(fclosep) FILE *f = fopen("/proc/self/mountinfo", "re");
    _cleanup_(freep) char *line = NULL;
    struct mount_line outer = {0}, inner = {0};
    size_t size = 0;

    if (!f)
        return errno == ENOENT ? DISK_NO_PROC : -errno;
    while (!(outer.found && inner.found) && getline(&line, &size, f) > 0) {
        take_line(line, parent->stx_mnt_id, &outer);
        take_line(line, entry->stx_mnt_id, &inner);
    }
    if (!inner.found || ferror(f))
        return -ESTALE;
    /*
     * The entry is bound to itself if its source and its mount point are the same path, relative to the outer
     * mount. In a chroot, mountinfo may lack the outer mount; `outer` is then empty.
     */
    return !starts_with(inner.root, outer.root) || !starts_with(inner.point, outer.point) ||
           strcmp(inner.root + strlen(outer.root), inner.point + strlen(outer.point)) != 0;
}

/* ------------------------------------------------------------------ comparing */

static enum sync_result compare(const struct disk *disk, const struct known *known, const struct place *place,
                                struct disk_mount *ret, struct problem *problem)
{
    const struct mount_summary *summary =
        &known->paths[disk_list_find(disk->settings.paths, place->path)].mount;
    char was[sizeof ret->record];
    int r = fsio_read(RECORD_PATH(disk, place->path), was, sizeof was, NULL);

    if (r < 0 && r != -ENOENT)
        return disk_fail(problem, r, "read", RECORD_PATH(disk, place->path));
    *ret = (struct disk_mount){.path = place->path, .recorded = r == 0};
    format_text(ret->record, sizeof ret->record, "%08" PRIx32 " %.*s", place->mount.type,
                (int)max_u64(place->mount_length, 1), place->real);
    if (ret->recorded)
        ret->changed = strcmp(was, ret->record) != 0;
    else /* no record: compare the type and the mount point's depth, which releases before 0.6.0 saved */
        ret->changed = summary->type != 0 &&
                       (summary->type != place->mount.type || summary->depth != place->mount.depth);
    return SYNC_OK;
}

enum sync_result mounts_check(const struct disk *disk, const struct known *known, const struct place *place,
                              bool own_files, struct problem *problem)
{
    struct disk_mount mount = {0};
    enum sync_result r = disk->settings.directory ? compare(disk, known, place, &mount, problem) : SYNC_OK;

    if (r != SYNC_OK || !mount.changed)
        return r;
    const char *step = !disk->settings.without_enable ? advise("run `{enable}` on that host")
                       : own_files                    ? advise("run `{files seed}` on that host")
                                   : FORMAT(SYNC_TEXT_SIZE, "remove known and mount-* in %s",
                                            SHORT_PATH(disk->settings.directory));

    return sync_fail(problem,
                     FORMAT(SYNC_TEXT_SIZE, "mount it as before; if it has moved for good, %s", step),
                     "%s is on another mount than before: now on %s", SHORT_PATH(place->path),
                     SHORT_PATH(mount.record + TYPE_LENGTH));
}

/* Sets mount->missing to the first file below mount->path that @known lists, and that is gone. */
static void find_missing(const struct known *known, struct disk_mount *mount)
{
    struct statx st;

    if (known->damaged)
        strcpy(mount->missing, "an unknown number of files");
    for (size_t i = 0; i < known->here.entry_count && !mount->missing[0]; i++) {
        const struct manifest_entry *e = &known->here.entries[i];

        if (e->kind != MANIFEST_DIRECTORY && sync_path_within(e->path, mount->path) &&
            disk_stat(AT_FDCWD, e->path, &st) < 0)
            format_text(mount->missing, sizeof mount->missing, "%s", SHORT_PATH(e->path));
    }
}

static enum sync_result read_mount(const struct disk *disk, const char *path, bool with_entries,
                                   struct disk_mount *ret, struct problem *problem)
{
    _cleanup_(disk_tree_close) struct disk_tree tree = {0};
    _cleanup_(known_deinit) struct known known = {0};
    enum sync_result r = known_load(disk, with_entries, &known, problem);

    *ret = (struct disk_mount){.path = path};
    if (r == SYNC_OK)
        r = disk_tree_open(disk, (struct disk_list){&path, 1}, &tree, problem);
    if (r == SYNC_OK)
        r = compare(disk, &known, &tree.places[0], ret, problem);
    if (ret->changed)
        find_missing(&known, ret);
    return r;
}

enum sync_result disk_read_mount(const struct disk_settings *settings, const char *path,
                                 struct disk_mount *ret, struct problem *ret_problem)
{
    return read_mount(&(struct disk){.settings = *settings}, path, true, ret, ret_problem);
}

/* ------------------------------------------------------------------ recording */

/* Writes the mount record. It is world-readable, because root may write it for a non-root sidecar. */
static enum sync_result save(const struct disk *disk, const struct disk_mount *mount, struct problem *problem)
{
    const char *path = RECORD_PATH(disk, mount->path);
    int r = fsio_mkdir_p(disk->settings.directory, 0700);

    if (r == 0)
        r = fsio_replace(path, mount->record, strlen(mount->record), 0644, true);
    return r < 0 ? disk_fail(problem, r, "write", path) : SYNC_OK;
}

void disk_record_new_mounts(const struct disk *disk)
{
    struct disk_mount mount;
    struct problem ignored;

    for (size_t i = 0; i < disk->settings.paths.count; i++) {
        const char *path = disk->settings.paths.items[i];

        if (access(RECORD_PATH(disk, path), F_OK) < 0 &&
            read_mount(disk, path, false, &mount, &ignored) == SYNC_OK && !mount.changed)
            save(disk, &mount, &ignored);
    }
}

/*
 * Removes the files of the old mount from `known`, our list of the files that were at @path. Otherwise the
 * controller's next start would raise an alarm for their removal.
 */
static enum sync_result forget_files(const struct disk *disk, const char *path, struct problem *problem)
{
    _cleanup_(manifest_deinit) struct manifest empty = {0};
    _cleanup_(known_deinit) struct known known = {0};
    enum sync_result r = known_load(disk, true, &known, problem);

    if (r != SYNC_OK || known.unfinished || known.damaged)
        return r;
    if (!manifest_add_path(&empty, path) || !known_replace(disk, &known, &empty))
        return sync_no_memory(problem);
    return known_save(disk, &known, problem);
}

/*
 * Accepts a changed mount for an operator's command. Saves the mount record last. Until then the running
 * sidecar sees a changed mount and writes nothing, so it cannot race with this command.
 */
enum sync_result disk_accept_mount(const struct disk_settings *settings, const struct disk_mount *mount,
                                   bool own_files, struct problem *ret_problem)
{
    const struct disk disk = {.settings = *settings};
    enum sync_result r = SYNC_OK;

    if (!own_files && mount->missing[0])
        r = forget_files(&disk, mount->path, ret_problem);
    /*
     * Remove the baseline, the saved file list that the sidecar compares with the disk to find local edits.
     * Otherwise the files on the new mount would look like edits (R24).
     */
    if (!own_files)
        unlink(BASELINE_PATH(&disk));
    return r == SYNC_OK ? save(&disk, mount, ret_problem) : r;
}
