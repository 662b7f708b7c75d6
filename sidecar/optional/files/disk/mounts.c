/*
 * The mount of each synced path on this host (R18.23).
 *
 * Each path has a *mount record*, a file in settings.directory with one line: the type of its file system,
 * and its mount point. It names no device, because device names can change at boot. The sidecar only adds a
 * missing record, and only an operator's command replaces one.
 *
 * Each path also has an *instance record*. Its line identifies what is mounted there: that very file system,
 * and its mounted directory. It ends with EMPTIED while this host's files are lost with an earlier instance
 * (R18.2).
 */
#include <errno.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include "optional/files/disk/internal.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"

#define TYPE_LENGTH (sizeof "0000ef53 " - 1)
#define RECORD_PATH(disk, path)                                                                              \
    FORMAT(PATH_MAX, "%s/mount-%016" PRIx64, (disk)->settings.directory, hash_text(path))
#define INSTANCE_PATH(disk, path) FORMAT(PATH_MAX, "%s-instance", RECORD_PATH(disk, path))
#define INSTANCE_SIZE             128
#define EMPTIED                   " emptied"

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
    struct mount_line outer = {}, inner = {};
    size_t size = 0;

    if (!f)
        return errno == ENOENT ? DISK_NO_PROC : -errno;
    while (!(outer.found && inner.found) && getline(&line, &size, f) > 0) {
        take_line(line, parent->stx_mnt_id, &outer);
        take_line(line, entry->stx_mnt_id, &inner);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer does not know the cleanup attribute */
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
    *ret = (struct disk_mount){
        .path = place->path, .recorded = r == 0, .had_files = known->damaged || summary->type != 0};
    format_text(ret->record, sizeof ret->record, "%08" PRIx32 " %.*s", place->mount.type,
                (int)max_u64(place->mount_length, 1), place->real);
    if (ret->recorded)
        ret->changed = strcmp(was, ret->record) != 0;
    else /* no record: compare the type and the mount point's depth, which releases before 0.6.0 saved */
        ret->changed = summary->type != 0 &&
                       (summary->type != place->mount.type || summary->depth != place->mount.depth);
    ret->same_point = ret->recorded && strlen(was) > TYPE_LENGTH &&
                      strcmp(was + TYPE_LENGTH, ret->record + TYPE_LENGTH) == 0;
    return SYNC_OK;
}

/*
 * A directory that the sandbox has bound to itself keeps its disk mounted for us, also after the host has
 * unmounted it. So the host must still find the same directory at that path.
 */
static enum sync_result compare_with_host(const struct place *place, struct problem *problem)
{
    const char *path = FORMAT(PATH_MAX + 16, "/proc/1/root%.*s", (int)place->rest, place->real);
    struct statx host = {};
    int r = disk_stat(AT_FDCWD, path, &host);

    if (r < 0 && r != -ENOENT && r != -ENOTDIR)
        return disk_fail(problem, r, "open", path);
    if (r == 0 && host.stx_ino == place->parent.st.stx_ino &&
        disk_stamp(&host).device == disk_stamp(&place->parent.st).device)
        return SYNC_OK;
    return sync_fail(problem,
                     advise("mount it as before. If it has moved for good, let another host lead, run "
                            "`{enable}` on that host, and restart its sidecar"),
                     "%s is on another mount than before: only the sidecar's sandbox still has the old one",
                     SHORT_PATH(place->path));
}

enum sync_result mounts_check(const struct disk *disk, const struct known *known, const struct place *place,
                              bool own_files, struct problem *problem)
{
    struct disk_mount mount = {};
    enum sync_result r =
        disk->settings.in_service && place->in_sandbox ? compare_with_host(place, problem) : SYNC_OK;

    if (r == SYNC_OK && disk->settings.directory)
        r = compare(disk, known, place, &mount, problem);
    if (r != SYNC_OK || !mount.changed)
        return r;
    const char *step = !disk->settings.without_enable ? advise("run `{enable}` on that host")
                       : own_files ? advise("run `{files seed}` on that host")
                                   : FORMAT(SYNC_TEXT_SIZE, "remove known and mount-* in %s",
                                            SHORT_PATH(disk->settings.directory));

    return sync_fail(problem,
                     FORMAT(SYNC_TEXT_SIZE, "mount it as before; if it has moved for good, %s", step),
                     "%s is on another mount than before: %s %s", SHORT_PATH(place->path),
                     mount.same_point ? "another type of file system is now at" : "now on",
                     SHORT_PATH(mount.record + TYPE_LENGTH));
}

/*
 * Looks for the entries that @known lists below mount->path. A file that is older than the known one is no
 * copy of it. Only seconds count, because some tools copy no more.
 */
