/*
 * Carries out a plan. The plan writes a backup, exports a snapshot to a directory, or applies a snapshot.
 *
 * No file changes in place, because it may be a hard link to a file that we must not touch. New files are
 * written in batches: one commit of the file system's journal then serves many of them. We avoid syncfs(),
 * because it would also wait for the writes of a database on the same file system.
 */
#include <errno.h>
#include <inttypes.h>

#include "optional/files/disk/access.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"

#define BATCH_FILES 128
#define BATCH_BYTES (UINT64_C(8) << 20)

/* ------------------------------------------------------------------ plans */

void write_plan_deinit(struct plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].merged)
            free(plan->steps[i].want.chunks);
        free(plan->steps[i].own_acl);
    }
    free(plan->steps);
    chunks_deinit(&plan->contents);
    *plan = (struct plan){};
}

struct step *plan_add(struct plan *plan, char *path)
{
    size_t parent = plan->count > 0 ? plan->count - 1 : STEP_NO_PARENT;

    while (parent != STEP_NO_PARENT && !sync_path_within(path, plan->steps[parent].want.path))
        parent = plan->steps[parent].parent;
    if (!sync_grow(&plan->steps, plan->count, sizeof *plan->steps))
        return NULL;
    plan->steps[plan->count] =
        (struct step){.want.path = path, .parent = parent, .uid = STEP_ANY_OWNER, .gid = STEP_ANY_OWNER};
    return &plan->steps[plan->count++];
}

static bool wants_directory(const struct step *step)
{
    return step->wanted && step->want.kind == MANIFEST_DIRECTORY;
}

static bool has_chunk(const struct plan *plan, const struct manifest_entry *file, size_t index)
{
    const struct chunk *chunk = chunks_find(&plan->contents, &file->chunks[index]);

    return chunk && chunk->data && chunk->size == manifest_chunk_size(file, index);
}

static size_t chunks_to_write(const struct step *step)
{
    return step->changes ? step->want.chunk_count : 0;
}

static enum sync_result check_complete(const struct plan *plan, struct problem *problem)
{
    for (size_t i = 0; i < plan->count; i++)
        for (size_t k = 0; k < chunks_to_write(&plan->steps[i]); k++)
            if (!has_chunk(plan, &plan->steps[i].want, k)) {
                sync_fail(problem,
                          advise("run `{files push}` on the host that led last, or restore another snapshot"),
                          "the stored content of %s is missing or damaged",
                          SHORT_PATH(plan->steps[i].want.path));
                return SYNC_DAMAGED;
            }
    return SYNC_OK;
}

enum sync_result plan_fetch(struct plan *plan, const struct chunk_source *source, struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks missing = {};

    for (size_t i = 0; i < plan->count; i++)
        for (size_t k = 0; k < chunks_to_write(&plan->steps[i]); k++)
            if (!has_chunk(plan, &plan->steps[i].want, k) &&
                !chunks_add(&missing, &plan->steps[i].want.chunks[k], NULL, 0))
                return sync_no_memory(problem);
    if (missing.count == 0)
        return SYNC_OK;

    _cleanup_(freep) struct sync_id *ids = calloc(missing.count, sizeof *ids);
    size_t count = 0;

    if (!ids)
        return sync_no_memory(problem);
    chunks_sort(&missing);
    for (const struct chunk *chunk = NULL; (chunk = chunks_next(&missing, chunk));)
        ids[count++] = chunk->id;

    enum sync_result r = source->fetch(source->userdata, ids, count, &plan->contents, problem);

    return r == SYNC_OK ? check_complete(plan, problem) : r;
}

/* ------------------------------------------------------------------ one entry */

/* A temporary file or link that is not renamed into place yet. */
struct pending {
    struct step *step;
    int fd; /* -1: a link */
    char name[DISK_TEMPORARY_SIZE];
};

struct writer {
    struct plan *plan;
    struct disk_tree *tree;
    struct owners *owners;
    struct pending batch[BATCH_FILES];
    size_t batch_count;
    uint64_t batch_bytes, done_bytes, total_bytes;
    bool touched_places[SYNC_PATHS_MAX]; /* per synced path: we have changed its parent directory */
    const struct step *current;          /* for the error message */
};

