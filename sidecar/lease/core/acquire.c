/* The role ACQUIRING: from the claim to the promote hook (R3, R8, R9). */
#include "lease/core/internal.h"

/*
 * Starts the promote hook. The guardian first gets our deadline. So it can kill the controller in time even
 * if the sidecar dies (R5, R9).
 */
static void promote(struct lease *l, struct lease_commands *out)
{
    l->epoch_started = l->own.epoch;
    l->sync.used = l->config.settings.syncs;
    if (l->adoption.state == LEASE_ADOPTION_CLAIMING) {
        adoption_begin_leading(l, out);
        return;
    }
    deadline_arm(l, out, l->own.epoch, &l->own.nonce);
    l->controller.stopped = false;
    l->stop.required = true;
    l->stop.phase = LEASE_STOP_NONE;
    lease_set_role(l, out, LEASE_PROMOTING, l->reason);
    lease_start_hook(l, out, LEASE_HOOK_PROMOTE, l->config.timing.promote_budget_ns);
}

/* We hold the lease. Takes the next step towards the promote hook. */
static void prepare_start(struct lease *l, struct lease_commands *out)
{
    if (l->start_phase == LEASE_START_CLAIM || l->start_phase == LEASE_START_RENEW) {
        /*
         * Each start needs an unused epoch (R8, R9). We use the claim's epoch only if the database confirmed
         * the claim in time: a late claim may have been applied after the database lost commits. Otherwise we
         * raise the epoch. A resume keeps the old epoch, and first checks whether the controller still runs.
         */
        bool new_epoch = l->start_phase == LEASE_START_CLAIM && l->own.epoch == l->claim.epoch;

        l->start_phase = l->claim.resume ? LEASE_START_CHECK
                         : new_epoch     ? LEASE_START_SAVE
                                         : LEASE_START_BUMP;
    }
    if (l->start_phase == LEASE_START_CHECK) {
        resume_drive_check(l, out);
        if (l->role != LEASE_ACQUIRING)
            return;
    }
    if (l->start_phase > LEASE_START_BUMP && l->epoch_seen > l->own.epoch)
        l->start_phase = LEASE_START_BUMP; /* R8: a member remembers a higher epoch */
    if (l->start_phase == LEASE_START_BUMP && send_allowed(l) && !l->writes.unresolved)
        send_write(l, out, LEASE_WRITE_BUMP);
    if (l->start_phase == LEASE_START_SAVE) {
        if (l->save.id == 0 && l->disk.epoch >= l->own.epoch && !l->disk.deadline_erased)
            l->start_phase = LEASE_START_VERIFY;
        else if (l->save.id == 0 && l->now.fast_ns >= l->next_send_fast_ns)
            send_save(l, out, SAVE_DURABLE);
    }
    if (l->start_phase == LEASE_START_VERIFY && send_allowed(l) && !l->writes.unresolved)
        send_read(l, out, READ_ON_CONTROLLER_NODE);
    if (l->start_phase == LEASE_START_READY && l->guardian.up && !l->guardian.fencing &&
        !l->writes.unresolved && !node_list_wait_before_start(l, out) &&
        (l->adoption.state == LEASE_ADOPTION_CLAIMING || sync_drive_prepare(l)))
        promote(l, out);
}

/* Handles an unconfirmed claim: read its outcome, write it again, or give up. */
static void drive_claim(struct lease *l, struct lease_commands *out)
{
    if (!l->claim.open ||
        (l->controller.stopped && (l->shutting_down || l->now.fast_ns >= give_up_fast_ns(l)))) {
        if (claim_under_way(l))
            return; /* wait for the claim's answer or time-out */
        leave_fence(l, out, LEASE_REASON_LOST);
        return;
    }
    if (!l->controller.stopped && (l->shutting_down || deadline_demote_due(l))) {
        leave_demote(l, out, l->shutting_down ? LEASE_REASON_SHUTDOWN : LEASE_REASON_DEADLINE);
        return;
    }
    if (!send_allowed(l))
        return;
    if (l->writes.unresolved)
        send_read(l, out, READ_CAUSAL);
    else if (l->claim.resume)
        send_write(l, out, LEASE_WRITE_RESUME);
    else if (watch_blocked(l) && !l->controller.stopped) /* R16: blocked, so the adoption fails */
        leave_demote(l, out, LEASE_REASON_STEP_DOWN);
    else if (!watch_blocked(l) &&
             (l->now.slow_ns >= watch_takeable_slow_ns(l) || l->now.slow_ns >= quick_watch_expiry_slow_ns(l)))
        send_write(l, out, LEASE_WRITE_ACQUIRE);
    else /* meanwhile the lease was blocked (R16), or the database was restarted or lost its quorum (R4) */
        leave_fence(l, out, LEASE_REASON_LOST);
}

static void renew_and_start(struct lease *l, struct lease_commands *out, bool start_has_turn)
{
    bool unconfirmed = l->deadline_ns == 0 || (l->start_phase == LEASE_START_RENEW && l->writes.retry_now);

    /*
     * If writes take longer than the renewal interval, a renewal is always due and would starve the start. So
     * after such a write, the start takes its next step first.
     */
    if (start_has_turn && !unconfirmed)
        prepare_start(l, out);
    if (l->role != LEASE_ACQUIRING || send_renewal_if_due(l, out) || unconfirmed)
        return;
    prepare_start(l, out);
}

void acquire_decide(struct lease *l, struct lease_commands *out)
{
    bool start_has_turn = l->writes.start_has_turn;

    l->writes.start_has_turn = false;
    if (l->guardian.fencing && !l->controller.stopped) {
        leave_fence(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    bool adopting = l->adoption.state == LEASE_ADOPTION_CLAIMING;

    if (adopting && deadline_unenforced(l)) {
        l->guardian.deaths = 0;
        leave_demote(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    if (!l->holding) {
        drive_claim(l, out);
        return;
    }
    if (l->deadline_ns == 0 && l->now.slow_ns < watch_trusted_slow_ns(l)) {
        /* R4: another member may have taken over after our claim, in a commit that was lost. */
        leave_fence(l, out, LEASE_REASON_LOST);
        return;
    }
    if (watch_blocked(l)) { /* R16: the lease was blocked after our claim, so start nothing */
        /*
         * R18.13: release the lease even if storing the synced files fails. Such a failure would otherwise
         * cancel the release, and restart the controller.
         */
        l->handover.forced = l->config.settings.syncs;
        leave_demote(l, out, LEASE_REASON_STEP_DOWN);
        return;
    }
    if (sync_prepare_failed(l)) {
        leave_demote(l, out, LEASE_REASON_SYNC);
        return;
    }
    bool overdue = ((l->controller.stopped || adopting) && l->now.fast_ns >= give_up_fast_ns(l)) ||
                   (l->controller.stopped && leave_start_to_others(l));
    bool guardian_unstable = l->guardian.deaths >= GUARDIAN_DEATHS_MAX;

    if (l->shutting_down || overdue || guardian_unstable || (l->deadline_ns != 0 && deadline_demote_due(l))) {
        enum lease_reason reason = l->shutting_down    ? LEASE_REASON_SHUTDOWN
                                   : guardian_unstable ? LEASE_REASON_GUARDIAN
                                   : overdue           ? LEASE_REASON_UNVERIFIED
                                                       : LEASE_REASON_DEADLINE;

        if (guardian_unstable)
            l->guardian.deaths = 0;
        leave_demote(l, out, reason);
        return;
    }
    renew_and_start(l, out, start_has_turn);
}
