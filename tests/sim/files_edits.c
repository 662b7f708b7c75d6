/* What people change in the synced files (R24): edits, typos and their corrections. And the checker F9. */
#include "check.h"
#include "files.h"

#define CONFIGURATION 0       /* the file that people edit */
#define CURE_NS       (8 * S) /* from the end of any other start to the promote hook */
#define FAIL_LIMIT_NS (600 * S)

static uint32_t edit(struct world *w, struct host *h, bool typo)
{
    uint32_t version = files_write_one(w, h, CONFIGURATION);

    simlog(w, "admin", "%s on %s: version %u", typo ? "typo" : "edit", host_name(h->index), version);
    w->files->versions[version].typo = typo;
    files_of(w, h)->disk.chosen = true;
    return version;
}

/* The other checkers take a start's and a flush's files as they were when it began. */
static bool has_task(const struct world *w, const struct host *h)
{
    const struct file_host *f = files_of(w, h);

    return f->order.task != LEASE_SYNC_NONE || f->worker.protocol.order.task != LEASE_SYNC_NONE ||
           h->sidecar.lease.role == LEASE_ACQUIRING || h->sidecar.lease.role == LEASE_PROMOTING;
}

bool edits_inject(struct world *w, struct host *h, bool typo)
{
    h = typo && check_leader(w) ? check_leader(w) : h;
    if (!h->up || !files_host_syncs(w, h->index) || has_task(w, h))
        return false;
    edit(w, h, typo);
    if (typo)
        request_schedule(w, FAULT_RESTART);
    return true;
}

/* The step FIND_EDITS. */
void edits_find(struct world *w, struct host *h, const struct tree *head)
{
    struct file_host *f = files_of(w, h);
    struct file_disk *d = &f->disk;
    struct sync_found_edits *found = &f->worker.outcome.edits;
    unsigned paths = tree_paths(head) & f->configured;
    uint64_t tag = (f->worker.step.epoch + 1) << FILES | paths;

    for (unsigned i = 0; i < FILES; i++) {
        uint32_t v = d->tree.version[i] * (paths >> i & 1);

        if (d->baseline_tag != tag)
            found->touched |= (uint64_t)(f->worker.newest_at_start != 0 && v > f->worker.newest_at_start)
                              << i;
        else if (v != d->baseline.version[i])
            found->digest = found->digest * VERSIONS_MAX + v;
        if (d->baseline_tag != tag || v == head->version[i])
            d->baseline.version[i] = v;
        found->names.count += v != d->baseline.version[i];
    }
    d->baseline_tag = tag;
    f->worker.outcome.watched = f->worker.watches = h->index % 3 != 2;
}

/* ------------------------------------------------------------------ the drill */

bool edits_cause_outage(const struct world *w)
{
    return w->files && w->files->typo.step >= TYPO_FAILS && w->files->typo.step != TYPO_OVER;
}

static void check_start_after_correction(struct world *w, struct host *h)
{
    struct typo_drill *t = &w->files->typo;
    const struct tree *found = &files_of(w, h)->disk.tree;

    if (h->index != t->host) {
        t->other_starts++;
        return;
    }
    if (!tree_has(found, &t->expected))
        check_fail(w->check, RULE_F9, (int)h->index,
                   "%s starts with " TREE_FORMAT ", and not with its correction", host_name(h->index),
                   TREE_ARGS(*found));
    t->step = TYPO_RUNS;
    t->due_at = w->now + FAIL_LIMIT_NS;
}

