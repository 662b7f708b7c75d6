/* Compares a manifest with the disk, keeps what would be lost, and applies the difference. */
#include <errno.h>
#include <stdio.h>

#include "optional/files/disk/access.h"
#include "optional/files/disk/aside.h"
#include "optional/files/sqlite.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/strbuf.h"

/* The pause between two dry runs, for each entry. An entry takes less than 10 microseconds. */
#define DRY_PAUSE_NS       (100 * NS_PER_MS)
#define DRY_SHORT_PAUSE_NS NS_PER_MS        /* after a change or a failure */
#define DRY_PAUSE_MAX_NS   (600 * NS_PER_S) /* for all entries */

struct stage {
    struct disk *disk;
    const struct manifest *manifest;
    struct manifest result; /* the paths to apply; later, also what they will hold */
    struct disk_tree tree;  /* closed between the stage and the apply, so it blocks no unmount */
    struct survey local;
    struct known known;
    struct owners owners;
    struct plan plan;
    struct aside aside;
    bool moves; /* no backup can take a copy of this host's files */
    struct parents_verdict parents;
    bool dry; /* nothing is fetched or written */
    struct problem *problem;
};

struct stage *stage_free(struct stage *s)
{
    if (!s)
        return NULL;
    disk_tree_close(&s->tree);
    manifest_deinit(&s->result);
    survey_deinit(&s->local);
    known_deinit(&s->known);
    owners_deinit(&s->owners);
    write_plan_deinit(&s->plan);
    free(s);
    return NULL;
}

static void stage_freep(struct stage **s)
{
    stage_free(*s);
}

static enum sync_result open_tree(struct stage *s)
{
    enum sync_result r =
        disk_tree_open(s->disk, disk_list_of(s->result.paths, s->result.path_count), &s->tree, s->problem);

    return r == SYNC_OK ? known_check(s->disk, &s->known, &s->tree, false, s->problem) : r;
}

static enum sync_result stage_new(struct disk *disk, const struct manifest *manifest, struct disk_list paths,
                                  struct stage **ret, struct problem *problem)
{
    struct stage *s = *ret = calloc(1, sizeof *s);

    if (!s)
        return sync_no_memory(problem);
    disk->dry_run = (struct dry_run){0};
    s->disk = disk;
    s->manifest = manifest;
    s->problem = problem;
    s->aside = (struct aside){
        .disk = disk, .tree = &s->tree, .manifest = manifest, .local = &s->local, .plan = &s->plan};
    for (size_t i = 0; i < manifest->path_count; i++)
        if (disk_list_find(paths, manifest->paths[i]) >= 0 &&
            !manifest_add_path(&s->result, manifest->paths[i]))
            return sync_no_memory(problem);

    enum sync_result r = known_load(disk, true, &s->known, problem);

    return r == SYNC_OK ? open_tree(s) : r;
}

/* ------------------------------------------------------------------ the steps */

/* Looks up the owner *@name, and replaces it by the name that a scan on this host would give. */
static int localise(struct stage *s, const char *path, enum owner_kind kind, char **name, uint32_t *ret_id)
{
    const struct place *place = disk_tree_place(&s->tree, path);
    int r = place_owner_id(place, &s->owners, kind, *name, ret_id);

    return r == 0 ? place_owner_name(place, &s->owners, kind, *ret_id, name) : r;
}

static int localise_acl(struct stage *s, struct step *step)
{
    _cleanup_(raw_acl_deinit) struct raw_acl acl = {0};
    char text[ACL_TEXT_SIZE];
    int r = raw_acl_from_text(step->want.acl, &s->owners, &acl) ?: raw_acl_to_text(&acl, &s->owners, text);

    if (r != 0 || strcmp(text, step->want.acl) == 0)
        return r;
    step->want.acl = step->own_acl = strdup(text);
    return step->own_acl ? 0 : -ENOMEM;
}

