/* Performs the steps that protocol.c chooses. */
#include "optional/files/steps.h"

#include <inttypes.h>
#include <time.h>

#include "optional/files/local.h"
#include "optional/files/problem.h"
#include "optional/files/selection.h"
#include "optional/files/store_internal.h"
#include "optional/files/suspects.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/format.h"

/* The synced paths that one step reads or writes. */
struct path_list {
    const char *items[SYNC_PATHS_MAX];
    struct disk_list list;
};

bool steps_need_database(enum sync_step_kind kind)
{
    return kind != SYNC_WAIT && kind != SYNC_SAVE && kind != SYNC_DROP_SEED && kind != SYNC_CHECK_OWN &&
           kind != SYNC_APPLY;
}

/* Loads the manifest of @root into *@manifest, unless it is there already. */
static enum sync_result load_manifest(struct steps *s, const struct sync_id *root, struct manifest *manifest,
                                      struct problem *problem)
{
    const struct chunk_source source = store_source(&s->store);
    bool scanned = sync_id_equal(&s->scan.manifest.root, root);
    struct manifest loaded = {};

    if (sync_id_equal(&manifest->root, root))
        return SYNC_OK;
    enum sync_result r =
        manifest_load(root, &source, scanned ? &s->scan.manifest : &s->head, &loaded, problem);

    if (r == SYNC_OK) {
        manifest_deinit(manifest);
        *manifest = loaded;
    }
    return r;
}

static enum sync_result load_head(struct steps *s, struct problem *problem)
{
    return load_manifest(s, &s->store.stored.head.root, &s->head, problem);
}

/*
 * Lists the configured paths that @paths selects. If the head's manifest is damaged, it lists all of them, so
 * that the owner stores them all again.
 */
static enum sync_result choose_paths(struct steps *s, enum sync_paths paths, struct path_list *ret,
                                     struct problem *problem)
{
    enum sync_result r = paths == SYNC_PATHS_OF_HEAD ? load_head(s, problem) : SYNC_OK;
    const struct manifest *of = paths == SYNC_PATHS_OF_HEAD ? &s->head : &s->staged;

    ret->list = (struct disk_list){.items = ret->items};
    for (size_t i = 0; i < s->paths.count; i++)
        if (paths == SYNC_PATHS_CONFIGURED || r == SYNC_DAMAGED || manifest_has_path(of, s->paths.items[i]))
            ret->items[ret->list.count++] = s->paths.items[i];
    return r == SYNC_DAMAGED ? SYNC_OK : r;
}

static enum sync_result require_configured(const struct steps *s, const struct manifest *m,
                                           struct problem *problem)
{
    for (size_t i = 0; i < m->path_count; i++) {
        size_t k = 0;

        while (k < s->paths.count && strcmp(s->paths.items[k], m->paths[i]) != 0)
            k++;
        if (k == s->paths.count)
            return sync_fail(problem, advise("Copy the configuration from the leader, and run {enable}"),
                             "The lease syncs %s, but the option sync of this host lacks it", m->paths[i]);
    }
    return SYNC_OK;
}

/* ------------------------------------------------------------------ reading */

/*
 * Fills store.ids with the chunks (pieces of data) that need not be sent: those that are stored, and not
 * known to be damaged.
 */
static enum sync_result list_sound_chunks(struct steps *s, struct problem *problem)
{
    struct chunks sound = {};
    enum sync_result r = store_list_chunks(&s->store, problem);

    if (r != SYNC_OK || s->damaged.count == 0)
        return r;
    for (const struct chunk *c = NULL; (c = chunks_next(&s->store.ids, c));)
        if (!chunks_find(&s->damaged, &c->id) && !chunks_add(&sound, &c->id, NULL, c->size)) {
            chunks_deinit(&sound);
            return sync_no_memory(problem);
        }
    chunks_deinit(&s->store.ids);
    s->store.ids = sound;
    return SYNC_OK;
}

/*
 * Checks that the synced directories still exist. Those in @only may be gone: the restore brings them back.
 */
static enum sync_result check_unselected(struct steps *s, const struct sync_selection *only,
                                         struct problem *problem)
{
    const char *selected[SYNC_PATHS_MAX] = {};
    size_t count = 0;

    for (size_t i = 0; i < s->paths.count; i++)
        if (selection_has(only, s->paths.items[i]))
            selected[count++] = s->paths.items[i];
    return disk_check_known_but(s->disk, (struct disk_list){selected, count}, problem);
}

