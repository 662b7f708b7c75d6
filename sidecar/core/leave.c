/* Stopping the controller (R5, R9), and giving the lease back only after that is confirmed (R6, R7). */
#include "core/internal.h"

void lease_start_hook(struct lease *l, struct lease_commands *out, enum lease_hook hook, uint64_t budget_ns)
{
    lease_assert(l->hook.id == 0);
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_HOOK);

    l->hook.id = lease_next_id(l);
    l->hook.kind = hook;
    l->hook.ended = false;
    l->hook.until_fast_ns = add_ns(l->now.fast_ns, budget_ns);
    c->hook.id = l->hook.id;
    c->hook.hook = hook;
    c->hook.budget_ns = budget_ns;
    c->hook.epoch = l->own.epoch != 0 ? l->own.epoch : l->guardian.epoch;
    c->hook.nonce = l->own.nonce;
    c->hook.reason = l->reason;
    memcpy(c->hook.previous, l->claim.previous, sizeof c->hook.previous);
}

void lease_kill_hook(struct lease *l, struct lease_commands *out)
{
    l->hook.ended = false;
    if (l->hook.id == 0)
        return;
    lease_emit(out, LEASE_COMMAND_HOOK_KILL)->hook_kill.id = l->hook.id;
    l->hook.id = 0;
}

/*
 * R5: how long the demote hook may take while the database confirms the lease. No other member starts its
 * controller in that time. A planned stop gets stop_timeout. A failed controller may hang, so it gets less. 0
 * means only D, because the lease may end, or another controller may run.
 */
static uint64_t long_demote_budget_ns(const struct lease *l)
{
    bool planned = l->reason == LEASE_REASON_SHUTDOWN || l->reason == LEASE_REASON_STEP_DOWN ||
                   l->reason == LEASE_REASON_SWITCHOVER;

    if (!l->holding || deadline_demote_due(l) || deadline_unguarded(l) || l->epoch_seen > l->own.epoch)
        return 0;
    if (l->stop.phase == LEASE_STOP_CONFIRMED) /* we did not start the controller that runs now (R13) */
        return 0;
    if (planned)
        return l->config.stop_timeout_ns;
    return l->reason == LEASE_REASON_UNHEALTHY ? min_u64(FAILED_STOP_NS, l->config.stop_timeout_ns) : 0;
}

/* R9: a demote first kills what a running promote left. */
void stop_begin(struct lease *l, struct lease_commands *out)
{
    const struct lease_timing *t = &l->config.timing;

    lease_kill_hook(l, out);
    /* D includes the confirming check. */
    uint64_t budget = t->demote_budget_ns > 2 * t->check_budget_ns ? t->demote_budget_ns - t->check_budget_ns
                                                                   : t->demote_budget_ns / 2;
    uint64_t own = long_demote_budget_ns(l);

    if (!l->holding) /* we have no lease that could run out */
        budget = max_u64(budget, MIN_STOP_NS);
    l->stop.phase = own > budget ? LEASE_STOP_LONG_DEMOTE : LEASE_STOP_DEMOTE;
    lease_start_hook(l, out, LEASE_HOOK_DEMOTE, own > budget ? own : budget);
}

/* Only the guardian fences; it repeats until its check confirms the stop. */
void stop_begin_fence(struct lease *l, struct lease_commands *out)
{
    lease_kill_hook(l, out);
    if (l->stop.phase != LEASE_STOP_FENCE)
        l->stop.fence_fast_ns = l->now.fast_ns;
    l->stop.phase = LEASE_STOP_FENCE;
    if (l->guardian.fencing)
        return;
    if (!l->guardian.armed)
        l->guardian.epoch = max_u64(l->own.epoch, l->epoch_seen);
    l->guardian.fencing = true;
    lease_emit(out, LEASE_COMMAND_FENCE)->guard.epoch = l->guardian.epoch;
}

