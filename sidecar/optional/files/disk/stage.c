/*
 * Stages a snapshot: plans the changes, fetches the contents, and backs up local files. Then applies it. A
 * *dry run* only checks that this would work.
 */
#include "optional/files/disk/stage.h"

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/hash.h"
#include "util/macro.h"

/*
 * The interval between two dry runs is this time multiplied by the number of files and directories. Checking
 * one entry takes less than 10 microseconds.
 */
#define DRY_PAUSE_NS       (100 * NS_PER_MS)
#define DRY_SHORT_PAUSE_NS NS_PER_MS        /* the same, after a change or a failure */
#define DRY_PAUSE_MAX_NS   (600 * NS_PER_S) /* the limit of the whole interval */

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
    disk->dry_run = (struct dry_run){};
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

/* ------------------------------------------------------------------ the calls */

enum sync_result disk_set_aside(struct disk *disk, const struct manifest *manifest, struct disk_backup backup,
                                struct disk_kept *ret_kept, struct problem *ret_problem)
{
    _cleanup_(stage_freep) struct stage *s = NULL;
    enum sync_result r = stage_new(disk, manifest, disk->settings.paths, &s, ret_problem);

    *ret_kept = (struct disk_kept){};
    if (r != SYNC_OK)
        return r;
    s->only_keeps = true;
    r = stage_make_steps(s);
    if (r == SYNC_OK)
        r = stage_sync_unknown(s);
    if (r == SYNC_OK)
        r = stage_keep_changes(s, backup, ret_kept);
    if (r != SYNC_OK)
        return r;
    return s->moves ? stage_leave_in_place(s, backup, ret_kept) : stage_remember_local(s, backup, false);
}

/*
 * A local file that cannot be copied to a backup is kept as a hard link in another directory. That can happen
 * even if it equals the snapshot, as with a SQLite database whose journal is kept. Makes the plan rewrite
 * such a file. Otherwise the controller would go on changing the kept file through the old name.
 */
static enum sync_result replace_moved(struct stage *s, const struct chunk_source *source)
{
    bool more = false;

    for (size_t i = 0; s->moves && i < s->plan.count; i++)
        if (s->plan.steps[i].backed_up && !s->plan.steps[i].changes)
            more = s->plan.steps[i].changes = true;
    if (!more)
        return SYNC_OK;

    enum sync_result r = s->dry ? SYNC_OK : stage_reuse_local_contents(s);

    if (r == SYNC_OK && !s->dry)
        r = plan_fetch(&s->plan, source, s->problem);
    return r == SYNC_OK ? disk_check_plan(&s->tree, &s->plan, s->problem) : r;
}

/* Makes the plan, and checks that it can run. A real start and a follower's dry run both use this (R18). */
static enum sync_result prepare(struct stage *s, const struct chunk_source *source, struct disk_backup backup,
                                struct disk_kept *ret_kept)
{
    enum sync_result r = disk_check_tree(s->disk, &s->tree, s->manifest, &s->owners, s->problem);

    if (r == SYNC_OK)
        r = parents_check(&s->tree, s->manifest, &s->parents, s->problem);
    if (r == SYNC_OK)
        r = stage_make_steps(s);
    if (r == SYNC_OK)
        r = stage_refuse_conflicts(s);
    if (r == SYNC_OK && !s->dry)
        r = stage_reuse_local_contents(s);
    if (r == SYNC_OK && !s->dry)
        r = plan_fetch(&s->plan, source, s->problem);
    if (r == SYNC_OK)
        r = stage_merge_lines(s);
    if (r == SYNC_OK)
        r = disk_check_plan(&s->tree, &s->plan, s->problem);
    if (r == SYNC_OK)
        r = disk_check_backup(s->disk, (struct space){0}, s->problem);
    if (r == SYNC_OK && !s->dry)
        r = stage_sync_unknown(s);
    if (r == SYNC_OK)
        r = stage_keep_changes(s, backup, ret_kept);
    if (r == SYNC_OK && (r = replace_moved(s, source)) != SYNC_OK)
        *ret_kept = (struct disk_kept){}; /* no apply follows, so report no file as kept */
    return r;
}

