/*
 * The steps of the protocol on the simulated disk and database: what optional/files/steps.c does. A step has
 * phases, and the worker may die between any two.
 */
#include <stdio.h>

#include "check.h"
#include "files.h"

#define PRUNE_AT_SNAPSHOTS 14
#define TIME_LAPSE         20 /* so that a run has snapshots of several hours */

static bool end_with(struct file_worker *k, enum sync_result result, const char *reason)
{
    k->outcome.result = result;
    snprintf(k->outcome.problem.text, sizeof k->outcome.problem.text, "%s", reason);
    return true;
}

static bool use_disk(struct world *w, struct host *h)
{
    uint64_t max_ns = random_chance(w, 2) ? 2 * w->options.timing.promote_budget_ns : S;

    worker_wake_in(w, h, random_between(w, 100 * US, fault_active(w, h, FAULT_FILES_SLOW) ? max_ns : 3 * MS));
    return false;
}

static bool disk_fails(struct world *w, const struct host *h)
{
    return fault_active(w, h, FAULT_FILES_FAIL) && random_chance(w, 50);
}

/* ------------------------------------------------------------------ reading */

static bool report_before(const struct report_row *a, const struct report_row *b)
{
    return a->preference != b->preference ? a->preference > b->preference
                                          : sync_position_before(b->record, a->record);
}

static void read_members(struct file_worker *k)
{
    struct report_row rows[HOSTS_MAX];

    memcpy(rows, k->read.reports, sizeof rows);
    memset(k->preferred, 0, sizeof k->preferred);
    for (unsigned place = 0; place < LEASE_PREFERRED_MAX; place++) {
        unsigned best = 0;

        for (unsigned i = 1; i < HOSTS_MAX; i++)
            best = report_before(&rows[i], &rows[best]) ? i : best;
        if (rows[best].preference == SYNC_PREFER_NONE)
            break;
        strcpy(k->preferred[place], host_name(best));
        rows[best] = (struct report_row){};
    }
}

static struct sync_stored stored_of(const struct file_store *s)
{
    return (struct sync_stored){.starts = {true, true, s->starts.last, s->starts.previous},
                                .closed = s->closed,
                                .state = s->row.state,
                                .head = s->row.head,
                                .restore = s->restore};
}

void steps_on_answer(struct world *w, struct host *h, const struct file_stmt *s)
{
    struct file_worker *k = &files_of(w, h)->worker;

    if (s->kind == STMT_START) {
        k->read.starts = k->step.starts;
        return;
    }
    if (s->kind == STMT_GUARDED) {
        k->read = k->seen = s->wanted;
        return;
    }
    k->seen = *s->seen.files;
    if (k->step.kind != SYNC_READ)
        return;
    k->read = k->seen;
    k->causal_read_at = s->kind == STMT_CAUSAL ? w->now : k->causal_read_at;
    k->outcome.stored = stored_of(&k->read);
    k->outcome.stored.epoch = s->seen.row.epoch_table;
    k->outcome.stored.other_holder =
        s->seen.row.holder[0] && strcmp(s->seen.row.holder, host_name(h->name)) != 0;
    read_members(k);
}

static bool load_manifest(struct file_worker *k, const struct tree *tree)
{
    if (tree_chunk(&k->loaded, FILES) != tree_chunk(tree, FILES) &&
        tree_chunk(&k->scanned, FILES) != tree_chunk(tree, FILES) &&
        !store_chunk_sound(&k->seen, tree_chunk(tree, FILES)))
        return false;
    k->loaded = *tree;
    return true;
}

static unsigned choose_paths(struct file_host *f, enum sync_paths paths)
{
    struct file_worker *k = &f->worker;
    struct tree of = tree_of(paths == SYNC_PATHS_OF_HEAD ? &k->read.row.head.root : &k->read.restore.root);

    if (paths == SYNC_PATHS_CONFIGURED || (paths == SYNC_PATHS_OF_HEAD && !load_manifest(k, &of)))
        return f->configured;
    return f->configured & tree_paths(&of);
}

static void remember_scan(struct file_host *f)
{
    for (unsigned i = 0; i < FILES; i++)
        if (f->worker.scanned.version[i] != 0)
            f->disk.known.version[i] = f->worker.scanned.version[i];
    f->disk.backed_up = false;
}

static bool must_send(const struct file_worker *k, const struct file_store *s, unsigned i)
{
    uint64_t chunk = tree_chunk(&k->scanned, i);

    return chunk != 0 && (store_find_chunk(s, chunk) < 0 || k->resend[i] == chunk);
}