static void temporary_name(uint64_t number, char ret[DISK_TEMPORARY_SIZE])
{
    format_text(ret, DISK_TEMPORARY_SIZE, DISK_TEMPORARY_PREFIX "%016" PRIx64, number);
}

void place_temporary_name(const struct place *place, char ret[DISK_TEMPORARY_SIZE])
{
    temporary_name(hash_text(place->name), ret);
}

/* Without root's rights, we must first make our own read-only directory writable. */
static void make_writable(const struct folder *folder)
{
    if ((folder->st.stx_mode & S_IRWXU) != S_IRWXU && folder->st.stx_uid == geteuid())
        fchmod(folder->fd, (folder->st.stx_mode & 07777) | S_IRWXU);
}

void disk_tree_remove_leftovers(struct disk_tree *tree, const struct manifest *leftover)
{
    for (size_t i = 0; i < leftover->entry_count; i++) {
        const struct place *place = disk_tree_place(tree, leftover->entries[i].path);
        char temporary[DISK_TEMPORARY_SIZE];
        const struct folder *folder;
        const char *name;

        if (disk_tree_enter(tree, leftover->entries[i].path, &folder, &name) < 0)
            continue;
        place_temporary_name(place, temporary);
        unlinkat(folder->fd, folder == &place->parent ? temporary : name, 0);
    }
}

/*
 * Is @folder still the directory that @step was planned for? A user who can write to its parent can replace
 * it. The new directory may get the same inode number, so compare the owner, too.
 */
static bool is_the_planned_one(const struct folder *folder, const struct step *step)
{
    return folder->st.stx_ino == step->inode &&
           (!wants_directory(step) || step->uid == STEP_ANY_OWNER || folder->st.stx_uid == step->uid ||
            disk_is_ours(&folder->st));
}

/* Opens the directory of @step, to change an entry in it. */
static int enter(struct writer *w, const struct step *step, const struct folder **ret, const char **ret_name)
{
    int r = disk_tree_enter(w->tree, step->want.path, ret, ret_name);

    w->current = step;
    if (r < 0)
        return r;
    if (step->parent != STEP_NO_PARENT && !is_the_planned_one(*ret, &w->plan->steps[step->parent]))
        return -ESTALE;
    if (step->parent == STEP_NO_PARENT) {
        w->touched_places[disk_tree_place(w->tree, step->want.path) - w->tree->places] = true;
    } else if (!w->plan->steps[step->parent].touched) {
        w->plan->steps[step->parent].touched = true;
        make_writable(*ret);
    }
    return 0;
}

/* Refuses to replace or remove a file that has changed since the plan was made: no backup has that change. */
static int check_unchanged(const struct folder *folder, const char *name, const struct step *step)
{
    struct statx st;
    int r = disk_stat(folder->fd, name, &st);

    if (r < 0)
        return r == -ENOENT ? 0 : r;

    struct stamp now = disk_stamp(&st);
    const struct stamp *was = step->stamp;

    if (!was || now.inode != was->inode || now.size != was->size || now.mtime_s != was->mtime_s ||
        now.mtime_ns != was->mtime_ns)
        return -ESTALE;
    /* Ignore the ctime of a file with several hard links: replacing one of its other names changes it. */
    return was->links > 1 || (now.ctime_s == was->ctime_s && now.ctime_ns == was->ctime_ns) ? 0 : -ESTALE;
}

static int remove_entry(struct writer *w, struct step *step)
{
    bool directory = step->have->kind == MANIFEST_DIRECTORY;
    const struct folder *folder;
    const char *name;
    int r = enter(w, step, &folder, &name);

    if (r == 0 && !directory)
        r = check_unchanged(folder, name, step);
    if (r == 0 && unlinkat(folder->fd, name, directory ? AT_REMOVEDIR : 0) < 0)
        r = -errno;
    step->have = NULL;
    step->stamp = NULL;
    return r == -ENOENT ? 0 : r == -ENOTEMPTY ? -ESTALE : r;
}

