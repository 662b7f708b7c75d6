/*
 * Moves local files out of the way of an apply. A partial survey lists only the snapshot's paths. The other
 * local files are *surplus*.
 */
#include "optional/files/disk/aside.h"

#include <errno.h>
#include <inttypes.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

/*
 * The size that the survey records for a file that it has not read. The option ignore_lines skips files above
 * LINES_FILE_SIZE_MAX, so the file is not read for that option either.
 */
#define UNREAD_SIZE    (LINES_FILE_SIZE_MAX + 1)
#define DRY_VISITS_MAX ((size_t)10 * SYNC_ENTRIES_MAX)
#define PROGRESS_EVERY 256

static struct sync_id unread_chunks[UNREAD_SIZE / MANIFEST_CHUNK_SIZE + 1];

static enum sync_result refuse_mount(const struct place *place, const char *path, const struct folder *folder,
                                     const struct statx *st, struct problem *problem)
{
    bool other_device = S_ISDIR(st->stx_mode) && disk_stamp(st).device != disk_stamp(&folder->st).device;

    if (strcmp(path, place->path) == 0 || !(other_device || disk_is_mount_point(st)))
        return SYNC_OK;
    return disk_fail(problem, DISK_MOUNT_BELOW, "read", path);
}

static bool is_special(unsigned mode)
{
    return !S_ISREG(mode) && !S_ISDIR(mode) && !S_ISLNK(mode);
}

static int add_path(struct manifest *list, const char *path)
{
    struct manifest_entry entry = {.path = (char *)path, .user = (char[]){""}, .group = (char[]){""}};

    return manifest_add(list, &entry) ? 0 : -ENOMEM;
}

/* ------------------------------------------------------------------ the survey */

bool aside_is_unread(const struct manifest_entry *entry)
{
    return entry->size == UNREAD_SIZE && sync_id_equal(&entry->chunks[0], &unread_chunks[0]);
}

/*
 * Adds a local file to the survey. Reads it only if it has the size of @want, the snapshot's file, or may
 * differ from @want just in lines that match ignore_lines. A dry run reads nothing: it assumes that such a
 * file equals @want if their mtimes match.
 */
static int add_file(struct aside *a, const struct manifest_entry *want, const struct statx *st, bool dry,
                    struct manifest_entry file)
{
    _cleanup_(chunks_deinit) struct chunks contents = {};
    _cleanup_(blob_deinit) struct blob blob = {};
    _cleanup_(freep) struct sync_id *ids = NULL;
    bool may_match = st->stx_size == want->size ||
                     (a->disk->ignore_lines.count > 0 && st->stx_size <= LINES_FILE_SIZE_MAX);
    struct statx now;

    file.mtime_s = st->stx_mtime.tv_sec;
    file.mtime_ns = st->stx_mtime.tv_nsec;
    if (may_match && !dry && disk_tree_read(a->tree, want->path, st->stx_size, &blob, &now) == 0) {
        bool ok = disk_split(a->disk->settings.key, &blob, &contents, &file);

        ids = file.chunks;
        if (!ok || !ids)
            return -ENOMEM;
    } else {
        bool same = may_match && dry && file.mtime_s == want->mtime_s && file.mtime_ns == want->mtime_ns;

        file.size = same ? want->size : UNREAD_SIZE;
        file.chunks = same ? want->chunks : unread_chunks;
        file.chunk_count = manifest_chunk_count(file.size);
    }
    return manifest_add(&a->local->manifest, &file) ? 0 : -ENOMEM;
}

static int add_entry(struct aside *a, const struct manifest_entry *want, int fd, const struct statx *st,
                     struct owners *owners, bool dry)
{
    struct survey *local = a->local;
    struct manifest_record here;
    int r = disk_read_access(disk_tree_place(a->tree, want->path), fd, st, owners, &here);

    if (r < 0)
        return r;
    if (!sync_grow(&local->stamps, local->manifest.entry_count, sizeof *local->stamps))
        return -ENOMEM;
    local->stamps[local->manifest.entry_count] = disk_stamp(st);
    here.entry.path = want->path;
    if (S_ISREG(st->stx_mode))
        return add_file(a, want, st, dry, here.entry);

    ssize_t length = S_ISLNK(st->stx_mode) ? readlinkat(fd, "", here.target, sizeof here.target - 1) : 0;