/* For a snapshot that records no ACLs. The leader's entry probably had the same ACL as ours. */
static void keep_own_acl(struct step *step)
{
    const struct manifest_entry *have = step->have;

    if (!have || have->kind != step->want.kind || strcmp(have->user, step->want.user) != 0)
        return;
    if (step->want.mode == acl_safe_mode(have->acl, have->mode))
        step->want.mode = have->mode;
    step->want.acl = have->acl;
}

static enum sync_result set_want(struct stage *s, struct step *step, const struct manifest_entry *entry)
{
    step->want = *entry;
    step->wanted = true;
    if (entry->kind == MANIFEST_LINK)
        step->want.mode = 0777;
    else
        step->want.mode &= entry->kind == MANIFEST_FILE ? MANIFEST_FILE_MODES : MANIFEST_DIRECTORY_MODES;

    int r = localise(s, entry->path, OWNER_USER, &step->want.user, &step->uid);

    if (r == 0)
        r = localise(s, entry->path, OWNER_GROUP, &step->want.group, &step->gid);
    if (r == 0 && acl_present(entry->acl))
        r = localise_acl(s, step);
    if (!entry->acl)
        keep_own_acl(step);
    /* disk_set_aside() needs no owners, and disk_stage() has checked them. */
    return r < 0 && r != -ESRCH ? disk_fail(s->problem, r, "look up the owner of", entry->path) : SYNC_OK;
}

static void compare(struct step *step)
{
    bool both = step->wanted && step->have;

    step->changes = !both || !manifest_same_entry(&step->want, step->have);
    step->covered = both && manifest_same_content(&step->want, step->have) &&
                    manifest_same_access(&step->want, step->have);
}

/* The first excluded or special entry at or below @path; NULL: none. */
static const char *skipped_within(const struct stage *s, const char *path)
{
    const struct manifest *skipped = &s->local.skipped;
    size_t at = manifest_position(skipped, path);

    return at < skipped->entry_count && sync_path_within(skipped->entries[at].path, path)
               ? skipped->entries[at].path
               : NULL;
}

static enum sync_result add_step(struct stage *s, char *path, const struct manifest_entry *want,
                                 const struct manifest_entry *have)
{
    struct step *step = plan_add(&s->plan, path);

    if (!step)
        return sync_no_memory(s->problem);
    step->have = have;
    step->stamp = have ? &s->local.stamps[have - s->local.manifest.entries] : NULL;
    step->inode = have && have->kind == MANIFEST_DIRECTORY ? step->stamp->inode : 0;
    /* We never remove what we skip, so its directory stays. */
    if (!want && skipped_within(s, path))
        want = have;

    enum sync_result r = want ? set_want(s, step, want) : SYNC_OK;

    compare(step);
    return r;
}

static enum sync_result make_steps(struct stage *s)
{
    const struct manifest *m = s->manifest, *local = &s->local.manifest;
    struct problem ignored;
    enum sync_result r = disk_survey(s->disk, &s->tree, disk_list_of(m->excludes, m->exclude_count),
                                     s->known.unfinished, s->dry, &s->local, &ignored);
    size_t i = disk_next_applied(s->disk, &s->tree, m, 0), k = 0;

    /* If the scan refuses the local files, such as for their size, move them aside: the start must go on. */
    s->moves = r != SYNC_OK;
    if (s->moves)
        r = aside_survey(&s->aside, s->dry, s->problem);
    while (r == SYNC_OK && (i < m->entry_count || k < local->entry_count)) {
        int order = i == m->entry_count       ? 1
                    : k == local->entry_count ? -1
                                              : sync_path_compare(m->entries[i].path, local->entries[k].path);

        r = add_step(s, order <= 0 ? m->entries[i].path : local->entries[k].path,
                     order <= 0 ? &m->entries[i] : NULL, order >= 0 ? &local->entries[k] : NULL);
        if (order <= 0)
            i = disk_next_applied(s->disk, &s->tree, m, i + 1);
        k += order >= 0;
    }
    return r;
}