enum sync_result disk_stage(struct disk *disk, const struct manifest *manifest, struct disk_list paths,
                            const struct chunk_source *source, struct disk_backup backup, size_t *ret_changes,
                            struct disk_kept *ret_kept, struct problem *ret_problem)
{
    _cleanup_(stage_freep) struct stage *s = NULL;

    disk->stage = stage_free(disk->stage);
    *ret_kept = (struct disk_kept){};
    *ret_changes = 0;
    disk->staged_nothing = false;
    for (size_t i = 0; i < paths.count; i++)
        if (dynamic_make_link(manifest, paths.items[i], ret_problem) != SYNC_OK)
            return SYNC_FAILED;

    enum sync_result r = stage_new(disk, manifest, paths, &s, ret_problem);

    if (r == SYNC_OK)
        r = prepare(s, source, backup, ret_kept);
    if (r != SYNC_OK)
        return r;
    *ret_changes = s->local.leftover.entry_count + s->parents.changes + s->moves;
    for (size_t i = 0; i < s->plan.count; i++)
        *ret_changes += s->plan.steps[i].changes;
    if (s->moves)
        r = stage_forget_lost_snapshot(s, backup);
    else
        r = *ret_changes > 0 ? stage_remember_local(s, backup, true) : stage_remember_result(s);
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
        r = aside_run(&s->aside, ret_problem) ?: stage_remember_local(s, (struct disk_backup){}, true);
    if (r != SYNC_OK)
        return r;
    disk_tree_remove_leftovers(&s->tree, &s->local.leftover);
    r = write_plan_run(&s->plan, &s->tree, ret_problem);
    return r == SYNC_OK ? stage_remember_result(s) : r;
}

/* ------------------------------------------------------------------ dry runs */

static uint64_t hash_inputs(const struct manifest *manifest, const struct disk_tree *tree)
{
    uint64_t hash = hash_bytes(HASH_INIT, &manifest->root, sizeof manifest->root);

    for (size_t i = 0; i < tree->count; i++) {
        struct stamp stamp = tree->places[i].exists ? disk_stamp(&tree->places[i].st) : (struct stamp){};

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
    r = prepare(s, NULL, (struct disk_backup){}, &(struct disk_kept){});
    disk->dry_run = (struct dry_run){
        .inputs = hash_inputs(manifest, &s->tree),
        .entries = max_u64(manifest->entry_count,
                           s->local.manifest.entry_count + s->local.skipped.entry_count + s->aside.visits),
        .local = {.bytes = s->local.manifest.bytes, .inodes = s->local.manifest.entry_count}};
    if (r != SYNC_OK)
        disk->dry_run.problem = *ret_problem;
    return r;
}

/* True if the last dry run has passed, and quick checks, which skip the files, show no change since. */
static bool seems_unchanged(const struct disk *disk, const struct manifest *manifest)
{
    _cleanup_(owners_deinit) struct owners owners = {};
    _cleanup_(disk_tree_close) struct disk_tree tree = {};
    struct parents_verdict parents;
    struct problem ignored;

    return disk->dry_run.stable && !disk->dry_run.problem.text[0] &&
           disk_tree_open(disk, disk_list_of(manifest->paths, manifest->path_count), &tree, &ignored) ==
               SYNC_OK &&
           hash_inputs(manifest, &tree) == disk->dry_run.inputs &&
           disk_check_tree(disk, &tree, manifest, &owners, &ignored) == SYNC_OK &&
           parents_check(&tree, manifest, &parents, &ignored) == SYNC_OK &&
           disk_check_backup(disk, (struct space){}, &ignored) == SYNC_OK;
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
        return last->problem.text[0] ? SYNC_FAILED : SYNC_OK;
    }

    struct space before = last->local;
    enum sync_result r = disk_dry_run(disk, manifest, ret_problem);

    last->at_ns = now_ns;
    last->stable = last->local.bytes <= before.bytes && last->local.inodes <= before.inodes;
    return r;
}