    if (length < 0)
        return -errno;
    here.target[length] = '\0';
    here.entry.target = here.target;
    return manifest_add(&local->manifest, &here.entry) ? 0 : -ENOMEM;
}

static enum sync_result survey_entry(struct aside *a, const struct manifest_entry *want,
                                     struct owners *owners, bool dry, struct problem *problem)
{
    const struct folder *folder = NULL;
    const char *name = NULL;
    struct statx st = {};
    int r = disk_tree_enter(a->tree, want->path, &folder, &name) ?: disk_stat(folder->fd, name, &st);
    _cleanup_(closep) int fd = r < 0 ? r : disk_open_entry(folder, name, st.stx_mode & S_IFMT, &st);

    if (fd < 0)
        return fd == -ENOENT || fd == -ENOTDIR ? SYNC_OK : disk_fail(problem, fd, "read", want->path);
    if (refuse_mount(disk_tree_place(a->tree, want->path), want->path, folder, &st, problem) != SYNC_OK)
        return SYNC_FAILED;
    if (is_special(st.stx_mode))
        r = add_path(&a->local->skipped, want->path);
    else if (!S_ISDIR(st.stx_mode) || want->kind == MANIFEST_DIRECTORY)
        r = add_entry(a, want, fd, &st, owners, dry);
    return r < 0 ? disk_fail(problem, r, "read", want->path) : SYNC_OK;
}

enum sync_result aside_survey(struct aside *a, bool dry, struct problem *problem)
{
    _cleanup_(owners_deinit) struct owners owners = {};
    const struct manifest *m = a->manifest;
    enum sync_result r = SYNC_OK;

    survey_deinit(a->local);
    a->partial = true;
    for (size_t i = 0; i < a->tree->count; i++) /* each synced path may have a temporary file beside it */
        if (!manifest_add_path(&a->local->manifest, a->tree->places[i].path) ||
            add_path(&a->local->leftover, a->tree->places[i].path) < 0)
            return sync_no_memory(problem);
    for (size_t i = 0; r == SYNC_OK && (i = disk_next_applied(a->disk, a->tree, m, i)) < m->entry_count; i++)
        r = survey_entry(a, &m->entries[i], &owners, dry, problem);
    return r;
}

/* ------------------------------------------------------------------ where the files go */

struct mover {
    struct aside *aside;
    struct disk_kept *kept; /* set: only check and count the files; NULL: really move them */
    uint64_t epoch;
    size_t visits, visits_max;
    struct problem *problem;

    const struct place *place;
    struct folder home, target;
    char target_path[PATH_MAX];
    char path[PATH_MAX + NAME_MAX + 1];
};

static const char *site_path(const struct mover *m, enum aside_site site, char ret[PATH_MAX])
{
    if (site == ASIDE_IN_BACKUPS)
        return fsio_join(m->aside->disk->settings.directory, DISK_BACKUPS, ret);
    return format_text(ret, PATH_MAX, "%.*s", site == ASIDE_BESIDE ? (int)m->place->rest - 1 : PATH_MAX - 1,
                       m->place->real);
}

static int open_site(const struct mover *m, enum aside_site site, struct statx *ret_st)
{
    char path[PATH_MAX];

    if (site != ASIDE_IN_BACKUPS)
        return disk_open_entry(&m->place->parent, site == ASIDE_BESIDE ? "." : m->place->name, S_IFDIR,
                               ret_st);
    site_path(m, site, path);

    _cleanup_(closep) int fd = (m->kept ? 0 : fsio_mkdir_p(path, 0700)) ?: disk_open_nearest(path);

    return fd < 0 ? fd : disk_stat(fd, "", ret_st) ?: steal_fd(&fd);
}

/*
 * Can rename() move an entry from @from to @to? Both must be on one mount. Equal devices do not prove that,
 * because the sidecar's sandbox has bind mounts. So try to rename ".": that always fails, but with EXDEV only
 * across mounts.
 */
static bool can_move_to(const struct folder *from, const struct folder *to)
{
    return to->fd >= 0 && disk_stamp(&from->st).device == disk_stamp(&to->st).device &&
           faccessat(to->fd, ".", W_OK | X_OK, AT_EACCESS) == 0 &&
           renameat2(from->fd, ".", to->fd, ".", 0) < 0 && errno != EXDEV;
}

