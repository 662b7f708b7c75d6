/* Stopping the controller (R5, R9), and giving the lease back only after that is confirmed (R6, R7). */
#include "core/internal.h"

void start_hook(struct lease *l, struct lease_commands *out, enum lease_hook hook, uint64_t budget_ns)
{
    lease_assert(l->hook_id == 0);
    struct lease_command *c = emit(out, LEASE_COMMAND_HOOK);

    l->hook_id = next_id(l);
    l->hook = hook;
    l->hook_ready = false;
    l->hook_until_fast_ns = add_ns(l->now.fast_ns, budget_ns);
    c->hook.id = l->hook_id;
    c->hook.hook = hook;
    c->hook.budget_ns = budget_ns;
    c->hook.epoch = l->own.epoch != 0 ? l->own.epoch : l->armed_epoch;
    c->hook.nonce = l->own.nonce;
    c->hook.reason = l->reason;
    memcpy(c->hook.previous, l->previous, sizeof c->hook.previous);
}

void kill_hook(struct lease *l, struct lease_commands *out)
{
    l->hook_ready = false;
    if (l->hook_id == 0)
        return;
    emit(out, LEASE_COMMAND_HOOK_KILL)->hook_kill.id = l->hook_id;
    l->hook_id = 0;
}

/*
 * R5: how long the demote hook may take while the database confirms the lease. No other member starts its
 * controller in that time. A planned stop gets stop_timeout. A failed controller may hang, so it gets less. 0
 * means only D, because the lease may end, or another controller may run.
 */
static uint64_t own_time_ns(const struct lease *l)
{
    bool planned = l->reason == LEASE_REASON_SHUTDOWN || l->reason == LEASE_REASON_STEP_DOWN ||
                   l->reason == LEASE_REASON_SWITCHOVER;

    if (!l->holding || out_of_time(l) || unguarded(l) || l->epoch_seen > l->own.epoch)
        return 0;
    if (l->stop == LEASE_STOP_CONFIRMED) /* we did not start the controller that runs now (R13) */
        return 0;
    if (planned)
        return l->config.stop_timeout_ns;
    return l->reason == LEASE_REASON_UNHEALTHY ? min_u64(FAILED_STOP_NS, l->config.stop_timeout_ns) : 0;
}

/* R9: a demote first kills what a running promote left. */
void begin_stop(struct lease *l, struct lease_commands *out)
{
    const struct lease_timing *t = &l->config.timing;

    kill_hook(l, out);
    /* D includes the confirming check. */
    uint64_t budget = t->demote_budget_ns > 2 * t->check_budget_ns ? t->demote_budget_ns - t->check_budget_ns
                                                                   : t->demote_budget_ns / 2;
    uint64_t own = own_time_ns(l);

    if (!l->holding) /* we have no lease that could run out */
        budget = max_u64(budget, LEAST_STOP_NS);
    l->stop = own > budget ? LEASE_STOP_PATIENT : LEASE_STOP_DEMOTE;
    start_hook(l, out, LEASE_HOOK_DEMOTE, own > budget ? own : budget);
}

/* Only the guardian fences; it repeats until its check confirms the stop. */
void begin_fence(struct lease *l, struct lease_commands *out)
{
    kill_hook(l, out);
    if (l->stop != LEASE_STOP_FENCE)
        l->fence_fast_ns = l->now.fast_ns;
    l->stop = LEASE_STOP_FENCE;
    if (l->fencing)
        return;
    if (!l->armed)
        l->armed_epoch = max_u64(l->own.epoch, l->epoch_seen);
    l->fencing = true;
    emit(out, LEASE_COMMAND_FENCE)->guard.epoch = l->armed_epoch;
}

/* Notes a confirmed stop. The confirmation is valid for one check interval. */
void stop_seen(struct lease *l)
{
    l->controller_stopped = true;
    l->owes_stop = false;
    l->check_failures = 0;
    l->check_fast_ns = add_ns(l->now.fast_ns, l->config.timing.check_interval_ns);
}

static void confirm_stop(struct lease *l, struct lease_commands *out)
{
    l->stop = LEASE_STOP_CONFIRMED;
    stop_seen(l);
    emit_note(l, out, LEASE_NOTE_STOPPED, l->reason);
    if (l->armed) {
        l->armed = false;
        emit(out, LEASE_COMMAND_DISARM)->guard.epoch = l->armed_epoch;
    }
}