static enum sync_result refuse_conflicts(const struct stage *s)
{
    for (size_t i = 0; i < s->plan.count; i++) {
        const struct step *step = &s->plan.steps[i];
        const char *skipped = step->wanted && step->changes ? skipped_within(s, step->want.path) : NULL;

        if (skipped && (step->want.kind != MANIFEST_DIRECTORY || !step->have))
            return sync_fail(s->problem, "move it away: file sync never removes it",
                             "%s is excluded or a special file, and is in the way of the snapshot's %s",
                             SHORT_PATH(skipped), SHORT_PATH(step->want.path));
    }
    return SYNC_OK;
}

/* ------------------------------------------------------------------ contents */

static bool writes_file(const struct step *step)
{
    return step->wanted && step->changes && step->want.kind == MANIFEST_FILE;
}

/* A file that only gets another time, mode or owner needs nothing from the database. */
static enum sync_result reuse_local_contents(struct stage *s)
{
    for (size_t i = 0; i < s->plan.count; i++) {
        _cleanup_(blob_deinit) struct blob blob = {0};
        const struct step *step = &s->plan.steps[i];
        struct manifest_entry file = {0};
        struct statx st;

        if (!writes_file(step) || !step->have || !manifest_same_content(&step->want, step->have) ||
            disk_tree_read(&s->tree, step->want.path, step->want.size, &blob, &st) < 0)
            continue;

        bool ok = disk_split(s->disk->settings.key, &blob, &s->plan.contents, &file);

        free(file.chunks);
        if (!ok)
            return sync_no_memory(s->problem);
    }
    return SYNC_OK;
}

/*
 * The user of a directory can give any file in it the name of @step. That must neither show root's private
 * lines to that user, nor put the user's lines into a file of root.
 */
static bool lines_may_pass(const struct folder *folder, const struct statx *own, const struct step *step)
{
    uint32_t gained = step->want.mode & ~(uint32_t)own->stx_mode, lost = own->stx_mode & ~step->want.mode;

    if (own->stx_gid != step->gid || strcmp(step->have->acl, step->want.acl ?: "") != 0) {
        gained |= step->want.mode & S_IRWXG;
        lost |= own->stx_mode & S_IRWXG;
    }
    if (folder_trusted(folder))
        return true;
    if (own->stx_uid != 0)
        return own->stx_uid == step->uid;
    return !(lost & (S_IWGRP | S_IWOTH)) &&
           ((own->stx_mode & S_IROTH) || (step->uid == 0 && !(gained & (S_IRGRP | S_IROTH))));
}

/* Reads the local text file. *@ret stays without data if there is none whose own lines may be kept. */
static int read_own(struct stage *s, struct step *step, struct blob *ret)
{
    const struct folder *folder = NULL;
    const char *name;
    struct statx st = {0};

    if (!step->have || step->have->kind != MANIFEST_FILE || step->have->size > LINES_FILE_SIZE_MAX)
        return 0;

    int r = disk_tree_read(&s->tree, step->want.path, LINES_FILE_SIZE_MAX, ret, &st);

    if (r == 0)
        r = disk_tree_enter(&s->tree, step->want.path, &folder, &name);
    if (r != 0)
        return r;
    step->loses_lines =
        lines_is_text(ret) && !lines_may_pass(folder, &st, step) && lines_has_own(s->disk, ret);
    if (step->loses_lines || !lines_is_text(ret))
        blob_deinit(ret);
    return 0;
}

static int merge_step(struct stage *s, struct lines *lines, struct step *step)
{
    _cleanup_(blob_deinit) struct blob incoming = {0};
    _cleanup_(blob_deinit) struct blob own = {0};
    _cleanup_(blob_deinit) struct blob merged = {0};

    if (!disk_assemble(&s->plan.contents, &step->want, &incoming))
        return -ENOMEM;
    if (!lines_is_text(&incoming))
        return 0;

    int r = read_own(s, step, &own);

    if (r == 0)
        r = lines_merge(lines, &incoming, &own, step->want.path, step->uid == 0 || step->uid == geteuid(),
                        &merged);
    if (r < 0)
        return r;
    if (merged.size != incoming.size ||
        (merged.size > 0 && memcmp(merged.data, incoming.data, merged.size) != 0)) {
        step->merged = true;
        if (!disk_split(s->disk->settings.key, &merged, &s->plan.contents, &step->want))
            return -ENOMEM;
        compare(step);
    }
    if (own.data && !step->covered)
        step->covered =
            manifest_same_access(&step->want, step->have) && lines_same_otherwise(s->disk, &incoming, &own);
    return 0;
}

