/*
 * The directories above the synced paths. They decide who can access the files, so a snapshot records their
 * owners, modes and ACLs.
 *
 * An apply sets these on a directory that is missing, or that holds only synced paths. Other programs may
 * depend on any other directory, so it stays unchanged. exposure.c judges whether that is safe.
 */
#include <errno.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define PLAIN_MODE 0755

/* A walk from "/" down to a synced path. */
struct parent_walk {
    const struct disk_tree *tree;
    const struct place *place;
    struct owners *owners;
    struct problem *problem;
    struct manifest *scanned;        /* the output of a scan */
    const struct manifest *manifest; /* the input of a check or an apply */
    struct parents_verdict verdict;
    struct exposure *exposure;
    bool writes;

    char real[PATH_MAX];
    struct folder above, folder; /* fd -1: the directory is missing */
    struct manifest_record here; /* describes `folder`; only the path is set if that is missing */
};

typedef enum sync_result (*visit_fn)(struct parent_walk *w);

static struct manifest_entry plain_directory(char *path)
{
    static char root[] = "root", none[] = "";

    return (struct manifest_entry){.path = path,
                                   .kind = MANIFEST_DIRECTORY,
                                   .mode = PLAIN_MODE,
                                   .user = root,
                                   .group = root,
                                   .acl = none};
}

/* ------------------------------------------------------------------ the walk */

/*
 * Chooses the path under which the manifest lists the current directory. Prefers a prefix of the configured
 * path that leads to that directory, because the resolved path may differ between hosts.
 */
static void choose_name(struct parent_walk *w)
{
    const char *path = w->place->path, *tail = w->place->real + strlen(w->real);
    size_t length = sub_u64(strlen(path), strlen(tail));
    char real[PATH_MAX];
    struct stat st;

    *(char *)mempcpy(w->here.path, path, length) = '\0';
    if (strcmp(w->here.path, w->real) == 0)
        return;
    if (length == 0 || strcmp(path + length, tail) != 0 ||
        (w->folder.fd < 0 ? stat(w->here.path, &st) == 0
                          : !realpath(w->here.path, real) || strcmp(real, w->real) != 0))
        strcpy(w->here.path, w->real);
}

static enum sync_result step_down(struct parent_walk *w, size_t length)
{
    int r = -ENOENT;

    *(char *)mempcpy(w->real, w->place->real, length) = '\0';
    folder_close(&w->above);
    w->above = w->folder;
    w->folder.fd = -1;
    if (w->above.fd >= 0)
        r = w->folder.fd = disk_open_entry(&w->above, strrchr(w->real, '/') + 1, S_IFDIR, &w->folder.st);
    if (r >= 0)
        r = disk_read_access(w->place, w->folder.fd, &w->folder.st, w->owners, &w->here);
    choose_name(w);
    return r < 0 && r != -ENOENT ? disk_fail(w->problem, r, "read", w->real) : SYNC_OK;
}

/* Calls @visit for each directory above each synced path that has an entry in @manifest. */
static enum sync_result walk(struct parent_walk *w, const struct manifest *manifest, visit_fn visit)
{
    enum sync_result r = SYNC_OK;

    for (size_t i = 0; r == SYNC_OK && i < w->tree->count; i++) {
        w->place = &w->tree->places[i];
        if (!manifest_find(manifest, w->place->path))
            continue;
        w->above.fd = -1;
        w->folder.fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (w->folder.fd < 0)
            return disk_fail(w->problem, -errno, "open", "/");
        for (const char *end = w->place->real; r == SYNC_OK && (end = strchr(end + 1, '/'));)
            r = step_down(w, (size_t)(end - w->place->real)) ?: visit(w);
        folder_close(&w->above);
        folder_close(&w->folder);
    }
    return r;
}

/* ------------------------------------------------------------------ a scan */

static enum sync_result add_parent(struct parent_walk *w)
{
    struct manifest_entry plain = plain_directory(NULL);

    if (w->folder.fd < 0)
        return disk_fail(w->problem, -ESTALE, "read", w->real);
    if (manifest_same_access(&w->here.entry, &plain) || manifest_add_parent(w->scanned, &w->here.entry))
        return SYNC_OK;
    return sync_no_memory(w->problem);
}

/*
 * A directory above two synced paths is listed even if one of them leads around it through a link. So this
 * lists each path below it that has no link, as a plain parent. Release 0.7.0 never looks that entry up.
 */
static bool mark_if_direct(const struct place *place, struct manifest *manifest)
{
    const struct manifest_entry mark = plain_directory((char *)place->path);
    size_t shared = 0;

    for (size_t i = 0; i < manifest->parent_count; i++)
        for (size_t k = 0; k < manifest->path_count; k++)
            shared += sync_path_within(place->path, manifest->parents[i].path) &&
                      sync_path_within(manifest->paths[k], manifest->parents[i].path) &&
                      strcmp(manifest->paths[k], place->path) != 0;
    return shared == 0 || strcmp(place->path, place->real) != 0 || manifest_add_parent(manifest, &mark);
}