/* Reads one file in each phase, so the result may be a tree that never existed. */
static bool scan(struct world *w, struct host *h, unsigned phase)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;

    if (phase == 0) {
        unsigned paths = choose_paths(f, k->step.paths);

        for (unsigned i = 0; i < FILES; i++)
            k->scanned.version[i] = paths >> i & 1;
        k->scanned_generation = f->disk.generation;
        k->watches = h->index % 3 != 2;
    }
    if (phase < FILES) {
        k->scanned.version[phase] *= f->disk.tree.version[phase];
        return use_disk(w, h);
    }
    if (disk_fails(w, h))
        return end_with(k, SYNC_FAILED, "a file cannot be read");
    for (unsigned i = 0; i <= FILES; i++) {
        if (k->step.verify && !store_chunk_sound(&k->seen, tree_chunk(&k->scanned, i)))
            k->resend[i] = tree_chunk(&k->scanned, i);
        k->outcome.new_bytes += must_send(k, &k->seen, i) ? 4096 : 0;
    }
    k->outcome.root = tree_root(&k->scanned);
    k->outcome.unsteady = k->step.instant && k->scanned_generation != f->disk.generation;
    if (k->step.pause) /* the writer goes on, so each answer is tried with and without a change */
        k->outcome.pause =
            k->protocol.order.task != LEASE_SYNC_NONE || h->index % 2 == 0
                ? (struct sync_pause){.result = SYNC_PAUSE_IMPOSSIBLE}
                : (struct sync_pause){random_chance(w, 20) ? SYNC_PAUSE_MISSED : SYNC_PAUSE_HELD, 10 * MS};
    k->outcome.watched = k->watches;
    if (!k->step.seeds && k->outcome.new_bytes == 0 &&
        sync_id_equal(&k->outcome.root, &k->read.row.head.root))
        remember_scan(f);
    return true;
}

/* ------------------------------------------------------------------ writing the database */

static struct file_stmt *begin_write(struct world *w, struct host *h)
{
    const struct file_worker *k = &files_of(w, h)->worker;
    struct file_stmt *s = store_send(w, h, STMT_GUARDED);

    s->epoch = k->step.epoch;
    s->old_token = k->read.token;
    s->seeds = k->step.seeds;
    s->wanted = k->seen;
    s->wanted.token = ++w->next_id;
    return s;
}

static void drop_snapshots(const struct file_worker *k, struct file_store *s)
{
    static struct sync_snapshot list[SNAPSHOTS_MAX];
    const struct sync_stored stored = stored_of(&k->read);
    enum retention retention[SNAPSHOTS_MAX];
    unsigned kept = 0;

    for (unsigned i = 0; i < s->snapshot_count; i++) {
        list[i] = (struct sync_snapshot){s->snapshots[i].number, .valid = true, .next = i - (i > 0)};
        for (unsigned file = 0; file < FILES; file++) {
            bool has = s->snapshots[i].tree.version[file] != 0;

            list[i].files += has;
            list[i].deleted += has && s->snapshots[list[i].next].tree.version[file] == 0;
        }
        list[i].head.stored_s = s->snapshots[i].stored_s;
        list[i].head.torn = s->snapshots[i].torn;
    }
    retention_choose(list, s->snapshot_count, &stored, k->step.keep, retention);
    for (unsigned i = 0; i < s->snapshot_count; i++) /* the room is small */
        if (retention[i] == RETENTION_KEEP || (retention[i] != RETENTION_DROP && kept < 6))
            s->snapshots[kept++] = s->snapshots[i];
    s->snapshot_count = kept;
}

static bool tree_needs(const struct tree *tree, uint64_t chunk)
{
    for (unsigned i = 0; i <= FILES; i++)
        if (tree_chunk(tree, i) == (chunk & ~CHUNK_DAMAGED))
            return true;
    return false;
}

static void drop_chunks(const struct file_worker *k, struct file_store *s)
{
    const struct tree head = tree_of(&k->read.row.head.root);
    unsigned kept = 0;

    for (unsigned c = 0; c < s->chunk_count; c++) {
        bool live = tree_needs(&head, s->chunks[c]);

        for (unsigned i = 0; i < s->snapshot_count; i++)
            live = live || tree_needs(&s->snapshots[i].tree, s->chunks[c]);
        if (live)
            s->chunks[kept++] = s->chunks[c];
    }
    s->chunk_count = kept;
}

static bool prune(struct world *w, struct host *h, unsigned phase)
{
    if (phase < 2)
        (phase == 0 ? drop_snapshots : drop_chunks)(&files_of(w, h)->worker, &begin_write(w, h)->wanted);
    return phase == 2;
}

