/* Keeps the local files that an apply would lose, and records which files are safe to replace. */
#include <errno.h>
#include <stdio.h>

#include "optional/files/disk/stage.h"
#include "optional/files/sqlite.h"
#include "util/cleanup.h"
#include "util/strbuf.h"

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
    /*
     * Back up even a known file if the database may have lost its snapshot (backup.all). Also do so if the
     * apply drops lines that only this host has (the option ignore_lines). Do so only on the first try:
     * a retry would make the same backup again.
     */
    if ((backup.all && !s->known.backed_up) || (step->loses_lines && !s->known.unfinished))
        return true;
    return !is_listed(&s->known.here, step->have) && !is_listed(&s->known.staged, step->have);
}

/* Even a file that a snapshot has can lose attributes, because an apply changes no file in place. */
static bool loses_attributes(struct stage *s, const struct step *step)
{
    if (s->only_keeps || !step->have || !step->changes)
        return false;
    bool stays =
        step->wanted && step->have->kind == MANIFEST_DIRECTORY && step->want.kind == MANIFEST_DIRECTORY;

    return !stays && attributes_need_backup(&s->tree, step->want.path);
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

/* Is the local entry @path unstored: does it need a backup, or was it removed on this host? */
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

/*
 * A SQLite database is usable only with its journals. So if one of these files is unstored, all are kept.
 * Only the file names are checked, so this also works for an encrypted database.
 */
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

        step->backed_up = needs_backup(s, step, backup) || loses_attributes(s, step);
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

/*
 * Copies the files marked `backed_up` to a new backup. Reports no problem if it fails, because the caller
 * then moves the files aside. That also keeps the attributes that we may not set, such as capabilities.
 */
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
    return backup_make(s->disk, &s->tree, &s->local, chosen, epoch, kept, &ignored);
}

enum sync_result stage_keep_changes(struct stage *s, struct disk_backup backup, struct disk_kept *ret_kept)
{
    struct disk_kept kept = {};

    choose_kept(s, backup, &kept);
    if (!s->moves && kept.count > 0) {
        if (backup_check_old(s->disk, s->problem) != SYNC_OK)
            return SYNC_FAILED;
        s->moves = copy_to_backup(s, backup.epoch, &kept) != SYNC_OK;
    }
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

enum sync_result stage_sync_unknown(struct stage *s)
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

enum sync_result stage_remember_local(struct stage *s, struct disk_backup backup, bool apply_follows)
{
    bool unfinished = apply_follows || s->known.unfinished;

    if (!known_replace(s->disk, &s->known, &s->local.manifest) ||
        (apply_follows && !add_wanted(&s->plan, &s->known.staged)))
        return sync_no_memory(s->problem);
    s->known.unfinished = unfinished;
    s->known.backed_up = s->known.backed_up || backup.all;
    return known_save(s->disk, &s->known, s->problem);
}

enum sync_result stage_forget_lost_snapshot(struct stage *s, struct disk_backup backup)
{
    if (!backup.all || s->known.backed_up)
        return SYNC_OK;
    manifest_deinit(&s->known.here);
    manifest_deinit(&s->known.staged);
    return known_save(s->disk, &s->known, s->problem);
}

enum sync_result stage_leave_in_place(struct stage *s, struct disk_backup backup, struct disk_kept *kept)
{
    strcpy(kept->directory, "place, until a start on this host moves them aside");
    return stage_forget_lost_snapshot(s, backup);
}

enum sync_result stage_remember_result(struct stage *s)
{
    if (!add_wanted(&s->plan, &s->result) || !known_replace(s->disk, &s->known, &s->result))
        return sync_no_memory(s->problem);
    known_set_paths(s->disk, &s->known, &s->tree, &s->result);
    s->known.backed_up = false;
    return known_save(s->disk, &s->known, s->problem);
}
