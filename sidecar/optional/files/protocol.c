/* Chooses the next step of file sync (R18). */
#include "optional/files/protocol_internal.h"
#include "util/macro.h"

#define READ_EVERY_NS     SYNC_S
#define RECHECK_NS        (10 * SYNC_S)
#define RECHECK_SOON_NS   (2 * SYNC_S) /* after a new snapshot, or after a failed check */
#define UNSTORED_ALARM_NS (30 * SYNC_S)

enum sync_plan protocol_plan(const struct sync_record *r, const struct sync_seed *seed,
                             const struct sync_stored *s)
{
    struct sync_position ours = sync_lineage_end(&r->stored);
    bool valid = s->state == SYNC_HEAD_VALID;
    bool went_back = !r->emptied && sync_position_before(sync_lineage_end(&s->head.lineage), ours);

    if (r->applying) /* half-applied files must not be used or stored */
        return valid && !went_back ? SYNC_PLAN_APPLY : SYNC_PLAN_REFUSE;
    if (seed->present && (seed->replace || s->closed || s->state == SYNC_HEAD_NONE))
        return SYNC_PLAN_SEED;
    if (s->closed)
        return SYNC_PLAN_OFF;
    if (s->state == SYNC_HEAD_NONE)
        return went_back ? SYNC_PLAN_RESEED : SYNC_PLAN_UNSEEDED;
    /*
     * A damaged head does not show who led last. So a host stores its files again only if it wrote in the
     * current epoch: then no other host has led since.
     */
    if (!valid)
        return s->state == SYNC_HEAD_DAMAGED && went_back && ours.epoch == s->epoch ? SYNC_PLAN_RESEED
                                                                                    : SYNC_PLAN_REFUSE;
    if (went_back)
        return SYNC_PLAN_RESEED;
    return sync_record_owns(r, s) && !r->emptied ? SYNC_PLAN_KEEP : SYNC_PLAN_APPLY;
}

void protocol_amend_saved_state(const struct sync_record *r, struct lease_saved_state *saved)
{
    /*
     * R8: the state file may be lost while the record survives. New epochs must still be higher than the
     * record's. Otherwise this host's old files would count as newer than those of later starts.
     */
    saved->epoch_seen = max_u64(saved->epoch_seen, r->sent.epoch);
    /*
     * Treat an interrupted apply as an interrupted start, so that the sidecar does not accept a controller
     * that runs on half-applied files.
     */
    saved->mid_promote = saved->mid_promote || r->applying;
}

static struct sync_step read_causally(struct sync_protocol *p)
{
    p->needs_causal_read = true;
    return (struct sync_step){.kind = SYNC_READ, .causal = true};
}

/* ------------------------------------------------------------------ moving the head */

/* Builds the commit that makes this host the head's owner in the current epoch. */
struct sync_step protocol_make_commit(const struct sync_protocol *p, enum sync_plan plan, bool snapshot)
{
    const struct sync_record *r = &p->record;
    struct sync_position position = {p->stored.epoch, head_position(p).number, sync_writer_of(r->host)};
    struct sync_step step = {.kind = SYNC_COMMIT,
                             .epoch = position.epoch,
                             .head = p->stored.head,
                             .snapshot = snapshot,
                             .keep = p->candidate,
                             .seeds = plan == SYNC_PLAN_SEED,
                             .ends_restore = plan == SYNC_PLAN_SEED || plan == SYNC_PLAN_RESEED};

    /*
     * If our record is ahead of the head, continue the record's lineage. Not even a seed begins a new
     * lineage: the other hosts would not find their own positions in it, and would back up all their files.
     * That does not apply if we have taken the head's files.
     */
    if (plan != SYNC_PLAN_APPLY && sync_position_before(head_position(p), sync_lineage_end(&r->stored)))
        step.head.lineage = r->stored;
    if (snapshot) {
        position.number =
            max_u64(position.number, max_u64(r->sent.number, sync_lineage_end(&r->stored).number)) + 1;
        step.head.root = p->scan.root;
        step.head.torn = !p->scan.whole;
    }
    step.head.owner = r->host;
    sync_lineage_extend(&step.head.lineage, position);
    return step;
}

