/* What changes the synced files: controllers, faults and operators. And the drills at the end of a run. */
#include <stdlib.h>

#include "check.h"
#include "files.h"
#include "profile.h"

#define STORE_LIMIT_NS (15 * S) /* the longest pause between two scans, and a lost statement */
#define REST_NS        (30 * S)

static uint32_t new_version(struct world *w, uint64_t disk)
{
    if (w->files->newest + 1 == VERSIONS_MAX)
        check_sim_bug("the files have too many versions");
    w->files->versions[++w->files->newest].disk = disk;
    return w->files->newest;
}

static void install(struct world *w, struct file_host *f)
{
    f->disk = (struct file_disk){.id = ++w->next_id};
    for (unsigned i = 0; i < FILES; i++)
        f->disk.tree.version[i] = new_version(w, f->disk.id);
    f->image = f->disk;
}

/* The last path is added later. */
void files_init(struct world *w)
{
    static const struct file_store empty;
    bool seeded = false;

    w->db.history[0].files = &empty;
    if (w->options.profile->weight[FAULT_WORKER_KILL] == 0)
        return;
    w->files = calloc(1, sizeof *w->files);
    if (!w->files)
        abort();
    for (unsigned i = 0; i < w->options.members; i++) {
        struct file_host *f = &w->files->hosts[i];

        install(w, f);
        f->configured = ALL_FILES >> 1;
        f->disk.seed.present = !seeded && w->options.priority[i] != 0 && files_host_syncs(w, i);
        f->disk.seed_at = w->now;
        seeded = seeded || f->disk.seed.present;
    }
}

/* ------------------------------------------------------------------ the controller */

uint32_t files_write_one(struct world *w, struct host *h, unsigned file)
{
    struct file_host *f = files_of(w, h);

    f->disk.tree.version[file] = new_version(w, f->disk.id);
    f->disk.generation = ++w->next_id;
    f->worker.changed = true;
    worker_notify(w, h);
    return f->disk.tree.version[file];
}

void files_write(struct world *w, struct host *h)
{
    files_write_one(w, h,
                    (unsigned)random_below(w, files_of(w, h)->configured == ALL_FILES ? FILES : FILES - 1));
}

void files_on_controller_start(struct world *w, struct host *h)
{
    if (!w->files)
        return;
    files_of(w, h)->disk.chosen |= h->controller.adoptable; /* an operator has started it */
    w->files->seed_may_be_lost |= !files_host_syncs(w, h->index);
    world_schedule(w, random_below(w, 2 * S), EV_FILES_WRITE, h->index, 0, h->controller.gen, 0);
}

/* Sometimes it writes so often that no two scans are the same. */
void files_on_controller_write(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    unsigned burst = e->b > 0 ? e->b - 1u : random_chance(w, 3) ? 40 : 0;

    if (!h->controller.alive || h->controller.gen != e->gen || w->healed)
        return;
    if (w->files->newest < VERSIONS_MAX / 2)
        files_write(w, h);
    world_schedule(w,
                   random_below(w, burst > 0              ? 80 * MS
                                   : random_chance(w, 10) ? 70 * S
                                                          : 6 * S),
                   EV_FILES_WRITE, e->a, burst, e->gen, 0);
}

void files_on_controller_exit(struct world *w, struct host *h)
{
    if (w->files && h->controller.ours && h->controller.stopping && !w->healed && random_chance(w, 70))
        files_write(w, h);
    if (edits_cause_outage(w) && w->files->typo.step != TYPO_RUNS) /* its newest state, or a failed start's */
        files_write_one(w, h, 1);
}

/* ------------------------------------------------------------------ operators */

static bool ask_seed(struct world *w, struct host *h, bool replace)
{
    const struct lease_row *row = &database_head(w)->row;
    struct file_host *f = files_of(w, h);

    if (!h->up || w->options.priority[h->index] == 0 ||
        (row->state != LEASE_ROW_FREE && strcmp(row->holder, host_name(h->name)) != 0))
        return false;
    simlog(w, "admin", "files seed on %s", host_name(h->index));
    f->disk.seed = (struct sync_seed){.present = true, .replace = replace, .epoch = row->epoch_table};
    f->disk.seed_at = w->now;
    f->worker.seed_asked = true;
    worker_notify(w, h);
    return true;
}

