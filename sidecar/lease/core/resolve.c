/*
 * What the answers to our statements mean for our lease (R1, R2, R3).
 *
 * A confirmed write moves the deadline to its send time + ttl(1-epsilon). A write with an unknown outcome
 * moves nothing. If the row did not have the expected version, a causal read decides whether the lease is
 * lost.
 */
#include "lease/core/internal.h"

static void delay_next_send(struct lease *l)
{
    /* Try the next endpoint soon. The short pause avoids a busy loop if the database refuses at once. */
    l->next_send_fast_ns = from_now(l, max_u64(l->config.timing.ttl_ns / 100, QUICK_POLL_NS));
}

/*
 * R2, R3: records that we may have written version @v, so that we accept it as ours in a later read. Call
 * this also for a write with an unknown outcome, but not for one that changed nothing. A running clone of
 * this host writes the same next version, and we would mistake its write for ours.
 */
static void record_possible_write(struct lease *l, const struct lease_version *v)
{
    l->writes.counter_max = max_u64(l->writes.counter_max, v->counter);
    l->writes.epoch_max = max_u64(l->writes.epoch_max, v->epoch);
}

/*
 * R1: limits the deadline that a retry of @op can give to what @op itself would have given. The outcome of
 * @op is unknown, so one node may show it already, and a follower may time the expiry from then. A retry
 * writes the same version, so it does not restart that follower's timer.
 */
static void record_retry_limit(struct lease *l, const struct lease_op *op)
{
    uint64_t until_ns = add_ns(op->sent_fast_ns, lease_timing_valid_ns(op->wanted.ttl_ms * LEASE_NS_PER_MS));

    if (op->kind != LEASE_WRITE_RELEASE &&
        (l->writes.retry_limit_ns == 0 || until_ns < l->writes.retry_limit_ns))
        l->writes.retry_limit_ns = until_ns;
}

static void apply_retry_limit(struct lease *l, const struct lease_op *op, uint64_t limit_ns)
{
    if (limit_ns == 0 || limit_ns >= l->deadline_ns)
        return;
    l->deadline_ns = limit_ns;
    l->writes.retry_now = true;
    if (op->kind == LEASE_WRITE_ACQUIRE && l->role == LEASE_ACQUIRING && l->controller.stopped &&
        deadline_demote_due(l)) {
        l->deadline_ns = 0; /* too little time is left: a renewal must confirm the lease before the start */
        l->start_phase = LEASE_START_RENEW;
    }
}

static void close_won_claim(struct lease *l)
{
    l->claim.open = false;
    l->writes.counter_max = 0;
    l->writes.epoch_max = 0;
}

static void accept_version(struct lease *l, const struct lease_version *v)
{
    if (!version_equal(v, &l->own))
        l->writes.retry_limit_ns = 0; /* the next write has a new version */
    l->holding = true;
    l->writes.unresolved = false;
    l->own = *v;
    l->resume.next_nonce = NO_NONCE;
    record_possible_write(l, v);
}

static void handle_confirmed_write(struct lease *l, struct lease_commands *out, const struct lease_op *op)
{
    bool claim = is_claim(op->kind);
    uint64_t limit_ns = l->writes.retry_limit_ns;

    if (op->wanted.version.epoch > l->own.epoch)
        l->regression = false; /* our epoch is now the highest: report the next regression again */
    if (claim) {
        close_won_claim(l);
        l->abandoned.nonce = NO_NONCE;
    }
    accept_version(l, &op->wanted.version);
    l->writes.retry_now = false;
    l->writes.start_has_turn =
        l->role == LEASE_ACQUIRING && l->now.fast_ns >= add_ns(op->sent_fast_ns, l->config.timing.renew_ns);
    if (op->kind == LEASE_WRITE_BUMP && l->start_phase == LEASE_START_BUMP)
        l->start_phase = LEASE_START_SAVE;
    l->deadline_ns =
        add_ns(op->sent_fast_ns, lease_timing_valid_ns((uint64_t)op->wanted.ttl_ms * LEASE_NS_PER_MS));
    apply_retry_limit(l, op, limit_ns);
    /* R15: while Galera stalled writes, stall.c may have set a later deadline than this write. Keep it. */
    l->deadline_ns = max_u64(l->deadline_ns, l->stall.deadline_ns);
    quick_apply_confirmed_write(l, op, limit_ns != 0);
    if (claim && l->quick.ended) /* the last survey may still wait for the old holder's node */
        node_list_survey_anew(l);
    quick_watch_restart(l);
    l->writes.renewal_sent_fast_ns = op->sent_fast_ns;
    l->epoch_seen = max_u64(l->epoch_seen, l->own.epoch);
    l->row = op->wanted;
    l->row.epoch_table = op->wanted.version.epoch;
    l->pulse = (struct lease_pulse_watch){};
    l->watch.row_known = true;
    l->watch.row_missing = false;
    watch_set_held_ttl(l, (uint64_t)op->wanted.ttl_ms * LEASE_NS_PER_MS);
    if (op->wanted.state == LEASE_ROW_HANDOVER)
        l->handover.announced = true;
    if (!l->hold.confirmed && op->wanted.hold_ms != 0 && op->wanted.hold_request == l->hold.request) {
        l->hold.confirmed = true;
        lease_emit_note(l, out, LEASE_NOTE_HOLD, LEASE_REASON_HOLD);
    } else if (l->hold.confirmed && op->wanted.hold_ms == 0 &&
               op->wanted.ttl_ms <= l->config.timing.ttl_ns / LEASE_NS_PER_MS) {
        l->hold.confirmed = false;
        lease_emit_note(l, out, LEASE_NOTE_UNHOLD, LEASE_REASON_HOLD);
    }
    deadline_publish(l, out, op->kind != LEASE_WRITE_RENEW);
    stall_apply_confirmed_write(l, out, op);
    if (claim)
        lease_emit_note(l, out, LEASE_NOTE_ACQUIRED, l->reason);
}