/*
 * Returns the commit @step, or first a step that saves the commit's position in the record. If the database's
 * answer is lost, that saved position lets us recognise the head as ours (R18.8).
 */
struct sync_step protocol_send_commit(struct sync_protocol *p, struct sync_step step)
{
    struct sync_record *r = &p->record;
    struct sync_position position = sync_lineage_end(&step.head.lineage);

    if (step.ends_restore)
        step.head.restore_epoch = step.epoch;
    if (!sync_position_before(r->sent, position) && !r->applying && r->ran)
        return step;
    if (sync_position_before(r->sent, position))
        r->sent = position;
    r->applying = false;
    r->ran = true;
    p->saved_commit = step;
    p->has_saved_commit = true;
    return save_record(p);
}

/* ------------------------------------------------------------------ a start */

static struct sync_step stage(const struct sync_protocol *p)
{
    const struct sync_start *t = &p->start;

    return (struct sync_step){
        .kind = SYNC_STAGE,
        .epoch = p->order.epoch,
        .root = t->restoring ? p->stored.restore.root : p->stored.head.root,
        .only = t->restoring ? p->stored.restore.only : (struct sync_selection){},
        .paths = t->restoring && t->head_damaged ? SYNC_PATHS_OF_STAGED : SYNC_PATHS_OF_HEAD,
        .backup_all = t->plan == SYNC_PLAN_APPLY && (newly_forked(p) || t->head_damaged)};
}

/*
 * Stores this host's files before a restore of only some paths. That restore must keep the unselected files
 * as they are. An interrupted apply is repeated from the head, so the head must have those files first.
 */
static struct sync_step store_rest(struct sync_protocol *p)
{
    if (p->start.phase != SYNC_START_SCANNED)
        return (struct sync_step){.kind = SYNC_SCAN,
                                  .paths = SYNC_PATHS_OF_HEAD,
                                  .only = p->stored.restore.only,
                                  .instant = true,
                                  .final = true};
    bool differs = !sync_id_equal(&p->scan.root, &p->stored.head.root) || p->scan.new_bytes != 0;

    return protocol_send_commit(p, protocol_make_commit(p, SYNC_PLAN_KEEP, differs));
}

static void allow_start(struct sync_protocol *p)
{
    if (p->start.torn.text[0])
        protocol_alarm(p, SYNC_NOTE_TORN, &p->start.torn);
    answer_order(p, true);
}

/*
 * Decides what a start does with the files. If a restore is pending, a host that is not the owner applies the
 * head first, because the snapshot to restore may lack some paths. If the head's snapshot is damaged, the
 * host goes straight to the restore.
 */
static struct sync_step plan_start(struct sync_protocol *p)
{
    struct sync_start *t = &p->start;
    bool restore = sync_restore_pending(&p->stored);

    if (protocol_start_needs_search(p))
        return protocol_find_edits(p);
    t->plan = current_plan(p);
    if (t->plan == SYNC_PLAN_APPLY && protocol_keeps_own(p))
        t->plan = SYNC_PLAN_KEEP;
    t->restoring = restore && !t->restore_failed &&
                   (t->plan == SYNC_PLAN_KEEP || (t->plan == SYNC_PLAN_APPLY && t->head_damaged));
    t->storing_rest = t->restoring && t->plan == SYNC_PLAN_KEEP && p->stored.restore.only.count > 0 &&
                      !t->rest_stored && !has_only_failed_writes(p);
    if (t->storing_rest)
        return store_rest(p);
    if (t->restoring || t->plan == SYNC_PLAN_APPLY)
        return stage(p);
    if (t->plan == SYNC_PLAN_KEEP && (restore || head_position(p).epoch != p->order.epoch))
        return (struct sync_step){.kind = SYNC_CHECK_OWN};

    if (t->plan == SYNC_PLAN_REFUSE)
        protocol_fail_start(p, protocol_refusal(p));
    else if (t->plan == SYNC_PLAN_SEED || t->plan == SYNC_PLAN_RESEED)
        t->phase = SYNC_START_READY;
    else
        allow_start(p);
    return NOTHING;
}

