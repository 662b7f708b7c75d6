/* Chooses the steps that store the files of a running controller (R18). */
#include "sync/protocol_internal.h"
#include "util/macro.h"

#define TORN_AFTER_NS SYNC_S

static const struct sync_problem foreign_files = {
    "The controller runs here on files that differ from the stored ones, so nothing is stored",
    "To keep this host's files: galera-lease files seed. To get the stored ones: galera-lease restart"};
static const struct sync_problem too_fast = {
    "The synced files change faster than 128 KB/s, so pushes are delayed",
    "Exclude logs and caches with sync_exclude, never a database's journal or WAL. galera-lease files shows "
    "what changes"};

static struct sync_step scan_if_due(const struct sync_protocol *p, enum sync_plan plan)
{
    bool all = plan == SYNC_PLAN_SEED || plan == SYNC_PLAN_RESEED || p->seed.present;

    if (p->now_ns < p->scan.due_ns)
        return NOTHING;
    return (struct sync_step){.kind = SYNC_SCAN,
                              .paths = all ? SYNC_PATHS_CONFIGURED : SYNC_PATHS_OF_HEAD,
                              .seeds = plan == SYNC_PLAN_SEED,
                              .verify = p->verify || (plan != SYNC_PLAN_KEEP && p->scan.first_ns == 0),
                              .final = p->flush_ns != 0};
}

static struct sync_step scan_again(struct sync_protocol *p, uint64_t at_ns)
{
    p->scan.fresh = false;
    p->scan.due_ns = min_u64(p->scan.due_ns, at_ns);
    return NOTHING;
}

struct sync_step protocol_push(struct sync_protocol *p, enum sync_plan plan, bool allowed)
{
    struct sync_scan *c = &p->scan;
    bool same = plan == SYNC_PLAN_KEEP && sync_id_equal(&c->root, &p->stored.head.root) && c->new_bytes == 0;
    bool urgent = p->flush_ns != 0 || plan == SYNC_PLAN_SEED;

    if (!c->fresh)
        return scan_if_due(p, plan);
    if (same && !(p->stored.head.torn && c->steady && allowed)) {
        protocol_mark_stored(p);
        return NOTHING;
    }
    if (!same && p->unstored_since_ns == 0)
        p->unstored_since_ns = c->began_ns;
    if (!allowed)
        return scan_again(p, LEASE_NEVER);
    if (c->first_ns == 0)
        c->first_ns = c->began_ns;
    if (!c->steady && p->now_ns - c->first_ns < TORN_AFTER_NS)
        return scan_again(p, p->flush_ns != 0 ? p->now_ns : p->now_ns + SETTLE_NS);
    uint64_t allowed_ns = pace_allowed_ns(&p->pace, c->new_bytes, p->now_ns);

    if (!urgent && allowed_ns > p->now_ns) {
        protocol_mark_blocked(p, &too_fast);
        p->rate_limited = true;
        c->due_ns = c->rested_ns = allowed_ns;
        return scan_again(p, c->rested_ns);
    }
    return protocol_send_commit(p, protocol_make_commit(p, plan, true));
}

static struct sync_step prove_snapshot(struct sync_protocol *p)
{
    const struct sync_head *h = &p->stored.head;

    if (p->candidate == 0 && !h->torn && h->proven != head_position(p).number) {
        p->candidate = head_position(p).number;
        p->candidate_since_ns = p->now_ns;
    }
    if (p->candidate == 0 || p->now_ns - p->candidate_since_ns < p->proof_ns)
        return NOTHING;
    struct sync_step step = protocol_make_commit(p, SYNC_PLAN_KEEP, false);

    step.head.proven = p->candidate;
    return protocol_send_commit(p, step);
}

/* A start that has never been healthy may have damaged the files. They must not become the head. */
struct sync_step protocol_next_for_owner(struct sync_protocol *p, bool our_epoch)
{
    uint64_t epoch = p->stored.epoch;
    bool trusted =
        (our_epoch && (p->order.healthy || p->order.task == LEASE_FILES_FLUSH)) || p->request_ns != 0;

    if (our_epoch && head_position(p).epoch != epoch && !p->order.stalled) /* an adoption */
        return protocol_send_commit(p, protocol_make_commit(p, SYNC_PLAN_KEEP, false));
    if (head_position(p).epoch == epoch && trusted && p->record.push_epoch != epoch) {
        p->record.push_epoch = epoch;
        p->scan.due_ns = 0;
        return save_record(p);
    }
    if (!is_our_epoch(p, p->record.push_epoch))
        protocol_end_flush(p, false);
    bool allowed = is_our_epoch(p, p->record.push_epoch) && !p->order.stalled;
    struct sync_step step = protocol_push(p, SYNC_PLAN_KEEP, allowed);

    if (step.kind != SYNC_WAIT || !allowed || p->flush_ns != 0)
        return step;
    if (p->prune_due)
        return (struct sync_step){.kind = SYNC_PRUNE, .epoch = epoch, .keep = p->candidate};
    return our_epoch && p->order.healthy ? prove_snapshot(p) : NOTHING;
}

/* An adoption or a resume has not waited for the files. We own them only if they equal the head. */
struct sync_step protocol_take_over_if_equal(struct sync_protocol *p)
{
    if (!p->scan.fresh)
        return scan_if_due(p, SYNC_PLAN_KEEP);
    if (sync_id_equal(&p->scan.root, &p->stored.head.root))
        return protocol_send_commit(p, protocol_make_commit(p, SYNC_PLAN_APPLY, false));
    protocol_mark_blocked(p, &foreign_files);
    protocol_end_flush(p, false);
    return scan_again(p, LEASE_NEVER);
}
