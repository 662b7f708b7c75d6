/* Compares a manifest with the disk, and plans one step for each path. */
#include <errno.h>

#include "optional/files/disk/stage.h"
#include "util/cleanup.h"

/* ------------------------------------------------------------------ the steps */

/* Looks up the id of the owner *@name, and replaces *@name by this host's name for that id. */
static int localise(struct stage *s, const char *path, enum owner_kind kind, char **name, uint32_t *ret_id)
{
    const struct place *place = disk_tree_place(&s->tree, path);
    int r = place_owner_id(place, &s->owners, kind, *name, ret_id);

    return r == 0 ? place_owner_name(place, &s->owners, kind, *ret_id, name) : r;
}

static int localise_acl(struct stage *s, struct step *step)
{
    _cleanup_(raw_acl_deinit) struct raw_acl acl = {};
    char text[ACL_TEXT_SIZE];
    int r = raw_acl_from_text(step->want.acl, &s->owners, &acl) ?: raw_acl_to_text(&acl, &s->owners, text);

    if (r != 0 || strcmp(text, step->want.acl) == 0)
        return r;
    step->want.acl = step->own_acl = strdup(text);
    return step->own_acl ? 0 : -ENOMEM;
}

/* Keeps the local ACL if the snapshot records no ACLs. The leader's entry probably had the same ACL. */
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
    /*
     * Ignore an unknown owner (-ESRCH): disk_set_aside() needs no owners, and disk_stage() has checked them.
     */
    return r < 0 && r != -ESRCH ? disk_fail(s->problem, r, "look up the owner of", entry->path) : SYNC_OK;
}

static void compare(struct step *step)
{
    bool both = step->wanted && step->have;

    step->changes = !both || !manifest_same_entry(&step->want, step->have);
    step->covered = both && manifest_same_content(&step->want, step->have) &&
                    manifest_same_access(&step->want, step->have);
}

/* The first entry at or below @path that is excluded, or special (a socket, FIFO or device); NULL: none. */
static const char *skipped_within(const struct stage *s, const char *path)
{
    const struct manifest *skipped = &s->local.skipped;
    size_t at = manifest_position(skipped, path);

    return at < skipped->entry_count && sync_path_within(skipped->entries[at].path, path)
               ? skipped->entries[at].path
               : NULL;
}

/* mkfs makes that directory at the top of a disk, for fsck. */
static bool is_in_lost_and_found(const struct stage *s, const char *path)
{
    const struct place *place = disk_tree_place(&s->tree, path);

    return place->mount_length == strlen(place->real) &&
           sync_path_within(path + strlen(place->path), "/lost+found");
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
    /* Keep a directory that holds an excluded or special file, because we never remove such files. */
    if (!want && (skipped_within(s, path) || is_in_lost_and_found(s, path)))
        want = have;

    enum sync_result r = want ? set_want(s, step, want) : SYNC_OK;

    compare(step);
    return r;
}

enum sync_result stage_make_steps(struct stage *s)
{
    const struct manifest *m = s->manifest, *local = &s->local.manifest;
    struct problem ignored;
    enum sync_result r = disk_survey(s->disk, &s->tree, disk_list_of(m->excludes, m->exclude_count),
                                     s->known.unfinished, s->dry, &s->local, &ignored);
    size_t i = disk_next_applied(s->disk, &s->tree, m, 0), k = 0;

    /*
     * If the local files cannot be listed, for example because they are too large, plan to move them aside.
     * The controller must still be able to start.
     */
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

enum sync_result stage_refuse_conflicts(const struct stage *s)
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

/*
 * Reads the content from the local file if only its time, mode or owner changes. That content then need not
 * be fetched from the database.
 */
enum sync_result stage_reuse_local_contents(struct stage *s)
{
    for (size_t i = 0; i < s->plan.count; i++) {
        _cleanup_(blob_deinit) struct blob blob = {};
        const struct step *step = &s->plan.steps[i];
        struct manifest_entry file = {};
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
 * May the local file's lines that match the option ignore_lines be copied into the new file? A user who can
 * write to @folder can rename any file in it to the path of @step. That must neither show root's private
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

/*
 * Reads the local file of @step. *@ret is empty if it is too large or no text file, or if it has lines that
 * match ignore_lines and lines_may_pass() refuses them.
 */
static int read_own(struct stage *s, struct step *step, struct blob *ret)
{
    const struct folder *folder = NULL;
    const char *name;
    struct statx st = {};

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
    _cleanup_(blob_deinit) struct blob incoming = {};
    _cleanup_(blob_deinit) struct blob own = {};
    _cleanup_(blob_deinit) struct blob merged = {};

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

/*
 * Replaces merge_step() in a dry run, which has not fetched the new content. A dry run must report only
 * failures that are sure to happen. So assume the best case: the files differ only in lines that match
 * ignore_lines.
 */
static int assume_merged(struct step *step)
{
    const struct manifest_entry *have = step->have;

    step->covered = have && have->kind == MANIFEST_FILE && have->size <= LINES_FILE_SIZE_MAX &&
                    manifest_same_access(&step->want, have);
    step->changes =
        !step->covered || have->mtime_s != step->want.mtime_s || have->mtime_ns != step->want.mtime_ns;
    return 0;
}

enum sync_result stage_merge_lines(struct stage *s)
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