enum sync_result parents_scan(const struct disk_tree *tree, struct owners *owners, struct manifest *manifest,
                              struct problem *problem)
{
    struct parent_walk w = {.tree = tree, .owners = owners, .scanned = manifest, .problem = problem};

    manifest->has_access = true;

    enum sync_result r = walk(&w, manifest, add_parent);

    for (size_t i = 0; r == SYNC_OK && i < tree->count; i++)
        if (!mark_if_direct(&tree->places[i], manifest))
            r = sync_no_memory(problem);
    return r;
}

/* ------------------------------------------------------------------ which directories we may change */

static bool leads_to_a_place(const struct disk_tree *tree, const char *path)
{
    for (size_t i = 0; i < tree->count; i++)
        if (sync_path_within(tree->places[i].real, path))
            return true;
    return false;
}

/* No other program depends on our own files, or on the lost+found of a new disk. */
static bool is_negligible(const char *name)
{
    return disk_is_own_name(name) || strcmp(name, "lost+found") == 0;
}

static bool has_other_entries(const struct disk_tree *tree, const char *path)
{
    _cleanup_(closedirp) DIR *directory = opendir(path);
    const struct dirent *item;

    if (!directory)
        return errno != ENOENT;
    for (errno = 0; (item = readdir(directory)); errno = 0)
        if (strcmp(item->d_name, ".") != 0 && strcmp(item->d_name, "..") != 0 &&
            !is_negligible(item->d_name) &&
            !leads_to_a_place(tree, FORMAT(PATH_MAX, "%s/%s", path, item->d_name)))
            return true;
    return errno != 0;
}

/*
 * Does the directory hold only synced paths, and the directories that lead to them? The last check uses the
 * descriptor, because a user who can write to the parent could swap the directory at that path.
 */
static bool holds_only_synced_paths(const struct parent_walk *w)
{
    _cleanup_(names_deinit) struct names names = {};

    for (size_t i = 0; i < w->tree->count; i++) {
        const char *real = w->tree->places[i].real;

        if (!sync_path_within(real, w->real))
            continue;
        /* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): each place has a real path */
        for (const char *end = real + strlen(w->real); end; end = strchr(end + 1, '/'))
            if (has_other_entries(w->tree, FORMAT(PATH_MAX, "%.*s", (int)(end - real), real)))
                return false;
    }
    if (names_read(w->folder.fd, &names) < 0)
        return false;
    for (size_t i = 0; i < names.count; i++)
        if (!is_negligible(names.items[i]) &&
            !leads_to_a_place(w->tree, FORMAT(PATH_MAX, "%s/%s", w->real, names.items[i])))
            return false;
    return true;
}

/*
 * Does a directory protect the files on the leader, but not here? On the leader, a synced path leads through
 * a symbolic link into that directory, which other users cannot enter. On this host, no synced path leads
 * through it. Another directory may then protect them here, so an apply must not open it.
 */
static bool has_bypassed(const struct disk_tree *tree, const struct manifest *manifest)
{
    for (size_t i = 0; i < manifest->parent_count; i++) {
        const char *path = manifest->parents[i].path;
        bool passed = dynamic_is_private(path) || leads_to_a_place(tree, path);

        for (size_t k = 0; k < manifest->path_count; k++)
            passed = passed || sync_path_within(manifest->paths[k], path);
        if (!passed && !(acl_safe_mode(manifest->parents[i].acl, manifest->parents[i].mode) & S_IXOTH))
            return true;
    }
    return false;
}

/*
 * Is the directory read-only in the sidecar's systemd sandbox? Below /etc, /usr and /boot, only the direct
 * parent of a synced path is writable. This decides by the path, because `galera-lease check` runs outside
 * the sandbox, and must get the same answer.
 */
static bool is_protected(const struct parent_walk *w)
{
    return strchr(w->place->real + strlen(w->real) + 1, '/') &&
           (starts_with(w->real, "/etc/") || starts_with(w->real, "/usr/") || starts_with(w->real, "/boot/"));
}

static bool may_change(const struct parent_walk *w)
{
    return geteuid() == 0 && !disk_is_system_directory(w->real) && !dynamic_is_private(w->real) &&
           !is_protected(w) && sync_path_within(w->place->path, w->here.path) &&
           !has_bypassed(w->tree, w->manifest) && !(w->folder.st.stx_attributes & DISK_LOCKED) &&
           faccessat(w->folder.fd, ".", W_OK, AT_EACCESS) == 0 && holds_only_synced_paths(w);
}

/* ------------------------------------------------------------------ a check, and an apply */