/* Moves the head, once the disk has the files that the controller will start with. */
static struct sync_step finish_start(struct sync_protocol *p)
{
    struct sync_start *t = &p->start;
    bool own_files = t->plan == SYNC_PLAN_SEED || t->plan == SYNC_PLAN_RESEED;

    if (t->plan == SYNC_PLAN_APPLY && p->stored.closed) { /* syncing is off: we only finished an apply */
        t->phase = SYNC_START_PLAN;
        p->record.applying = false;
        return save_record(p);
    }
    if ((own_files || t->restoring) && t->phase != SYNC_START_SCANNED)
        return (struct sync_step){.kind = SYNC_SCAN,
                                  .paths = own_files ? SYNC_PATHS_CONFIGURED : stage(p).paths,
                                  .seeds = t->plan == SYNC_PLAN_SEED || t->restoring,
                                  .verify = own_files || t->head_damaged,
                                  .instant = true,
                                  .final = true};
    struct sync_step step = protocol_make_commit(p, t->plan, own_files || t->restoring);

    step.head.torn = step.head.torn || (t->restoring && t->torn.text[0]);
    step.ends_restore = step.ends_restore || t->restoring || t->restore_failed;
    return protocol_send_commit(p, step);
}

/*
 * Chooses the next step of a start. It first waits until a read shows our epoch. No earlier leader can commit
 * after that, so the head of that read is final.
 *
 * Each start moves the head, even if this host already owns it. If the database has lost commits, another
 * host's record could otherwise stay ahead of the head, and that host would later replace the files of this
 * start.
 */
static struct sync_step next_for_start(struct sync_protocol *p)
{
    if (!is_our_epoch(p, p->order.epoch)) {
        p->needs_causal_read = true;
        p->pause_until_ns = p->now_ns + BETWEEN_SCANS_NS;
        return NOTHING;
    }
    if (p->start.phase == SYNC_START_PLAN) {
        struct sync_step step = plan_start(p);

        if (p->start.phase == SYNC_START_PLAN)
            return step;
    }
    if (p->start.storing_rest)
        return store_rest(p);
    if (p->start.phase != SYNC_START_STAGED)
        return finish_start(p);
    if (p->record.applying)
        return (struct sync_step){.kind = SYNC_APPLY};
    p->record.applying = true;
    return save_record(p);
}

/* ------------------------------------------------------------------ choosing */

static struct sync_step next_for_files(struct sync_protocol *p, enum sync_plan plan)
{
    const struct sync_record *r = &p->record;
    bool our_epoch = is_our_epoch(p, p->order.epoch);
    bool our_start = our_epoch || is_our_epoch(p, sync_lineage_end(&r->stored).epoch);

    if (plan == SYNC_PLAN_KEEP)
        return protocol_next_for_owner(p, our_epoch);
    if ((plan == SYNC_PLAN_SEED || plan == SYNC_PLAN_RESEED) && our_start)
        return protocol_push(p, plan, !p->order.stalled);
    if (plan == SYNC_PLAN_APPLY && our_epoch && !r->applying)
        return protocol_take_over_if_equal(p);

    protocol_end_flush(p, p->request_ns == 0 && (plan == SYNC_PLAN_OFF || plan == SYNC_PLAN_UNSEEDED));
    p->scan.fresh = false;
    p->scan.first_ns = p->scan.due_ns = 0;
    if (plan == SYNC_PLAN_REFUSE && our_epoch) {
        protocol_set_blocked(p, protocol_refusal(p));
        return NOTHING;
    }
    if (needs_set_aside(p, plan) && p->order.epoch == 0 && p->now_ns >= p->set_aside_due_ns)
        return (struct sync_step){.kind = SYNC_SET_ASIDE,
                                  .epoch = sync_lineage_end(&r->stored).epoch,
                                  .backup_all = newly_forked(p)};
    p->unstored_since_ns = p->blocked_since_ns = p->scan.change_ns = 0;
    p->problem = (struct problem){};
    return NOTHING;
}

static struct sync_step preflight_if_due(const struct sync_protocol *p, enum sync_plan plan)
{
    const struct sync_preflight *c = &p->preflight;
    bool soon =
        c->problem.text[0] || (plan == SYNC_PLAN_APPLY && !sync_id_equal(&c->root, &p->stored.head.root));

