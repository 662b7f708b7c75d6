/*
 * The roles DEMOTING and FENCED: we release the lease only once the controller is confirmed stopped (R6, R7).
 */
#include "lease/core/internal.h"

/*
 * R13: keeps checking that the controller is stopped. A release may wait hours for the database or the disk,
 * and something else may start the controller in that time. False: the stop is no longer confirmed, and a new
 * stop has begun.
 */
static bool ensure_stopped(struct lease *l, struct lease_commands *out)
{
    enum lease_reason original_reason = l->reason, stop_reason = stop_recheck(l, out);

    if (stop_reason == LEASE_REASON_NONE)
        return true;
    l->reason = stop_reason; /* the hook is given this reason */
    if (l->role == LEASE_FENCED)
        stop_begin_fence(l, out);
    else
        stop_begin_demote(l, out);
    l->reason = original_reason;
    return false;
}

/* Stops the controller with the demote hook. A release or a restart follows. */
void leave_demote(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    bool stopped = l->controller.stopped;

    lease_set_role(l, out, LEASE_DEMOTING, reason);
    if (stopped) {
        lease_kill_hook(l, out);
        l->stop.phase = LEASE_STOP_CONFIRMED;
    } else {
        stop_begin_demote(l, out);
    }
}

/* Stops the controller by force: the lease is lost, or the guardian is already killing it. */
void leave_fence(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    if (l->role == LEASE_FENCED)
        return;
    if (l->controller.stopped) { /* nothing runs: losing the lease is no emergency */
        lease_kill_hook(l, out);
        if (l->role != LEASE_DEMOTING) /* the role DEMOTING ends in this step anyway, with back_off() (R9) */
            leave_to_follower(l, out);
        return;
    }
    lease_set_role(l, out, LEASE_FENCED, reason);
    stop_begin_fence(l, out);
}

/*
 * True if we shut down before we have read the row, or while our write to continue the previous sidecar's
 * lease is unconfirmed. We then keep the state file, so that the next sidecar can continue that lease (R7).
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
    lease_clear_holding(l);
    l->stop.phase = LEASE_STOP_NONE;
    l->restart.wanted = false;
    l->resume.pending = false;
    l->election.next_poll_fast_ns = l->now.fast_ns;
    if (l->role != LEASE_FOLLOWER)
        lease_set_role(l, out, LEASE_FOLLOWER, l->reason);
    if (!l->disk.deadline_erased && l->save.id == 0 && !leave_keeps_saved_state(l))
        send_save(l, out, SAVE_ERASE);
}

/*
 * Takes the next step of a release. R7: we first erase the lease's deadline from the state file.
 *
 * During a hold (R12), we erase it only if the database has answered in this step. Once it is erased, no
 * restarted sidecar can continue the lease. If the release then failed, all members would wait for the end of
 * the hold.
 */
static void drive_release(struct lease *l, struct lease_commands *out)
{
    if (l->save.id != 0 || !send_allowed(l))
        return;
    if (!l->disk.deadline_erased && deadline_outlasts_ttl(l) && l->watch.read_fast_ns != l->now.fast_ns)
        l->writes.unresolved = true;
    if (l->writes.unresolved)
        send_read(l, out, READ_CAUSAL);
    else if (!l->disk.deadline_erased)
        send_save(l, out, SAVE_ERASE);
    else if (stop_confirmed_recently(l))
        send_write(l, out, LEASE_WRITE_RELEASE);
}

static bool start_has_failed(const struct lease *l)
{
    return l->reason == LEASE_REASON_PROMOTE_FAILED || l->reason == LEASE_REASON_SYNC ||
           (l->reason == LEASE_REASON_UNHEALTHY && l->verdict.failed);
}

static void back_off(struct lease *l)
{
    uint64_t ttl = l->config.timing.ttl_ns;
    uint64_t wait = 0;
    /*
     * R26.5: in a lease that has only a floating IP, a start fails within seconds. So our wait before we take
     * the lease again doubles with each failure. Otherwise the address would keep moving between the hosts.
     */
    bool passes_address_on =
        l->reason == LEASE_REASON_UNHEALTHY && l->config.settings.address_only && peers_other_can_lead(l);

    if (l->reason == LEASE_REASON_PROMOTE_FAILED || passes_address_on)
        wait = ttl << min_u64(l->controller.promote_failures, BACKOFF_DOUBLINGS_MAX);
    else if (l->reason == LEASE_REASON_UNVERIFIED || l->reason == LEASE_REASON_UNHEALTHY ||
             l->reason == LEASE_REASON_GUARDIAN || l->reason == LEASE_REASON_SYNC ||
             l->reason == LEASE_REASON_ADDRESS || l->reason == LEASE_REASON_TRACKED_UNIT)
        wait = ttl;
    else if (l->reason == LEASE_REASON_STEP_DOWN || l->reason == LEASE_REASON_SWITCHOVER)
        wait = ttl / 2;
    if (wait != 0)
        l->election.backoff_until_fast_ns = from_now(l, wait);
    if (start_has_failed(l))
        peers_begin_yield(l);
}

/*
 * Lets a shutdown finish during a long hold, if no release was possible for a whole ttl: the database is
 * unreachable, or the disk is not writable. Our controller is stopped. The next sidecar can continue the
 * lease from the state file (R7).
 */
