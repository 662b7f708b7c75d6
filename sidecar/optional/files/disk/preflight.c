/*
 * Finds what would make an apply fail. Runs before the controller starts, and when a follower tests whether
 * it could take over. Reads no file's content, and lists no directory.
 */
#include <errno.h>
#include <inttypes.h>
#include <linux/capability.h>
#include <sys/syscall.h>

#include "optional/files/disk/access.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

/* The position after the entry @at and all entries below it. */
static size_t skip_below(const struct manifest *manifest, size_t at)
{
    size_t end = at + 1;

    while (end < manifest->entry_count &&
           sync_path_within(manifest->entries[end].path, manifest->entries[at].path))
        end++;
    return end;
}

size_t disk_next_applied(const struct disk *disk, const struct disk_tree *tree,
                         const struct manifest *manifest, size_t at)
{
    for (; at < manifest->entry_count; at = skip_below(manifest, at)) {
        const char *path = manifest->entries[at].path;
        const struct place *place = disk_tree_place(tree, path);

        if (place && (strcmp(path, place->path) == 0 ||
                      !(disk_excludes(disk->settings.excludes, path) ||
                        disk_excludes(disk_list_of(manifest->excludes, manifest->exclude_count), path))))
            break;
    }
    return at;
}

struct checker {
    const struct disk *disk;
    struct disk_tree *tree;
    const struct manifest *manifest;
    struct owners *owners;
    struct problem *problem;
};

static size_t next_applied(const struct checker *c, size_t at)
{
    return disk_next_applied(c->disk, c->tree, c->manifest, at);
}

/* ------------------------------------------------------------------ owners */

static uint32_t effective_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {};

    return syscall(SYS_capget, &header, data) == 0 ? data[0].effective : 0;
}

/* @error is the result of looking up @name. */
static enum sync_result check_found(int error, const char *path, const char *relation, enum owner_kind kind,
                                    const char *name, struct problem *problem)
{
    const char *word = kind == OWNER_USER ? "user" : "group";

    if (error == -ESRCH)
        return sync_fail(problem, FORMAT(64, "create that %s on this host", word),
                         "%s %s the %s %s, which does not exist on this host", SHORT_PATH(path), relation,
                         word, name);
    return error < 0 ? disk_fail(problem, error, "look up the owner of", path) : SYNC_OK;
}

const char *disk_find_stranger(const struct place *place, struct owners *owners, enum owner_kind kind,
                               const char *name, uint32_t id)
{
    char *own = NULL;

    /* The owner of the synced path on this host is no stranger. The leader may just have missed its name. */
    if (id == 0 || id == DYNAMIC_MAPPED_ID || strcmp(name, FORMAT(16, "%u", id)) != 0 ||
        (place->exists && id == (kind == OWNER_USER ? place->st.stx_uid : place->st.stx_gid)))
        return NULL;
    if (place_owner_name(place, owners, kind, id, &own) < 0)
        return "unknown";
    return own[strspn(own, "0123456789")] != '\0' ? own : NULL;
}

static enum sync_result refuse_stranger(const struct place *place, const char *path, struct owners *owners,
                                        enum owner_kind kind, const char *name, uint32_t id,
                                        struct problem *problem)
{
    const char *stranger = disk_find_stranger(place, owners, kind, name, id);
    const char *word = kind == OWNER_USER ? "user" : "group";

    if (!stranger)
        return SYNC_OK;
    return sync_fail(
        problem,
        FORMAT(SYNC_TEXT_SIZE,
               "on the leader, give those rights to a %s with a name. Or on this host: %s NEW-ID %s", word,
               kind == OWNER_USER ? "usermod -u" : "groupmod -g", SHELL_WORD(64, stranger, "NAME")),
        "the %s %s would gain access to %s on this host: its id %u has no name in the snapshot", word,
        stranger, SHORT_PATH(path), id);
}

static enum sync_result check_acl(const struct place *place, const struct manifest_entry *entry,
                                  struct owners *owners, struct problem *problem)
{
    struct acl_item item;
    struct statx st;
    uint32_t id = 0;