/* A dry run lacks the new content. It reports only certain failures, so assume that only own lines differ. */
static int assume_merged(struct step *step)
{
    const struct manifest_entry *have = step->have;

    step->covered = have && have->kind == MANIFEST_FILE && have->size <= LINES_FILE_SIZE_MAX &&
                    manifest_same_access(&step->want, have);
    step->changes =
        !step->covered || have->mtime_s != step->want.mtime_s || have->mtime_ns != step->want.mtime_ns;
    return 0;
}

static enum sync_result merge_lines(struct stage *s)
{
    _cleanup_(lines_deinit) struct lines lines = {
        .disk = s->disk, .tree = &s->tree, .local = &s->local.manifest};

    for (size_t i = 0; s->disk->ignore_lines.count > 0 && i < s->plan.count; i++) {
        struct step *step = &s->plan.steps[i];

        if (!writes_file(step) || step->want.size > LINES_FILE_SIZE_MAX ||
            (step->have && manifest_same_content(&step->want, step->have)))
            continue;

        int r = s->dry ? assume_merged(step) : merge_step(s, &lines, step);

        if (r < 0)
            return disk_fail(s->problem, r, "keep this host's lines in", step->want.path);
    }
    return SYNC_OK;
}

/* ------------------------------------------------------------------ what must be kept */

static bool is_listed(const struct manifest *manifest, const struct manifest_entry *entry)
{
    const struct manifest_entry *listed = manifest_find(manifest, entry->path);

    return listed && manifest_same_content(listed, entry) && manifest_same_access(listed, entry);
}

static bool needs_backup(const struct stage *s, const struct step *step, struct disk_backup backup)
{
    if (!step->have || step->have->kind == MANIFEST_DIRECTORY || step->covered)
        return false;
    if (aside_is_unread(step->have))
        return true;
    /* A retry must not make another backup: the first backup would then expire. */
    if ((backup.all && !s->known.backed_up) || (step->loses_lines && !s->known.unfinished))
        return true;
    return !is_listed(&s->known.here, step->have) && !is_listed(&s->known.staged, step->have);
}

static bool was_removed_here(const struct stage *s, const struct step *step)
{
    if (step->have || step->want.kind == MANIFEST_DIRECTORY)
        return false;

    const struct manifest_entry *was = manifest_find(&s->known.here, step->want.path);
    const struct manifest_entry *staged = manifest_find(&s->known.staged, step->want.path);

    /* An unfinished apply may have removed the file. */
    if (s->known.unfinished && (!staged || staged->kind == MANIFEST_DIRECTORY))
        return false;
    return was && was->kind != MANIFEST_DIRECTORY;
}

static int compare_with_step(const void *path, const void *step)
{
    return sync_path_compare(path, ((const struct step *)step)->want.path);
}

/* Does this host's entry @path differ from all that is stored? */
static bool is_unstored(struct stage *s, const char *path)
{
    const struct step *step = bsearch(path, s->plan.steps, s->plan.count, sizeof *step, compare_with_step);
    const struct folder *folder = NULL;
    const char *name = NULL;
    struct statx st;

    if (step)
        return step->backed_up || was_removed_here(s, step);
    return s->aside.partial && disk_tree_enter(&s->tree, path, &folder, &name) == 0 &&
           disk_stat(folder->fd, name, &st) == 0; /* the file exists only here, and will be moved aside */
}

/* A database is usable only with its journals. File names decide, so an encrypted database counts, too. */
static bool is_part_of_kept_database(struct stage *s, const struct step *step)
{
    const char *path = step->want.path;
    int stem = (int)(sqlite_stem_length(path, SQLITE_JOURNALS) ?: strlen(path));
    char other[PATH_MAX + NAME_MAX];

    if (!step->have || step->have->kind != MANIFEST_FILE)
        return false;
    for (size_t i = 0; i <= SQLITE_JOURNALS; i++) {
        snprintf(other, sizeof other, "%.*s%s", stem, path, i < SQLITE_JOURNALS ? sqlite_suffix(i) : "");
        if (is_unstored(s, other))
            return true;
    }
    return false;
}

