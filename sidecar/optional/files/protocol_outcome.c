/* Applies orders and the outcomes of steps to the state of file sync, and derives its status (R18). */
#include "optional/files/protocol_internal.h"
#include "util/advice.h"
#include "util/macro.h"

#define DEBOUNCE_NS       (50 * SYNC_MS)
#define TASK_RETRY_NS     (50 * SYNC_MS)
#define RETRY_NS          (500 * SYNC_MS)
#define FAILED_PAUSE_NS   (2 * SYNC_S)
#define BACKUP_RETRY_NS   (10 * SYNC_S)
#define UNFIT_NS          (60 * SYNC_S) /* how long a failed start bars this member from elections */
#define PUBLISH_AFTER_NS  (3 * SYNC_S)  /* changes are reported as unstored after this time */
#define SCAN_EVERY_MAX_NS (10 * SYNC_S)
/* Scan again this soon after a snapshot, because inotify does not report further writes through mmap(). */
#define RESCAN_NS (2 * SYNC_S)

static const struct problem no_problem;

void protocol_init(struct sync_protocol *p, const struct sync_record *record, uint64_t proof_ns)
{
    *p = (struct sync_protocol){.record = *record, .proof_ns = proof_ns, .needs_causal_read = true};
}

/* ------------------------------------------------------------------ input from the caller */

/* Forgets all that was decided from an earlier read or scan. */
static void start_over(struct sync_protocol *p)
{
    p->needs_causal_read = true;
    p->has_saved_commit = false;
    p->start.phase = SYNC_START_PLAN;
    p->scan.fresh = false;
    p->scan.due_ns = 0;
    p->pause_until_ns = 0;
}

/*
 * Records how the controller has ended, but only once after each start. Later, on a follower, a failing check
 * hook would look like another crash.
 */
static void record_end(struct sync_protocol *p, enum sync_end end)
{
    if (p->record.end != SYNC_END_OTHER || !p->record.ran)
        return;
    p->record.end = end;
    p->record_dirty = true;
}

void protocol_set_order(struct sync_protocol *p, const struct lease_sync_order *order, uint64_t now_ns)
{
    bool new_task = order->task != LEASE_SYNC_NONE && order->id != p->order.id;
    bool interrupted = task_open(p) && order->id != p->order.id;

    if (new_task || interrupted || (order->epoch != 0 && order->epoch != p->order.epoch)) {
        start_over(p);
        p->start = (struct sync_start){};
        p->flush_ns =
            new_task && order->task != LEASE_SYNC_PREPARE ? now_ns : max_u64(p->request_ns, p->capture_ns);
    }
    if (p->order.stalled && !order->stalled) /* the cluster accepts writes again: scan for changes */
        p->scan.due_ns = min_u64(p->scan.due_ns, p->scan.rested_ns);
    if (!order->healthy)
        p->candidate = 0;
    if (order->crashed && !p->order.crashed)
        record_end(p, SYNC_END_FAILED);
    protocol_record_health(p, order, now_ns);
    p->order = *order;
}

void protocol_set_seed(struct sync_protocol *p, const struct sync_seed *seed)
{
    p->seed = *seed;
    p->seed_spent = false;
    p->start_problem_until_ns = 0;
    start_over(p);
}

void protocol_request_push(struct sync_protocol *p, uint64_t now_ns)
{
    p->request_ns = p->flush_ns = now_ns;
    p->verify = true;
    if (!preparing(p))
        start_over(p);
}

void protocol_note_unstored(struct sync_protocol *p, uint64_t since_ns)
{
    if (protocol_withholds_without_loss(p))
        return;
    if (current_plan(p) == SYNC_PLAN_KEEP && (p->unstored_since_ns == 0 || since_ns < p->unstored_since_ns))
        p->unstored_since_ns = since_ns;
}

/*
 * Notes that a file has changed, and schedules a scan. Changes are reported only between steps, so this one
 * may be as old as the beginning of the last step. We assume that age.
 */
void protocol_note_change(struct sync_protocol *p, uint64_t now_ns)
{
    protocol_note_edit(p, now_ns);
    if (p->scan.change_ns == 0)
        p->scan.change_ns = p->step_began_ns != 0 ? p->step_began_ns : now_ns;
    protocol_note_unstored(p, p->scan.change_ns);
    p->scan.due_ns = min_u64(p->scan.due_ns, max_u64(now_ns + DEBOUNCE_NS, p->scan.rested_ns));
}

