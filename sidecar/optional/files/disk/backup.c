/* Copies outside the synced paths: backups of this host's files, and exports of a snapshot. */
#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/utf8.h"

#define NAME_SIZE 48

static char no_acl[] = "";

/* Writes the entries of @plan below the directory @fd. None of them exists there yet. */
static enum sync_result write_copy(struct plan *plan, const struct manifest *manifest, int fd,
                                   const char *directory, struct problem *problem)
{
    _cleanup_(disk_tree_close) struct disk_tree tree = {};
    int r = disk_tree_open_below(fd, disk_list_of(manifest->paths, manifest->path_count), &tree);

    /* Create the parent directories with mode 0700: only the user who makes the copy may read it. */
    for (size_t i = 0; r == 0 && i < plan->count; i++)
        if (plan->steps[i].parent == STEP_NO_PARENT)
            r = place_make_parents(disk_tree_place(&tree, plan->steps[i].want.path), 0700);
    if (r < 0)
        return disk_fail(problem, r, "write", directory);
    if (write_plan_run(plan, &tree, problem) == SYNC_OK)
        return SYNC_OK;

    struct problem cause = *problem;

    return sync_fail(problem, cause.remedy, "the copy in %s has failed: %s", SHORT_PATH(directory),
                     cause.text);
}

static struct step *add_copy(struct plan *plan, const struct manifest_entry *entry)
{
    struct step *step = plan_add(plan, entry->path);

    if (step) {
        step->want = *entry;
        step->wanted = step->changes = true;
    }
    return step;
}

static int open_private_directory(const char *path)
{
    int r = fsio_mkdir_p(path, 0700);

    if (r < 0)
        return r;
    r = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return r < 0 ? -errno : r;
}

/* ------------------------------------------------------------------ exports */

/*
 * Opens the directory for an export. Refuses one that another user can write to: that user could replace our
 * private subdirectories.
 */
static enum sync_result open_export(const char *directory, struct folder *ret, struct problem *problem)
{
    _cleanup_(names_deinit) struct names names = {};
    enum sync_result r = folder_open_path(directory, 0700, ret, problem);

    if (r != SYNC_OK)
        return r;

    int error = names_read(ret->fd, &names);

    if (names.count > 0)
        return sync_fail(problem, "name a new or empty directory", "%s is not empty", SHORT_PATH(directory));
    if (!disk_is_ours(&ret->st) || (ret->st.stx_mode & (S_IWGRP | S_IWOTH)))
        return sync_fail(problem, "name a new directory", "another user can write to %s",
                         SHORT_PATH(directory));
    return error < 0 ? disk_fail(problem, error, "read", directory) : SYNC_OK;
}

/*
 * Drops an ACL if the file system has no ACLs, or this host lacks one of its users or groups. The export
 * would fail otherwise. Also removes the mode bits that would give more rights without the ACL.
 */
static void drop_impossible_acls(struct plan *plan, int fd, struct owners *owners)
{
    bool supported = xattr_supports_acls(fd);

    for (size_t i = 0; i < plan->count; i++) {
        _cleanup_(raw_acl_deinit) struct raw_acl acl = {};
        struct manifest_entry *want = &plan->steps[i].want;

        if (supported && want->acl && raw_acl_from_text(want->acl, owners, &acl) == 0)
            continue;
        want->mode = acl_safe_mode(want->acl, want->mode);
        want->acl = no_acl;
    }
}

enum sync_result disk_export(const struct manifest *manifest, const struct chunk_source *source,
                             const char *directory, struct problem *ret_problem)
{
    _cleanup_(owners_deinit) struct owners owners = {};
    _cleanup_(write_plan_deinit) struct plan plan = {};

    for (size_t i = 0; i < manifest->entry_count; i++) {
        struct step *step = add_copy(&plan, &manifest->entries[i]);

        if (!step)
            return sync_no_memory(ret_problem);
        /* Ignore a failed lookup: if this host lacks the user or group, the copy belongs to root instead. */
        if (geteuid() == 0) {
            owners_id(&owners, OWNER_USER, step->want.user, &step->uid);
            owners_id(&owners, OWNER_GROUP, step->want.group, &step->gid);
        }
    }

    enum sync_result r = plan_fetch(&plan, source, ret_problem);

    if (r != SYNC_OK)
        return r;

    _cleanup_(folder_close) struct folder folder = {.fd = -1};

    r = open_export(directory, &folder, ret_problem);
    if (r != SYNC_OK)
        return r;
    drop_impossible_acls(&plan, folder.fd, &owners);
    return write_copy(&plan, manifest, folder.fd, directory, ret_problem);
}

/* ------------------------------------------------------------------ the directory of the backups */