static void choose_kept(struct stage *s, struct disk_backup backup, struct disk_kept *kept)
{
    bool any = s->aside.partial;

    for (size_t i = 0; i < s->plan.count; i++) {
        struct step *step = &s->plan.steps[i];

        step->backed_up = needs_backup(s, step, backup);
        any = any || step->backed_up || was_removed_here(s, step);
    }
    for (size_t i = 0; any && i < s->plan.count; i++) {
        struct step *step = &s->plan.steps[i];

        step->backed_up = step->backed_up || is_part_of_kept_database(s, step);
        if (step->backed_up)
            kept->count++;
        else if (was_removed_here(s, step))
            kept->removed++;
        else
            continue;
        disk_name_kept(kept, step->want.path);
    }
}

/* A failure is no problem: the files are then moved aside. */
static enum sync_result copy_to_backup(struct stage *s, uint64_t epoch, struct disk_kept *kept)
{
    const struct manifest *local = &s->local.manifest;
    _cleanup_(freep) bool *chosen = sync_array(local->entry_count, sizeof *chosen);
    struct problem ignored;
    enum sync_result r = disk_check_backup(s->disk, disk_backup_need(s->disk, &s->tree, &s->plan), &ignored);

    if (r != SYNC_OK || s->dry)
        return r;
    if (!chosen)
        return SYNC_FAILED;
    for (size_t i = 0; i < s->plan.count; i++)
        if (s->plan.steps[i].backed_up)
            chosen[s->plan.steps[i].have - local->entries] = true;
    return backup_make(s->disk, &s->tree, local, chosen, epoch, kept, &ignored);
}

/* Copies what would be lost, or else plans to move it aside. */
static enum sync_result keep_changes(struct stage *s, struct disk_backup backup, struct disk_kept *ret_kept)
{
    struct disk_kept kept = {0};

    choose_kept(s, backup, &kept);
    if (!s->moves && kept.count > 0)
        s->moves = copy_to_backup(s, backup.epoch, &kept) != SYNC_OK;
    if (s->moves && aside_plan(&s->aside, backup.epoch, s->dry, &kept, s->problem) != SYNC_OK)
        return SYNC_FAILED;
    if (kept.count + kept.removed > kept.named)
        strbuf_append_or_cut(kept.names, sizeof kept.names, " and %zu more",
                             kept.count + kept.removed - kept.named);
    *ret_kept = kept;
    return SYNC_OK;
}

/* ------------------------------------------------------------------ what is known */

static int sync_entry(struct stage *s, const struct manifest_entry *entry)
{
    _cleanup_(folder_close) struct folder own = {.fd = -1};
    const struct folder *folder;
    const char *name;
    struct statx st;
    int r = disk_tree_enter(&s->tree, entry->path, &folder, &name);

    if (r < 0 || entry->kind == MANIFEST_LINK)
        return r;
    if (entry->kind == MANIFEST_DIRECTORY)
        r = folder_open(folder, name, &own);
    else
        r = own.fd = disk_open_file(folder, name, &st);
    return r < 0 ? r : disk_sync(own.fd);
}

/*
 * Syncs the entries that are correct, but not in the known manifest. They may come from a copy or an
 * interrupted apply that never reached the disk.
 */
static enum sync_result sync_unknown(struct stage *s)
{
    _cleanup_(freep) bool *below = sync_array(s->plan.count, sizeof *below);