    for (const char *text = entry->acl; acl_next(&text, &item);) {
        enum owner_kind kind = item.tag == ACL_TAG_USER ? OWNER_USER : OWNER_GROUP;
        int r = item.tag & ACL_TAGS_NAMED ? owners_id(owners, kind, item.name, &id) : 0;

        if (r < 0)
            return check_found(r, entry->path, "has an ACL for", kind, item.name, problem);
        if ((item.tag & ACL_TAGS_NAMED) && item.rights != 0 &&
            refuse_stranger(place, entry->path, owners, kind, item.name, id, problem) != SYNC_OK)
            return SYNC_FAILED;
    }

    _cleanup_(closep) int own = disk_open_entry(&place->parent, place->name, S_IFDIR, &st);

    if (xattr_supports_acls(own >= 0 && sync_path_within(entry->path, place->path) ? own : place->parent.fd))
        return SYNC_OK;
    return sync_fail(problem, "mount that file system with ACLs, or do without the ACL on the leader",
                     "%s has an ACL, which its file system on this host cannot hold",
                     SHORT_PATH(entry->path));
}

enum sync_result disk_check_access(const struct place *place, const struct manifest_entry *entry,
                                   struct owners *owners, uint32_t *ret_uid, uint32_t *ret_gid,
                                   struct problem *problem)
{
    int user = place_owner_id(place, owners, OWNER_USER, entry->user, ret_uid);
    int group = place_owner_id(place, owners, OWNER_GROUP, entry->group, ret_gid);

    if (check_found(user, entry->path, "belongs to", OWNER_USER, entry->user, problem) != SYNC_OK ||
        check_found(group, entry->path, "belongs to", OWNER_GROUP, entry->group, problem) != SYNC_OK)
        return SYNC_FAILED;
    if (entry->kind != MANIFEST_LINK &&
        (refuse_stranger(place, entry->path, owners, OWNER_USER, entry->user, *ret_uid, problem) != SYNC_OK ||
         ((entry->mode >> 3 & ~entry->mode & S_IRWXO) &&
          refuse_stranger(place, entry->path, owners, OWNER_GROUP, entry->group, *ret_gid, problem) !=
              SYNC_OK)))
        return SYNC_FAILED;
    return acl_present(entry->acl) ? check_acl(place, entry, owners, problem) : SYNC_OK;
}

/* The first capability that we lack to give an entry its owner and its mode; NULL: none. */
static const char *lacking_capability(const struct manifest_entry *entry, bool own_user, bool own_group,
                                      uint32_t capabilities)
{
    if (!(own_user && own_group) && !(capabilities & CAP_TO_MASK(CAP_CHOWN)))
        return "CAP_CHOWN";
    if (!own_user && !(capabilities & CAP_TO_MASK(CAP_FOWNER)))
        return "CAP_FOWNER";
    if (!own_user && !(capabilities & CAP_TO_MASK(CAP_DAC_OVERRIDE)))
        return "CAP_DAC_OVERRIDE";
    if (!own_group && (entry->mode & S_ISGID) && !(capabilities & CAP_TO_MASK(CAP_FSETID)))
        return "CAP_FSETID";
    return NULL;
}

static enum sync_result check_owners(const struct checker *c)
{
    uint32_t capabilities = effective_capabilities(), own_uid = geteuid(), last_gid = getegid();
    bool own_group = true;

    for (size_t i = next_applied(c, 0); i < c->manifest->entry_count; i = next_applied(c, i + 1)) {
        const struct manifest_entry *entry = &c->manifest->entries[i];
        uint32_t uid, gid;

        if (disk_check_access(disk_tree_place(c->tree, entry->path), entry, c->owners, &uid, &gid,
                              c->problem) != SYNC_OK)
            return SYNC_FAILED;
        if (gid != last_gid)
            own_group = gid == getegid() || group_member(gid);
        last_gid = gid;

        const char *lacking = lacking_capability(entry, uid == own_uid, own_group, capabilities);

        if (lacking)
            return sync_fail(c->problem,
                             own_uid == 0
                                 ? advise("run `{enable}` again: it adapts the sidecar's sandbox")
                                 : "run the sidecar as root, or give the files to its user and group",
                             "the sidecar lacks %s to give %s to %s:%s", lacking, SHORT_PATH(entry->path),
                             entry->user, entry->group);
    }
    return SYNC_OK;
}

static int stat_entry(const struct checker *c, const struct manifest_entry *entry, struct statx *ret)
{
    const struct folder *folder;
    const char *name;
    int r = disk_tree_enter(c->tree, entry->path, &folder, &name);

    return r < 0 ? r : disk_stat(folder->fd, name, ret);
}