static void find_missing(const struct known *known, struct disk_mount *mount)
{
    bool lacks_file = false, has_file = false;
    struct statx st;

    if (known->damaged)
        strcpy(mount->missing, "an unknown number of files");
    for (size_t i = 0; i < known->here.entry_count; i++) {
        const struct manifest_entry *e = &known->here.entries[i];

        if (!sync_path_within(e->path, mount->path))
            continue;
        bool gone = disk_stat(AT_FDCWD, e->path, &st) < 0;

        has_file = has_file || (!gone && e->kind != MANIFEST_DIRECTORY);
        if (lacks_file || (!gone && (e->kind != MANIFEST_FILE || st.stx_mtime.tv_sec >= e->mtime_s)))
            continue;
        format_text(mount->missing, sizeof mount->missing, "%s%s", gone ? "" : "the last version of ",
                    SHORT_PATH(e->path));
        lacks_file = e->kind != MANIFEST_DIRECTORY;
    }
    mount->lacks_all = lacks_file && !has_file;
}

static enum sync_result read_mount(const struct disk *disk, const char *path, bool with_entries,
                                   struct disk_mount *ret, struct problem *problem)
{
    _cleanup_(disk_tree_close) struct disk_tree tree = {};
    _cleanup_(known_deinit) struct known known = {};
    enum sync_result r = known_load(disk, with_entries, &known, problem);

    *ret = (struct disk_mount){.path = path};
    if (r == SYNC_OK)
        r = disk_tree_open(disk, (struct disk_list){&path, 1}, &tree, problem);
    if (r == SYNC_OK)
        r = compare(disk, &known, &tree.places[0], ret, problem);
    if (r == SYNC_OK && with_entries)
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
    _cleanup_(manifest_deinit) struct manifest empty = {};
    _cleanup_(known_deinit) struct known known = {};
    enum sync_result r = known_load(disk, true, &known, problem);

    if (r != SYNC_OK || known.unfinished || known.damaged)
        return r;
    if (!manifest_add_path(&empty, path) || !known_replace(disk, &known, &empty))
        return sync_no_memory(problem);
    known.paths[disk_list_find(disk->settings.paths, path)].directory = false;
    return known_save(disk, &known, problem);
}

/* ------------------------------------------------------------------ instances */

static bool is_in_memory(const char *record)
{
    unsigned long type = strtoul(record, NULL, 16);

    return type == TMPFS_MAGIC || type == RAMFS_MAGIC;
}

/*
 * Identifies what the mount @record has now: the id of the file system, then the inode and the birth time of
 * the mounted directory. No part changes at a boot. So an id that is only the device number, as on XFS, is
 * left out.
 *
 * From Linux 5.13 on, each tmpfs has a random id. Without one, a new boot or device number is a new instance.
 */
static int read_instance(const char *record, char ret[INSTANCE_SIZE])
{
    _cleanup_(closep) int fd = open(record + TYPE_LENGTH, O_PATH | O_CLOEXEC);
    char boot[CLOCKS_BOOT_ID_SIZE] = "";
    struct statfs fs;
    struct statx st;
    uint64_t id;
    int r = 0;

    if (fd < 0 || fstatfs(fd, &fs) < 0 || statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &st) < 0)
        return -errno;
    memcpy(&id, &fs.f_fsid, sizeof id);
    uint64_t device = disk_stamp(&st).device;

    if (!is_in_memory(record) && id == device) {
        id = 0;
    } else if (is_in_memory(record) && (fs.f_type != TMPFS_MAGIC || id == 0)) {
        id = device;
        r = clocks_boot_id(boot);
    }
    if (!(st.stx_mask & STATX_BTIME) || is_in_memory(record))
        st.stx_btime = (struct statx_timestamp){};
    snprintf(ret, INSTANCE_SIZE, "%016" PRIx64 "%s %016" PRIx64 " %016" PRIx64 "%08" PRIx32, id, boot,
             (uint64_t)st.stx_ino, (uint64_t)st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
    return r;
}

struct instance {
    char id[INSTANCE_SIZE]; /* empty: there is no record */
    bool emptied;
};

static enum sync_result load_instance(const struct disk *disk, const char *path, struct instance *ret,
                                      struct problem *problem)
{
    int r = fsio_read(INSTANCE_PATH(disk, path), ret->id, sizeof ret->id, NULL);

    if (r < 0)
        ret->id[0] = '\0';
    char *mark = strstr(ret->id, EMPTIED);

    ret->emptied = mark;
    if (mark)
        *mark = '\0';
    return r < 0 && r != -ENOENT ? disk_fail(problem, r, "read", INSTANCE_PATH(disk, path)) : SYNC_OK;
}