/* Notes a confirmed stop. The confirmation is valid for one check interval. */
void stop_record(struct lease *l)
{
    l->controller.stopped = true;
    l->stop.owed = false;
    l->controller.check_failures = 0;
    l->controller.check_fast_ns = add_ns(l->now.fast_ns, l->config.timing.check_interval_ns);
}

static void confirm_stop(struct lease *l, struct lease_commands *out)
{
    l->stop.phase = LEASE_STOP_CONFIRMED;
    stop_record(l);
    lease_emit_note(l, out, LEASE_NOTE_STOPPED, l->reason);
    if (l->guardian.armed) {
        l->guardian.armed = false;
        lease_emit(out, LEASE_COMMAND_DISARM)->guard.epoch = l->guardian.epoch;
    }
}

void stop_drive(struct lease *l, struct lease_commands *out)
{
    bool ended = l->hook.ended;
    enum lease_hook_result result = l->hook.result;

    if (l->stop.phase == LEASE_STOP_LONG_DEMOTE && !ended && long_demote_budget_ns(l) == 0) {
        stop_begin(l, out); /* run the demote hook again, within D */
        return;
    }
    if (l->stop.phase != LEASE_STOP_LONG_DEMOTE && l->stop.phase != LEASE_STOP_DEMOTE &&
        l->stop.phase != LEASE_STOP_CHECK)
        return;
    if (!ended && l->hook.id != 0 && l->now.fast_ns >= l->hook.until_fast_ns) {
        lease_kill_hook(l, out);
        ended = true;
        result = LEASE_HOOK_FAILED; /* a hanging check is "not stopped" */
    }
    if (!ended)
        return;
    l->hook.ended = false;
    if (l->stop.phase != LEASE_STOP_CHECK) {
        /* Whatever the hook said, the check decides. */
        l->stop.phase = LEASE_STOP_CHECK;
        lease_start_hook(l, out, LEASE_HOOK_CHECK, l->config.timing.check_budget_ns);
    } else if (result == LEASE_HOOK_STOPPED) {
        confirm_stop(l, out);
    } else {
        lease_emit_note(l, out, LEASE_NOTE_UNSTOPPED, l->reason);
        stop_begin_fence(l, out);
    }
}

/*
 * R13: a holder may wait hours for the database or the disk, and a rogue controller may start in that time.
 * False: the stop is no longer confirmed, and a new stop has begun.
 */
static bool stop_still_confirmed(struct lease *l, struct lease_commands *out)
{
    enum lease_reason original_reason = l->reason;
    bool runs;

    if (l->guardian.fencing || !stop_recheck_fails(l, out, &runs))
        return true;
    if (runs)
        lease_emit_note(l, out, LEASE_NOTE_ROGUE, LEASE_REASON_ROGUE);
    l->controller.stopped = false;
    l->reason = runs ? LEASE_REASON_ROGUE : LEASE_REASON_UNHEALTHY; /* for the hook */
    if (l->role == LEASE_FENCED)
        stop_begin_fence(l, out);
    else
        stop_begin(l, out);
    l->reason = original_reason;
    return false;
}

/* R6: a release needs a recent confirmation. stop_recheck_fails() checks again as soon as that expires. */
bool stop_is_fresh(const struct lease *l)
{
    return l->hook.id == 0 && l->controller.check_failures == 0 &&
           l->now.fast_ns < l->controller.check_fast_ns;
}

/* Give up leading: stop first, release (or start anew) afterwards. */
void leave_demote(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    bool stopped = l->controller.stopped;

    lease_set_role(l, out, LEASE_DEMOTING, reason);
    if (stopped) {
        lease_kill_hook(l, out);
        l->stop.phase = LEASE_STOP_CONFIRMED;
    } else {
        stop_begin(l, out);
    }
}

