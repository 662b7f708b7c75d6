/*
 * Decides when a host keeps its own files although another host owns the head (R24). This lets an operator
 * fix a bad setting that makes each start fail.
 *
 * An edit is a *correction* if the latest start was not good, and the controller has failed on this host. Any
 * other edit is only reported, because the next start overwrites it.
 *
 * A *search* looks for edits on the disk.
 */
#include "optional/files/protocol_internal.h"
#include "util/macro.h"

#define EDITING_NS       (300 * SYNC_MS) /* the search waits this long: an editor needs several writes */
#define SEARCH_SOON_NS   (2 * SYNC_S)
#define SEARCH_EVERY_NS  (40 * SYNC_S)
#define SEARCH_RARELY_NS (600 * SYNC_S) /* when inotify reports each change */
/*
 * The least time between two starts that corrections trigger. Without it, a program that keeps writing to the
 * files would cancel the back-off after each failed start.
 */
#define BETWEEN_TRIES_NS   (3 * SYNC_S)
#define OTHERS_GO_FIRST_NS (2 * SYNC_S)
#define EXTRA_TRIES_MAX    3

/*
 * Do starts fail? True if a start has moved the head since the last good start. That includes a start that is
 * still under way.
 */
static bool starts_fail(const struct sync_protocol *p)
{
    return p->stored.starts.recorded && p->stored.starts.last.epoch < head_position(p).epoch;
}

/* Since our own last start, no other host has had a good start or has stored a snapshot. */
static bool only_failed_starts_followed(const struct sync_protocol *p)
{
    const struct sync_stored *s = &p->stored;
    struct sync_position ours = sync_lineage_end(&p->record.stored);

    if (ours.epoch == 0 || ours.writer != sync_writer_of(p->record.host) || p->record.applying ||
        p->record.emptied)
        return false;
    return s->starts.by_all && s->starts.last.epoch <= ours.epoch && ours.number == head_position(p).number &&
           sync_lineage_contains(&s->head.lineage, ours);
}

bool protocol_keeps_own(const struct sync_protocol *p)
{
    return p->record.keeps && p->record.end != SYNC_END_FLUSHED && only_failed_starts_followed(p);
}

static bool may_correct(const struct sync_protocol *p)
{
    return p->record.end == SYNC_END_FAILED && starts_fail(p) && only_failed_starts_followed(p);
}

bool protocol_may_keep(const struct sync_record *record, const struct sync_seed *seed,
                       const struct sync_stored *stored)
{
    const struct sync_protocol p = {.record = *record, .stored = *stored};

    return protocol_plan(record, seed, stored) != SYNC_PLAN_APPLY || protocol_keeps_own(&p) ||
           may_correct(&p);
}

/* Would an edit make this host give up its own files (R24.3)? */
static bool keeps_if_unedited(const struct sync_protocol *p)
{
    return p->record.end != SYNC_END_FAILED && current_plan(p) == SYNC_PLAN_APPLY && p->record.keeps;
}

/*
 * Does this host search for edits? The owner searches only while starts fail. At other times it stores its
 * changes in the database.
 */
static bool searches(const struct sync_protocol *p, enum sync_plan plan)
{
    return p->order.stopped && !p->record.applying &&
           (plan == SYNC_PLAN_APPLY || (plan == SYNC_PLAN_KEEP && starts_fail(p)));
}

/* ------------------------------------------------------------------ choosing */

struct sync_step protocol_find_edits(const struct sync_protocol *p)
{
    return (struct sync_step){
        .kind = SYNC_FIND_EDITS,
        .epoch = p->record.sent.epoch,
        .suspects_since = starts_fail(p) && p->stored.starts.by_all ? p->stored.starts.last.number : 0};
}

/*
 * Must a start search for edits first? An edit may be newer than the last search. Not once it has tried its
 * commit: the new epoch's baseline would come too early, and turn the controller's writes into edits (R24.4).
 */
bool protocol_start_needs_search(const struct sync_protocol *p)
{
    bool has_tried = head_position(p).epoch == p->order.epoch || p->record.sent.epoch == p->order.epoch;

    return !p->start.searched && !has_tried && searches(p, current_plan(p)) &&
           (p->edits.changed || (may_correct(p) && !p->record.keeps) ||
            (keeps_if_unedited(p) && protocol_keeps_own(p)));
}

struct sync_step protocol_find_edits_if_due(struct sync_protocol *p, enum sync_plan plan)
{
    struct sync_edits *e = &p->edits;

    if (!may_correct(p)) {
        e->corrected = e->failing = false;
        e->correct_ns = 0;
    }
    /* Reset the retry counts only when the series of failed starts is over. */
    if (!starts_fail(p) || !only_failed_starts_followed(p))
        e->touched = e->extra_tries = 0;
    if (!starts_fail(p) || (plan != SYNC_PLAN_APPLY && plan != SYNC_PLAN_KEEP))
        e->suspects = (struct sync_suspects){};
    e->corrected = e->corrected || (e->correct_ns != 0 && p->now_ns >= e->correct_ns);
    /* `files seed` also asks for a start here at once: that request expires if another member leads first. */
    e->corrected = e->corrected || (plan == SYNC_PLAN_SEED && p->order.stopped);
    /*
     * Search again after a new snapshot: if that snapshot contains our edit, there is nothing left to report.
     */
    bool new_head = e->names.count + e->suspects.since > 0 && !sync_id_equal(&e->root, &p->stored.head.root);