static int set_owner(int fd, const struct statx *st, const struct step *step)
{
    uint32_t uid = step->uid == st->stx_uid ? STEP_ANY_OWNER : step->uid;
    uint32_t gid = step->gid == st->stx_gid ? STEP_ANY_OWNER : step->gid;

    if (uid == STEP_ANY_OWNER && gid == STEP_ANY_OWNER)
        return 0;
    return fchownat(fd, "", uid, gid, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

/*
 * Removes the ACL that a new entry has inherited from @parent. If the snapshot records no ACLs, that ACL
 * stays: the leader's entry inherited its ACL in the same way. If another user controls @parent, the ACL is
 * always removed. Otherwise that user could use a default ACL to read the new files of other users.
 */
static int drop_inherited_acl(struct writer *w, const struct folder *parent, int fd, const struct step *step)
{
    return step->want.acl || !folder_trusted(parent) ? xattr_write_acl(fd, "", 0, w->owners) : 0;
}

static int fill_file(struct writer *w, int fd, const struct step *step)
{
    const struct manifest_entry *file = &step->want;
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT},
                                {.tv_sec = file->mtime_s, .tv_nsec = file->mtime_ns}};
    struct statx st;
    int r = disk_stat(fd, "", &st);

    for (size_t i = 0; r == 0 && i < file->chunk_count; i++) {
        const struct chunk *chunk = chunks_find(&w->plan->contents, &file->chunks[i]);

        r = fsio_write_all(fd, (const char *)chunk->data, chunk->size);
    }
    if (r == 0)
        r = set_owner(fd, &st, step);
    if (r == 0 && acl_present(file->acl))
        r = xattr_write_acl(fd, file->acl, file->mode, w->owners);
    if (r == 0 && (fchmod(fd, file->mode & MANIFEST_FILE_MODES) < 0 || futimens(fd, times) < 0))
        r = -errno;
    if (r == 0)
        sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE); /* only starts the writeback; fsync() follows */
    return r;
}

/*
 * Copies the SELinux label of the old entry to the new one. Skips that if an untrusted user may have put the
 * old entry there: that user must not choose the label of another user's file.
 */
static int keep_label(const struct folder *folder, const char *name, int fd, const struct step *step)
{
    const struct manifest_entry *have = step->have;

    if (!have || have->kind != step->want.kind ||
        !(folder_trusted(folder) || strcmp(have->user, step->want.user) == 0 ||
          strcmp(have->user, "root") == 0))
        return 0;
    return xattr_copy_label(folder, name, fd);
}

/*
 * Sets the label and the owner of a new symbolic link. Uses a descriptor, because a user who can write to
 * @folder may have replaced our link by a hard link to another file.
 */
static int finish_link(const struct folder *folder, const char *temporary, const char *name,
                       const struct step *step)
{
    struct statx st = {};
    _cleanup_(closep) int fd = disk_open_entry(folder, temporary, S_IFLNK, &st);

    if (fd < 0)
        return fd;
    if (st.stx_nlink != 1)
        return -ESTALE;
    return keep_label(folder, name, fd, step) ?: set_owner(fd, &st, step);
}