/*
 * Fails if a directory needs the setgid bit, and systemd's RestrictSUIDSGID= forbids it. fchmod(-1) tests for
 * that: the restriction gives EPERM before the kernel looks at the descriptor.
 */
static enum sync_result check_setgid(const struct checker *c)
{
    struct statx st;

    if (fchmod(-1, S_ISGID) == 0 || errno != EPERM)
        return SYNC_OK;
    for (size_t i = next_applied(c, 0); i < c->manifest->entry_count; i = next_applied(c, i + 1)) {
        const struct manifest_entry *entry = &c->manifest->entries[i];

        if (entry->kind == MANIFEST_DIRECTORY && (entry->mode & S_ISGID) &&
            (stat_entry(c, entry, &st) < 0 || st.stx_mode != (S_IFDIR | entry->mode)))
            return sync_fail(
                c->problem,
                "set RestrictSUIDSGID=no for the sidecar's unit, or create that directory by hand",
                "the sidecar's sandbox forbids it to give the directory %s the mode %o",
                SHORT_PATH(entry->path), entry->mode);
    }
    return SYNC_OK;
}

/* ------------------------------------------------------------------ the right to write */

static bool stays_a_directory(const struct checker *c, const struct place *place)
{
    const struct manifest_entry *entry = manifest_find(c->manifest, place->path);

    return entry && entry->kind == MANIFEST_DIRECTORY && place->exists && S_ISDIR(place->st.stx_mode);
}