/* NOLINTNEXTLINE(misc-no-recursion): a backup is as deep as a synced path */
static void remove_tree(int parent, const char *name)
{
    _cleanup_(closep) int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    _cleanup_(names_deinit) struct names names = {};

    if (fd >= 0)
        names_read(fd, &names);
    for (size_t i = 0; i < names.count; i++)
        remove_tree(fd, names.items[i]);
    unlinkat(parent, name, fd >= 0 ? AT_REMOVEDIR : 0);
}

/*
 * A backup's name is the lease's epoch, a counter that can go back when the database is restored. So backups
 * are sorted by their mtime instead.
 */
struct backup {
    const char *name;
    int64_t time_s;
};

struct backups {
    struct names names;
    struct backup *items; /* the newest first */
    size_t count;
};

static void backups_deinit(struct backups *backups)
{
    names_deinit(&backups->names);
    free(backups->items);
}

static int compare_backups(const void *a, const void *b)
{
    const struct backup *x = a, *y = b;

    return x->time_s != y->time_s ? (x->time_s < y->time_s) - (x->time_s > y->time_s)
                                  : strverscmp(y->name, x->name);
}

static int list_backups(int fd, struct backups *ret)
{
    int r = names_read(fd, &ret->names);
    struct statx st;

    if (r < 0)
        return r;
    ret->items = sync_array(ret->names.count, sizeof *ret->items);
    if (!ret->items)
        return -ENOMEM;
    for (size_t i = 0; i < ret->names.count; i++) {
        const char *name = ret->names.items[i];

        /* List only names of digits and dots. So an operator can rename a backup to prevent its removal. */
        if (name[strspn(name, "0123456789.")] == '\0' && disk_stat(fd, name, &st) == 0)
            ret->items[ret->count++] = (struct backup){.name = name, .time_s = st.stx_mtime.tv_sec};
    }
    qsort(ret->items, ret->count, sizeof *ret->items, compare_backups);
    return 0;
}

static void choose_name(const struct backups *backups, uint64_t epoch, char ret[NAME_SIZE])
{
    size_t length = strlen(format_text(ret, NAME_SIZE, "%" PRIu64, epoch));
    uint64_t next = 0;

    for (size_t i = 0; i < backups->count; i++) {
        const char *name = backups->items[i].name;

        if (strcmp(name, ret) == 0)
            next = max_u64(next, 1);
        else if (starts_with(name, ret) && name[length] == '.')
            next = max_u64(next, strtoull(name + length + 1, NULL, 10) + 1);
    }
    if (next > 0)
        format_text(ret + length, NAME_SIZE - length, ".%" PRIu64, next);
}

/* Gives the finished backup @fd its name. */
static int publish(int backups_fd, int fd, uint64_t epoch, char ret_name[NAME_SIZE])
{
    _cleanup_(backups_deinit) struct backups backups = {};
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = time(NULL)}};
    int r = list_backups(backups_fd, &backups);

    if (r < 0)
        return r;
    choose_name(&backups, epoch, ret_name);
    if (backups.count > 0 && backups.items[0].time_s >= times[1].tv_sec)
        times[1].tv_sec = backups.items[0].time_s + 1;
    if (futimens(fd, times) < 0 || renameat(backups_fd, DISK_UNFINISHED_BACKUP, backups_fd, ret_name) < 0)
        return -errno;
    return disk_sync(backups_fd);
}

/* Opens and lists the directory of the backups. Returns its descriptor. */
static int open_backups(const char *directory, struct backups *ret)
{
    _cleanup_(closep) int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 ? -errno : list_backups(fd, ret) ?: steal_fd(&fd);
}

/* The *old* backups lie between the last DISK_BACKUPS_KEPT and the host's first one. Returns their end. */
static size_t old_end(const struct backups *backups)
{
    return sub_u64(backups->count, 1);
}

void disk_rotate_backups(const struct disk *disk, bool (*is_dismissed)(void *userdata, const char *directory),
                         void *userdata)
{
    const char *directory = FSIO_PATH(disk->settings.directory, DISK_BACKUPS);
    _cleanup_(backups_deinit) struct backups backups = {};
    _cleanup_(closep) int fd = open_backups(directory, &backups);

    for (size_t i = DISK_BACKUPS_KEPT; i < old_end(&backups); i++)
        if (is_dismissed(userdata, FSIO_PATH(directory, backups.items[i].name)))
            remove_tree(fd, backups.items[i].name);
}

/* Adds the space that @name takes to *@sum. Stops once that exceeds @limit. */
/* NOLINTNEXTLINE(misc-no-recursion): a backup is as deep as a synced path */
static bool fits(int parent, const char *name, struct space limit, struct space *sum)
{
    _cleanup_(closep) int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    _cleanup_(names_deinit) struct names names = {};
    struct statx st;

    sum->bytes += disk_stat(parent, name, &st) == 0 ? st.stx_blocks * 512 : 0;
    sum->inodes++;
    if (fd >= 0)
        names_read(fd, &names);
    for (size_t i = 0; i < names.count; i++)
        if (!fits(fd, names.items[i], limit, sum))
            return false;
    return sum->bytes <= limit.bytes && sum->inodes <= limit.inodes;
}