    if (!below)
        return sync_no_memory(s->problem);
    for (size_t i = s->plan.count; i-- > 0;) {
        const struct step *step = &s->plan.steps[i];
        const struct manifest_entry *was = manifest_find(&s->known.here, step->want.path);
        bool directory = step->have && step->have->kind == MANIFEST_DIRECTORY;
        bool unknown = step->have && !step->changes && !(was && manifest_same_entry(was, step->have));
        int r = unknown || (directory && (below[i] || s->known.unfinished)) ? sync_entry(s, step->have) : 0;

        if (r == 0 && unknown && step->parent == STEP_NO_PARENT)
            r = disk_sync(disk_tree_place(&s->tree, step->want.path)->parent.fd);
        else if (unknown && step->parent != STEP_NO_PARENT)
            below[step->parent] = true;
        if (r < 0 && r != -EACCES)
            return disk_fail(s->problem, r, "sync", step->want.path);
    }
    for (size_t i = 0; s->known.unfinished && i < s->tree.count; i++) {
        int r = disk_sync(s->tree.places[i].parent.fd);

        if (r < 0 && r != -EACCES)
            return disk_fail(s->problem, r, "sync", s->tree.places[i].path);
    }
    return SYNC_OK;
}

static bool add_wanted(const struct plan *plan, struct manifest *into)
{
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].wanted && !manifest_add(into, &plan->steps[i].want))
            return false;
    return true;
}

/* Makes all local files known. The recorded mounts stay: a vanished directory is a fault until it is back. */
static enum sync_result remember_local(struct stage *s, struct disk_backup backup, bool apply_follows)
{
    bool unfinished = apply_follows || s->known.unfinished;

    if (!known_replace(s->disk, &s->known, &s->local.manifest) ||
        (apply_follows && !add_wanted(&s->plan, &s->known.staged)))
        return sync_no_memory(s->problem);
    s->known.unfinished = unfinished;
    s->known.backed_up = s->known.backed_up || backup.all;
    return known_save(s->disk, &s->known, s->problem);
}

/* Empties the known manifest now: the later try that moves the files aside may no longer have backup.all. */
static enum sync_result forget_lost_snapshot(struct stage *s, struct disk_backup backup)
{
    if (!backup.all || s->known.backed_up)
        return SYNC_OK;
    manifest_deinit(&s->known.here);
    manifest_deinit(&s->known.staged);
    return known_save(s->disk, &s->known, s->problem);
}

/* Only a start may change the synced paths, so the files are not moved yet. */
static enum sync_result leave_in_place(struct stage *s, struct disk_backup backup, struct disk_kept *kept)
{
    strcpy(kept->directory, "place, until a start on this host moves them aside");
    return forget_lost_snapshot(s, backup);
}

static enum sync_result remember_result(struct stage *s)
{
    if (!add_wanted(&s->plan, &s->result) || !known_replace(s->disk, &s->known, &s->result))
        return sync_no_memory(s->problem);
    known_set_paths(s->disk, &s->known, &s->tree, &s->result);
    s->known.backed_up = false;
    return known_save(s->disk, &s->known, s->problem);
}

/* ------------------------------------------------------------------ the calls */

enum sync_result disk_set_aside(struct disk *disk, const struct manifest *manifest, struct disk_backup backup,
                                struct disk_kept *ret_kept, struct problem *ret_problem)
{
    _cleanup_(stage_freep) struct stage *s = NULL;
    enum sync_result r = stage_new(disk, manifest, disk->settings.paths, &s, ret_problem);

    *ret_kept = (struct disk_kept){0};
    if (r == SYNC_OK)
        r = make_steps(s);
    if (r == SYNC_OK)
        r = sync_unknown(s);
    if (r == SYNC_OK)
        r = keep_changes(s, backup, ret_kept);
    if (r != SYNC_OK)
        return r;
    return s->moves ? leave_in_place(s, backup, ret_kept) : remember_local(s, backup, false);
}

/*
 * A database that is moved aside only for its journal must be written anew. Otherwise the controller's file
 * and the kept file would be hard links to one inode.
 */
static enum sync_result replace_moved(struct stage *s, const struct chunk_source *source)
{
    bool more = false;

    for (size_t i = 0; s->moves && i < s->plan.count; i++)
        if (s->plan.steps[i].backed_up && !s->plan.steps[i].changes)
            more = s->plan.steps[i].changes = true;
    if (!more)
        return SYNC_OK;

