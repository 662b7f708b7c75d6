/*
 * Chooses the steps that store the files of a running controller (R18).
 *
 * To get a whole scan, we may ask the sidecar for a pause. A pause is *missed* if it did not cover the whole
 * read.
 */
#include "optional/files/protocol_internal.h"
#include "util/advice.h"
#include "util/macro.h"

#define TORN_AFTER_NS         SYNC_S
#define TRIES_FOR_EQUAL_SCANS 2
#define TRIES_WITHOUT_PAUSE   3
#define HELD_PAUSES_MAX       2 /* if files change in this many pauses, another program writes them */
#define MISSED_PAUSES_MAX     3 /* this many missed pauses are reported as a problem */
#define TRY_EVERY_NS          (500 * SYNC_MS) /* the interval of scans until a pause is allowed */

static const struct problem foreign_files = {
    "The controller runs here on files that differ from the stored ones, so nothing is stored",
    "To keep this host's files: {files seed}. To get the stored ones: {restart}"};
static const struct problem emptied = {
    "The synced files have vanished with their file system while the controller ran, so nothing is stored",
    "To get the stored ones: {restart}"};
static const struct problem too_fast = {"The synced files change faster than 128 KB/s, so pushes are delayed",
                                        "Exclude logs and caches with sync_exclude, never a database's "
                                        "journal or WAL. {files} shows what changes"};
static const struct problem too_slow = {
    "The synced files keep changing, and were not read within a pause of the controller, so pushes are "
    "delayed",
    "Check this host's load. Exclude logs and caches with sync_exclude, never a database's journal or WAL"};

/*
 * The earliest time at which we may ask for a pause. If the sidecar waits for this push (task_open()), we may
 * always ask: the controller has stopped then, so the sidecar refuses the pause at once.
 */
static uint64_t pause_allowed_ns(const struct sync_protocol *p)
{
    return task_open(p) ? 0 : p->scan.pause_allowed_ns;
}

static bool needs_pause(const struct sync_scan *c)
{
    return c->first_ns != 0 && c->tries.unsteady >= TRIES_WITHOUT_PAUSE;
}

/*
 * Should the next scan try to read all files at one instant? Not the first one, and not after a missed pause.
 * Only an ordinary scan caches what it has read of new files, and all uncached files must be read during the
 * pause. Without that scan, many files that appear during a push would make us miss every later pause
 * (R23.7).
 */
static bool tries_instant(const struct sync_scan *c)
{
    return c->first_ns != 0 && c->tries.last_pause != SYNC_PAUSE_MISSED;
}

static struct sync_step scan_if_due(const struct sync_protocol *p, enum sync_plan plan)
{
    bool all = plan == SYNC_PLAN_SEED || plan == SYNC_PLAN_RESEED || p->seed.present;
    bool instant = tries_instant(&p->scan);

    if (p->now_ns < p->scan.due_ns)
        return NOTHING;
    return (struct sync_step){.kind = SYNC_SCAN,
                              .paths = all ? SYNC_PATHS_CONFIGURED : SYNC_PATHS_OF_HEAD,
                              .seeds = plan == SYNC_PLAN_SEED,
                              .verify = p->verify || (plan != SYNC_PLAN_KEEP && p->scan.first_ns == 0),
                              .instant = instant,
                              .pause = instant && needs_pause(&p->scan) && p->now_ns >= pause_allowed_ns(p),
                              .final = p->flush_ns != 0};
}

static struct sync_step scan_again(struct sync_protocol *p, uint64_t at_ns)
{
    p->scan.fresh = false;
    p->scan.due_ns = min_u64(p->scan.due_ns, at_ns);
    return NOTHING;
}

void protocol_count_try(struct sync_protocol *p, const struct sync_step *scan, const struct sync_outcome *o)
{
    struct sync_scan *c = &p->scan;
    struct sync_tries *t = &c->tries;

    c->whole = scan->instant && !o->unsteady;
    c->stable = sync_id_equal(&c->root, &o->root);
    t->all++;
    t->unsteady = o->unsteady ? t->unsteady + 1 : 0;
    t->missed_pauses += o->pause.result == SYNC_PAUSE_MISSED;
    t->held_pauses += o->pause.result == SYNC_PAUSE_HELD;
    t->last_pause = o->pause.result;
    if (o->pause.length_ns != 0)
        c->pause_allowed_ns = p->now_ns + sync_pause_interval_ns(o->pause.length_ns);
}

/*
 * Should the last scan be committed? A torn scan is committed only if pauses are impossible, or have not
 * stopped the changes. While a later pause may help, the older, whole head is better (R23).
 */
static bool is_worth_storing(const struct sync_protocol *p)
{
    const struct sync_scan *c = &p->scan;

    /* Prefer two equal scans in a row: a change of several files may be only half done. */
    if (c->whole)
        return c->stable || c->tries.all >= TRIES_FOR_EQUAL_SCANS;
    if (c->tries.last_pause == SYNC_PAUSE_HELD)
        return c->tries.held_pauses >= HELD_PAUSES_MAX && p->now_ns - c->first_ns >= TORN_AFTER_NS;
    return c->tries.last_pause == SYNC_PAUSE_IMPOSSIBLE && p->now_ns - c->first_ns >= TORN_AFTER_NS;
}