void drive_stop(struct lease *l, struct lease_commands *out)
{
    bool ended = l->hook_ready;
    enum lease_hook_result result = l->hook_result;

    if (l->stop == LEASE_STOP_PATIENT && !ended && own_time_ns(l) == 0) {
        begin_stop(l, out); /* run the demote hook again, within D */
        return;
    }
    if (l->stop != LEASE_STOP_PATIENT && l->stop != LEASE_STOP_DEMOTE && l->stop != LEASE_STOP_CHECK)
        return;
    if (!ended && l->hook_id != 0 && l->now.fast_ns >= l->hook_until_fast_ns) {
        kill_hook(l, out);
        ended = true;
        result = LEASE_HOOK_FAILED; /* a hanging check is "not stopped" */
    }
    if (!ended)
        return;
    l->hook_ready = false;
    if (l->stop != LEASE_STOP_CHECK) {
        /* Whatever the hook said, the check decides. */
        l->stop = LEASE_STOP_CHECK;
        start_hook(l, out, LEASE_HOOK_CHECK, l->config.timing.check_budget_ns);
    } else if (result == LEASE_HOOK_STOPPED) {
        confirm_stop(l, out);
    } else {
        emit_note(l, out, LEASE_NOTE_UNSTOPPED, l->reason);
        begin_fence(l, out);
    }
}

/*
 * R13: a holder may wait hours for the database or the disk, and a rogue controller may start in that time.
 * False: the stop is no longer confirmed, and a new stop has begun.
 */
static bool still_stopped(struct lease *l, struct lease_commands *out)
{
    enum lease_reason leaves_for = l->reason;
    bool runs;

    if (l->fencing || !stop_unproven(l, out, &runs))
        return true;
    if (runs)
        emit_note(l, out, LEASE_NOTE_ROGUE, LEASE_REASON_ROGUE);
    l->controller_stopped = false;
    l->reason = runs ? LEASE_REASON_ROGUE : LEASE_REASON_UNHEALTHY; /* for the hook */
    if (l->role == LEASE_FENCED)
        begin_fence(l, out);
    else
        begin_stop(l, out);
    l->reason = leaves_for;
    return false;
}

/* R6: a release needs a recent confirmation. stop_unproven() checks again as soon as that expires. */
bool stop_is_fresh(const struct lease *l)
{
    return l->hook_id == 0 && l->check_failures == 0 && l->now.fast_ns < l->check_fast_ns;
}

/* Give up leading: stop first, release (or start anew) afterwards. */
void leave(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    bool stopped = l->controller_stopped;

    become(l, out, LEASE_DEMOTING, reason);
    if (stopped) {
        kill_hook(l, out);
        l->stop = LEASE_STOP_CONFIRMED;
    } else {
        begin_stop(l, out);
    }
}

/* The lease is lost, or the guardian has already begun: stop by force, now. */
void fence(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    if (l->role == LEASE_FENCED)
        return;
    if (l->controller_stopped) { /* nothing runs: losing the lease is no emergency */
        kill_hook(l, out);
        if (l->role != LEASE_DEMOTING) /* DEMOTING ends by itself in this step, and backs off (R9) */
            to_follower(l, out);
        return;
    }
    become(l, out, LEASE_FENCED, reason);
    begin_fence(l, out);
}

/*
 * True if we shut down before the database has answered about the lease or its resume. We then keep the state
 * file, so that the next start can resume (R7).
 */
bool keeps_saved(const struct lease *l)
{
    return l->stop_wanted && (!l->row_known || (l->claim_open && l->claim_resume));
}

void to_follower(struct lease *l, struct lease_commands *out)
{
    lease_assert(l->controller_stopped);
    if (l->holding)
        l->left_nonce = l->own.nonce;
    forget_lease(l);
    l->stop = LEASE_STOP_NONE;
    l->restart = false;
    l->boot_resume = false;
    l->poll_fast_ns = l->now.fast_ns;
    if (l->role != LEASE_FOLLOWER)
        become(l, out, LEASE_FOLLOWER, l->reason);
    if (!l->saved_erased && l->save_id == 0 && !keeps_saved(l))
        save(l, out, true, true);
}

/*
 * R7: erase the stored deadline before sending a release. During a hold (R12), erase it only if the database
 * has answered in this step. Without the deadline no sidecar can resume. If the release then failed, all
 * members would wait for the end of the hold.
 */
static void release(struct lease *l, struct lease_commands *out)
{
    if (l->save_id != 0 || !may_send(l))
        return;
    if (!l->saved_erased && outlasts_ttl(l) && l->row_read_fast_ns != l->now.fast_ns)
        l->settle = true;
    if (l->settle)
        send_read(l, out, true, false);
    else if (!l->saved_erased)
        save(l, out, true, true);
    else if (stop_is_fresh(l))
        send_write(l, out, LEASE_WRITE_RELEASE);
}