/* The directory that gets the new entries of @place. */
static int open_target(const struct checker *c, const struct place *place)
{
    int fd = openat(place->parent.fd, stays_a_directory(c, place) ? place->name : ".",
                    O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    return fd < 0 ? -errno : fd;
}

static enum sync_result check_writable(const struct checker *c, const struct place *place, int fd,
                                       const struct statvfs *fs)
{
    bool inside = stays_a_directory(c, place);

    if (fs->f_flag & ST_RDONLY)
        return disk_fail(c->problem, -EROFS, "write", place->path);
    if (!inside && place->exists && disk_is_mount_point(&place->st))
        return sync_fail(c->problem, "mount the directory that holds it instead",
                         "%s is a mount point, and cannot be replaced", SHORT_PATH(place->path));
    if (inside && (place->st.stx_attributes & STATX_ATTR_IMMUTABLE))
        return disk_fail_locked(c->problem, &place->st, place->path);
    /* Ignore EACCES for a synced directory that we own: the apply makes it writable for a while. */
    if (faccessat(fd, ".", W_OK | X_OK, AT_EACCESS) < 0 &&
        !(errno == EACCES && inside && place->st.stx_uid == geteuid()))
        return disk_fail(c->problem, -errno, "write", place->path);
    return SYNC_OK;
}

/* ------------------------------------------------------------------ space */

struct space disk_room_on(const struct statvfs *fs)
{
    uint64_t blocks = geteuid() == 0 ? fs->f_bfree : fs->f_bavail;

    return (struct space){.bytes = fs->f_blocks > 0 ? blocks * max_u64(fs->f_frsize, 1) : UINT64_MAX,
                          .inodes = fs->f_files > 0 ? fs->f_favail : UINT64_MAX};
}

static uint64_t in_whole_blocks(uint64_t size, uint64_t block_size)
{
    return (size + block_size - 1) / block_size * block_size;
}

static enum sync_result check_room(struct space need, struct space room, const char *path, const char *what,
                                   struct problem *problem)
{
    if (need.bytes > room.bytes)
        return sync_fail(problem, "free some space: enlarge that file system, or move files to another",
                         "the file system of %s has %" PRIu64 " KB free, and %s needs %" PRIu64 " KB",
                         SHORT_PATH(path), room.bytes >> 10, what, (need.bytes + 1023) >> 10);
    if (need.inodes > room.inodes)
        return sync_fail(problem, "move some files off that file system",
                         "the file system of %s has %" PRIu64 " free inodes, and %s needs %" PRIu64,
                         SHORT_PATH(path), room.inodes, what, need.inodes);
    return SYNC_OK;
}

static uint64_t device_of(const struct place *place)
{
    return disk_stamp(place->exists && S_ISDIR(place->st.stx_mode) ? &place->st : &place->parent.st).device;
}

static bool seems_here(const struct checker *c, const struct manifest_entry *entry)
{
    struct statx st;

    if (stat_entry(c, entry, &st) < 0)
        return false;
    /* With the option ignore_lines, skip the size: an apply keeps the local lines that match it. */
    return entry->kind != MANIFEST_FILE ||
           (st.stx_mtime.tv_sec == entry->mtime_s && st.stx_mtime.tv_nsec == entry->mtime_ns &&
            (st.stx_size == entry->size || c->disk->ignore_lines.count > 0));
}

/* The space that the entries on @device need, without those that seem to exist already. */
static struct space need_on(const struct checker *c, uint64_t device, uint64_t block_size)
{
    struct space need = {};

    for (size_t i = next_applied(c, 0); i < c->manifest->entry_count; i = next_applied(c, i + 1)) {
        const struct manifest_entry *entry = &c->manifest->entries[i];
        uint64_t size = entry->kind == MANIFEST_DIRECTORY ? 1 : entry->size;

        if (device_of(disk_tree_place(c->tree, entry->path)) != device || seems_here(c, entry))
            continue;
        need.bytes += in_whole_blocks(size, block_size);
        need.inodes++;
    }
    return need;
}

static enum sync_result check_space(const struct checker *c, const struct place *place,
                                    const struct statvfs *fs)
{
    uint64_t block_size = max_u64(fs->f_frsize, 1), count = c->manifest->entry_count;
    struct space room = disk_room_on(fs);

    if (room.bytes >= c->manifest->bytes + count * block_size && room.inodes >= count)
        return SYNC_OK;
    return check_room(need_on(c, device_of(place), block_size), room, place->path, "the snapshot",
                      c->problem);
}

/* ------------------------------------------------------------------ the configured paths */

static enum sync_result check_place(const struct checker *c, const struct place *place)
{
    struct statvfs fs;

    if (!place->exists && !manifest_find(c->manifest, place->path))
        return SYNC_OK;

    _cleanup_(closep) int fd = open_target(c, place);

    if (fd < 0 || fstatvfs(fd, &fs) < 0)
        return disk_fail(c->problem, fd < 0 ? fd : -errno, "open", place->path);

    enum sync_result r = check_writable(c, place, fd, &fs);

    return r == SYNC_OK ? check_space(c, place, &fs) : r;
}

enum sync_result disk_check_tree(const struct disk *disk, struct disk_tree *tree,
                                 const struct manifest *manifest, struct owners *owners,
                                 struct problem *problem)
{
    struct checker c = {
        .disk = disk, .tree = tree, .manifest = manifest, .owners = owners, .problem = problem};
    enum sync_result r = check_owners(&c);

    if (r == SYNC_OK)
        r = check_setgid(&c);
    for (size_t i = 0; r == SYNC_OK && i < tree->count; i++)
        r = check_place(&c, &tree->places[i]);
    return r;
}

/* ------------------------------------------------------------------ the steps of a plan */

static enum sync_result check_step(struct disk_tree *tree, const struct plan *plan, const struct step *step,
                                   struct problem *problem)
{
    bool wants_directory = step->wanted && step->want.kind == MANIFEST_DIRECTORY;
    const char *path = step->want.path, *name;
    const struct folder *folder;
    struct statx st;

    if (disk_tree_enter(tree, path, &folder, &name) < 0) /* the apply makes that directory */
        return SYNC_OK;
    if (step->have && disk_stat(folder->fd, name, &st) == 0 && (st.stx_attributes & DISK_LOCKED))
        return disk_fail_locked(problem, &st, path);
    if (wants_directory && step->have && step->have->kind == MANIFEST_DIRECTORY)
        return SYNC_OK;
    /* An append-only directory allows mkdir(), but not the rename() that gives a file its name. */
    if (folder->st.stx_attributes & (wants_directory && !step->have ? STATX_ATTR_IMMUTABLE : DISK_LOCKED))
        return disk_fail_locked(problem, &folder->st,
                                FORMAT(PATH_MAX, "%.*s", (int)(strrchr(path, '/') - path), path));
    /*
     * Fail only if the apply cannot get write access to the directory. It can chmod() one that we own. With
     * CAP_CHOWN it can first make us the owner of one that the plan changes anyway.
     */
    if (step->parent == STEP_NO_PARENT || folder->st.stx_uid == geteuid() ||
        faccessat(folder->fd, ".", W_OK | X_OK, AT_EACCESS) == 0 || errno != EACCES ||
        (plan->steps[step->parent].changes && (effective_capabilities() & CAP_TO_MASK(CAP_CHOWN))))
        return SYNC_OK;
    return disk_fail(problem, -EACCES, "write", path);
}

enum sync_result disk_check_plan(struct disk_tree *tree, const struct plan *plan, struct problem *problem)
{
    enum sync_result r = SYNC_OK;

    for (size_t i = 0; r == SYNC_OK && i < plan->count; i++)
        if (plan->steps[i].changes)
            r = check_step(tree, plan, &plan->steps[i], problem);
    return r;
}

/* ------------------------------------------------------------------ the backup */

int disk_open_nearest(const char *path)
{
    char nearest[PATH_MAX], *slash;
    int fd;

    snprintf(nearest, sizeof nearest, "%s", path);
    while ((fd = open(nearest, O_PATH | O_DIRECTORY | O_CLOEXEC)) < 0 && errno == ENOENT &&
           (slash = strrchr(nearest, '/')) && slash > nearest)
        *slash = '\0';
    return fd < 0 ? -errno : fd;
}

/*
 * A lower bound of the extra bytes that the apply needs on @device at its peak. It writes each new file
 * before it removes the old one.
 */
static uint64_t peak_bytes(const struct disk_tree *tree, const struct plan *plan, uint64_t device,
                           uint64_t block_size)
{
    uint64_t written = 0, replaced = 0, removed_first = 0, peak = 0;

    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        uint64_t old = step->have ? in_whole_blocks(step->have->size, block_size) : 0;

        if (!step->changes || device_of(disk_tree_place(tree, step->want.path)) != device)
            continue;
        written += in_whole_blocks(step->want.size, block_size);
        peak = max_u64(peak, sub_u64(written, replaced));
        if (plan_is_in_the_way(plan, step))
            removed_first += old;
        else if (step->wanted)
            replaced += old;
    }
    return sub_u64(peak, removed_first);
}