static int write_temporary(struct writer *w, struct step *step)
{
    struct pending *pending = &w->batch[w->batch_count];
    const struct folder *folder;
    const char *name;
    int r = enter(w, step, &folder, &name);

    if (r < 0)
        return r;
    *pending = (struct pending){.step = step, .fd = -1};
    if (step->parent == STEP_NO_PARENT)
        place_temporary_name(disk_tree_place(w->tree, step->want.path), pending->name);
    else
        temporary_name((uint64_t)(step - w->plan->steps), pending->name);
    if (step->want.kind == MANIFEST_LINK)
        r = symlinkat(step->want.target, folder->fd, pending->name);
    else
        r = pending->fd = openat(folder->fd, pending->name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (r < 0)
        return -errno;
    w->batch_count++;
    w->batch_bytes += step->want.size;
    if (pending->fd < 0)
        return finish_link(folder, pending->name, name, step);
    r = drop_inherited_acl(w, folder, pending->fd, step);
    if (r == 0)
        r = keep_label(folder, name, pending->fd, step);
    return r == 0 ? fill_file(w, pending->fd, step) : r;
}

/* The directory gets its owner and mode later, in finish_directory(), when all entries are in it. */
static int make_directory(struct writer *w, struct step *step)
{
    _cleanup_(folder_close) struct folder made = {.fd = -1};
    const struct folder *parent;
    const char *name;
    int r = enter(w, step, &parent, &name);

    if (r == 0)
        r = folder_make(parent, name, &made);
    if (r < 0)
        return r;
    step->inode = made.st.stx_ino;
    return drop_inherited_acl(w, parent, made.fd, step);
}

static bool changes_acl(const struct step *step)
{
    return step->want.acl && strcmp(step->want.acl, step->have ? step->have->acl : "") != 0;
}

/*
 * For the time of the apply, lets only those users into a directory whom both its old and new rights allow.
 */
static int narrow_directory(struct writer *w, const struct folder *folder, const struct step *step)
{
    uint32_t mode = folder->st.stx_mode & 07777;
    uint32_t both = changes_acl(step) ? 0 : step->want.mode;

    (void)w;
    if (folder->st.stx_gid != step->gid)
        both &= ~(uint32_t)S_IRWXG;
    if (folder->st.stx_uid != step->uid && !disk_is_ours(&folder->st) &&
        fchown(folder->fd, geteuid(), STEP_ANY_OWNER) < 0)
        return -errno;
    if ((mode & ~both & (S_IRWXG | S_IRWXO)) == 0)
        return 0;
    return fchmod(folder->fd, (mode & (both | S_ISVTX)) | S_IRWXU) < 0 ? -errno : 0;
}

static int finish_directory(struct writer *w, const struct folder *folder, const struct step *step)
{
    uint32_t mode = step->want.mode & MANIFEST_DIRECTORY_MODES;
    int r = is_the_planned_one(folder, step) ? set_owner(folder->fd, &folder->st, step) : -ESTALE;

    if (r == 0 && changes_acl(step))
        r = xattr_write_acl(folder->fd, step->want.acl, mode, w->owners);
    return r == 0 && (folder->st.stx_mode & 07777) != mode && fchmod(folder->fd, mode) < 0 ? -errno : r;
}

static int sync_directory(struct writer *w, const struct folder *folder, const struct step *step)
{
    (void)w;
    (void)step;
    return disk_sync(folder->fd);
}

/* ------------------------------------------------------------------ batches */

static void report_progress(const struct writer *w)
{
    if (w->plan->progress)
        w->plan->progress(w->plan->userdata, w->done_bytes, w->total_bytes);
}

static int rename_pending(struct writer *w, struct pending *pending)
{
    const struct folder *folder;
    const char *name;
    int r = enter(w, pending->step, &folder, &name);

    if (r == 0)
        r = check_unchanged(folder, name, pending->step);
    if (r == 0 && renameat(folder->fd, pending->name, folder->fd, name) < 0)
        r = -errno;
    if (r == 0) {
        closep(&pending->fd);
        pending->step = NULL;
    }
    return r;
}

static int finish_batch(struct writer *w)
{
    int r = 0;

    /* Wait for the data of all files first. Then the first fsync() below commits the metadata of all. */
    for (size_t i = 0; r == 0 && i < w->batch_count; i++) {
        w->current = w->batch[i].step;
        /* Check the result here: this call clears the error of a failed write, so fsync() would miss it. */
        if (w->batch[i].fd >= 0 && sync_file_range(w->batch[i].fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE) < 0 &&
            errno != ENOSYS && errno != EPERM)
            r = -errno;
    }
    for (size_t i = 0; r == 0 && i < w->batch_count; i++) {
        w->current = w->batch[i].step;
        r = w->batch[i].fd >= 0 ? disk_sync(w->batch[i].fd) : 0;
    }
    for (size_t i = 0; r == 0 && i < w->batch_count; i++)
        r = rename_pending(w, &w->batch[i]);
    if (r < 0 || w->batch_count == 0)
        return r;
    w->done_bytes += w->batch_bytes;
    w->batch_count = w->batch_bytes = 0;
    report_progress(w);
    return 0;
}

static void abandon_batch(struct writer *w)
{
    for (size_t i = 0; i < w->batch_count; i++) {
        const struct folder *folder;
        const char *name;

        closep(&w->batch[i].fd);
        if (w->batch[i].step && disk_tree_enter(w->tree, w->batch[i].step->want.path, &folder, &name) == 0)
            unlinkat(folder->fd, w->batch[i].name, 0);
    }
}

/* ------------------------------------------------------------------ all steps */

/*
 * rename() can replace a file or a link, but not with a directory, and cannot replace a directory with a file
 * or link. In those cases the old entry, and all below it, must be removed first.
 */
bool plan_is_in_the_way(const struct plan *plan, const struct step *step)
{
    while (!step->wanted && step->parent != STEP_NO_PARENT)
        step = &plan->steps[step->parent];
    return step->wanted && step->have && (step->have->kind == MANIFEST_DIRECTORY) != wants_directory(step);
}

static int remove_entries(struct writer *w, bool only_in_the_way)
{
    int r = 0;

    for (size_t i = w->plan->count; r == 0 && i-- > 0;) {
        struct step *step = &w->plan->steps[i];

        if (step->have && (only_in_the_way ? plan_is_in_the_way(w->plan, step) : !step->wanted))
            r = remove_entry(w, step);
    }
    w->tree->current_path[0] = '\0'; /* the cached directory may be gone */
    return r;
}

static int write_entries(struct writer *w)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < w->plan->count; i++) {
        struct step *step = &w->plan->steps[i];

        if (!step->wanted || !step->changes)
            continue;
        if (!wants_directory(step))
            r = write_temporary(w, step);
        else if (!step->have)
            r = make_directory(w, step);
        if (r == 0 && (w->batch_count == BATCH_FILES || w->batch_bytes >= BATCH_BYTES))
            r = finish_batch(w);
    }
    return r == 0 ? finish_batch(w) : r;
}