static void add_snapshot(struct file_store *s, const struct sync_head *head)
{
    const struct snapshot added = {sync_lineage_end(&head->lineage).number, head->stored_s,
                                   tree_of(&head->root), head->torn};
    unsigned at = 0;

    while (at < s->snapshot_count && s->snapshots[at].number > added.number)
        at++;
    if (!store_find_snapshot(s, added.number))
        memmove(&s->snapshots[at + 1], &s->snapshots[at], (s->snapshot_count++ - at) * sizeof added);
    s->snapshots[at] = added;
}

static void move_head(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct sync_step *step = &f->worker.step;
    struct file_stmt *s = begin_write(w, h);
    struct head_row *row = &s->wanted.row;

    if (step->snapshot) {
        step->head.stored_s = w->now / S * TIME_LAPSE;
        add_snapshot(&s->wanted, &step->head);
    }
    if (step->snapshot || row->disk != f->disk.id)
        row->generation = step->snapshot ? f->worker.scanned_generation : 0;
    if (f->worker.protocol.order.task == LEASE_SYNC_PREPARE)
        f->worker.newest_at_start = w->files->newest;
    f->disk.chosen |= step->snapshot;
    row->disk = f->disk.id;
    row->state = SYNC_HEAD_VALID;
    row->head = step->head;
    s->moves_head = true;
    if (step->ends_restore)
        s->wanted.restore = (struct sync_restore){};
}

/* Each chunk has its own transaction. */
static bool commit(struct world *w, struct host *h, unsigned phase)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    bool full = k->seen.snapshot_count + 1 >= SNAPSHOTS_MAX || k->seen.chunk_count + FILES + 1 >= CHUNKS_MAX;

    if (phase == 0 && k->step.snapshot && full) {
        struct file_store *wanted = &begin_write(w, h)->wanted;

        drop_snapshots(k, wanted);
        drop_chunks(k, wanted);
        return false;
    }
    if (phase >= 100) {
        k->outcome.wants_prune = k->read.snapshot_count >= PRUNE_AT_SNAPSHOTS;
        if (k->step.snapshot)
            remember_scan(f);
        return true;
    }
    for (unsigned i = 0; k->step.snapshot && i <= FILES; i++)
        if (must_send(k, &k->seen, i)) {
            struct file_store *wanted = &begin_write(w, h)->wanted;
            int at = store_find_chunk(wanted, tree_chunk(&k->scanned, i));

            wanted->chunks[at >= 0 ? (unsigned)at : wanted->chunk_count++] = tree_chunk(&k->scanned, i);
            k->resend[i] = 0;
            return false;
        }
    move_head(w, h);
    k->phase = 100;
    return false;
}

/* ------------------------------------------------------------------ writing the disk */

static void keep_changes(struct world *w, struct file_host *f, const struct tree *manifest)
{
    struct file_disk *d = &f->disk;
    bool all = f->worker.step.backup_all && !d->backed_up;

    for (unsigned i = 0; i < FILES; i++) {
        uint32_t v = d->tree.version[i];

        if (manifest->version[i] == 0) {
            w->files->versions[v].recorded &= !all; /* not promised: the loss took the whole path */
            continue;
        }
        if (v != manifest->version[i] && (all || (v != d->known.version[i] && v != d->staged.version[i])))
            w->files->versions[v].backed_up = true;
        d->known.version[i] = v;
    }
    d->backed_up = d->backed_up || all;
}

static bool finish_apply(struct file_disk *d)
{
    for (unsigned i = 0; i < FILES; i++)
        if (d->staged.version[i] != 0)
            d->known.version[i] = d->staged.version[i];
    d->staged = (struct tree){};
    d->backed_up = d->half_applied = false;
    return true;
}