static enum sync_result scan_once(struct steps *s, const struct sync_step *step, unsigned more_flags,
                                  struct problem *problem)
{
    unsigned flags = DISK_DURABLE | DISK_WATCH | (step->final ? DISK_FINAL : 0) |
                     (step->seeds || step->only.count > 0 ? DISK_ACCEPT : 0) | more_flags;
    struct path_list paths;
    enum sync_result r = choose_paths(s, step->paths, &paths, problem);

    if (r == SYNC_OK)
        r = list_sound_chunks(s, problem);
    if (r == SYNC_OK && step->only.count > 0)
        r = check_unselected(s, &step->only, problem);
    return r == SYNC_OK ? disk_scan(s->disk, paths.list, &s->store.ids, flags, &s->scan, problem) : r;
}

/*
 * Replaces the scan's manifest by the head's if both list the same files. If the sidecar finds the controller
 * already running, this host becomes the owner only if the two roots are equal. But the same files give
 * another root if the head has the format of release 0.3.0, or other parent directories.
 */
static enum sync_result take_head_if_equal(struct steps *s, const struct sync_step *step,
                                           const struct sync_record *record, struct problem *problem)
{
    if (step->seeds || step->paths != SYNC_PATHS_OF_HEAD || sync_record_owns(record, &s->store.stored) ||
        !sync_id_equal(&s->head.root, &s->store.stored.head.root) ||
        !manifest_same_files(&s->head, &s->scan.manifest))
        return SYNC_OK;
    return load_manifest(s, &s->head.root, &s->scan.manifest, problem);
}

/*
 * Records the scanned files as stored, so that they need no backup. A failure is ignored: it only makes a
 * later backup larger, and the next scan tries again.
 */
static void remember_scan(struct steps *s)
{
    struct problem ignored;

    if (!sync_id_equal(&s->remembered, &s->scan.manifest.root) &&
        disk_remember(s->disk, &s->scan.manifest, &ignored) == SYNC_OK)
        s->remembered = s->scan.manifest.root;
}

static enum sync_result scan(struct steps *s, const struct sync_step *step, const struct sync_record *record,
                             struct sync_outcome *o)
{
    const struct manifest *m = &s->scan.manifest;
    unsigned instant = (step->instant ? DISK_INSTANT : 0) | (step->pause ? DISK_PAUSE : 0);
    enum sync_result r = scan_once(s, step, step->verify ? 0 : instant, &o->problem);

    if (r == SYNC_OK && step->verify)
        r = store_verify(&s->store, m, &s->damaged, &o->problem);
    if (r == SYNC_OK && step->verify && (s->damaged.count > 0 || instant))
        r = scan_once(s, step, instant, &o->problem);
    if (r == SYNC_OK)
        r = take_head_if_equal(s, step, record, &o->problem);
    if (r != SYNC_OK)
        return r;
    o->root = m->root;
    o->unsteady = s->scan.unsteady;
    o->pause = step->pause ? s->pause : (struct sync_pause){};
    /*
     * The controller was paused for this scan. If files change even then, the protocol concludes that another
     * program writes them. But here the changed entry was read outside the pause, so the controller may have
     * changed it. Report that there was no pause (R23.10).
     */
    if (s->scan.guessed_wrong && o->pause.result == SYNC_PAUSE_HELD)
        o->pause.result = SYNC_PAUSE_NONE;
    o->watched = disk_watches_all(s->disk);
    o->new_bytes = s->scan.contents.bytes + s->scan.contents.count * STORE_ROW_BYTES;
    for (const struct chunk *c = NULL; (c = chunks_next(&m->pages, c));)
        o->new_bytes += chunks_find(&s->store.ids, &c->id) ? 0 : c->size + STORE_ROW_BYTES;
    if (step->seeds)
        /*
         * Make the next remember_scan() write even if the files are unchanged. That call also records on
         * which mount the files lie, and an operator may have run `files seed` because the mount has changed.
         */
        s->remembered = (struct sync_id){};
    else if (o->new_bytes == 0 && sync_id_equal(&m->root, &s->store.stored.head.root))
        remember_scan(s);
    return SYNC_OK;
}

static enum sync_result commit(struct steps *s, struct sync_step *step, struct sync_outcome *o)
{
    const struct store_commit c = {.epoch = step->epoch,
                                   .head = &step->head,
                                   .manifest = step->snapshot ? &s->scan.manifest : NULL,
                                   .contents = &s->scan.contents,
                                   .seeds = step->seeds,
                                   .ends_restore = step->ends_restore,
                                   .keep = step->keep};

    if (step->epoch != s->start.epoch)
        s->start = (struct disk_start){step->epoch, (clocks_wall_ms() + 1) * NS_PER_MS};
    if (step->snapshot)
        step->head.stored_s = (uint64_t)time(NULL);
    enum sync_result r = store_commit(&s->store, &c, &o->problem);