static bool give_up_release_if_due(struct lease *l, struct lease_commands *out)
{
    bool answered = l->watch.read_fast_ns == l->now.fast_ns;

    if (!l->shutting_down || l->disk.deadline_erased || l->save.id != 0 || l->guardian.fencing ||
        write_under_way(l) || answered || !deadline_outlasts_ttl(l) || l->now.fast_ns < give_up_fast_ns(l))
        return false;
    send_save(l, out, SAVE_LAZY);
    lease_clear_holding(l);
    l->stop.phase = LEASE_STOP_NONE;
    l->restart.wanted = false;
    lease_set_role(l, out, LEASE_FOLLOWER, l->reason); /* the follower exits in this step */
    return true;
}

/*
 * We shut down, but the check hook does not confirm the stop (for example, it exits with 1 instead of 3). If
 * we started no controller and hold no lease, we exit once the guardian has had kill_budget + margin to kill
 * it. Otherwise we wait (R6).
 */
bool leave_may_exit_unconfirmed(const struct lease *l)
{
    return l->shutting_down && !l->stop.required && !l->holding && l->stop.phase == LEASE_STOP_FENCE &&
           l->save.id == 0 && !write_under_way(l) && l->now.fast_ns >= stop_fence_end_fast_ns(l);
}

void leave_exit(struct lease *l, struct lease_commands *out)
{
    lease_kill_hook(l, out);
    lease_emit(out, LEASE_COMMAND_EXIT);
    l->exited = true;
}

bool lease_awaits_package(const struct lease *l)
{
    return l->role == LEASE_DEMOTING && l->holding && l->restart.wanted && l->restart.upgrading &&
           l->stop.phase == LEASE_STOP_CONFIRMED && !l->handover.active && !l->shutting_down;
}

/*
 * R9: true if our start would surely fail, and another member can lead. Trying would only delay that member.
 * If no other member can lead, we still try.
 */
bool leave_start_to_others(const struct lease *l)
{
    return l->restart.impossible && peers_other_can_lead(l);
}

/* R18.13: the synced files could not be stored, so the controller starts again on this host. */
static void cancel_handover(struct lease *l)
{
    l->handover = (struct lease_handover){};
    l->reason = LEASE_REASON_SYNC;
    l->restart.wanted = true;
    l->restart.due_fast_ns = l->now.fast_ns;
}

/*
 * R4: records that our lease has run out during a stop, and cancels any restart. We renew until the stop is
 * confirmed, so a later renewal may still succeed. But another member may have led in between, in a commit
 * that the database has lost.
 */
void leave_note_lapse(struct lease *l)
{
    if ((l->role != LEASE_DEMOTING && l->role != LEASE_FENCED) || l->now.fast_ns < l->deadline_ns)
        return;
    l->writes.lapsed = true;
    l->restart.wanted = false;
}

void leave_decide_demoting(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.fencing && l->stop.phase != LEASE_STOP_CONFIRMED && l->stop.phase != LEASE_STOP_FENCE) {
        leave_fence(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    if (l->restart.wanted && !l->restart.upgrading && leave_start_to_others(l))
        l->handover.active = true;
    stop_drive(l, out);
    if (l->stop.phase != LEASE_STOP_CONFIRMED) {
        send_renewal_if_due(l, out); /* R6: no other member may start meanwhile */
        return;
    }
    if (!ensure_stopped(l, out))
        return;
    bool in_time = l->holding && l->deadline_ns != 0 && l->now.fast_ns < deadline_demote_fast_ns(l);

    if (in_time && sync_forbid_handover(l) && !l->restart.impossible && !l->writes.lapsed)
        cancel_handover(l);
    if (l->restart.wanted && in_time && !l->shutting_down && !l->handover.active && !l->guardian.fencing) {
        /*
         * Delay the restart until it is due, the synced files are stored, and no package upgrade runs. Also
         * await a running check: it may find a controller that we did not start (R13).
         */
        if (l->now.fast_ns < l->restart.due_fast_ns || l->hook.id != 0 || !sync_drive_restart(l) ||
            l->restart.upgrading) {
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
        return; /* await the write that takes the lease; release the lease if it succeeded */
    if (!l->holding || l->deadline_ns == 0 || l->now.fast_ns >= l->deadline_ns) {
        back_off(l);
        leave_to_follower(l, out);
        return;
    }
    l->restart.wanted = false;
    if (!sync_drive_flush(l))
        send_renewal_if_due(l, out);
    else if (!give_up_release_if_due(l, out))
        drive_release(l, out);
}

/* FENCED ends once the stop is confirmed and the database shows that we no longer hold the lease. */
void leave_decide_fenced(struct lease *l, struct lease_commands *out)
{
    if (l->stop.phase != LEASE_STOP_CONFIRMED) {
        send_renewal_if_due(l, out);
        return;
    }
    if (!ensure_stopped(l, out))
        return;
    bool expired = l->deadline_ns == 0 || l->now.fast_ns >= l->deadline_ns;

    if (l->shutting_down && claim_under_way(l))
        return;
    if (!l->holding || (l->shutting_down && expired)) {
        back_off(l);
        leave_to_follower(l, out);
        return;
    }
    if (!give_up_release_if_due(l, out))
        drive_release(l, out);
}