static bool ask_push(struct world *w, struct host *h)
{
    files_of(w, h)->worker.push_asked = true;
    files_of(w, h)->facts.push_at = w->now;
    worker_notify(w, h);
    return true;
}

static void kill_worker(struct world *w, struct host *h)
{
    files_of(w, h)->worker.alive = false;
    world_schedule(w, random_below(w, S), EV_WORKER_UP, h->index, 0, 0, 0);
}

/* Only a fault leaves such a head: F5 checks each commit of a member. */
static bool head_is_damaged(const struct file_store *s)
{
    const struct tree head = tree_of(&s->row.head.root);

    return s->row.state == SYNC_HEAD_DAMAGED ||
           (s->row.state == SYNC_HEAD_VALID && !store_has_tree(s, &head, true));
}

/* There is no head, because a fault took it, or took the seed's disk. Or another member led first (R18.16).
 */
static bool head_is_lost(const struct world *w)
{
    return files_head(w)->row.state == SYNC_HEAD_NONE && w->files->seed_may_be_lost;
}

/* The head that this host had begun to apply is gone, and its own files are, too. */
static bool is_stuck_in_apply(const struct world *w, const struct file_host *f)
{
    const struct file_store *s = files_head(w);

    return f->disk.record.applying &&
           (head_is_damaged(s) || head_is_lost(w) ||
            (w->files->disturbed_at != 0 && sync_position_before(sync_lineage_end(&s->row.head.lineage),
                                                                 sync_lineage_end(&f->disk.record.stored))));
}

/* True: docs/limits.md does not promise that this host can start. */
bool files_block_host(const struct world *w, const struct host *h)
{
    if (!files_host_syncs(w, h->index))
        return database_head(w)->row.syncs;
    const struct file_store *s = files_head(w);
    const struct file_host *f = files_of(w, h);
    const struct tree head = tree_of(&s->row.head.root);

    if (is_stuck_in_apply(w, f))
        return true;
    if (!f->disk.record.applying && (s->closed || (f->disk.seed.present && f->disk.seed.replace)))
        return false;
    return head_is_damaged(s) || head_is_lost(w) || (tree_paths(&head) & ~f->configured) != 0;
}

/* A damaged head was put back without its epoch. A seed is void until `init` raises the epoch (R8.5). */
bool files_head_is_ahead(const struct world *w)
{
    return w->files && head_is_damaged(files_head(w)) &&
           sync_lineage_end(&files_head(w)->row.head.lineage).epoch > database_head(w)->row.epoch_table;
}

/* True: the files block every member that could lead. */
bool files_need_operator(const struct world *w)
{
    for (const struct host *h = w->hosts; h < w->hosts + w->options.members; h++)
        if (heal_competes(w, h))
            return false;
    return w->files != NULL;
}

/* Does what the errors advise. */
void files_repair(struct world *w)
{
    const struct file_store *s = files_head(w);
    struct host *leader = check_leader(w);
    bool needed = s->closed || head_is_damaged(s) || head_is_lost(w) ||
                  (leader && leader->controller.adoptable &&
                   (files_of(w, leader)->disk.id != s->row.disk || files_of(w, leader)->accepted.push_fails));
    bool seeding = false;

    for (struct host *h = w->hosts; h < w->hosts + w->options.members; h++) {
        struct file_host *f = files_of(w, h);

        if (is_stuck_in_apply(w, f) && f->order.task == LEASE_SYNC_NONE && !h->controller.alive &&
            !h->promote.alive) {
            install(w, f);
            f->accepted.fit = f->report.fit = false;
            kill_worker(w, h);
        }
        f->configured = ALL_FILES;
        seeding = seeding || (f->disk.seed.present && f->disk.seed.replace && (!leader || h == leader));
    }
    for (unsigned i = 0; i < w->options.members && needed && !seeding; i++)
        seeding = files_host_syncs(w, i) && ask_seed(w, &w->hosts[i], true);
}

/* ------------------------------------------------------------------ faults */