static void handle_release(struct lease *l, struct lease_commands *out)
{
    lease_emit_note(l, out, LEASE_NOTE_RELEASED, l->reason);
    l->abandoned.nonce = NO_NONCE;
    lease_clear_holding(l);
    watch_set_held_ttl(l, 0);
}

/*
 * Was a release applied although its answer was lost (R3)? Then the row is free, has our epoch, and has a
 * counter that we may have written. The stop is confirmed, so a row that was freed by hand is harmless too.
 */
static bool release_landed(const struct lease *l, const struct lease_row *row)
{
    return row && l->holding && l->stop.phase == LEASE_STOP_CONFIRMED && l->disk.deadline_erased &&
           row->state == LEASE_ROW_FREE && nonce_is_zero(&row->version.nonce) &&
           row->version.epoch == l->own.epoch && row->version.counter > l->own.counter &&
           row->version.counter <= l->writes.counter_max;
}

static void resolve_write(struct lease *l, struct lease_commands *out, const struct lease_op *op,
                          enum lease_result result)
{
    bool claim = is_claim(op->kind);

    if (result == LEASE_RESULT_UNKNOWN)
        record_retry_limit(l, op);
    /* We have given up this lease or claim. A later read shows what the write left in the row. */
    if (op->kind != LEASE_WRITE_RELEASE && (l->role == LEASE_FOLLOWER || (!claim && !l->holding)))
        return;
    /*
     * We tried to release an earlier lease of ours, and the row no longer shows it. That says nothing about a
     * claim that we have sent since.
     */
    if (op->kind == LEASE_WRITE_RELEASE && !l->holding && result == LEASE_RESULT_MISMATCH)
        return;
    /*
     * Must a read follow if this write has failed? After a claim, yes: only a read shows whether we have the
     * lease. Also while we have no deadline: a read shows whether the next server may have lost commits (R4).
     * A holder with a deadline simply writes again.
     */
    bool reads_next = claim || (l->holding && l->deadline_ns == 0);

    l->writes.retry_now = true;
    switch (result) {
    case LEASE_RESULT_OK:
        if (op->kind == LEASE_WRITE_RELEASE) {
            bool stopped = l->row.stopped; /* R16: an operator's stop outlasts our release */

            l->row = op->wanted;
            l->row.stopped = stopped;
            l->watch.since_slow_ns = l->now.slow_ns;
            l->watch.may_lack_commits = false;
            l->pulse = (struct lease_pulse_watch){};
            quick_watch_restart(l);
            handle_release(l, out);
        } else {
            handle_confirmed_write(l, out, op);
        }
        break;
    case LEASE_RESULT_MISMATCH: l->writes.unresolved = true; break;
    case LEASE_RESULT_UNKNOWN:
        if (!claim && l->holding)
            record_possible_write(l, &op->wanted.version);
        l->writes.unresolved = l->writes.unresolved || reads_next;
        delay_next_send(l);
        break;
    case LEASE_RESULT_REFUSED:
    case LEASE_RESULT_NO_ROW:
        l->writes.unresolved = l->writes.unresolved || reads_next;
        delay_next_send(l);
        break;
    }
}