void protocol_note_disconnect(struct sync_protocol *p)
{
    p->needs_causal_read = true;
}

/* ------------------------------------------------------------------ results of a task */

void protocol_alarm(struct sync_protocol *p, enum sync_note note, const struct problem *problem)
{
    p->notes |= 1u << note;
    p->note_problem = *problem;
}

void protocol_end_flush(struct sync_protocol *p, bool ok)
{
    protocol_end_capture(p, ok);
    if (ok && task_open(p) && p->order.task == LEASE_SYNC_FLUSH)
        record_end(p, SYNC_END_FLUSHED);
    if (task_open(p) && !preparing(p))
        answer_order(p, ok);
    if (p->request_ns != 0) {
        p->request_done_ns = p->request_ns;
        p->request_ok = ok;
    }
    p->flush_ns = p->request_ns = 0;
    p->verify = false;
}

/*
 * Call when the head has all that the last scan found. Clears the push's problems, and ends a waiting flush.
 */
void protocol_set_stored(struct sync_protocol *p)
{
    p->scan.fresh = p->unstored_noted = p->rate_limited = false;
    p->scan.first_ns = p->unstored_since_ns = p->blocked_since_ns = 0;
    protocol_note_unstored(p, p->scan.change_ns);
    p->problem = p->store_problem = no_problem;
    p->failed_commits = 0;
    protocol_record_first_snapshot(p);
    p->seed_spent = p->seed.present && p->scan.has_all_paths;
    if (p->flush_ns != 0 && p->scan.began_ns >= p->flush_ns && !preparing(p))
        protocol_end_flush(p, true);
    else if (p->flush_ns != 0)
        p->scan.due_ns = 0;
}

void protocol_set_blocked(struct sync_protocol *p, const struct problem *problem)
{
    p->problem = *problem;
    p->rate_limited = false;
    if (p->unstored_since_ns == 0)
        p->unstored_since_ns = p->now_ns;
    if (p->blocked_since_ns == 0)
        p->blocked_since_ns = p->now_ns;
}

void protocol_fail_start(struct sync_protocol *p, const struct problem *problem)
{
    if (strcmp(problem->text, p->start_problem.text) != 0)
        protocol_alarm(p, SYNC_NOTE_FAILED, problem);
    p->start_problem = *problem;
    p->start_problem_until_ns = p->now_ns + UNFIT_NS;
    answer_order(p, false);
}

/* ------------------------------------------------------------------ outcomes */

static bool same_stored(const struct sync_stored *a, const struct sync_stored *b)
{
    struct sync_position x = sync_lineage_end(&a->head.lineage), y = sync_lineage_end(&b->head.lineage);

    return a->epoch == b->epoch && a->closed == b->closed && a->state == b->state && x.epoch == y.epoch &&
           x.number == y.number && a->head.proven == b->head.proven &&
           a->starts.last.epoch == b->starts.last.epoch && a->starts.last.number == b->starts.last.number &&
           a->restore.number == b->restore.number && a->restore.epoch == b->restore.epoch &&
           sync_id_equal(&a->head.root, &b->head.root);
}

/*
 * May we use the result @s of a non-causal read, which does not wait for the database node to catch up? A
 * node that lags shows an older head. So we use the result only if it changes no decision.
 */
static bool plain_read_counts(const struct sync_protocol *p, const struct sync_stored *s)
{
    return same_stored(&p->stored, s) ||
           (current_plan(p) == SYNC_PLAN_APPLY && protocol_plan(&p->record, &p->seed, s) == SYNC_PLAN_APPLY &&
            p->order.epoch == 0 && !p->seed.present &&
            sync_position_before(head_position(p), sync_lineage_end(&s->head.lineage)));
}

static void note_regression(struct sync_protocol *p)
{
    static const struct problem lost = {
        "The database has lost files that this host stored, by a restore, lost commits or an edit. This host "
        "keeps its files, and ranks first",
        "To go back to older files: {files restore N}"};
    bool regression = current_plan(p) == SYNC_PLAN_RESEED;

    if (regression && !p->regression_noted)
        protocol_alarm(p, SYNC_NOTE_REGRESSION, ADVISED_PROBLEM(lost));
    p->regression_noted = regression;
}