/* The lease is lost, or the guardian has already begun: stop by force, now. */
void leave_fence(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    if (l->role == LEASE_FENCED)
        return;
    if (l->controller.stopped) { /* nothing runs: losing the lease is no emergency */
        lease_kill_hook(l, out);
        if (l->role != LEASE_DEMOTING) /* DEMOTING ends by itself in this step, and backs off (R9) */
            leave_to_follower(l, out);
        return;
    }
    lease_set_role(l, out, LEASE_FENCED, reason);
    stop_begin_fence(l, out);
}

/*
 * True if we shut down before the database has answered about the lease or its resume. We then keep the state
 * file, so that the next start can resume (R7).
 */
bool leave_keeps_saved_state(const struct lease *l)
{
    return l->shutting_down && (!l->watch.row_known || (l->claim.open && l->claim.resume));
}

void leave_to_follower(struct lease *l, struct lease_commands *out)
{
    lease_assert(l->controller.stopped);
    if (l->holding)
        l->abandoned.nonce = l->own.nonce;
    lease_forget(l);
    l->stop.phase = LEASE_STOP_NONE;
    l->restart.wanted = false;
    l->resume.pending = false;
    l->election.poll_fast_ns = l->now.fast_ns;
    if (l->role != LEASE_FOLLOWER)
        lease_set_role(l, out, LEASE_FOLLOWER, l->reason);
    if (!l->disk.erased && l->save.id == 0 && !leave_keeps_saved_state(l))
        send_save(l, out, true, true);
}

/*
 * R7: erase the stored deadline before sending a release. During a hold (R12), erase it only if the database
 * has answered in this step. Without the deadline no sidecar can resume. If the release then failed, all
 * members would wait for the end of the hold.
 */
static void release(struct lease *l, struct lease_commands *out)
{
    if (l->save.id != 0 || !send_allowed(l))
        return;
    if (!l->disk.erased && deadline_outlasts_ttl(l) && l->watch.read_fast_ns != l->now.fast_ns)
        l->writes.unsettled = true;
    if (l->writes.unsettled)
        send_read(l, out, true, false);
    else if (!l->disk.erased)
        send_save(l, out, true, true);
    else if (stop_is_fresh(l))
        send_write(l, out, LEASE_WRITE_RELEASE);
}

static void back_off(struct lease *l)
{
    uint64_t ttl = l->config.timing.ttl_ns;
    uint64_t wait = 0;

    switch (l->reason) {
    case LEASE_REASON_PROMOTE_FAILED:
        wait = ttl << (l->controller.promote_failures < 4 ? l->controller.promote_failures : 4);
        break;
    case LEASE_REASON_UNVERIFIED:
    case LEASE_REASON_UNHEALTHY:
    case LEASE_REASON_GUARDIAN: wait = ttl; break;
    case LEASE_REASON_STEP_DOWN:
    case LEASE_REASON_SWITCHOVER: wait = ttl / 2; break;
    case LEASE_REASON_NONE:
    case LEASE_REASON_START:
    case LEASE_REASON_RESUME:
    case LEASE_REASON_FREE:
    case LEASE_REASON_EXPIRED:
    case LEASE_REASON_SHUTDOWN:
    case LEASE_REASON_DEADLINE:
    case LEASE_REASON_LOST:
    case LEASE_REASON_TWIN:
    case LEASE_REASON_ROW_MISSING:
    case LEASE_REASON_REGRESSION:
    case LEASE_REASON_HIGHER_EPOCH:
    case LEASE_REASON_ROGUE:
    case LEASE_REASON_HOLD:
    case LEASE_REASON_DUPLICATE:
    case LEASE_REASON_ADOPT:
    case LEASE_REASONS: break;
    }
    if (wait != 0)
        l->election.backoff_fast_ns = add_ns(l->now.fast_ns, wait);
}

/*
 * Lets a shutdown finish during a long hold, if no release was possible for a whole ttl: the database is
 * unreachable, or the disk is not writable. Our controller is stopped. The next start can resume from the
 * state file (R7).
 */