/* CHECK_HEAD, FIND_EDITS, SET_ASIDE and STAGE. */
static bool stage(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    struct tree tree = tree_of(k->step.kind == SYNC_STAGE ? &k->step.root : &k->read.row.head.root);
    bool is_head = k->step.kind != SYNC_STAGE || sync_id_equal(&k->step.root, &k->read.row.head.root);

    if (!load_manifest(k, &tree))
        return end_with(k, SYNC_DAMAGED, "the manifest is damaged");
    if (k->step.kind == SYNC_FIND_EDITS && !disk_fails(w, h)) {
        edits_find(w, h, &tree);
        return true;
    }
    if ((is_head || k->step.paths == SYNC_PATHS_OF_STAGED) && k->step.kind != SYNC_SET_ASIDE &&
        (tree_paths(&tree) & ~f->configured))
        return end_with(k, SYNC_FAILED, "a path is not configured");
    if (k->step.kind == SYNC_FIND_EDITS || disk_fails(w, h))
        return end_with(k, SYNC_FAILED, "the disk is full");
    if (k->step.kind == SYNC_CHECK_HEAD)
        return true;
    unsigned paths = choose_paths(f, is_head ? SYNC_PATHS_OF_HEAD : k->step.paths);

    for (unsigned i = 0; i < FILES; i++) {
        tree.version[i] *= paths >> i & 1;
        if (k->step.kind == SYNC_STAGE && tree.version[i] != 0 &&
            tree.version[i] != f->disk.tree.version[i] && !store_chunk_sound(&k->seen, tree.version[i]))
            return end_with(k, SYNC_DAMAGED, "a chunk is damaged");
    }
    keep_changes(w, f, &tree);
    if (k->step.kind == SYNC_SET_ASIDE)
        return true;
    f->disk.staged = tree;
    k->outcome.changes = !tree_has(&f->disk.tree, &tree);
    return k->outcome.changes || finish_apply(&f->disk);
}

static bool apply(struct world *w, struct host *h, unsigned file)
{
    struct file_host *f = files_of(w, h);
    struct file_disk *d = &f->disk;

    if (file == FILES)
        return finish_apply(d);
    if (disk_fails(w, h))
        return end_with(&f->worker, SYNC_FAILED, "a file cannot be written");
    if (d->staged.version[file] != 0 && d->staged.version[file] != d->tree.version[file]) {
        files_check_apply(w, h, file);
        d->tree.version[file] = d->staged.version[file];
        if (w->files->versions[d->tree.version[file]].disk == d->id) /* it is no longer the original */
            w->files->versions[d->tree.version[file]].disk = 0;
        d->generation = ++w->next_id;
        d->chosen = false;
        d->half_applied = !tree_has(&d->tree, &d->staged);
        aim_at(w, h, w->options.aim_percent);
    }
    return use_disk(w, h);
}

/* SAVE and DROP_SEED. */
static bool save(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    struct tree head = tree_of(&k->protocol.stored.head.root);

    if (w->now < h->disk_bad_until && h->disk_fails)
        return end_with(k, SYNC_FAILED, "state_dir cannot be written");
    if (k->step.kind == SYNC_DROP_SEED) {
        f->disk.seed = (struct sync_seed){};
        return use_disk(w, h);
    }
    f->disk.record = k->protocol.record;
    for (unsigned i = 0; i < FILES && sync_record_owns(&f->disk.record, &k->protocol.stored); i++)
        w->files->versions[head.version[i]].recorded = true;
    return use_disk(w, h);
}

bool steps_continue(struct world *w, struct host *h)
{
    struct file_worker *k = &files_of(w, h)->worker;
    enum sync_step_kind kind = k->step.kind;
    unsigned phase = k->phase++;

    if (phase == 0 &&
        (kind == SYNC_SAVE || kind == SYNC_DROP_SEED || kind == SYNC_CHECK_OWN || kind == SYNC_APPLY))
        return use_disk(w, h);
    if (phase == 0 && kind == SYNC_RECORD_START) {
        struct file_stmt *s = store_send(w, h, STMT_START);

        s->epoch = k->step.epoch;
        s->wanted.starts = k->step.starts;
        return false;
    }
    if (phase == 0) {
        store_send(w, h, k->step.causal ? STMT_CAUSAL : STMT_PLAIN);
        return false;
    }
    /* A list of chunks is cached, or it belongs to another token and the next write fails. */
    if (phase == 1 && (kind == SYNC_COMMIT || kind == SYNC_PRUNE) && k->seen.token != k->read.token)
        k->seen = k->read;
    switch (kind) {
    case SYNC_WAIT:
    case SYNC_RECORD_START:
    case SYNC_READ: return true;
    case SYNC_SAVE:
    case SYNC_DROP_SEED: return phase == 2 || save(w, h);
    case SYNC_CHECK_OWN: return !disk_fails(w, h) || end_with(k, SYNC_FAILED, "a directory has vanished");
    case SYNC_CHECK_HEAD:
    case SYNC_FIND_EDITS:
    case SYNC_SET_ASIDE:
    case SYNC_STAGE: return phase == 1 ? use_disk(w, h) : stage(w, h);
    case SYNC_APPLY: return apply(w, h, phase - 1);
    case SYNC_SCAN: return scan(w, h, phase - 1);
    case SYNC_COMMIT: return commit(w, h, phase >= 100 ? phase : phase - 1);
    case SYNC_PRUNE: return prune(w, h, phase - 1);
    }
    return true;
}