/* Sets mode 0700 first, so that the old rights never apply to the new owners. */
static int set_access(struct parent_walk *w, const struct manifest_entry *want, uint32_t uid, uint32_t gid)
{
    const char *path = FD_PATH(w->folder.fd);
    uint32_t mode = want->mode & MANIFEST_DIRECTORY_MODES;

    if (chmod(path, S_IRWXU) < 0)
        return -errno;
    if (chown(path, geteuid() == 0 ? uid : STEP_ANY_OWNER, gid) < 0) {
        if (errno != EPERM)
            return -errno;
        /* The directory keeps the wrong group. Give that group no more rights than the others have. */
        mode &= ~(uint32_t)S_IRWXG | (mode & S_IRWXO) << 3;
    }

    int r = xattr_write_acl(w->folder.fd, want->acl, mode, w->owners);

    if (r == 0 && chmod(path, mode) < 0)
        r = -errno;
    return r == 0 ? disk_sync(w->folder.fd) : r;
}

/*
 * Creates the directory under a temporary name, and renames it once it has its rights. After a crash, a
 * half-made directory would otherwise look like one that this host already had.
 */
static int make_directory(struct parent_walk *w, const struct manifest_entry *want, uint32_t uid,
                          uint32_t gid)
{
    static const char temporary[] = DISK_TEMPORARY_PREFIX "parent";
    const char *name = strrchr(w->real, '/') + 1;
    const char *first = w->above.st.stx_attributes & STATX_ATTR_APPEND ? name : temporary;

    unlinkat(w->above.fd, temporary, AT_REMOVEDIR);

    int r = folder_make(&w->above, first, &w->folder) ?: set_access(w, want, uid, gid);

    if (r == 0 && first != name && renameat(w->above.fd, first, w->above.fd, name) < 0)
        r = -errno;
    return r == 0 ? disk_sync(w->above.fd) : r;
}

/* @stays: the directory keeps rights other than @want. */
static enum sync_result record(struct parent_walk *w, const struct manifest_entry *want, bool stays)
{
    int r = exposure_add(w->exposure, w->place, w->real, want, stays ? &w->here.entry : NULL);

    return r < 0 ? disk_fail(w->problem, r, "look up the owner of", w->real) : SYNC_OK;
}

static bool has_access_of(const struct parent_walk *w, const struct manifest_entry *want, uint32_t uid,
                          uint32_t gid)
{
    return w->folder.st.stx_uid == uid && w->folder.st.stx_gid == gid && w->here.entry.mode == want->mode &&
           strcmp(w->here.acl, want->acl ?: "") == 0;
}

static enum sync_result match_parent(struct parent_walk *w)
{
    const struct manifest_entry *listed = manifest_find_parent(w->manifest, w->here.path);
    struct manifest_entry want = listed ? *listed : plain_directory(w->here.path);
    bool missing = w->folder.fd < 0;
    struct problem ignored;
    uint32_t uid = 0, gid = 0;

    if (!missing && !w->manifest->has_access)
        return SYNC_OK;
    if (dynamic_is_private(w->real))
        want.mode = S_IRWXU; /* systemd refuses any other mode */

    bool possible = !listed || disk_check_access(w->place, &want, w->owners, &uid, &gid,
                                                 missing ? w->problem : &ignored) == SYNC_OK;

    if (missing && !possible)
        return SYNC_FAILED;
    if (!missing &&
        (manifest_same_access(&w->here.entry, &want) || (possible && has_access_of(w, &want, uid, gid))))
        return record(w, &want, false);
    if (!missing && !(possible && may_change(w)))
        return record(w, &want, true);
    w->verdict.changes++;

    int r = w->writes ? (missing ? make_directory : set_access)(w, &want, uid, gid) : 0;

    return r < 0 ? disk_fail(w->problem, r, "make the directory for", w->place->path)
                 : record(w, &want, false);
}

static enum sync_result match_parents(const struct disk_tree *tree, const struct manifest *manifest,
                                      bool writes, struct parents_verdict *ret, struct problem *problem)
{
    _cleanup_(owners_deinit) struct owners owners = {};
    _cleanup_(exposure_deinit) struct exposure exposure = {
        .tree = tree, .manifest = manifest, .owners = &owners};
    struct parent_walk w = {.tree = tree,
                            .owners = &owners,
                            .manifest = manifest,
                            .problem = problem,
                            .exposure = &exposure,
                            .writes = writes};
    enum sync_result r = walk(&w, manifest, match_parent);

    *ret = w.verdict;
    return r == SYNC_OK ? exposure_judge(&exposure, &ret->note, problem) : r;
}

enum sync_result parents_check(const struct disk_tree *tree, const struct manifest *manifest,
                               struct parents_verdict *ret, struct problem *problem)
{
    return match_parents(tree, manifest, false, ret, problem);
}

enum sync_result parents_apply(const struct disk_tree *tree, const struct manifest *manifest,
                               struct problem *problem)
{
    return match_parents(tree, manifest, true, &(struct parents_verdict){}, problem);
}