static struct sync_step try_again(struct sync_protocol *p)
{
    struct sync_scan *c = &p->scan;

    if (c->tries.last_pause == SYNC_PAUSE_MISSED && c->tries.missed_pauses >= MISSED_PAUSES_MAX) {
        protocol_set_blocked(p, &too_slow);
        p->rate_limited = true; /* only a delay: a planned stop would store the files */
        if (!task_open(p))
            protocol_end_flush(p, false);
    }
    if (needs_pause(c) && pause_allowed_ns(p) > p->now_ns) {
        c->rested_ns = min_u64(pause_allowed_ns(p), p->now_ns + TRY_EVERY_NS);
        return scan_again(p, c->rested_ns);
    }
    bool at_once = p->flush_ns != 0 && c->tries.unsteady <= TRIES_WITHOUT_PAUSE;

    return scan_again(p, at_once ? p->now_ns : p->now_ns + BETWEEN_SCANS_NS);
}

/*
 * Can a later scan that equals the torn head prove it whole? Only if that head was read from our disk. If we
 * wrote that snapshot to our disk, at a failover or a restore, our files equal it and are just as torn.
 */
static bool head_may_become_whole(const struct sync_protocol *p)
{
    uint64_t number = head_position(p).number;

    return p->stored.head.torn && number != sync_lineage_inherited(&p->stored.head.lineage) &&
           number != p->restored;
}

/*
 * Chooses the next step of a push. The first scan finds a change and its size. Once the rate limit allows
 * that size, further scans try to read all files at one instant. The commit follows.
 */
struct sync_step protocol_push(struct sync_protocol *p, enum sync_plan plan, bool allowed)
{
    struct sync_scan *c = &p->scan;
    bool same = plan == SYNC_PLAN_KEEP && sync_id_equal(&c->root, &p->stored.head.root) && c->new_bytes == 0;
    bool urgent = p->flush_ns != 0 || plan == SYNC_PLAN_SEED || p->verdict.has_correction;

    if (protocol_withholds_without_loss(p)) {
        protocol_skip_push(p);
        return NOTHING;
    }
    allowed = allowed && !protocol_withholds(p);
    if (!c->fresh)
        return scan_if_due(p, plan);
    if (same && !(head_may_become_whole(p) && allowed)) {
        protocol_set_stored(p);
        return NOTHING;
    }
    if (!same && p->unstored_since_ns == 0)
        p->unstored_since_ns = c->began_ns;
    if (protocol_withholds(p))
        protocol_publish_withheld(p);
    if (!allowed) {
        c->first_ns = 0;
        if (!p->order.stalled) /* a starting controller that writes a lot must not cause constant scans */
            c->rested_ns = p->now_ns + SYNC_S;
        return scan_again(p, LEASE_NEVER);
    }
    if (c->first_ns != 0)
        return is_worth_storing(p) ? protocol_send_commit(p, protocol_make_commit(p, plan, true))
                                   : try_again(p);
    uint64_t allowed_ns = pace_allowed_ns(&p->pace, c->new_bytes, p->now_ns);

    if (!urgent && allowed_ns > p->now_ns) {
        protocol_set_blocked(p, ADVISED_PROBLEM(too_fast));
        p->rate_limited = true;
        c->due_ns = c->rested_ns = allowed_ns;
        return scan_again(p, c->rested_ns);
    }
    c->first_ns = c->began_ns;
    c->tries = (struct sync_tries){};
    return try_again(p);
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

/*
 * Chooses the next step for the head's owner. The owner pushes only once the controller has been healthy, at
 * a planned stop, or on request (R18.14). A controller that has never been healthy may have damaged the
 * files.
 */
struct sync_step protocol_next_for_owner(struct sync_protocol *p, bool our_epoch)
{
    uint64_t epoch = p->stored.epoch;
    bool trusted =
        (our_epoch && (p->order.healthy || p->order.task == LEASE_SYNC_FLUSH)) || p->request_ns != 0;

    /*
     * We lead, but the head has an older epoch: the controller was already running, so no start has written
     * our epoch to the head. Write it now.
     */
    if (our_epoch && head_position(p).epoch != epoch && !p->order.stalled)
        return protocol_send_commit(p, protocol_make_commit(p, SYNC_PLAN_KEEP, false));
    if (head_position(p).epoch == epoch && trusted && p->record.push_epoch != epoch) {
        p->record.push_epoch = epoch;
        p->record.keeps = true;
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

/*
 * Chooses the next step if we lead with a controller that was already running, while another host owns the
 * head. No start has written the head's files to our disk. So this host becomes the owner only if a scan
 * shows that its files equal the head.
 */
struct sync_step protocol_take_over_if_equal(struct sync_protocol *p)
{
    if (!p->scan.fresh)
        return scan_if_due(p, SYNC_PLAN_KEEP);
    if (sync_id_equal(&p->scan.root, &p->stored.head.root))
        return protocol_send_commit(p, protocol_make_commit(p, SYNC_PLAN_APPLY, false));
    protocol_set_blocked(p, p->record.emptied ? ADVISED_PROBLEM(emptied) : ADVISED_PROBLEM(foreign_files));
    protocol_end_flush(p, false);
    return scan_again(p, LEASE_NEVER);
}