static struct aside_home *home_of(const struct mover *m)
{
    return &m->aside->homes[m->place - m->aside->tree->places];
}

/*
 * Chooses an unused name for the directory of the moved files. The name has letters, because backup.c deletes
 * old directories whose names have only digits and dots.
 */
static void choose_name(const struct mover *m, int fd, struct aside_home *home)
{
    char path[PATH_MAX], shown[SYNC_TEXT_SIZE];
    struct statx st;

    for (unsigned i = 0; i == 0 || disk_stat(fd, home->name, &st) == 0; i++)
        format_text(home->name, sizeof home->name, "%s%" PRIu64 "%s",
                    home->site == ASIDE_IN_BACKUPS ? "moved." : DISK_ASIDE_PREFIX, m->epoch,
                    i > 0 ? FORMAT(16, ".%u", i) : "");
    utf8_copy(shown, sizeof shown, FORMAT(PATH_MAX, "%s/%s", site_path(m, home->site, path), home->name));
    if (!strstr(m->kept->directory, shown))
        strbuf_append_item(m->kept->directory, sizeof m->kept->directory, shown);
}

static int choose_home(const struct mover *m, const struct folder *from)
{
    enum aside_site last = from == &m->place->parent ? ASIDE_BESIDE : ASIDE_INSIDE;
    struct aside_home *home = home_of(m);

    for (enum aside_site site = ASIDE_IN_BACKUPS; home->site == ASIDE_UNUSED && site <= last; site++) {
        _cleanup_(folder_close) struct folder folder = {.fd = -1};

        folder.fd = open_site(m, site, &folder.st);
        if (can_move_to(from, &folder)) {
            home->site = site;
            choose_name(m, folder.fd, home);
        }
    }
    return home->site == ASIDE_UNUSED ? -EACCES : 0;
}

/*
 * Makes the subdirectory @name with mode 0700, and reopens @folder on it. It may exist already for another
 * synced path.
 */
static int enter_private(struct folder *folder, const char *name)
{
    struct folder child = {.fd = -1};
    int r = mkdirat(folder->fd, name, S_IRWXU) == 0 ? disk_sync(folder->fd) : errno == EEXIST ? 0 : -errno;

    if (r == 0)
        r = folder_open(folder, name, &child);
    folder_close(folder);
    *folder = child;
    return r == 0 && (!disk_is_ours(&child.st) || (child.st.stx_mode & (S_IRWXG | S_IRWXO))) ? -ESTALE : r;
}

static int close_target(struct mover *m)
{
    int r = m->target.fd >= 0 ? disk_sync(m->target.fd) : 0;

    folder_close(&m->target);
    return r;
}

/* Opens the directory that m->path moves to. Files keep their full paths below m->home, as in a backup. */
static int open_target(struct mover *m)
{
    const struct aside_home *home = home_of(m);
    char path[PATH_MAX], *rest = path;

    format_text(path, sizeof path, "%.*s", (int)(strrchr(m->path, '/') - m->path), m->path);
    if (m->target.fd >= 0 && strcmp(path, m->target_path) == 0)
        return 0;
    strcpy(m->target_path, path);

    int r = home->site == ASIDE_UNUSED ? -ESTALE : close_target(m);

    if (r == 0 && m->home.fd < 0) {
        m->home.fd = open_site(m, home->site, &m->home.st);
        r = m->home.fd < 0 ? m->home.fd : enter_private(&m->home, home->name);
    }
    if (r == 0)
        r = folder_open(&m->home, ".", &m->target);
    for (strsep(&rest, "/"); r == 0 && rest;)
        r = enter_private(&m->target, strsep(&rest, "/"));
    return r;
}

/* ------------------------------------------------------------------ moving */

static enum sync_result check(const struct mover *m, int error)
{
    return error < 0 && error != -ENOENT ? disk_fail(m->problem, error, "move aside", m->path) : SYNC_OK;
}

/* Counts one entry. Returns false when a dry run has reached its limit of entries. */
static bool count_visit(struct mover *m)
{
    const struct disk_settings *settings = &m->aside->disk->settings;

    if (m->visits % PROGRESS_EVERY == 0 && settings->progress)
        settings->progress(settings->userdata, 0, 0);
    return m->visits++ < m->visits_max;
}

/*
 * A file that the plan replaces is hard-linked, not moved. So it stays in place if the apply is interrupted,
 * and the next try can still read its SELinux label, and its lines that match ignore_lines.
 */