/*
 * Copies the head's lineage (its list of ancestors) to the record, once we know that this host wrote that
 * head.
 */
static void record_own_head(struct sync_protocol *p)
{
    p->record_dirty = p->record_dirty || p->record.forked ||
                      sync_position_before(sync_lineage_end(&p->record.stored), head_position(p));
    if (sync_lineage_end(&p->record.stored).epoch != head_position(p).epoch)
        p->record.end = SYNC_END_OTHER;
    p->record.stored = p->stored.head.lineage;
    p->record.forked = false;
}

static void apply_read(struct sync_protocol *p, const struct sync_step *step, const struct sync_stored *s)
{
    /*
     * A successful read clears store_problem, unless two commits have failed: a database may answer reads and
     * still refuse commits. A single failure may be just a conflict.
     */
    if (p->unstored_since_ns == 0)
        p->failed_commits = 0;
    if (p->failed_commits < 2)
        p->store_problem = no_problem;
    p->needs_causal_read = !step->causal && !plain_read_counts(p, s);
    if (p->needs_causal_read)
        return;
    if (!sync_id_equal(&s->head.root, &p->stored.head.root) ||
        s->restore.number != p->stored.restore.number) {
        p->start_problem_until_ns = 0; /* a start may work now */
        p->scan.due_ns = 0;
    }
    p->stored = *s;
    p->stored_known = true;
    if (sync_record_owns(&p->record, s))
        record_own_head(p);
    else
        p->candidate = 0; /* the database may have lost our snapshot: never make it head.proven */
    note_regression(p);
}

static void apply_preflight(struct sync_protocol *p, const struct problem *problem)
{
    p->preflight = (struct sync_preflight){.done = true,
                                           .plan = current_plan(p),
                                           .root = p->stored.head.root,
                                           .at_ns = p->now_ns,
                                           .problem = *problem};
}

static void note_fork(struct sync_protocol *p)
{
    static const struct problem fork = {"The stored files do not descend from those that this host "
                                        "stored: the database lost them, and another "
                                        "host has led since. This host's files are in a backup",
                                        "Compare the backup with the leader's files"};

    protocol_alarm(p, SYNC_NOTE_REGRESSION, &fork);
    p->record.forked = p->record_dirty = true;
}

/*
 * Takes the result of a scan, and schedules the next one. With inotify, the interval is 400 times the scan's
 * duration, which costs 0.25 % of a core. Without inotify it is shorter, because only scans find changes.
 */
static void apply_scan(struct sync_protocol *p, const struct sync_step *step, const struct sync_outcome *o,
                       uint64_t began_ns)
{
    struct sync_scan *c = &p->scan;
    uint64_t took_ns = p->now_ns - began_ns;
    uint64_t every_ns = o->watched ? max_u64(2 * SYNC_S, 400 * took_ns) : max_u64(SYNC_S / 2, 50 * took_ns);

    protocol_count_try(p, step, o);
    c->root = o->root;
    c->new_bytes = o->new_bytes;
    c->has_all_paths = step->paths == SYNC_PATHS_CONFIGURED;
    c->began_ns = began_ns;
    c->change_ns = 0;
    c->rested_ns = p->now_ns + min_u64(4 * took_ns, SYNC_S / 4);
    c->due_ns = p->now_ns + min_u64(every_ns, SCAN_EVERY_MAX_NS);
    c->fresh = true;
    p->verify = false;
    if (preparing(p))
        p->start.phase = SYNC_START_SCANNED;
}

/*
 * Enforces the interval between snapshots. It delays the next scan rather than the next commit, so that no
 * file is read and the controller is not paused in that interval.
 */
static void rest_after_snapshot(struct sync_protocol *p)
{
    struct sync_scan *c = &p->scan;

    if (p->flush_ns != 0 || preparing(p))
        return;
    c->rested_ns = max_u64(c->rested_ns, pace_next_scan_ns(&p->pace, c->new_bytes, c->first_ns));
    c->due_ns = max_u64(min_u64(c->due_ns, c->began_ns + RESCAN_NS), c->rested_ns);
}