void files_on_lost_commits(struct world *w)
{
    if (!w->files)
        return;
    w->files->disturbed_at = w->files->lost_at = w->now;
    w->files->seed_may_be_lost = true;
    for (struct file_version *v = w->files->versions; v <= w->files->versions + w->files->newest; v++)
        v->stored_in = v->stored_in > w->db.head ? 0 : v->stored_in;
}

/* A host cannot know that the chunks of such a head are gone. So they count as damaged, and not as lost. */
static void claim_to_store(struct world *w, const struct head_row *row)
{
    const struct tree head = tree_of(&row->head.root);

    for (unsigned i = 0; i < FILES; i++)
        if (w->files->versions[head.version[i]].stored_in == 0)
            w->files->versions[head.version[i]].stored_in = w->db.head + 1;
}

static bool edit_store(struct world *w, enum fault fault)
{
    struct file_store s = *files_head(w);

    if (s.row.state != SYNC_HEAD_VALID || s.snapshot_count == 0 || w->now < w->db.stall_until)
        return false;
    const struct snapshot *some = &s.snapshots[random_below(w, s.snapshot_count)];
    int chunk = store_find_chunk(&s, tree_chunk(&s.snapshots[0].tree, (unsigned)random_below(w, FILES + 1)));

    if (fault == FAULT_CHUNK_DAMAGED && chunk >= 0) {
        s.chunks[chunk] |= CHUNK_DAMAGED;
    } else if (fault == FAULT_HEAD_FORGED) {
        s.row = (struct head_row){.state = random_chance(w, 50) ? SYNC_HEAD_DAMAGED : SYNC_HEAD_NONE};
        w->files->seed_may_be_lost = true;
    } else if (fault == FAULT_HEAD_REPLAYED) {
        const struct head_row now = s.row;

        s.row = w->files->old_head.state == SYNC_HEAD_VALID ? w->files->old_head : now;
        w->files->old_head = now;
        claim_to_store(w, &s.row);
    } else if (fault == FAULT_FILES_RESTORE) {
        s.restore =
            (struct sync_restore){database_head(w)->row.epoch_table, some->number, tree_root(&some->tree)};
        request_schedule(w, FAULT_RESTART);
    }
    s.closed = s.closed || fault == FAULT_FILES_OFF;
    s.token = fault == FAULT_FILES_OFF ? s.token : ++w->next_id;
    store_append(w, &s, database_head(w)->row.syncs && !s.closed);
    w->files->disturbed_at = w->now;
    fault_undo_later(w, random_below(w, 60 * S), FAULT_FILES_SEED, 0, 0);
    return true;
}

/* The host boots with another disk. */
static bool replace_disk(struct world *w, struct host *h, enum fault fault)
{
    struct file_host *f = files_of(w, h);
    const struct file_host *from = &w->files->hosts[random_below(w, w->options.members)];

    if (fault == FAULT_ROLLBACK && random_chance(w, 50)) {
        f->image = f->disk;
        return true;
    }
    if (!h->up || (fault == FAULT_FILES_COPY && (from == f || from->disk.seed.present)))
        return false;
    host_crash(w, h, fault != FAULT_ROLLBACK);
    w->files->seed_may_be_lost |= f->disk.seed.present;
    if (w->files->last_runner == f->disk.id)
        w->files->last_runner = 0;
    if (fault == FAULT_REINSTALL)
        install(w, f);
    else
        f->disk = fault == FAULT_ROLLBACK ? f->image : from->disk;
    if (fault == FAULT_FILES_COPY)
        f->disk.id = ++w->next_id;
    for (unsigned i = 0; i < FILES; i++) /* the record no longer says that they were stored */
        w->files->versions[f->disk.tree.version[i]].recorded = false;
    f->image = f->disk;
    return true;
}