struct space disk_backup_need(const struct disk *disk, const struct disk_tree *tree, const struct plan *plan)
{
    _cleanup_(closep) int fd = disk_open_nearest(FSIO_PATH(disk->settings.directory, DISK_BACKUPS));
    struct space need = {};
    struct statvfs fs;
    struct statx st;
    bool found = fd >= 0 && fstatvfs(fd, &fs) == 0 && disk_stat(fd, "", &st) == 0;
    uint64_t block_size = found ? max_u64(fs.f_frsize, 1) : 1;

    for (size_t i = 0; i < plan->count; i++) {
        if (!plan->steps[i].backed_up)
            continue;
        need.bytes += in_whole_blocks(plan->steps[i].have->size, block_size);
        need.inodes++;
    }
    if (found && need.inodes > 0)
        need.bytes += peak_bytes(tree, plan, disk_stamp(&st).device, block_size);
    return need;
}

static enum sync_result check_own_directory(const char *path, const char *verb, struct space need,
                                            struct problem *problem)
{
    _cleanup_(closep) int fd = disk_open_nearest(path);
    struct statvfs fs;
    struct statx st;

    if (fd < 0 || faccessat(fd, ".", W_OK | X_OK, AT_EACCESS) < 0)
        return disk_fail(problem, fd < 0 ? fd : -errno, verb, path);
    /*
     * Skip the check for space if an unfinished backup exists. The next backup removes it first, and that may
     * free enough.
     */
    if (need.inodes == 0 || fstatvfs(fd, &fs) < 0 || disk_stat(fd, DISK_UNFINISHED_BACKUP, &st) == 0)
        return SYNC_OK;
    return check_room(need, disk_room_on(&fs), path, "a start with a backup of this host's files", problem);
}

enum sync_result disk_check_backup(const struct disk *disk, struct space need, struct problem *problem)
{
    const char *own = disk->settings.directory;

    if (need.inodes > 0 &&
        check_own_directory(FSIO_PATH(own, DISK_BACKUPS), "make a backup in", need, problem) != SYNC_OK)
        return SYNC_FAILED;
    return check_own_directory(own, "write", (struct space){}, problem);
}