static int move(struct mover *m, const struct folder *folder, const char *name, bool planned)
{
    const char *new_name = strrchr(m->path, '/') + 1;
    int r = m->kept ? choose_home(m, folder) : open_target(m);

    if (r < 0 || m->kept || (planned && linkat(folder->fd, name, m->target.fd, new_name, 0) == 0))
        return r == -ENOENT ? -ESTALE : r;
    return renameat2(folder->fd, name, m->target.fd, new_name, 0) < 0 ? -errno : 0;
}

static enum sync_result move_surplus(struct mover *m, const struct folder *folder, const char *name)
{
    struct statx st;

    if (!m->kept)
        return check(m, move(m, folder, name, false));

    int r = disk_stat(folder->fd, name, &st);

    if (r < 0)
        return check(m, r);
    if (refuse_mount(m->place, m->path, folder, &st, m->problem) != SYNC_OK)
        return SYNC_FAILED;
    if (st.stx_attributes & DISK_LOCKED)
        return disk_fail_locked(m->problem, &st, m->path);
    if (folder->st.stx_attributes & DISK_LOCKED)
        return disk_fail_locked(m->problem, &folder->st,
                                FORMAT(PATH_MAX, "%.*s", (int)(strrchr(m->path, '/') - m->path), m->path));
    if (faccessat(folder->fd, ".", W_OK | X_OK, AT_EACCESS) < 0 ||
        (S_ISDIR(st.stx_mode) && faccessat(folder->fd, name, W_OK, AT_EACCESS) < 0))
        return check(m, -errno);
    m->kept->count++;
    disk_name_kept(m->kept, m->path);
    return check(m, move(m, folder, name, false));
}

/* ------------------------------------------------------------------ finding the surplus */

/* One pass over a directory. */
struct pass {
    unsigned depth;
    bool only_looks;
    bool has_skipped; /* an excluded or special file is in or below the directory, and must stay */
};

static enum sync_result sweep_entry(struct mover *m, const struct folder *folder, const char *name,
                                    unsigned mode, struct pass *pass);

/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static enum sync_result sweep_child(struct mover *m, const struct folder *folder, const struct dirent *item,
                                    struct pass *pass)
{
    const struct aside *a = m->aside;
    struct statx st = {.stx_mode = DTTOIF(item->d_type)};
    int r = item->d_type == DT_UNKNOWN ? disk_stat(folder->fd, item->d_name, &st) : 0;

    if (r < 0)
        return check(m, r);
    if (starts_with(item->d_name, DISK_TEMPORARY_PREFIX) && (S_ISREG(st.stx_mode) || S_ISLNK(st.stx_mode)))
        return check(m, m->kept && !pass->only_looks ? add_path(&a->local->leftover, m->path) : 0);
    if (!is_special(st.stx_mode) && !disk_excludes(a->disk->settings.excludes, m->path) &&
        !disk_excludes(disk_list_of(a->manifest->excludes, a->manifest->exclude_count), m->path))
        return sweep_entry(m, folder, item->d_name, st.stx_mode, pass);
    pass->has_skipped = true;
    return SYNC_OK;
}

/* Reads the names one by one, without a list: there may be millions. */
/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static enum sync_result sweep_directory(struct mover *m, const struct folder *parent, const char *name,
                                        struct pass *pass)
{
    _cleanup_(folder_close) struct folder folder = {.fd = -1};
    int error = folder_open(parent, name, &folder);
    _cleanup_(closedirp) DIR *directory = error < 0 ? NULL : opendir(FD_PATH(folder.fd));
    size_t length = strlen(m->path);
    const struct dirent *item;

    if (!directory)
        return check(m, error < 0 ? error : errno == ENOENT ? DISK_NO_PROC : -errno);

    enum sync_result r = refuse_mount(m->place, m->path, parent, &folder.st, m->problem);

    while (r == SYNC_OK && count_visit(m)) {
        errno = 0;
        item = readdir(directory);
        if (!item)
            return check(m, errno != 0 ? -errno : m->kept || pass->only_looks ? 0 : disk_sync(folder.fd));
        if (strcmp(item->d_name, ".") == 0 || strcmp(item->d_name, "..") == 0)
            continue;
        r = disk_refuse_database(m->path, item->d_name, m->problem);
        format_text(m->path + length, sizeof m->path - length, "/%s", item->d_name);
        if (r == SYNC_OK)
            r = sweep_child(m, &folder, item, pass);
        m->path[length] = '\0';
    }
    return r;
}