static void apply_commit(struct sync_protocol *p, const struct sync_step *step, const struct sync_outcome *o)
{
    protocol_open_verdict(p, step);
    if (step->epoch != head_position(p).epoch || current_plan(p) != SYNC_PLAN_KEEP)
        protocol_forget_edits(p);
    /* Changes that were reported before this start must not count as unstored. */
    if (preparing(p))
        p->scan.change_ns = 0;
    p->record.keeps = p->record.keeps || step->snapshot;
    p->record.emptied = false;
    if (step->seeds)
        p->notes |= 1u << SYNC_NOTE_SEEDED;
    if (preparing(p) && p->start.storing_rest) {
        p->start.rest_stored = true;
    } else if (preparing(p) && p->start.restoring) {
        p->notes |= 1u << SYNC_NOTE_RESTORED;
        p->restored = sync_lineage_end(&step->head.lineage).number;
    }
    if (step->head.proven == p->candidate || step->seeds)
        p->candidate = 0;
    if (step->ends_restore)
        p->stored.restore = (struct sync_restore){};
    p->stored.head = step->head;
    p->stored.state = SYNC_HEAD_VALID;
    p->stored.closed = p->regression_noted = false;
    p->prune_due = o->wants_prune;
    p->start.phase = SYNC_START_PLAN;
    p->start_problem = p->set_aside_problem = no_problem;
    p->start_problem_until_ns = 0;
    record_own_head(p);
    if (step->snapshot) {
        p->pushes++;
        rest_after_snapshot(p);
        pace_note_commit(&p->pace, p->scan.new_bytes, p->now_ns);
        protocol_set_stored(p);
    }
}

static void apply_success(struct sync_protocol *p, const struct sync_step *step, const struct sync_outcome *o,
                          uint64_t began_ns)
{
    if (step->backup_all && newly_forked(p))
        note_fork(p);
    switch (step->kind) {
    case SYNC_WAIT: break;
    case SYNC_READ: apply_read(p, step, &o->stored); break;
    case SYNC_SAVE:
        p->record_dirty = false;
        p->save_problem = no_problem;
        break;
    case SYNC_DROP_SEED:
        p->seed = (struct sync_seed){};
        p->save_problem = no_problem;
        break;
    case SYNC_CHECK_OWN:
    case SYNC_CHECK_HEAD:
        apply_preflight(p, &no_problem);
        p->start.phase = preparing(p) ? SYNC_START_READY : SYNC_START_PLAN;
        break;
    case SYNC_STAGE:
        p->record.keeps = p->record.withheld = p->record.captured = false;
        /* If only some paths are restored, the rest comes from the head. So keep a torn head's alarm. */
        if (step->only.count == 0)
            p->start.torn = o->problem;
        p->start.phase = o->changes ? SYNC_START_STAGED : SYNC_START_READY;
        break;
    case SYNC_APPLY:
        p->start.phase = SYNC_START_READY;
        p->notes |= p->start.restoring ? 0 : 1u << SYNC_NOTE_APPLIED;
        break;
    case SYNC_SET_ASIDE:
        p->set_aside_problem = no_problem;
        p->record.ran = p->record.keeps = p->record.withheld = p->record.captured = false;
        p->record.push_epoch = 0;
        p->record_dirty = true;
        break;
    case SYNC_SCAN: apply_scan(p, step, o, began_ns); break;
    case SYNC_COMMIT: apply_commit(p, step, o); break;
    case SYNC_PRUNE: p->prune_due = false; break;
    case SYNC_FIND_EDITS: protocol_apply_edits(p, o, began_ns); break;
    case SYNC_RECORD_START:
        p->stored.starts = step->starts;
        p->verdict.retry_ns = 0;
        break;
    }
}

/*
 * Handles a failed step of a start. If a requested restore cannot be prepared, the start goes on without it.
 * Otherwise a bad request would leave the lease without a leader.
 */
static void apply_start_failure(struct sync_protocol *p, const struct sync_step *step,
                                const struct sync_outcome *o)
{
    struct sync_start *t = &p->start;

    if ((step->kind == SYNC_STAGE && t->restoring) || t->storing_rest) {
        t->restore_failed = true;
        t->storing_rest = false;
        protocol_alarm(p, SYNC_NOTE_FAILED, &o->problem);
    } else if (step->kind == SYNC_STAGE && o->result == SYNC_DAMAGED && !t->head_damaged &&
               sync_restore_pending(&p->stored)) {
        t->head_damaged = true;
    } else if (step->kind == SYNC_CHECK_OWN && current_plan(p) == SYNC_PLAN_APPLY) {
        /* Our own files fail the check, so give them up. The head brings a vanished directory back. */
        p->record.keeps = false;
        t->searched = true;
    } else {
        protocol_fail_start(p, &o->problem);
    }
    start_over(p);
}