enum sync_result backup_check_old(const struct disk *disk, struct problem *problem)
{
    const char *directory = FSIO_PATH(disk->settings.directory, DISK_BACKUPS);
    _cleanup_(backups_deinit) struct backups backups = {};
    _cleanup_(closep) int fd = open_backups(directory, &backups);
    struct space sum = {};
    struct statvfs fs;

    /* If this directory cannot be read, no backup can be made in it either. */
    if (fd < 0 || fstatvfs(fd, &fs) < 0)
        return SYNC_OK;
    for (size_t i = DISK_BACKUPS_KEPT; i < old_end(&backups); i++)
        if (!fits(fd, backups.items[i].name, disk_room_on(&fs), &sum))
            return sync_fail(problem, "copy what you need from the old backups, and delete them",
                             "this host's files need a backup, but the old backups in %s take more space "
                             "than is left on their disk",
                             SHORT_PATH(directory));
    return SYNC_OK;
}

/* ------------------------------------------------------------------ backups */

static int read_into_step(const struct disk *disk, struct disk_tree *tree, struct plan *plan,
                          struct step *step)
{
    _cleanup_(blob_deinit) struct blob blob = {};
    struct statx st;
    int r = disk_tree_read(tree, step->want.path, SYNC_BYTES_MAX, &blob, &st);

    if (r == -ENOENT) {
        step->wanted = step->changes = false;
        return 0;
    }
    if (r < 0)
        return r;
    step->merged = true;
    return disk_split(disk->settings.key, &blob, &plan->contents, &step->want) ? 0 : -ENOMEM;
}

static enum sync_result plan_backup(const struct disk *disk, struct disk_tree *tree,
                                    const struct manifest *local, const bool *chosen, struct plan *plan,
                                    struct problem *problem)
{
    size_t next = 0; /* the first chosen entry at or after position i */

    for (size_t i = 0; i < local->entry_count; i++) {
        const struct manifest_entry *entry = &local->entries[i];

        while (next < local->entry_count && (next < i || !chosen[next]))
            next++;
        if (next == local->entry_count || !sync_path_within(local->entries[next].path, entry->path))
            continue;

        struct step *step = add_copy(plan, entry);

        if (!step)
            return sync_no_memory(problem);
        step->want.mode = entry->kind == MANIFEST_DIRECTORY ? 0700 : 0600;
        step->want.acl = no_acl;

        int r = entry->kind == MANIFEST_FILE ? read_into_step(disk, tree, plan, step) : 0;

        if (r < 0)
            return disk_fail(problem, r, "back up", entry->path);
    }
    return SYNC_OK;
}

static int copy_attributes(struct disk_tree *tree, const struct survey *local, const bool *chosen, int fd)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < local->manifest.entry_count; i++)
        if (chosen[i])
            r = attributes_copy(tree, &local->manifest.entries[i], &local->stamps[i], fd);
    return r;
}

enum sync_result backup_make(const struct disk *disk, struct disk_tree *tree, const struct survey *local,
                             const bool *chosen, uint64_t epoch, struct disk_kept *kept,
                             struct problem *problem)
{
    _cleanup_(write_plan_deinit) struct plan plan = {};
    char directory[PATH_MAX], name[NAME_SIZE];
    enum sync_result r = plan_backup(disk, tree, &local->manifest, chosen, &plan, problem);

    if (r != SYNC_OK)
        return r;

    _cleanup_(closep) int backups =
        open_private_directory(fsio_join(disk->settings.directory, DISK_BACKUPS, directory));

    if (backups < 0)
        return disk_fail(problem, backups, "make a backup in", directory);
    remove_tree(backups, DISK_UNFINISHED_BACKUP);

    _cleanup_(closep) int fd = open_private_directory(FSIO_PATH(directory, DISK_UNFINISHED_BACKUP));
    int error = fd;

    if (fd >= 0)
        r = write_copy(&plan, &local->manifest, fd, directory, problem);
    if (fd >= 0 && r == SYNC_OK)
        error = copy_attributes(tree, local, chosen, fd) ?: publish(backups, fd, epoch, name);
    if (error < 0)
        r = disk_fail(problem, error, "make a backup in", directory);
    if (r == SYNC_OK)
        utf8_copy(kept->directory, sizeof kept->directory, FSIO_PATH(directory, name));
    else
        remove_tree(backups, DISK_UNFINISHED_BACKUP);
    return r;
}