bool files_inject(struct world *w, struct host *h, enum fault fault)
{
    if (!files_host_syncs(w, h->index))
        return false;
    simlog(w, "fault", "%s", host_name(h->index));
    switch ((unsigned)fault) {
    case FAULT_WORKER_KILL: kill_worker(w, h); return true;
    case FAULT_FILES_FAIL:
    case FAULT_FILES_SLOW: h->fault_until[fault] = w->now + random_below(w, 45 * S); return true;
    case FAULT_REINSTALL:
    case FAULT_ROLLBACK:
    case FAULT_FILES_COPY: return replace_disk(w, h, fault);
    case FAULT_DUMP_RESTORED:
        fault_database_crash_cluster(w, random_below(w, HISTORY_MAX / 2), false);
        return true;
    case FAULT_FILES_PUSH: return ask_push(w, h);
    case FAULT_FILES_SEED: return ask_seed(w, h, true);
    case FAULT_FILES_EDIT:
    case FAULT_FILES_TYPO: return edits_inject(w, h, fault == FAULT_FILES_TYPO);
    case FAULT_PATH_ADDED:
        files_of(w, h)->configured = ALL_FILES;
        kill_worker(w, h);
        return h != check_leader(w) || ask_seed(w, h, false);
    default: return edit_store(w, fault);
    }
}

/* ------------------------------------------------------------------ the drills */

static void begin_drill(struct world *w, enum file_drill drill)
{
    w->files->drill = drill;
    w->files->drill_at = w->now;
}

/* The leader hands over with a change, or the cluster loses that change. Neither may lose it. */
static void disturb(struct world *w, struct host *leader)
{
    struct file_host *f = files_of(w, leader);
    uint64_t stored_in = w->files->versions[w->files->newest].stored_in;
    /* The owner has a ttl to store it again. One lost statement and its pauses cost its worker 4 s. */
    bool has_time = w->options.timing.ttl_ns >= 5 * S;

    if (w->options.seed % 2 == 0 && stored_in != 0 && has_time) {
        fault_database_crash_cluster(w, w->db.head - stored_in + 1 + random_below(w, 4), false);
    } else {
        struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                                .request = {.id = ++w->request_id, .reason = LEASE_REASON_STEP_DOWN}};

        files_write(w, leader);
        sidecar_feed(w, leader, &e);
    }
    w->files->expected = f->disk.tree;
}

/* Everything gets stored, and then nothing is written. True: the drills are over. */
bool files_drill(struct world *w)
{
    if (!w->files)
        return true;
    if (w->files->drill == DRILL_OVER)
        return edits_drill(w);
    struct files *f = w->files;
    struct host *leader = check_leader(w);
    uint64_t proofs_ns = 2 * min_u64(60 * S, w->options.restart_window_ns);

    if (f->drill_at == 0)
        f->drill_at = w->now;
    if (leader && !files_host_syncs(w, leader->index))
        return true;
    if (leader && f->drill == DRILL_STORE)
        files_repair(w);
    /* R18.14: only a healthy start stores. L1 limits the time without a leader. */
    if (!leader || files_of(w, leader)->facts.trusted_epoch != leader->sidecar.lease.own.epoch)
        f->healthy_at = w->now;
    uint64_t limit_at = max_u64(f->drill_at, f->healthy_at) + STORE_LIMIT_NS;

    if (!files_check_stored(w, leader, limit_at))
        return false;
    const struct tree head = tree_of(&files_head(w)->row.head.root);

    if (f->drill == DRILL_STORE) {
        begin_drill(w, DRILL_REST);
    } else if (f->drill == DRILL_REST && w->now - f->written_at >= REST_NS) {
        files_write(w, leader);
        begin_drill(w, DRILL_CHANGE);
        return files_head(w)->restore.number != 0; /* the next start must go back */
    } else if (f->drill == DRILL_REST && f->written_at > limit_at + proofs_ns) {
        check_fail(w->check, RULE_F7, (int)leader->index, "the files are at rest, but the writes do not end");
    } else if (f->drill == DRILL_CHANGE && w->now - f->drill_at > 3 * S) {
        disturb(w, leader);
        begin_drill(w, DRILL_RECOVER);
    } else if (f->drill == DRILL_RECOVER && w->now - f->drill_at > 3 * w->options.timing.ttl_ns + 10 * S) {
        if (!tree_has(&f->expected, &head))
            check_fail(w->check, RULE_F3, (int)leader->index,
                       "the head has " TREE_FORMAT ", not " TREE_FORMAT, TREE_ARGS(head),
                       TREE_ARGS(f->expected));
        begin_drill(w, DRILL_OVER);
    }
    return false;
}