static void apply_failure(struct sync_protocol *p, const struct sync_step *step, const struct sync_outcome *o)
{
    bool of_state = step->kind == SYNC_SAVE || step->kind == SYNC_DROP_SEED;

    p->failures++;
    if (of_state)
        p->save_problem = o->problem;
    if (preparing(p)) {
        apply_start_failure(p, step, o);
    } else if (step->kind == SYNC_CHECK_OWN || step->kind == SYNC_CHECK_HEAD) {
        apply_preflight(p, &o->problem);
    } else if (step->kind == SYNC_SET_ASIDE) {
        if (!p->set_aside_problem.text[0])
            protocol_alarm(p, SYNC_NOTE_FAILED, &o->problem);
        p->set_aside_problem = o->problem;
        p->set_aside_due_ns = p->now_ns + BACKUP_RETRY_NS;
    } else if (step->kind == SYNC_PRUNE) {
        p->prune_due = false; /* the next commit asks again */
    } else {
        if (!of_state || p->order.epoch != 0)
            protocol_set_blocked(p, &o->problem);
        protocol_end_flush(p, false);
        start_over(p);
        p->scan.due_ns = p->scan.rested_ns = p->now_ns + FAILED_PAUSE_NS;
    }
    if (of_state)
        p->pause_until_ns = p->now_ns + FAILED_PAUSE_NS;
}

void protocol_done(struct sync_protocol *p, const struct sync_step *step, const struct sync_outcome *o,
                   uint64_t now_ns)
{
    uint64_t began_ns = p->now_ns;

    p->step_began_ns = began_ns;
    p->now_ns = now_ns;
    /*
     * After a failure, restart the push's timer. A push that has tried for TORN_AFTER_NS (protocol_push.c)
     * may store a torn snapshot, and a database outage must not use up that time.
     */
    if (o->result != SYNC_OK)
        p->scan.first_ns = 0;
    if (o->emptied) {
        p->record.emptied = true;
        start_over(p);
    } else if (o->result == SYNC_OK) {
        apply_success(p, step, o, began_ns);
    } else if (o->result == SYNC_RETRY || step->kind == SYNC_READ) {
        p->store_problem = o->problem;
        if (p->rate_limited) /* the rate limit no longer causes the delay */
            p->problem = no_problem;
        p->rate_limited = false;
        p->failures += step->kind == SYNC_COMMIT;
        p->failed_commits += step->kind == SYNC_COMMIT;
        if (p->blocked_since_ns == 0 && p->unstored_since_ns != 0)
            p->blocked_since_ns = now_ns;
        start_over(p);
        p->pause_until_ns = now_ns + (task_open(p) ? TASK_RETRY_NS : RETRY_NS);
    } else if (step->kind == SYNC_FIND_EDITS) {
        protocol_apply_edits(p, o, began_ns);
    } else if (step->kind != SYNC_RECORD_START) {
        apply_failure(p, step, o);
    }
}

/* ------------------------------------------------------------------ the status */

const struct problem *protocol_refusal(const struct sync_protocol *p)
{
    static const struct problem wrong_key = {
        "The stored files were encrypted with another key than this host's",
        "Copy the key file from the leader. If that key is lost: {files seed}"};
    static const struct problem damaged = {"The head of the stored files is damaged or forged",
                                           "Run {files seed} on the host that led last"};
    static const struct problem half_applied = {
        "The files on this host are half-applied, and the database has lost the snapshot",
        "Let another member lead. Or repair the files, remove files/record in state_dir, and restart the "
        "sidecar"};

    if (p->stored.state == SYNC_HEAD_WRONG_KEY)
        return ADVISED_PROBLEM(wrong_key);
    return p->record.applying ? &half_applied : ADVISED_PROBLEM(damaged);
}