/* The promote hook runs. The healing also ends the typos that were faults. */
bool edits_fail_start(struct world *w, struct host *h)
{
    if (!files_host_syncs(w, h->index))
        return false;
    struct typo_drill *t = &w->files->typo;
    const struct tree *tree = &files_of(w, h)->disk.tree, head = tree_of(&files_head(w)->row.head.root);
    uint32_t version = tree->version[CONFIGURATION];

    if (t->step == TYPO_FAILS && t->failed == 0 && !tree_has(tree, &head))
        check_fail(w->check, RULE_F9, (int)h->index, "the restart has not stored the newest state");
    if (t->step == TYPO_FAILS && t->failed == 0)
        t->due_at = w->now + random_below(w, (random_chance(w, 50) ? 1 : 8) * w->options.timing.ttl_ns);
    if (t->step == TYPO_CORRECTED)
        check_start_after_correction(w, h);
    t->failed |= (unsigned)(t->step == TYPO_FAILS) << h->index;
    return w->healed ? version == t->version : w->files->versions[version].typo;
}

/* Mostly on the host of the typo. Another host must have been at rest for a moment, to tell it from its
 * start. */
static void correct(struct world *w)
{
    struct typo_drill *t = &w->files->typo;
    const struct file_store *s = files_head(w);
    const struct snapshot *good = store_find_snapshot(s, s->starts.last.number);
    struct host *h = &w->hosts[w->options.seed % 3 == 0 ? random_below(w, w->options.members) : t->host];
    const struct file_disk *d = &files_of(w, h)->disk;

    if (t->failed == 0)
        check_fail(w->check, RULE_F9, (int)t->host, "no start has met the typo");
    if (!(t->failed >> h->index & 1) || has_task(w, h) || !files_of(w, h)->order.stopped ||
        d->baseline_tag >> FILES != d->record.sent.epoch + 1)
        return;
    if (good && good->tree.version[CONFIGURATION] == t->version)
        check_fail(w->check, RULE_F9, (int)t->host, "the last good start is said to have the typo");
    edit(w, h, false);
    *t = (struct typo_drill){.step = TYPO_CORRECTED,
                             .host = h->index,
                             .version = t->version,
                             .due_at = w->now + CURE_NS,
                             .expected = d->tree};
}

/* The time of other starts does not count, but each other member gets at most two. */
static void await_cure(struct world *w)
{
    struct typo_drill *t = &w->files->typo;
    const struct lease_row *row = &database_head(w)->row;

    if (row->state != LEASE_ROW_FREE && t->other_starts < 2 * w->options.members)
        t->due_at = w->now + CURE_NS;
    if (w->now > t->due_at)
        check_fail(w->check, RULE_F9, (int)t->host, "%s does not try its correction", host_name(t->host));
}

/* True: it is over. */
bool edits_drill(struct world *w)
{
    struct typo_drill *t = &w->files->typo;
    struct host *leader = check_leader(w);
    bool healthy = leader && files_of(w, leader)->order.healthy;

    if (t->step == TYPO_NONE && healthy &&
        files_head(w)->starts.last.epoch == leader->sidecar.lease.own.epoch) {
        *t = (struct typo_drill){.step = TYPO_MADE, .host = leader->index, .version = edit(w, leader, true)};
        t->due_at = w->now + random_below(w, random_chance(w, 80) ? S : 130 * S);
    } else if (t->step == TYPO_NONE && w->now > w->files->drill_at + FAIL_LIMIT_NS) {
        check_fail(w->check, RULE_F9, 0, "the good start is not recorded");
    } else if (t->step == TYPO_MADE && w->now >= t->due_at) {
        struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                                .request = {.id = ++w->request_id, .reason = LEASE_REASON_RESTART}};

        t->step = TYPO_FAILS;
        t->due_at = w->now + FAIL_LIMIT_NS;
        sidecar_feed(w, &w->hosts[t->host], &e);
    } else if (t->step == TYPO_FAILS && w->now >= t->due_at) {
        correct(w);
    } else if (t->step == TYPO_CORRECTED) {
        await_cure(w);
    } else if (t->step == TYPO_RUNS && files_check_stored(w, leader, t->due_at)) {
        t->step = TYPO_OVER;
    }
    return t->step == TYPO_OVER;
}