typedef int (*directory_fn)(struct writer *w, const struct folder *folder, const struct step *step);

static int with_directory(struct writer *w, const struct step *step, directory_fn fn)
{
    _cleanup_(folder_close) struct folder folder = {.fd = -1};
    const struct folder *parent;
    const char *name;
    int r = disk_tree_enter(w->tree, step->want.path, &parent, &name);

    w->current = step;
    if (r == 0)
        r = folder_open(parent, name, &folder);
    if (r < 0)
        return r;
    return folder.st.stx_ino == step->inode ? fn(w, &folder, step) : -ESTALE;
}

/* Calls @fn for each directory that changes, or whose entries do. Skips those not made yet (inode 0). */
static int for_changed_directories(struct writer *w, directory_fn fn)
{
    int r = 0;

    for (size_t i = w->plan->count; r == 0 && i-- > 0;) {
        const struct step *step = &w->plan->steps[i];

        if (wants_directory(step) && step->inode != 0 && (step->changes || step->touched))
            r = with_directory(w, step, fn);
    }
    w->tree->current_path[0] = '\0'; /* the cached directory's owner may have changed */
    return r;
}

enum sync_result write_plan_run(struct plan *plan, struct disk_tree *tree, struct problem *problem)
{
    _cleanup_(owners_deinit) struct owners owners = {};
    struct writer w = {.plan = plan, .tree = tree, .owners = &owners};

    for (size_t i = 0; i < plan->count; i++)
        w.total_bytes += plan->steps[i].changes ? plan->steps[i].want.size : 0;
    report_progress(&w);

    int r = for_changed_directories(&w, narrow_directory);

    /*
     * First remove only what is in the way. Other old files go last: if the apply is interrupted, the next
     * try may need to copy their lines that match the option ignore_lines.
     */
    if (r == 0)
        r = remove_entries(&w, true);
    if (r == 0)
        r = write_entries(&w);
    if (r == 0)
        r = remove_entries(&w, false);
    if (r == 0)
        r = for_changed_directories(&w, finish_directory);
    if (r == 0)
        r = for_changed_directories(&w, sync_directory);
    if (r < 0) {
        abandon_batch(&w);
        return disk_fail(problem, r, "write", w.current->want.path);
    }
    for (size_t i = 0; i < tree->count; i++)
        if (w.touched_places[i] && (r = disk_sync(tree->places[i].parent.fd)) < 0)
            return disk_fail(problem, r, "write", tree->places[i].path);
    return SYNC_OK;
}