    o->wants_prune = store_wants_prune(&s->store);
    if (r == SYNC_OK && step->snapshot) {
        chunks_deinit(&s->damaged);
        chunks_deinit(&s->scan.contents);
        remember_scan(s);
    }
    return r;
}

/*
 * Lists the files that differ between the snapshot @since and the head. Lists none if that snapshot is gone
 * or damaged, because it could not be restored anyway.
 */
static enum sync_result find_suspects(struct steps *s, uint64_t since, struct sync_outcome *o)
{
    static struct sync_snapshot list[SYNC_SNAPSHOTS_MAX];
    size_t count = 0, at = 0;
    enum sync_result r = store_list_snapshots(&s->store, list, &count, &o->problem);

    while (at < count && (list[at].number != since || !list[at].valid))
        at++;
    if (at == count)
        return r;
    r = load_manifest(s, &list[at].head.root, &s->staged, &o->problem);
    if (r == SYNC_OK) {
        suspects_find(&s->staged, &s->head, &o->suspects);
        o->suspects.since = since;
    }
    return r == SYNC_DAMAGED ? SYNC_OK : r;
}

static enum sync_result find_edits(struct steps *s, const struct sync_step *step, struct sync_outcome *o)
{
    const struct chunk_source source = store_source(&s->store);
    struct disk_start start =
        step->epoch == s->start.epoch ? s->start : (struct disk_start){.epoch = step->epoch};
    enum sync_result r = load_head(s, &o->problem);

    if (r == SYNC_OK && step->suspects_since != 0)
        r = find_suspects(s, step->suspects_since, o);
    if (r == SYNC_OK)
        r = disk_find_edits(s->disk, &s->head, &source, start, &o->edits, &o->problem);
    o->watched = r == SYNC_OK && disk_watches_all(s->disk);
    return r;
}

/* ------------------------------------------------------------------ writing */

static enum sync_result check_head(struct steps *s, struct problem *problem)
{
    enum sync_result r = load_head(s, problem);

    if (r == SYNC_OK)
        r = require_configured(s, &s->head, problem);
    return r == SYNC_OK ? disk_dry_run_if_due(s->disk, &s->head, clocks_boot_ns(), problem) : r;
}

/*
 * Puts the text of an alarm into @ret, if the snapshot that we are about to write to the disk is torn. That
 * is the head if @is_head is set, else the snapshot to restore.
 */
static enum sync_result describe_if_torn(struct steps *s, bool is_head, struct problem *ret)
{
    static struct sync_snapshot list[SYNC_SNAPSHOTS_MAX];
    uint64_t head = sync_lineage_end(&s->store.stored.head.lineage).number;
    uint64_t number = is_head ? head : s->store.stored.restore.number;
    bool torn = is_head;
    size_t count;

    if (is_head && !s->store.stored.head.torn)
        return SYNC_OK;
    enum sync_result r = store_list_snapshots(&s->store, list, &count, ret);

    for (size_t i = 0; i < count; i++)
        torn = torn || (list[i].number == number && list[i].head.torn);
    if (r != SYNC_OK || !torn)
        return r;
    uint64_t whole = retention_last_whole(list, count, head);

    if (whole == 0)
        sync_describe(ret, "Check the controller's data",
                      "Snapshot %" PRIu64 " is torn, and no whole one is stored", number);
    else
        sync_describe(ret,
                      FORMAT(SYNC_TEXT_SIZE,
                             advise("If the controller's data is damaged: {files restore %" PRIu64 "}"),
                             whole),
                      "Snapshot %" PRIu64 " is torn. The last whole snapshot is %" PRIu64, number, whole);
    return SYNC_OK;
}

static enum sync_result stage(struct steps *s, const struct sync_step *step, struct sync_outcome *o)
{
    const struct chunk_source source = store_source(&s->store);
    bool is_head = sync_id_equal(&step->root, &s->store.stored.head.root);
    struct manifest *manifest = is_head ? &s->head : &s->staged;
    struct path_list paths;
    size_t changes = 0;
    enum sync_result r = load_manifest(s, &step->root, manifest, &o->problem);