static enum sync_result save_instance(const struct disk *disk, const char *path,
                                      const struct instance *instance, struct problem *problem)
{
    const char *text =
        FORMAT(INSTANCE_SIZE + sizeof EMPTIED, "%s%s", instance->id, instance->emptied ? EMPTIED : "");
    int r = fsio_replace(INSTANCE_PATH(disk, path), text, strlen(text), 0644, true);

    return r < 0 ? disk_fail(problem, r, "write", INSTANCE_PATH(disk, path)) : SYNC_OK;
}

/*
 * Records the present instance of @mount. @lost: this host's files are not on it. They must then look neither
 * removed nor edited. The mark is saved first: once they are forgotten, nothing else shows the loss.
 */
static enum sync_result note_instance(const struct disk *disk, const struct disk_mount *mount, bool lost,
                                      struct instance *instance, struct problem *problem)
{
    int error = read_instance(mount->record, instance->id);

    if (error < 0)
        return disk_fail(problem, error, "identify the file system of", mount->path);
    instance->emptied = instance->emptied || lost;
    enum sync_result r = save_instance(disk, mount->path, instance, problem);

    if (r != SYNC_OK || !lost)
        return r;
    unlink(BASELINE_PATH(disk));
    return forget_files(disk, mount->path, problem);
}

/*
 * Accepts a changed mount for an operator's command. Saves the mount record last. Until then the running
 * sidecar sees a changed mount and writes nothing, so it cannot race with this command.
 */
enum sync_result disk_accept_mount(const struct disk_settings *settings, const struct disk_mount *mount,
                                   bool own_files, struct problem *ret_problem)
{
    const struct disk disk = {.settings = *settings};
    struct instance instance;
    enum sync_result r = load_instance(&disk, mount->path, &instance, ret_problem);

    if (r == SYNC_OK)
        r = note_instance(&disk, mount, mount->missing[0], &instance, ret_problem);
    /*
     * Remove the baseline, the saved file list that the sidecar compares with the disk to find local edits.
     * Otherwise the files on the new mount would look like edits (R24).
     */
    if (!own_files)
        unlink(BASELINE_PATH(&disk));
    return r == SYNC_OK ? save(&disk, mount, ret_problem) : r;
}

/*
 * Were this host's files lost, if @mount is not the instance @was? A disk may have a copy of them. If the
 * earlier instance is unknown, a missing file may be a deletion. Then only a separate mount without any of
 * the files counts.
 */
static bool has_lost_files(const struct disk_mount *mount, const struct instance *was)
{
    if (!was->id[0])
        return mount->lacks_all && strcmp(mount->record + TYPE_LENGTH, "/") != 0;
    return is_in_memory(mount->record) ? mount->had_files : mount->missing[0] != '\0';
}

/* Skips a path that is not on its recorded mount. mounts_check() reports that, and an unreadable record. */
static enum sync_result follow_instance(const struct disk *disk, const char *path, struct instance *was,
                                        struct problem *problem)
{
    struct disk_mount mount;
    char is[INSTANCE_SIZE];

    if (fsio_read(RECORD_PATH(disk, path), mount.record, sizeof mount.record, NULL) < 0 ||
        strlen(mount.record) <= TYPE_LENGTH)
        return SYNC_OK;
    /* A record of release 0.7.0 has only the first field. */
    if (was->id[0] && read_instance(mount.record, is) == 0 && starts_with(is, was->id))
        return SYNC_OK;
    enum sync_result r = read_mount(disk, path, true, &mount, problem);

    if (r != SYNC_OK || mount.changed)
        return r;
    return note_instance(disk, &mount, has_lost_files(&mount, was), was, problem);
}

enum sync_result disk_find_emptied(const struct disk *disk, bool *ret, struct problem *ret_problem)
{
    enum sync_result r = SYNC_OK;
    struct instance instance;

    *ret = false;
    for (size_t i = 0; r == SYNC_OK && i < disk->settings.paths.count; i++) {
        const char *path = disk->settings.paths.items[i];

        r = load_instance(disk, path, &instance, ret_problem)
                ?: follow_instance(disk, path, &instance, ret_problem);
        *ret = *ret || instance.emptied;
    }
    return r;
}

enum sync_result disk_end_emptied(const struct disk *disk, struct problem *ret_problem)
{
    enum sync_result r = SYNC_OK;
    struct instance instance;

    for (size_t i = 0; r == SYNC_OK && i < disk->settings.paths.count; i++) {
        r = load_instance(disk, disk->settings.paths.items[i], &instance, ret_problem);
        if (!instance.emptied)
            continue;
        instance.emptied = false;
        r = save_instance(disk, disk->settings.paths.items[i], &instance, ret_problem);
    }
    return r;
}
