/* Opens a synced path one component at a time, and refuses the paths that must not be synced. */
#include <errno.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/macro.h"

#ifndef STATX_ATTR_MOUNT_ROOT
#define STATX_ATTR_MOUNT_ROOT 0x2000 /* Linux 5.8 */
#endif

#define LINKS_MAX 40
#define OPEN_STEP (O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

/* ------------------------------------------------------------------ directories */

int disk_stat(int fd, const char *name, struct statx *ret)
{
    int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_EMPTY_PATH;

    return statx(fd, name, flags, STATX_BASIC_STATS, ret) < 0 ? -errno : 0;
}

struct stamp disk_stamp(const struct statx *st)
{
    return (struct stamp){.device = makedev(st->stx_dev_major, st->stx_dev_minor),
                          .inode = st->stx_ino,
                          .size = st->stx_size,
                          .links = st->stx_nlink,
                          .mtime_s = st->stx_mtime.tv_sec,
                          .mtime_ns = st->stx_mtime.tv_nsec,
                          .ctime_s = st->stx_ctime.tv_sec,
                          .ctime_ns = st->stx_ctime.tv_nsec};
}

bool disk_is_mount_point(const struct statx *st)
{
    return (st->stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

int disk_sync(int fd)
{
    _cleanup_(closep) int readable = -1;
    int r = fsync(fd);

    if (r < 0 && errno == EBADF) {
        readable = openat(fd, ".", O_RDONLY | OPEN_STEP);
        r = readable < 0 ? -1 : fsync(readable);
    }
    /* EINVAL: this file system has nothing to sync. */
    return r < 0 && errno != EINVAL ? -errno : 0;
}

void folder_close(struct folder *folder)
{
    closep(&folder->fd);
}

bool disk_is_ours(const struct statx *st)
{
    return st->stx_uid == 0 || st->stx_uid == geteuid();
}

bool folder_trusted(const struct folder *folder)
{
    return folder->anchored && (folder->st.stx_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* True if only root or our own user can have put @entry into @folder, or can remove it. */
static bool entry_trusted(const struct folder *folder, const struct statx *entry)
{
    return folder_trusted(folder) ||
           (folder->anchored && (folder->st.stx_mode & S_ISVTX) && disk_is_ours(entry) &&
            (S_ISDIR(entry->stx_mode) || entry->stx_nlink == 1));
}

/* @parent NULL: @name is "/". */
static int open_step(const struct folder *parent, const char *name, int flags, struct folder *ret)
{
    _cleanup_(closep) int fd = openat(parent ? parent->fd : AT_FDCWD, name, flags | OPEN_STEP);
    struct statx st = {};
    int r = fd < 0 ? -errno : disk_stat(fd, "", &st);

    if (r < 0)
        return r == -ELOOP ? -ENOTDIR : r;
    *ret = (struct folder){.fd = steal_fd(&fd),
                           .st = st,
                           .anchored = disk_is_ours(&st) && (!parent || entry_trusted(parent, &st))};
    return 0;
}

int folder_open(const struct folder *parent, const char *name, struct folder *ret)
{
    return open_step(parent, name, O_RDONLY, ret);
}

/* Checks a directory that we have just made. If it is not empty, another user may have swapped it. */
static bool is_empty(int fd)
{
    _cleanup_(names_deinit) struct names names = {};

    return names_read(fd, &names) == 0 && names.count == 0;
}

int folder_make(const struct folder *parent, const char *name, struct folder *ret)
{
    if (mkdirat(parent->fd, name, 0700) < 0)
        return errno == EEXIST ? -ESTALE : -errno;

    int r = folder_open(parent, name, ret);

    return r == 0 && !is_empty(ret->fd) ? -ESTALE : r;
}

/* Opens the subdirectory @name, and stores it in @folder in place of its parent. */
static int descend(struct folder *folder, const char *name, int flags)
{
    struct folder child;
    int r = open_step(folder, name, flags, &child);

    if (r == 0) {
        folder_close(folder);
        *folder = child;
    }
    return r;
}

/* Copies the first component of @path. Returns its length, which is above NAME_MAX if it was cut. */
static size_t first_component(const char *path, char ret[NAME_MAX + 1])
{
    size_t length = strcspn(path, "/");

    *(char *)mempcpy(ret, path, min_u64(length, NAME_MAX)) = '\0';
    return length;
}

/* ------------------------------------------------------------------ refusals */

#define REMEDY_OWN_FILES "name only the controller's own files and directories"

static const char *const system_directories[] = {
    "",           "/bin",           "/boot",          "/etc",           "/home",     "/lib",
    "/lib32",     "/lib64",         "/media",         "/mnt",           "/opt",      "/root",
    "/run",       "/sbin",          "/srv",           "/tmp",           "/usr",      "/usr/bin",
    "/usr/lib",   "/usr/lib32",     "/usr/lib64",     "/usr/libexec",   "/usr/sbin", "/usr/share",
    "/usr/local", "/usr/local/bin", "/usr/local/etc", "/usr/local/lib", "/var",      "/var/cache",
    "/var/lib",   "/var/log",       "/var/run",       "/var/spool",     "/var/tmp",  "/usr/local/sbin",
};

static const char *const kernel_directories[] = {"/dev", "/proc", "/sys"};

static const struct {
    uint32_t type;
    const char *name;
} shared_file_systems[] = {
    {0x6969, "NFS"},        {0x517b, "SMB"},       {0xff534d42, "CIFS"},   {0xfe534d42, "SMB"},
    {0x00c36400, "Ceph"},   {0x01161970, "GFS2"},  {0x7461636f, "OCFS2"},  {0x0bd00bd0, "Lustre"},
    {0x65735546, "FUSE"},   {0x5346414f, "AFS"},   {0x6b414653, "AFS"},    {0x73757245, "Coda"},
    {0x01021997, "9P"},     {0x47504653, "GPFS"},  {0x19830326, "BeeGFS"}, {0x20030528, "OrangeFS"},
    {0x786f4256, "vboxsf"}, {0xaad7aaea, "PanFS"},
};

static bool overlap(const char *a, const char *b)
{
    return sync_path_within(a, b) || sync_path_within(b, a);
}

bool disk_is_system_directory(const char *path)
{
    return disk_list_find((struct disk_list){system_directories, ARRAY_SIZE(system_directories)}, path) >= 0;
}

/* @path is place->path or place->real. */
static enum sync_result refuse_system(const struct place *place, const char *path, struct problem *problem)
{
    bool refused = disk_is_system_directory(path);

    for (size_t i = 0; i < ARRAY_SIZE(kernel_directories); i++)
        refused = refused || sync_path_within(path, kernel_directories[i]);
    if (!refused)
        return SYNC_OK;
    if (path == place->path)
        return sync_fail(problem, REMEDY_OWN_FILES, "%s belongs to the system, and cannot be synced",
                         SHORT_PATH(path));
    return sync_fail(problem, REMEDY_OWN_FILES, "%s leads to %s, which belongs to the system",
                     SHORT_PATH(place->path), path[0] != '\0' ? SHORT_PATH(path) : "/");
}

static enum sync_result refuse_shared(const struct place *place, struct problem *problem)
{
    for (size_t i = 0; i < ARRAY_SIZE(shared_file_systems); i++)
        if (place->mount.type == shared_file_systems[i].type)
            return sync_fail(problem, "remove it from sync, or move it to a local disk",
                             "%s is on a file system that other hosts may share (%s)",
                             SHORT_PATH(place->path), shared_file_systems[i].name);
    return SYNC_OK;
}

/* realpath() of as much of @path as exists, followed by the rest. */
static void resolve_loosely(const char *path, char ret[PATH_MAX])
{
    char head[PATH_MAX], real[PATH_MAX];

    snprintf(head, sizeof head, "%s", path);
    while (!realpath(head, real)) {
        char *slash = strrchr(head, '/');

        if (!slash || slash == head) {
            snprintf(ret, PATH_MAX, "%s", path);
            return;
        }
        *slash = '\0';
    }
    snprintf(ret, PATH_MAX, "%s%s", real, path + strlen(head));
}

static enum sync_result refuse_reserved(const struct disk_tree *tree, const char *reserved,
                                        struct problem *problem)
{
    char real[PATH_MAX];

    if (!reserved || reserved[0] == '\0')
        return SYNC_OK;
    resolve_loosely(reserved, real);
    for (size_t i = 0; i < tree->count; i++) {
        const struct place *place = &tree->places[i];

        if (overlap(place->path, reserved) || overlap(place->real, reserved) || overlap(place->real, real))
            return sync_fail(problem, REMEDY_OWN_FILES, "%s overlaps %s, which galera-lease uses itself",
                             SHORT_PATH(place->path), SHORT_PATH(reserved));
    }
    return SYNC_OK;
}

static enum sync_result refuse_overlaps(const struct disk *disk, const struct disk_tree *tree,
                                        struct problem *problem)
{
    enum sync_result r = refuse_reserved(tree, disk->settings.directory, problem);

    for (size_t i = 0; r == SYNC_OK && i < disk->settings.reserved.count; i++)
        r = refuse_reserved(tree, disk->settings.reserved.items[i], problem);
    for (size_t i = 0; r == SYNC_OK && i < tree->count; i++)
        for (size_t k = 0; k < i; k++)
            if (overlap(tree->places[i].real, tree->places[k].real))
                return sync_fail(problem, "remove one of them from sync",
                                 "the synced paths %s and %s overlap through a link",
                                 SHORT_PATH(tree->places[k].path), SHORT_PATH(tree->places[i].path));
    return r;
}

/* ------------------------------------------------------------------ resolving a configured path */

/* One walk from "/". A link or a ".." rewrites the path, and the walk starts again. */
struct walk {
    struct place *place;
    char path[PATH_MAX];
    size_t at;      /* `path` is resolved up to this offset; place->real has the result */
    uint32_t depth; /* the number of path components of place->parent */
    bool again, done;
    bool synced; /* the path is a synced path, so database directories are refused */
    struct problem *problem;
};

static enum sync_result walk_fail(const struct walk *w, int error)
{
    return disk_fail(w->problem, error, "open", w->place->path);
}

static enum sync_result start_again(struct walk *w, const char *directory, const char *middle)
{
    char path[PATH_MAX];

    if (snprintf(path, sizeof path, "%s/%s%s", directory, middle, w->path + w->at) >= PATH_MAX)
        return walk_fail(w, -ENAMETOOLONG);
    strcpy(w->path, path);
    w->again = true;
    return SYNC_OK;
}

static enum sync_result follow_link(struct walk *w)
{
    struct place *place = w->place;
    char target[PATH_MAX];

    if (!entry_trusted(&place->parent, &place->st))
        return sync_fail(
            w->problem,
            w->synced ? "name the link's target in sync instead" : "name the link's target instead",
            "%s is a symbolic link that a user other than root can change", SHORT_PATH(place->real));

    ssize_t length = readlinkat(place->parent.fd, place->name, target, sizeof target - 1);

    if (length < 0)
        return walk_fail(w, -errno);
    target[length] = '\0';
    place->real[place->rest - 1] = '\0';
    return start_again(w, target[0] == '/' ? "" : place->real, target);
}

static enum sync_result end_at_missing(struct walk *w)
{
    struct place *place = w->place;
    size_t length = strlen(place->real);

    for (const char *c = w->path + w->at; *c != '\0'; c++)
        if (*c != '/' || (c[1] != '/' && c[1] != '\0'))
            place->real[length++] = *c;
    place->real[length] = '\0';
    place->parent_missing = strchr(place->real + place->rest, '/') != NULL;
    w->done = true;
    return sync_path_valid(place->real) ? SYNC_OK : walk_fail(w, -ENOENT);
}

static enum sync_result note_directory(struct walk *w, const struct folder *folder, bool new_mount)
{
    struct statfs fs;

    if (new_mount) {
        if (fstatfs(folder->fd, &fs) < 0)
            return walk_fail(w, -errno);
        w->place->mount = (struct mount_summary){.depth = w->depth, .type = (uint32_t)fs.f_type};
    }
    return w->synced && w->depth > 0 ? disk_refuse_database_in(folder, w->place->real, w->problem) : SYNC_OK;
}

/* Opens the next component, place->name, in place->parent. @last: the path ends with it. */
static enum sync_result walk_step(struct walk *w, bool last)
{
    _cleanup_(folder_close) struct folder child = {.fd = -1};
    struct place *place = w->place;
    int r = open_step(&place->parent, place->name, O_PATH, &child);

    if (r == -ENOTDIR)
        r = disk_stat(place->parent.fd, place->name, &place->st);
    if (r < 0)
        return r == -ENOENT ? end_at_missing(w) : walk_fail(w, r);
    if (child.fd < 0 && S_ISLNK(place->st.stx_mode))
        return follow_link(w);
    const struct statx *entry = child.fd < 0 ? &place->st : &child.st;

    r = w->synced ? mounts_hides_entry(&place->parent.st, entry) : 0;
    place->in_sandbox = place->in_sandbox || (r == 0 && disk_is_mount_point(entry));
    if (r < 0)
        return walk_fail(w, r);
    if (r > 0)
        place->mount_length = strlen(place->real);
    place->exists = w->done = last;
    if (child.fd < 0)
        return last ? SYNC_OK : walk_fail(w, -ENOTDIR);
    place->st = child.st;
    dynamic_note_step(place, &child.st);
    w->depth++;

    enum sync_result result =
        note_directory(w, &child, disk_stamp(&child.st).device != disk_stamp(&place->parent.st).device);

    if (!last) {
        folder_close(&place->parent);
        place->parent = child;
        child.fd = -1;
    }
    return result;
}

static enum sync_result walk_component(struct walk *w)
{
    struct place *place = w->place;

    w->at += strspn(w->path + w->at, "/");

    size_t length = first_component(w->path + w->at, place->name);

    w->at += length;
    if (length > NAME_MAX)
        return walk_fail(w, -ENAMETOOLONG);
    if (length == 0) /* a link to "/" */
        return refuse_system(place, "", w->problem);
    if (strcmp(place->name, "..") == 0 && place->real[0] != '\0')
        *strrchr(place->real, '/') = '\0';
    if (strcmp(place->name, "..") == 0 || strcmp(place->name, ".") == 0)
        return start_again(w, place->real, "");
    place->rest = strlen(place->real) + 1;
    place->real[place->rest - 1] = '/';
    strcpy(place->real + place->rest, place->name);
    return walk_step(w, w->path[w->at + strspn(w->path + w->at, "/")] == '\0');
}

static enum sync_result walk_to(struct place *place, bool synced, struct problem *problem)
{
    struct walk w = {.place = place, .synced = synced, .problem = problem};
    enum sync_result r = SYNC_OK;

    strcpy(w.path, place->path);
    for (int round = 0; r == SYNC_OK && !w.done; round++) {
        folder_close(&place->parent);

        int error = round > LINKS_MAX ? -ELOOP : open_step(NULL, "/", O_PATH, &place->parent);

        place->real[0] = '\0';
        place->mount_length = w.at = w.depth = 0;
        w.again = false;
        r = error < 0 ? walk_fail(&w, error) : note_directory(&w, &place->parent, true);
        while (r == SYNC_OK && !w.done && !w.again)
            r = walk_component(&w);
    }
    return r;
}

static enum sync_result resolve(struct place *place, struct problem *problem)
{
    enum sync_result r = refuse_system(place, place->path, problem);

    if (r == SYNC_OK)
        r = walk_to(place, true, problem);
    if (r == SYNC_OK)
        r = refuse_system(place, place->real, problem);
    return r == SYNC_OK ? refuse_shared(place, problem) : r;
}

enum sync_result folder_open_path(const char *path, mode_t mode, struct folder *ret, struct problem *problem)
{
    char current[PATH_MAX] = "", absolute[PATH_MAX];
    struct place place = {.path = absolute, .parent.fd = -1};

    if (path[0] != '/' && !getcwd(current, sizeof current))
        return disk_fail(problem, -errno, "open", path);
    if (snprintf(absolute, sizeof absolute, "%s%s%s", current, path[0] == '/' ? "" : "/", path) >= PATH_MAX)
        return disk_fail(problem, -ENAMETOOLONG, "open", path);

    enum sync_result r = walk_to(&place, false, problem);
    int error = r == SYNC_OK ? place_make_parents(&place, mode) : 0;

    if (r == SYNC_OK && error == 0)
        error = (place.exists ? folder_open : folder_make)(&place.parent, place.name, ret);
    if (r == SYNC_OK && error == 0 && !place.exists)
        error = fchmod(ret->fd, mode) < 0 ? -errno : disk_sync(place.parent.fd);
    folder_close(&place.parent);
    if (error < 0)
        return sync_fail(problem, "name a directory that you may write", "cannot use %s: %s",
                         SHORT_PATH(path), strerror(-error));
    return r;
}

/* ------------------------------------------------------------------ trees */

static bool disk_tree_init(struct disk_tree *tree, struct disk_list paths)
{
    *tree = (struct disk_tree){.places = sync_array(paths.count, sizeof *tree->places), .current.fd = -1};
    for (; tree->places && tree->count < paths.count; tree->count++) {
        tree->places[tree->count].path = paths.items[tree->count];
        tree->places[tree->count].parent.fd = -1;
    }
    return tree->places != NULL;
}

void disk_tree_close(struct disk_tree *tree)
{
    if (!tree->places)
        return;
    for (size_t i = 0; i < tree->count; i++)
        folder_close(&tree->places[i].parent);
    folder_close(&tree->current);
    free(steal_ptr(tree->places));
    tree->count = 0;
}

enum sync_result disk_tree_open(const struct disk *disk, struct disk_list paths, struct disk_tree *ret,
                                struct problem *problem)
{
    enum sync_result r = disk_tree_init(ret, paths) ? SYNC_OK : sync_no_memory(problem);

    for (size_t i = 0; r == SYNC_OK && i < ret->count; i++) {
        if (disk_list_find(disk->settings.paths, paths.items[i]) < 0)
            return sync_fail(problem, "add it to sync on this host",
                             "the snapshot has %s, which is not a synced path on this host",
                             SHORT_PATH(paths.items[i]));
        r = resolve(&ret->places[i], problem);
    }
    return r == SYNC_OK ? refuse_overlaps(disk, ret, problem) : r;
}

int disk_tree_open_below(int fd, struct disk_list paths, struct disk_tree *ret)
{
    struct folder top = {.fd = fd};
    int r = disk_tree_init(ret, paths) ? 0 : -ENOMEM;

    for (size_t i = 0; r == 0 && i < ret->count; i++) {
        struct place *place = &ret->places[i];

        strcpy(place->real, place->path);
        place->rest = 1;
        place->parent_missing = place->real[1 + first_component(place->real + 1, place->name)] == '/';
        r = folder_open(&top, ".", &place->parent);
    }
    return r;
}

struct place *disk_tree_place(const struct disk_tree *tree, const char *path)
{
    for (size_t i = 0; i < tree->count; i++)
        if (sync_path_within(path, tree->places[i].path))
            return &tree->places[i];
    return NULL;
}

int place_make_parents(struct place *place, mode_t mode)
{
    while (place->parent_missing) {
        bool made = mkdirat(place->parent.fd, place->name, mode) == 0;
        int r = made ? disk_sync(place->parent.fd) : errno == EEXIST ? 0 : -errno;

        if (r == 0)
            r = descend(&place->parent, place->name, O_RDONLY);
        /* Undo the umask on a directory that we have made, or the controller's user may be locked out. */
        if (r == 0 && made && (place->parent.st.stx_mode & 0777) != mode && is_empty(place->parent.fd) &&
            fchmod(place->parent.fd, mode) < 0)
            r = -errno;
        if (r < 0)
            return r;
        place->rest += strlen(place->name) + 1;
        place->parent_missing =
            place->real[place->rest + first_component(place->real + place->rest, place->name)] == '/';
    }
    return 0;
}

bool place_has_other_mount(const struct place *place, const struct statx *now)
{
    return place->exists && now->stx_mnt_id != place->st.stx_mnt_id;
}

static int open_current(struct disk_tree *tree, const struct place *place, const char *path, size_t length)
{
    char name[NAME_MAX + 1];
    int r;

    tree->current_path[0] = '\0';
    folder_close(&tree->current);
    r = folder_open(&place->parent, place->name, &tree->current);
    if (r == 0 && place_has_other_mount(place, &tree->current.st))
        r = -ESTALE;
    for (size_t at = strlen(place->path); r == 0 && at < length;) {
        at += 1 + first_component(path + at + 1, name);
        r = descend(&tree->current, name, O_RDONLY);
        if (r == 0 && disk_is_mount_point(&tree->current.st))
            r = -EXDEV;
    }
    if (r == 0)
        *(char *)mempcpy(tree->current_path, path, length) = '\0';
    return r;
}

int disk_tree_enter(struct disk_tree *tree, const char *path, const struct folder **ret,
                    const char **ret_name)
{
    const struct place *place = disk_tree_place(tree, path);

    if (!place || place->parent_missing)
        return -ENOENT;
    if (strcmp(path, place->path) == 0) {
        *ret = &place->parent;
        *ret_name = place->name;
        return 0;
    }

    size_t length = (size_t)(strrchr(path, '/') - path);

    *ret = &tree->current;
    *ret_name = path + length + 1;
    if (strncmp(tree->current_path, path, length) == 0 && tree->current_path[length] == '\0')
        return 0;
    return open_current(tree, place, path, length);
}