/* NOLINTNEXTLINE(misc-no-recursion): MANIFEST_DEPTH_MAX bounds it */
static enum sync_result sweep_entry(struct mover *m, const struct folder *folder, const char *name,
                                    unsigned mode, struct pass *pass)
{
    bool listed = !pass->only_looks && manifest_find(&m->aside->local->manifest, m->path);
    struct pass below = {.depth = pass->depth + 1, .only_looks = !listed};
    enum sync_result r = SYNC_OK;

    if (S_ISDIR(mode) && pass->depth <= MANIFEST_DEPTH_MAX && strlen(m->path) < PATH_MAX)
        r = sweep_directory(m, folder, name, &below);
    pass->has_skipped = pass->has_skipped || below.has_skipped;
    if (r != SYNC_OK || listed || pass->only_looks)
        return r;
    if (!below.has_skipped)
        return move_surplus(m, folder, name);
    if (manifest_find(m->aside->manifest, m->path))
        return sync_fail(m->problem, "move it away: file sync never removes it",
                         "%s holds an excluded or special file, and is in the way of the snapshot's file",
                         SHORT_PATH(m->path));
    below.only_looks = false;
    return sweep_directory(m, folder, name, &below);
}

/* ------------------------------------------------------------------ the calls */

static enum sync_result move_planned(struct mover *m, const struct step *step)
{
    struct survey *local = m->aside->local;
    const struct folder *folder = NULL;
    const char *name = NULL;

    strcpy(m->path, step->want.path);
    count_visit(m);
    /*
     * move() adds a hard link, which changes the file's ctime. Count that link now, or check_unchanged() in
     * write.c would blame another program, and fail the apply.
     */
    if (!m->kept)
        local->stamps[step->stamp - local->stamps].links++;
    return check(m, disk_tree_enter(m->aside->tree, m->path, &folder, &name) ?: move(m, folder, name, true));
}

static enum sync_result move_all_surplus(struct mover *m)
{
    const struct place *place = m->place;

    strcpy(m->path, place->path);
    if (!m->aside->partial || !place->exists || is_special(place->st.stx_mode))
        return SYNC_OK;
    return sweep_entry(m, &place->parent, place->name, place->st.stx_mode, &(struct pass){});
}

static enum sync_result move_place(struct mover *m, const struct place *place)
{
    const struct plan *plan = m->aside->plan;

    m->place = place;
    m->home.fd = m->target.fd = -1;
    /*
     * Planning visits the surplus files first, so that the message names them first. The real run moves them
     * last: a surplus file may be a journal, which must not be moved before its database.
     */
    enum sync_result r = m->kept ? move_all_surplus(m) : SYNC_OK;

    for (size_t i = 0; r == SYNC_OK && i < plan->count; i++)
        if (plan->steps[i].backed_up && sync_path_within(plan->steps[i].want.path, place->path))
            r = move_planned(m, &plan->steps[i]);
    if (r == SYNC_OK && !m->kept)
        r = move_all_surplus(m);
    folder_close(&m->home);

    int error = close_target(m);

    return r == SYNC_OK ? check(m, error) : r;
}

static enum sync_result move_places(struct mover *m)
{
    struct disk_tree *tree = m->aside->tree;
    enum sync_result r = SYNC_OK;

    for (size_t i = 0; r == SYNC_OK && i < tree->count; i++)
        r = move_place(m, &tree->places[i]);
    tree->current_path[0] = '\0'; /* the cached directory may have been moved */
    m->aside->visits = m->visits;
    return r;
}

enum sync_result aside_plan(struct aside *a, uint64_t epoch, bool dry, struct disk_kept *kept,
                            struct problem *problem)
{
    return move_places(&(struct mover){.aside = a,
                                       .kept = kept,
                                       .epoch = epoch,
                                       .visits_max = dry ? DRY_VISITS_MAX : SIZE_MAX,
                                       .problem = problem});
}

enum sync_result aside_run(struct aside *a, struct problem *problem)
{
    return move_places(&(struct mover){.aside = a, .visits_max = SIZE_MAX, .problem = problem});
}