    enum sync_result r = s->dry ? SYNC_OK : reuse_local_contents(s);

    if (r == SYNC_OK && !s->dry)
        r = plan_fetch(&s->plan, source, s->problem);
    return r == SYNC_OK ? disk_check_plan(&s->tree, &s->plan, s->problem) : r;
}

/* Makes the plan, and checks that it can run. A start and a follower's dry run share this (R18). */
static enum sync_result prepare(struct stage *s, const struct chunk_source *source, struct disk_backup backup,
                                struct disk_kept *ret_kept)
{
    enum sync_result r = disk_check_tree(s->disk, &s->tree, s->manifest, &s->owners, s->problem);

    if (r == SYNC_OK)
        r = parents_check(&s->tree, s->manifest, &s->parents, s->problem);
    if (r == SYNC_OK)
        r = make_steps(s);
    if (r == SYNC_OK)
        r = refuse_conflicts(s);
    if (r == SYNC_OK && !s->dry)
        r = reuse_local_contents(s);
    if (r == SYNC_OK && !s->dry)
        r = plan_fetch(&s->plan, source, s->problem);
    if (r == SYNC_OK)
        r = merge_lines(s);
    if (r == SYNC_OK)
        r = disk_check_plan(&s->tree, &s->plan, s->problem);
    if (r == SYNC_OK)
        r = disk_check_backup(s->disk, (struct space){0}, s->problem);
    if (r == SYNC_OK && !s->dry)
        r = sync_unknown(s);
    if (r == SYNC_OK)
        r = keep_changes(s, backup, ret_kept);
    if (r == SYNC_OK && (r = replace_moved(s, source)) != SYNC_OK)
        *ret_kept = (struct disk_kept){0}; /* nothing is moved */
    return r;
}

enum sync_result disk_stage(struct disk *disk, const struct manifest *manifest, struct disk_list paths,
                            const struct chunk_source *source, struct disk_backup backup, size_t *ret_changes,
                            struct disk_kept *ret_kept, struct problem *ret_problem)
{
    _cleanup_(stage_freep) struct stage *s = NULL;

    disk->stage = stage_free(disk->stage);
    *ret_kept = (struct disk_kept){0};
    *ret_changes = 0;
    disk->staged_nothing = false;
    for (size_t i = 0; i < paths.count; i++)
        dynamic_make_link(manifest, paths.items[i]); /* on failure, systemd makes the link later */

    enum sync_result r = stage_new(disk, manifest, paths, &s, ret_problem);

    if (r == SYNC_OK)
        r = prepare(s, source, backup, ret_kept);
    if (r != SYNC_OK)
        return r;
    *ret_changes = s->local.leftover.entry_count + s->parents.changes + s->moves;
    for (size_t i = 0; i < s->plan.count; i++)
        *ret_changes += s->plan.steps[i].changes;
    if (s->moves)
        r = forget_lost_snapshot(s, backup);
    else
        r = *ret_changes > 0 ? remember_local(s, backup, true) : remember_result(s);
    disk_tree_close(&s->tree);
    if (r == SYNC_OK && *ret_changes > 0)
        disk->stage = steal_ptr(s);
    disk->staged_nothing = r == SYNC_OK && *ret_changes == 0;
    return r;
}

enum sync_result disk_apply(struct disk *disk, struct problem *ret_problem)
{
    _cleanup_(stage_freep) struct stage *s = steal_ptr(disk->stage);

    if (!s)
        return disk->staged_nothing ? SYNC_OK
                                    : sync_fail(ret_problem, "report this as a bug", "no snapshot is staged");
    s->problem = ret_problem;
    s->plan.progress = disk->settings.progress;
    s->plan.userdata = disk->settings.userdata;

    enum sync_result r = open_tree(s);

    if (r == SYNC_OK && s->parents.changes > 0) {
        r = parents_apply(&s->tree, s->manifest, ret_problem);
        disk_tree_close(&s->tree);
        r = r ?: open_tree(s);
    }
    if (r == SYNC_OK && s->moves)
        r = aside_run(&s->aside, ret_problem) ?: remember_local(s, (struct disk_backup){0}, true);
    if (r != SYNC_OK)
        return r;
    disk_tree_remove_leftovers(&s->tree, &s->local.leftover);
    r = write_plan_run(&s->plan, &s->tree, ret_problem);
    return r == SYNC_OK ? remember_result(s) : r;
}

