#pragma once
/* What the protocol*.c files share. They decide the steps of file sync. */

#include "optional/files/protocol.h"

#define SYNC_MS LEASE_NS_PER_MS
#define SYNC_S  LEASE_NS_PER_S

#define BETWEEN_SCANS_NS (100 * SYNC_MS) /* between two reads of the files for one snapshot */

/* No step for now. */
#define NOTHING ((struct sync_step){.kind = SYNC_WAIT})

static inline enum sync_plan current_plan(const struct sync_protocol *p)
{
    return protocol_plan(&p->record, &p->seed, &p->stored);
}

static inline struct sync_position head_position(const struct sync_protocol *p)
{
    return sync_lineage_end(&p->stored.head.lineage);
}

static inline bool task_open(const struct sync_protocol *p)
{
    return p->order.task != LEASE_SYNC_NONE && p->order.id != p->answered_id;
}

static inline bool preparing(const struct sync_protocol *p)
{
    return task_open(p) && p->order.task == LEASE_SYNC_PREPARE;
}

static inline void answer_order(struct sync_protocol *p, bool ok)
{
    p->answered_id = p->order.id;
    p->answered_ok = ok;
}

/*
 * Has the history forked, so that the head does not descend from what this host stored? Returns false once
 * our files have been backed up for that fork.
 */
static inline bool newly_forked(const struct sync_protocol *p)
{
    return !p->record.forked &&
           !sync_lineage_contains(&p->stored.head.lineage, sync_lineage_end(&p->record.stored));
}

/* protocol_edits.c */
bool protocol_keeps_own(const struct sync_protocol *p);
bool protocol_start_needs_search(const struct sync_protocol *p);
struct sync_step protocol_find_edits(const struct sync_protocol *p);
struct sync_step protocol_find_edits_if_due(struct sync_protocol *p, enum sync_plan plan);
void protocol_note_edit(struct sync_protocol *p, uint64_t now_ns);
void protocol_apply_edits(struct sync_protocol *p, const struct sync_outcome *o, uint64_t began_ns);
void protocol_describe_edits(const struct sync_protocol *p, struct sync_status *status);
void protocol_forget_edits(struct sync_protocol *p);

/* protocol_package.c */
bool protocol_withholds(const struct sync_protocol *p);
bool protocol_withholds_without_loss(const struct sync_protocol *p);
void protocol_end_capture(struct sync_protocol *p, bool ok);
void protocol_skip_push(struct sync_protocol *p);
void protocol_publish_withheld(struct sync_protocol *p);

/* protocol_verdict.c */
void protocol_open_verdict(struct sync_protocol *p, const struct sync_step *commit);
void protocol_record_health(struct sync_protocol *p, const struct lease_sync_order *order, uint64_t now_ns);
void protocol_record_first_snapshot(struct sync_protocol *p);
struct sync_step protocol_record_start_if_due(struct sync_protocol *p);

/* Do all local file changes come from a controller that failed without ever running well (R24)? */
static inline bool has_only_failed_writes(const struct sync_protocol *p)
{
    return p->verdict.crashed && !p->record.keeps;
}

/*
 * Must our files be backed up? Yes if another host owns the head now, and this host may have changes that are
 * in no snapshot.
 */
static inline bool needs_set_aside(const struct sync_protocol *p, enum sync_plan plan)
{
    return plan == SYNC_PLAN_APPLY && !p->record.applying && (p->record.ran || newly_forked(p)) &&
           !protocol_keeps_own(p);
}

/*
 * Is @epoch the current epoch, and not another member's? The number alone does not prove that: another member
 * may have the same one after lost commits, or if our record was copied from that member.
 */
static inline bool is_our_epoch(const struct sync_protocol *p, uint64_t epoch)
{
    return epoch != 0 && epoch == p->stored.epoch && !p->stored.other_holder;
}

static inline struct sync_step save_record(struct sync_protocol *p)
{
    p->record_dirty = true;
    return (struct sync_step){.kind = SYNC_SAVE};
}

/* protocol.c */
struct sync_step protocol_make_commit(const struct sync_protocol *p, enum sync_plan plan, bool snapshot);
struct sync_step protocol_send_commit(struct sync_protocol *p, struct sync_step step);

/* protocol_push.c */
void protocol_count_try(struct sync_protocol *p, const struct sync_step *scan, const struct sync_outcome *o);
struct sync_step protocol_push(struct sync_protocol *p, enum sync_plan plan, bool allowed);
struct sync_step protocol_next_for_owner(struct sync_protocol *p, bool our_epoch);
struct sync_step protocol_take_over_if_equal(struct sync_protocol *p);

/* protocol_outcome.c */
void protocol_end_flush(struct sync_protocol *p, bool ok);
void protocol_set_stored(struct sync_protocol *p);
void protocol_set_blocked(struct sync_protocol *p, const struct problem *problem);
void protocol_fail_start(struct sync_protocol *p, const struct problem *problem);
void protocol_alarm(struct sync_protocol *p, enum sync_note note, const struct problem *problem);
const struct problem *protocol_refusal(const struct sync_protocol *p);