static bool give_up_release(struct lease *l, struct lease_commands *out)
{
    bool writing = l->op.id != 0 && l->op.is_write;
    bool answered = l->watch.read_fast_ns == l->now.fast_ns;

    if (!l->shutting_down || l->disk.erased || l->save.id != 0 || l->guardian.fencing || writing ||
        answered || !deadline_outlasts_ttl(l) ||
        l->now.fast_ns < add_ns(l->role_since_fast_ns, l->config.timing.ttl_ns))
        return false;
    send_save(l, out, false, false);
    lease_forget(l);
    l->stop.phase = LEASE_STOP_NONE;
    l->restart.wanted = false;
    lease_set_role(l, out, LEASE_FOLLOWER, l->reason); /* the follower exits in this step */
    return true;
}

uint64_t stop_fence_end_fast_ns(const struct lease *l)
{
    return add_ns(l->stop.fence_fast_ns, lease_timing_fence_lead_ns(&l->config.timing));
}

/*
 * We shut down, but the check hook does not confirm the stop (for example, it exits with 1 instead of 3). If
 * we started no controller and hold no lease, we exit after the time of one fence. Otherwise we wait (R6).
 */
bool leave_may_exit_unconfirmed(const struct lease *l)
{
    return l->shutting_down && !l->stop.owed && !l->holding && l->stop.phase == LEASE_STOP_FENCE &&
           l->save.id == 0 && !(l->op.id != 0 && l->op.is_write) &&
           l->now.fast_ns >= stop_fence_end_fast_ns(l);
}

void leave_exit(struct lease *l, struct lease_commands *out)
{
    lease_kill_hook(l, out);
    lease_emit(out, LEASE_COMMAND_EXIT);
    l->exited = true;
}

void leave_decide_demoting(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.fencing && l->stop.phase != LEASE_STOP_CONFIRMED && l->stop.phase != LEASE_STOP_FENCE) {
        leave_fence(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    if (l->now.fast_ns >= l->deadline_ns) /* R4: a later renewal may hide a lost takeover */
        l->restart.wanted = false;
    stop_drive(l, out);
    if (l->stop.phase != LEASE_STOP_CONFIRMED) {
        send_renewal_if_due(l, out); /* R6: no other member may start meanwhile */
        return;
    }
    if (!stop_still_confirmed(l, out))
        return;
    bool in_time = l->holding && l->deadline_ns != 0 && l->now.fast_ns < deadline_demote_point(l);

    if (l->restart.wanted && in_time && !l->shutting_down && !l->handover.active && !l->guardian.fencing) {
        /* Wait for a check that began during the pause: never start beside a rogue controller (R13). */
        if (l->now.fast_ns < l->restart.due_fast_ns || l->hook.id != 0) {
            send_renewal_if_due(l, out);
            return;
        }
        l->restart.wanted = false;
        l->stop.phase = LEASE_STOP_NONE;
        l->start_phase = LEASE_START_BUMP;
        lease_set_role(l, out, LEASE_ACQUIRING, l->reason);
        return;
    }
    if (l->shutting_down && claim_under_way(l))
        return; /* wait for the claim's answer or time-out; release if it succeeded */
    if (!l->holding || l->deadline_ns == 0 || l->now.fast_ns >= l->deadline_ns) {
        back_off(l);
        leave_to_follower(l, out);
        return;
    }
    l->restart.wanted = false;
    if (!give_up_release(l, out))
        release(l, out);
}

/* FENCED ends once the stop is confirmed and the lease is seen gone. */
void leave_decide_fenced(struct lease *l, struct lease_commands *out)
{
    if (l->stop.phase != LEASE_STOP_CONFIRMED) {
        send_renewal_if_due(l, out);
        return;
    }
    if (!stop_still_confirmed(l, out))
        return;
    bool over = l->deadline_ns == 0 || l->now.fast_ns >= l->deadline_ns;

    if (l->shutting_down && claim_under_way(l))
        return;
    if (!l->holding || (l->shutting_down && over)) {
        back_off(l);
        leave_to_follower(l, out);
        return;
    }
    if (!give_up_release(l, out))
        release(l, out);
}