    if (r == SYNC_OK && !is_head && step->only.count > 0 && (r = load_head(s, &o->problem)) == SYNC_OK)
        r = selection_merge(&step->only, &s->head, manifest, &o->problem);
    /* This snapshot is or becomes the head, so this host must be configured to sync all its paths. */
    if (r == SYNC_OK && (is_head || step->paths == SYNC_PATHS_OF_STAGED))
        r = require_configured(s, manifest, &o->problem);
    if (r == SYNC_OK)
        r = choose_paths(s, is_head ? SYNC_PATHS_OF_HEAD : step->paths, &paths, &o->problem);
    if (r == SYNC_OK)
        r = disk_stage(s->disk, manifest, paths.list, &source,
                       (struct disk_backup){step->epoch, step->backup_all}, &changes, &s->kept, &o->problem);
    s->remembered = (struct sync_id){};
    o->changes = changes > 0;
    return r == SYNC_OK ? describe_if_torn(s, is_head, &o->problem) : r;
}

static enum sync_result set_aside(struct steps *s, const struct sync_step *step, struct problem *problem)
{
    enum sync_result r = load_head(s, problem);

    s->remembered = (struct sync_id){};
    return r != SYNC_OK
               ? r
               : disk_set_aside(s->disk, &s->head, (struct disk_backup){step->epoch, step->backup_all},
                                &s->kept, problem);
}

/*
 * False: the step must not run. It reads the synced paths, or stores what was read there, and their files
 * have vanished with a file system. Each commit after that is of a start or a seed, which has filled them
 * again.
 */
static bool check_file_systems(struct steps *s, enum sync_step_kind kind, const struct sync_record *record,
                               struct sync_outcome *o)
{
    bool emptied;

    if (kind == SYNC_CHECK_OWN || kind == SYNC_CHECK_HEAD)
        disk_record_new_mounts(s->disk);
    else if (kind != SYNC_SCAN && kind != SYNC_COMMIT && kind != SYNC_STAGE && kind != SYNC_SET_ASIDE &&
             kind != SYNC_FIND_EDITS)
        return true;
    o->result = disk_find_emptied(s->disk, &emptied, &o->problem);
    o->emptied = emptied && !record->emptied;
    if (emptied)
        s->remembered = (struct sync_id){};
    if (o->result == SYNC_OK && emptied && record->emptied && kind == SYNC_COMMIT)
        o->result = disk_end_emptied(s->disk, &o->problem);
    return o->result == SYNC_OK && !o->emptied;
}

void steps_perform(struct steps *s, struct sync_step *step, const struct sync_record *record,
                   struct sync_outcome *o)
{
    *o = (struct sync_outcome){};
    s->kept = (struct disk_kept){};
    if (!check_file_systems(s, step->kind, record, o))
        return;
    switch (step->kind) {
    case SYNC_WAIT: break;
    case SYNC_READ:
        o->result = store_read(&s->store, step->causal, &o->problem);
        if (o->result == SYNC_OK)
            o->result = store_read_starts(&s->store, step->causal, &o->problem);
        o->stored = s->store.stored;
        break;
    case SYNC_SAVE: o->result = local_save_record(s->state_dir, record, &o->problem); break;
    case SYNC_DROP_SEED: o->result = local_drop_seed(s->state_dir, s->seed_id, &o->problem); break;
    case SYNC_CHECK_OWN: o->result = disk_check_known(s->disk, &o->problem); break;
    case SYNC_CHECK_HEAD: o->result = check_head(s, &o->problem); break;
    case SYNC_STAGE: o->result = stage(s, step, o); break;
    case SYNC_APPLY: o->result = disk_apply(s->disk, &o->problem); break;
    case SYNC_SET_ASIDE: o->result = set_aside(s, step, &o->problem); break;
    case SYNC_SCAN: o->result = scan(s, step, record, o); break;
    case SYNC_COMMIT: o->result = commit(s, step, o); break;
    case SYNC_PRUNE: o->result = store_prune(&s->store, step->epoch, step->keep, &o->problem); break;
    case SYNC_FIND_EDITS: o->result = find_edits(s, step, o); break;
    case SYNC_RECORD_START:
        o->result = store_record_starts(&s->store, step->epoch, &step->starts, &o->problem);
        break;
    }
}

const char *steps_unseeded_path(const struct steps *s)
{
    const struct sync_id *root = &s->store.stored.head.root;
    const struct manifest *m = sync_id_equal(&s->head.root, root) ? &s->head : &s->scan.manifest;

    for (size_t i = 0; m->path_count > 0 && sync_id_equal(&m->root, root) && i < s->paths.count; i++)
        if (!manifest_has_path(m, s->paths.items[i]))
            return s->paths.items[i];
    return "";
}

void steps_rest(struct steps *s)
{
    if (s->disk && s->store.stored.closed)
        disk_stop_watching(s->disk);
    disk_scan_deinit(&s->scan);
    manifest_deinit(&s->staged);
    chunks_deinit(&s->damaged);
    chunks_deinit(&s->store.ids);
    s->store.ids_token = 0;
}