/* Why this member must not be elected; NULL: it can be elected. */
static const struct problem *find_obstacle(const struct sync_protocol *p, enum sync_plan plan)
{
    static const struct problem unchecked = {"The stored files have not been checked yet", ""};
    static const struct problem unseeded = {"No host has stored the files yet",
                                            "Run {files seed} on the host that has them"};
    bool checked = plan == SYNC_PLAN_KEEP || plan == SYNC_PLAN_APPLY;

    if (!p->stored_known)
        return p->store_problem.text[0] ? &p->store_problem : &unchecked;
    if (plan == SYNC_PLAN_OFF)
        return NULL;
    if (plan == SYNC_PLAN_UNSEEDED)
        return ADVISED_PROBLEM(unseeded);
    if (plan == SYNC_PLAN_REFUSE)
        return protocol_refusal(p);
    if (p->save_problem.text[0])
        return &p->save_problem;
    if (p->now_ns < p->start_problem_until_ns)
        return &p->start_problem;
    /* With a pending restore, ignore the checks below: the restore may repair what they have found. */
    if (!checked || sync_restore_pending(&p->stored))
        return NULL;
    /*
     * The backup of this host's unstored changes has failed. A start would fail, too, because it needs the
     * same backup.
     */
    if (needs_set_aside(p, plan) && p->set_aside_problem.text[0])
        return &p->set_aside_problem;
    if (!p->preflight.done)
        return plan == SYNC_PLAN_KEEP && p->order.epoch != 0 ? NULL : &unchecked;
    return p->preflight.problem.text[0] ? &p->preflight.problem : NULL;
}

static enum sync_state find_state(const struct sync_protocol *p, enum sync_plan plan, bool fit)
{
    if (!p->stored_known)
        return SYNC_STATE_UNKNOWN;
    if (plan == SYNC_PLAN_OFF || plan == SYNC_PLAN_UNSEEDED)
        return plan == SYNC_PLAN_OFF ? SYNC_STATE_OFF : SYNC_STATE_UNSEEDED;
    if (p->unstored_since_ns != 0 || plan == SYNC_PLAN_SEED || plan == SYNC_PLAN_RESEED)
        return SYNC_STATE_UNSTORED;
    if (!fit)
        return SYNC_STATE_BLOCKED;
    if (plan == SYNC_PLAN_KEEP)
        return SYNC_STATE_STORED;
    return preparing(p) ? SYNC_STATE_APPLYING : SYNC_STATE_READY;
}

static enum sync_preference find_preference(const struct sync_protocol *p, enum sync_plan plan)
{
    if (!p->stored_known)
        return SYNC_PREFER_NONE;
    if (plan == SYNC_PLAN_SEED || plan == SYNC_PLAN_RESEED)
        return plan == SYNC_PLAN_SEED ? SYNC_PREFER_SEED : SYNC_PREFER_AHEAD;
    bool lasts = p->unstored_since_ns != 0 && !has_only_failed_writes(p) &&
                 (p->problem.text[0] || p->now_ns - p->unstored_since_ns >= PUBLISH_AFTER_NS);

    return (plan == SYNC_PLAN_KEEP && lasts) || p->edits.corrected ? SYNC_PREFER_UNSTORED : SYNC_PREFER_NONE;
}

void protocol_status(const struct sync_protocol *p, struct sync_status *ret)
{
    enum sync_plan plan = current_plan(p);
    const struct problem *obstacle = find_obstacle(p, plan);

    memset(ret, 0, sizeof *ret); /* also the padding: the caller compares statuses byte by byte */
    ret->fit = !obstacle;
    ret->state = find_state(p, plan, ret->fit);
    ret->owner = p->stored_known && plan == SYNC_PLAN_KEEP;
    ret->push_fails = p->problem.text[0] && !p->rate_limited;
    ret->withheld = p->record.withheld;
    ret->half_applied = p->record.applying;
    ret->preference = find_preference(p, plan);
    if (obstacle || p->problem.text[0])
        ret->problem = obstacle ? *obstacle : p->problem;
    else if (p->unstored_since_ns != 0)
        ret->problem = p->store_problem;
    protocol_describe_edits(p, ret);
    ret->snapshot = head_position(p).number;
    ret->proven = p->stored.head.proven;
    ret->stored_s = p->stored.head.stored_s;
    ret->torn = p->stored.head.torn;
    ret->unstored_since_ns = ret->owner && has_only_failed_writes(p) ? 0 : p->unstored_since_ns;
    ret->request_ns = p->request_done_ns;
    ret->request_ok = p->request_ok;
    ret->pushes = p->pushes;
    ret->failures = p->failures;
}