/* Handles a causal read while we believe that we hold the lease (R2). */
static void resolve_held_lease(struct lease *l, struct lease_commands *out, const struct lease_row *row)
{
    enum lease_reason reason = LEASE_REASON_LOST;

    if (row && nonce_equal(&row->version.nonce, &l->own.nonce)) {
        bool went_back = row->version.counter < l->own.counter || row->version.epoch < l->own.epoch;

        if (!went_back && row->version.counter <= l->writes.counter_max &&
            row->version.epoch <= l->writes.epoch_max) {
            accept_version(l, &row->version);
            return;
        }
        reason = went_back ? LEASE_REASON_REGRESSION : LEASE_REASON_CLONE;
        if (went_back)
            l->regression = true;
    } else if (!row) {
        reason = LEASE_REASON_ROW_MISSING;
    }
    lease_emit_note(l, out, LEASE_NOTE_LOST, reason);
    if (reason == LEASE_REASON_REGRESSION)
        lease_emit_note(l, out, LEASE_NOTE_REGRESSION, reason);
    if (reason == LEASE_REASON_REGRESSION || reason == LEASE_REASON_CLONE)
        l->abandoned.nonce = NO_NONCE;
    /* R8.8: init has reopened a restored lease. Only we relied on our hold, so we need not wait for it. */
    if (row && row->state == LEASE_ROW_FREE && row->epoch_table > max_u64(row->version.epoch, l->own.epoch))
        watch_set_held_ttl(l, 0);
    lease_clear_holding(l);
    leave_fence(l, out, reason);
}

/*
 * Handles a causal read while a claim's outcome is unknown. The claim has won, may still be applied, or has
 * failed (R3).
 */
static void resolve_claim(struct lease *l, const struct lease_row *row)
{
    l->writes.unresolved = false;
    if (row && l->claim.resume && resume_try_nonce(l, &row->version.nonce)) {
        /*
         * We are trying to continue the previous sidecar's lease, and one of its writes was applied late. We
         * may still continue the lease. Writes that expect the older version can no longer be applied.
         */
        l->claim.expected = row->version;
        resume_handover(l); /* the late write may have announced a handover */
        return;
    }
    if (row && nonce_equal(&row->version.nonce, &l->claim.nonce)) {
        close_won_claim(l);
        accept_version(l, &row->version); /* a read is no proof of holding: a renewal must be confirmed */
        if (l->controller.stopped) /* a controller that still runs keeps the deadline that it had (R5) */
            l->deadline_ns = 0;
        l->start_phase = LEASE_START_RENEW;
        return;
    }
    if (row && version_equal(&row->version, &l->claim.expected))
        return; /* the claim may still be applied: retry with the same nonce */
    l->claim.open = false;
}

static void resolve_read(struct lease *l, struct lease_commands *out, const struct lease_op *op,
                         enum lease_result result, const struct lease_row *row)
{
    if (result == LEASE_RESULT_REFUSED || result == LEASE_RESULT_UNKNOWN || result == LEASE_RESULT_MISMATCH) {
        delay_next_send(l);
        return;
    }
    if (result == LEASE_RESULT_NO_ROW)
        row = NULL;
    if (op->controller_endpoint) {
        if (row && l->start_phase == LEASE_START_VERIFY && row->version.epoch == l->own.epoch &&
            nonce_equal(&row->version.nonce, &l->own.nonce) && row->epoch_table == l->own.epoch)
            l->start_phase = LEASE_START_READY; /* the controller's database node shows the epoch */
        else
            delay_next_send(l);
        return;
    }
    if (op->causal && l->writes.unresolved) {
        if (l->claim.open)
            resolve_claim(l, row);
        else if (release_landed(l, row))
            handle_release(l, out);
        else if (l->holding)
            resolve_held_lease(l, out, row);
        else
            l->writes.unresolved = false;
        return;
    }
    if (row && l->claim.open && row->version.counter > l->claim.expected.counter &&
        !nonce_equal(&row->version.nonce, &l->claim.nonce))
        l->claim.open = false; /* the row is past the expected version: the claim cannot be applied */
}

void resolve_result(struct lease *l, struct lease_commands *out, const struct lease_op *op,
                    enum lease_result result, const struct lease_row *row)
{
    if (!op->is_write && !op->causal)
        peers_record_read_time(l, op);
    if (op->is_write)
        resolve_write(l, out, op, result);
    else
        resolve_read(l, out, op, result, row);
}

uint64_t resolve_op_timeout_fast_ns(const struct lease *l)
{
    return add_ns(l->op.sent_fast_ns, lease_timing_endpoint_timeout_ns(&l->config.timing));
}

/* R3: gives up on a statement that has timed out. Its outcome is unknown, because it may still commit. */
void resolve_expire_op(struct lease *l, struct lease_commands *out)
{
    if (l->op.id == 0 || l->now.fast_ns < resolve_op_timeout_fast_ns(l))
        return;
    struct lease_op op = l->op;
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_CANCEL);

    c->cancel.op = op.id;
    l->op.id = 0;
    resolve_result(l, out, &op, LEASE_RESULT_UNKNOWN, NULL);
    l->next_send_fast_ns = l->now.fast_ns;
}