    if ((plan != SYNC_PLAN_KEEP && plan != SYNC_PLAN_APPLY) || p->order.stalled ||
        (c->done && c->plan == plan && p->now_ns - c->at_ns < (soon ? RECHECK_SOON_NS : RECHECK_NS)))
        return NOTHING;
    return (struct sync_step){.kind = plan == SYNC_PLAN_KEEP ? SYNC_CHECK_OWN : SYNC_CHECK_HEAD};
}

/*
 * Has another member led since the seed was requested? If we have claimed the lease after that member, the
 * lease row no longer names it. So check the head's owner, too.
 */
static bool other_led_since_seed(const struct sync_protocol *p)
{
    const struct sync_stored *s = &p->stored;

    return (s->epoch > p->seed.epoch && s->other_holder) ||
           (head_position(p).epoch > p->seed.epoch && !sync_id_equal(&s->head.owner, &p->record.host));
}

static struct sync_step choose_step(struct sync_protocol *p)
{
    bool stalled = p->order.stalled && p->stored_known;

    if (p->now_ns < p->pause_until_ns)
        return NOTHING;
    if (p->record_dirty)
        return save_record(p);
    if (p->has_saved_commit) {
        p->has_saved_commit = false;
        return p->saved_commit;
    }
    if (p->needs_causal_read)
        return stalled ? NOTHING : read_causally(p);
    if (p->seed.present && (p->seed_spent || other_led_since_seed(p)))
        return (struct sync_step){.kind = SYNC_DROP_SEED};
    struct sync_step step = protocol_record_start_if_due(p);

    if (step.kind != SYNC_WAIT)
        return step;
    if (preparing(p))
        return next_for_start(p);
    if (p->now_ns >= p->read_due_ns && !stalled && !p->scan.fresh) {
        p->read_due_ns = p->now_ns + READ_EVERY_NS;
        return (struct sync_step){.kind = SYNC_READ};
    }
    enum sync_plan plan = current_plan(p);

    step = protocol_find_edits_if_due(p, plan);
    if (step.kind == SYNC_WAIT)
        step = next_for_files(p, plan);
    return step.kind != SYNC_WAIT || p->flush_ns != 0 ? step : preflight_if_due(p, plan);
}

static uint64_t next_wakeup_ns(const struct sync_protocol *p)
{
    uint64_t wake_ns = p->read_due_ns > p->now_ns ? p->read_due_ns : p->now_ns + READ_EVERY_NS;

    if (p->now_ns < p->pause_until_ns)
        return p->pause_until_ns;
    if (p->edits.due_ns > p->now_ns)
        wake_ns = min_u64(wake_ns, p->edits.due_ns);
    return p->scan.due_ns > p->now_ns ? min_u64(wake_ns, p->scan.due_ns) : wake_ns;
}

/* Raises an alarm for changes that stay unstored. Repeated delays by the rate limit raise only one. */
static void alarm_if_blocked(struct sync_protocol *p)
{
    /* Restart the alarm's timer while the cluster blocks writes. That is routine, as in a schema change. */
    if (p->order.stalled && p->blocked_since_ns != 0)
        p->blocked_since_ns = p->now_ns;
    p->rate_noted = p->rate_noted && (p->rate_limited || p->now_ns < p->pace.paid_until_ns);
    if (p->blocked_since_ns == 0 || p->now_ns - p->blocked_since_ns < UNSTORED_ALARM_NS ||
        (p->rate_limited ? p->rate_noted : p->unstored_noted))
        return;
    if (p->rate_limited)
        p->rate_noted = true;
    else
        p->unstored_noted = true;
    protocol_alarm(p, SYNC_NOTE_UNSTORED, p->problem.text[0] ? &p->problem : &p->store_problem);
}

struct sync_step protocol_next(struct sync_protocol *p, uint64_t now_ns)
{
    p->now_ns = now_ns;
    p->step_began_ns = 0;
    alarm_if_blocked(p);
    struct sync_step step = choose_step(p);

    if (step.kind == SYNC_WAIT) /* the first call may have changed the state, so that a step is due now */
        step = choose_step(p);
    if (step.kind == SYNC_WAIT)
        step.until_ns = next_wakeup_ns(p);
    return step;
}