/* ------------------------------------------------------------------ dry runs */

static uint64_t hash_inputs(const struct manifest *manifest, const struct disk_tree *tree)
{
    uint64_t hash = hash_bytes(HASH_INIT, &manifest->root, sizeof manifest->root);

    for (size_t i = 0; i < tree->count; i++) {
        struct stamp stamp = tree->places[i].exists ? disk_stamp(&tree->places[i].st) : (struct stamp){0};

        hash = hash_bytes(hash, &stamp, sizeof stamp);
        hash = hash_bytes(hash, &tree->places[i].mount_length, sizeof tree->places[i].mount_length);
    }
    return hash;
}

enum sync_result disk_dry_run(struct disk *disk, const struct manifest *manifest, struct problem *ret_problem)
{
    _cleanup_(stage_freep) struct stage *s = NULL;
    enum sync_result r =
        stage_new(disk, manifest, disk_list_of(manifest->paths, manifest->path_count), &s, ret_problem);

    if (r != SYNC_OK)
        return r;
    s->dry = true;
    r = prepare(s, NULL, (struct disk_backup){0}, &(struct disk_kept){0});
    disk->dry_run = (struct dry_run){
        .inputs = hash_inputs(manifest, &s->tree),
        .entries = max_u64(manifest->entry_count,
                           s->local.manifest.entry_count + s->local.skipped.entry_count + s->aside.visits),
        .local = {.bytes = s->local.manifest.bytes, .inodes = s->local.manifest.entry_count}};
    disk->dry_run.access_warning = s->parents.warning;
    if (r != SYNC_OK)
        disk->dry_run.problem = *ret_problem;
    return r;
}

const char *disk_access_warning(const struct disk *disk)
{
    return disk->dry_run.access_warning.reason;
}

/* True if the last dry run has passed, and the checks that read no directory show no change since. */
static bool seems_unchanged(const struct disk *disk, const struct manifest *manifest)
{
    _cleanup_(owners_deinit) struct owners owners = {0};
    _cleanup_(disk_tree_close) struct disk_tree tree = {0};
    struct parents_verdict parents;
    struct problem ignored;

    return disk->dry_run.stable && !disk->dry_run.problem.reason[0] &&
           disk_tree_open(disk, disk_list_of(manifest->paths, manifest->path_count), &tree, &ignored) ==
               SYNC_OK &&
           hash_inputs(manifest, &tree) == disk->dry_run.inputs &&
           disk_check_tree(disk, &tree, manifest, &owners, &ignored) == SYNC_OK &&
           parents_check(&tree, manifest, &parents, &ignored) == SYNC_OK &&
           strcmp(parents.warning.reason, disk_access_warning(disk)) == 0 &&
           disk_check_backup(disk, (struct space){0}, &ignored) == SYNC_OK;
}

enum sync_result disk_dry_run_if_due(struct disk *disk, const struct manifest *manifest, uint64_t now_ns,
                                     struct problem *ret_problem)
{
    struct dry_run *last = &disk->dry_run;
    uint64_t age_ns = now_ns - last->at_ns;

    if (age_ns < min_u64(last->entries, SYNC_ENTRIES_MAX) * DRY_SHORT_PAUSE_NS ||
        (age_ns < min_u64(last->entries * DRY_PAUSE_NS, DRY_PAUSE_MAX_NS) &&
         seems_unchanged(disk, manifest))) {
        *ret_problem = last->problem;
        return last->problem.reason[0] ? SYNC_FAILED : SYNC_OK;
    }

    struct space before = last->local;
    enum sync_result r = disk_dry_run(disk, manifest, ret_problem);

    last->at_ns = now_ns;
    last->stable = last->local.bytes <= before.bytes && last->local.inodes <= before.inodes;
    return r;
}