static void back_off(struct lease *l)
{
    uint64_t ttl = l->config.timing.ttl_ns;
    uint64_t wait = 0;

    switch (l->reason) {
    case LEASE_REASON_PROMOTE_FAILED:
        wait = ttl << (l->promote_failures < 4 ? l->promote_failures : 4);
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
    case LEASE_REASON_DOUBLE:
    case LEASE_REASON_ADOPT:
    case LEASE_REASONS: break;
    }
    if (wait != 0)
        l->backoff_fast_ns = add_ns(l->now.fast_ns, wait);
}

/*
 * Lets a shutdown finish during a long hold, if no release was possible for a whole ttl: the database is
 * unreachable, or the disk is not writable. Our controller is stopped. The next start can resume from the
 * state file (R7).
 */
static bool end_holding(struct lease *l, struct lease_commands *out)
{
    bool writing = l->op.id != 0 && l->op.is_write;
    bool answered = l->row_read_fast_ns == l->now.fast_ns;

    if (!l->stop_wanted || l->saved_erased || l->save_id != 0 || l->fencing || writing || answered ||
        !outlasts_ttl(l) || l->now.fast_ns < add_ns(l->role_since_fast_ns, l->config.timing.ttl_ns))
        return false;
    save(l, out, false, false);
    forget_lease(l);
    l->stop = LEASE_STOP_NONE;
    l->restart = false;
    become(l, out, LEASE_FOLLOWER, l->reason); /* the follower exits in this step */
    return true;
}

uint64_t fence_over(const struct lease *l)
{
    return add_ns(l->fence_fast_ns, lease_timing_fence_lead_ns(&l->config.timing));
}

/*
 * We shut down, but the check hook does not confirm the stop (for example, it exits with 1 instead of 3). If
 * we started no controller and hold no lease, we exit after the time of one fence. Otherwise we wait (R6).
 */
bool ends_unstopped(const struct lease *l)
{
    return l->stop_wanted && !l->owes_stop && !l->holding && l->stop == LEASE_STOP_FENCE && l->save_id == 0 &&
           !(l->op.id != 0 && l->op.is_write) && l->now.fast_ns >= fence_over(l);
}

void exit_now(struct lease *l, struct lease_commands *out)
{
    kill_hook(l, out);
    emit(out, LEASE_COMMAND_EXIT);
    l->exited = true;
}

void decide_demoting(struct lease *l, struct lease_commands *out)
{
    if (l->fencing && l->stop != LEASE_STOP_CONFIRMED && l->stop != LEASE_STOP_FENCE) {
        fence(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    if (l->now.fast_ns >= l->deadline_ns) /* R4: a later renewal may hide a lost takeover */
        l->restart = false;
    drive_stop(l, out);
    if (l->stop != LEASE_STOP_CONFIRMED) {
        drive_renewal(l, out); /* R6: no other member may start meanwhile */
        return;
    }
    if (!still_stopped(l, out))
        return;
    bool in_time = l->holding && l->deadline_ns != 0 && l->now.fast_ns < demote_point(l);

    if (l->restart && in_time && !l->stop_wanted && !l->handover && !l->fencing) {
        /* Wait for a check that began during the pause: never start beside a rogue controller (R13). */
        if (l->now.fast_ns < l->restart_fast_ns || l->hook_id != 0) {
            drive_renewal(l, out);
            return;
        }
        l->restart = false;
        l->stop = LEASE_STOP_NONE;
        l->start = LEASE_START_BUMP;
        become(l, out, LEASE_ACQUIRING, l->reason);
        return;
    }
    if (l->stop_wanted && claim_under_way(l))
        return; /* wait for the claim's answer or time-out; release if it succeeded */
    if (!l->holding || l->deadline_ns == 0 || l->now.fast_ns >= l->deadline_ns) {
        back_off(l);
        to_follower(l, out);
        return;
    }
    l->restart = false;
    if (!end_holding(l, out))
        release(l, out);
}

/* FENCED ends once the stop is confirmed and the lease is seen gone. */
void decide_fenced(struct lease *l, struct lease_commands *out)
{
    if (l->stop != LEASE_STOP_CONFIRMED) {
        drive_renewal(l, out);
        return;
    }
    if (!still_stopped(l, out))
        return;
    bool over = l->deadline_ns == 0 || l->now.fast_ns >= l->deadline_ns;

    if (l->stop_wanted && claim_under_way(l))
        return;
    if (!l->holding || (l->stop_wanted && over)) {
        back_off(l);
        to_follower(l, out);
        return;
    }
    if (!end_holding(l, out))
        release(l, out);
}
