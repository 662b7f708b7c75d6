/*
 * Records the controller's last good start, and the snapshot with which it began (R24). A start is *good* if
 * the controller becomes healthy, and does not crash soon afterwards. Most controllers read their settings
 * only once. So a healthy controller does not prove that a start on a later snapshot would work.
 */
#include "optional/files/protocol_internal.h"

#define RETRY_NS (3 * SYNC_S)
/*
 * A controller may start on files that are in no snapshot yet. The next snapshot is then recorded as the
 * start's snapshot, but only if it is stored within this time after the controller became healthy.
 */
#define FIRST_SNAPSHOT_NS (15 * SYNC_S)

/*
 * Does @commit store newly synced paths for the first time, after `files seed`? No snapshot has those paths
 * as they were when the controller started. So this commit's snapshot is recorded for the start instead.
 */
static bool stores_new_paths(const struct sync_protocol *p, const struct sync_step *commit)
{
    return commit->snapshot && !commit->head.torn && p->seed.present && p->scan.has_all_paths &&
           (!p->seed.replace || p->stored.starts.last.number == 0);
}

/* Begins to track a start and its snapshot. Call before p->stored gets the head of @commit. */
void protocol_open_verdict(struct sync_protocol *p, const struct sync_step *commit)
{
    if (!preparing(p) && !stores_new_paths(p, commit))
        return;
    bool stored = commit->snapshot || p->start.plan == SYNC_PLAN_APPLY ||
                  (current_plan(p) == SYNC_PLAN_KEEP && p->scan.change_ns == 0 &&
                   sync_id_equal(&p->scan.root, &commit->head.root));

    p->verdict = (struct sync_verdict){
        .epoch = commit->epoch,
        .number = stored && !commit->head.torn ? sync_lineage_end(&commit->head.lineage).number : 0,
        .good_ns = p->verdict.epoch == commit->epoch ? p->verdict.good_ns : 0,
        .awaits_snapshot = !stored,
        .has_correction = !stored && (p->edits.names.count > 0 || p->verdict.has_correction)};
}

/*
 * The core decides whether the start was good (R22.3), and tells us in @order. Saves that result, because the
 * next order may lack it.
 */
void protocol_record_health(struct sync_protocol *p, const struct lease_sync_order *order, uint64_t now_ns)
{
    struct sync_verdict *v = &p->verdict;

    if (order->healthy && order->epoch == v->epoch && v->good_ns == 0)
        v->good_ns = now_ns;
    if (!order->crashed || p->order.crashed)
        return;
    v->crashed = true;
    v->crashed_early = order->crashed_early;
}

/*
 * Records the head as the start's snapshot, if the start began on files that were in no snapshot. The first
 * whole snapshot is the closest to those files. Call when the head equals the files on the disk.
 */
void protocol_record_first_snapshot(struct sync_protocol *p)
{
    struct sync_verdict *v = &p->verdict;

    v->has_correction = false;
    if (!v->awaits_snapshot || p->stored.head.torn)
        return;
    v->awaits_snapshot = false;
    if (v->good_ns == 0 || p->now_ns - v->good_ns < FIRST_SNAPSHOT_NS)
        v->number = head_position(p).number;
}

struct sync_step protocol_record_start_if_due(struct sync_protocol *p)
{
    struct sync_verdict *v = &p->verdict;
    const struct sync_starts *old = &p->stored.starts;
    struct sync_step step = {.kind = SYNC_RECORD_START, .epoch = p->order.epoch, .starts = *old};
    struct sync_good_start *last = &step.starts.last;

    if (v->crashed_early && last->epoch == v->epoch) {
        step.epoch = v->epoch;
        *last = old->previous;
    } else if (p->order.healthy && is_our_epoch(p, step.epoch) && current_plan(p) == SYNC_PLAN_KEEP) {
        if (last->epoch != step.epoch)
            step.starts.previous = *last;
        last->epoch = step.epoch;
        last->number = v->epoch == step.epoch && v->number != 0 ? v->number : last->number;
    }
    if (!old->recorded || p->order.stalled || p->now_ns < v->retry_ns || old->last.epoch > step.epoch ||
        (last->epoch == old->last.epoch && last->number == old->last.number))
        return NOTHING;
    /*
     * The caller prefers this step to all steps that store files. Delay its next try, so that files are still
     * stored if this step keeps failing.
     */
    v->retry_ns = p->now_ns + RETRY_NS;
    return step;
}