    if (new_head || (may_correct(p) && !e->failing))
        e->due_ns = min_u64(e->due_ns, e->rested_ns);
    /*
     * Search before our changed files are backed up: if the change is a correction, it needs no backup and no
     * alarm.
     */
    if (e->changed && needs_set_aside(p, plan) && may_correct(p))
        e->due_ns = 0;
    /*
     * Do not search while the core has given us a task, such as to prepare a start. Once we report that task
     * as done, the controller may run before we hear of it. Its writes would then look like edits.
     */
    return searches(p, plan) && p->order.task == LEASE_SYNC_NONE && !p->order.stalled &&
                   p->now_ns >= e->due_ns
               ? protocol_find_edits(p)
               : NOTHING;
}

void protocol_note_edit(struct sync_protocol *p, uint64_t now_ns)
{
    struct sync_edits *e = &p->edits;

    e->changed = true;
    e->due_ns = min_u64(e->due_ns, max_u64(now_ns + EDITING_NS, e->rested_ns));
}

/* ------------------------------------------------------------------ outcomes */

static void accept_correction(struct sync_protocol *p, const struct sync_found_edits *found)
{
    struct sync_edits *e = &p->edits;

    if (found->names.count > 0 && !p->record.keeps)
        p->record.keeps = p->record.ran = p->record_dirty = true;
    if (found->digest != 0 && (found->digest != e->digest || !e->failing)) {
        e->correct_ns = max_u64(p->now_ns, e->tried_ns + BETWEEN_TRIES_NS);
    } else if (p->record.keeps && (found->touched & ~e->touched) != 0 && e->extra_tries < EXTRA_TRIES_MAX) {
        /*
         * A file changed during our failed start: maybe a correction that came too late, so try again. Each
         * file counts once, because a controller writes the same files at each start.
         */
        e->correct_ns = p->now_ns + OTHERS_GO_FIRST_NS;
        e->extra_tries++;
    }
    e->touched |= found->touched;
}

/*
 * Takes the result of a search for edits. The search can fail, for example if the files exceed the limits. A
 * change that inotify has reported is then taken for an edit.
 */
void protocol_apply_edits(struct sync_protocol *p, const struct sync_outcome *o, uint64_t began_ns)
{
    struct sync_edits *e = &p->edits;
    bool failing = may_correct(p);
    uint64_t rest_ns = max_u64(SYNC_S / 2, (failing ? 10 : 100) * (p->now_ns - began_ns));

    if (o->result == SYNC_OK) {
        if (failing)
            accept_correction(p, &o->edits);
        if (o->edits.names.count > 0 && keeps_if_unedited(p)) {
            p->record.keeps = false;
            p->record_dirty = true;
        }
        e->digest = o->edits.digest;
        e->names = o->edits.names;
        e->named_digest = o->edits.named_digest;
        e->problem = (struct problem){};
    } else if (e->changed) {
        e->problem = o->problem;
        if (failing && e->failing && p->record.keeps)
            e->correct_ns = max_u64(p->now_ns, e->tried_ns + BETWEEN_TRIES_NS);
    }
    e->suspects = o->suspects;
    /* The step SYNC_SCAN normally clears change_ns. Only the owner runs it, so other hosts clear it here. */
    if (current_plan(p) == SYNC_PLAN_APPLY)
        p->scan.change_ns = 0;
    e->changed = false;
    e->failing = failing;
    e->root = p->stored.head.root;
    e->rested_ns = p->now_ns + min_u64(rest_ns, failing ? SEARCH_SOON_NS : SEARCH_EVERY_NS / 2);
    e->due_ns = p->now_ns + (o->watched ? SEARCH_RARELY_NS : failing ? SEARCH_SOON_NS : SEARCH_EVERY_NS);
    p->start.searched = preparing(p);
}

/*
 * Resets the edits after a start has moved the head: that start has replaced the edited files, or uses them.
 */
void protocol_forget_edits(struct sync_protocol *p)
{
    struct sync_edits *e = &p->edits;

    if (preparing(p) && p->start.plan == SYNC_PLAN_KEEP && !p->start.restoring && e->names.count > 0) {
        p->notes |= 1u << SYNC_NOTE_CORRECTED;
        memcpy(p->note_problem.text, e->names.text, sizeof e->names.text);
        p->note_problem.remedy[0] = '\0';
    }
    *e = (struct sync_edits){.suspects = e->suspects,
                             .tried_ns = e->corrected ? p->now_ns : e->tried_ns,
                             .touched = e->touched,
                             .extra_tries = e->extra_tries};
}

/*
 * Adds the edits to @status. Set status->fit first. A member that is unfit to lead does not report a failed
 * search, because it already reports the fault of its disk.
 */
void protocol_describe_edits(const struct sync_protocol *p, struct sync_status *status)
{
    static const char unknown[] = "they cannot be listed: ";
    const struct sync_edits *e = &p->edits;
    char *text = status->edited.text;

    status->suspects = e->suspects;
    if (current_plan(p) != SYNC_PLAN_APPLY || protocol_keeps_own(p))
        return;
    status->edited = e->names;
    /* Add the epoch, so that the same edit counts as new after another start. */
    status->edited_digest = e->named_digest + p->record.sent.epoch;
    if (e->problem.text[0] && status->fit) {
        status->edited = (struct sync_names){.count = 1};
        status->edited_digest++;
        memcpy(stpcpy(text, unknown), e->problem.text, SYNC_TEXT_SIZE - sizeof unknown);
    }
}
