/* The first role: a starting sidecar stops its controller, or goes on with the lease that it held (R7). */
#include "core/internal.h"

/* Continues a handover that the previous sidecar began. */
void resume_handover(struct lease *l)
{
    if (l->row.state != LEASE_ROW_HANDOVER)
        return;
    l->handover = true;
    l->leave_reason = l->row.target[0] != '\0' ? LEASE_REASON_SWITCHOVER : LEASE_REASON_STEP_DOWN;
    l->leave_fast_ns = l->now.fast_ns;
    memcpy(l->target, l->row.target, sizeof l->target);
}

/*
 * Is @seen the previous sidecar's nonce, or the nonce of its unanswered resume? That sidecar is dead, so we
 * may resume in both cases, with a new nonce.
 */
bool resume_accepts_nonce(struct lease *l, const struct lease_nonce *seen)
{
    if (!nonce_is_zero(&l->boot_next) && nonce_equal(seen, &l->boot_next))
        l->own.nonce = *seen;
    return !nonce_is_zero(&l->own.nonce) && nonce_equal(seen, &l->own.nonce);
}

/* R7: boot is a demote, or a resume. */
void resume_decide_boot(struct lease *l, struct lease_commands *out)
{
    if (adoption_decide(l, out))
        return;
    if (send_allowed(l) && l->now.fast_ns >= l->poll_fast_ns && (!l->boot_resume || !l->row_known)) {
        l->poll_fast_ns = add_ns(l->now.fast_ns, l->config.timing.poll_ns);
        send_read(l, out, l->boot_resume, false);
    }
    if (l->boot_resume) {
        bool ours = l->row_known && resume_accepts_nonce(l, &l->row.version.nonce);

        if (!l->fencing && !deadline_demote_due(l) && !l->row_known && !l->row_missing && !l->stop_wanted)
            return; /* the database has not answered yet */
        l->boot_resume = false;
        if (ours && !l->fencing && !deadline_demote_due(l) && !l->stop_wanted && l->op.id == 0) {
            l->claim_open = true;
            l->claim_resume = true;
            l->claim_expected = l->row.version;
            memcpy(l->claim_nonce.bytes, l->entropy, sizeof l->claim_nonce.bytes);
            l->ttl_sent_ns = (uint64_t)l->row.ttl_ms * LEASE_NS_PER_MS;
            if (l->ttl_sent_ns > l->config.timing.ttl_ns) /* a hold outlives its sidecar (R12) */
                l->hold_until_fast_ns =
                    add_ns(l->now.fast_ns, lease_timing_ttl_for_ns(l->deadline_ns - l->now.fast_ns));
            resume_handover(l);
            memcpy(l->previous, l->row.holder, sizeof l->previous);
            l->start = LEASE_START_CLAIM;
            lease_set_role(l, out, LEASE_ACQUIRING, LEASE_REASON_RESUME);
            send_save(l, out, false, false); /* not waited for: a resume must not depend on a disk */
            send_write(l, out, LEASE_WRITE_RESUME);
            return;
        }
        l->left_nonce = l->own.nonce; /* after the confirmed stop, release it if still in the row */
        l->deadline_ns = 0;
        stop_begin_fence(l, out); /* no resume: whatever runs must be gone now */
        return;
    }
    if (l->stop == LEASE_STOP_NONE)
        stop_begin(l, out);
    if (l->fencing && l->stop != LEASE_STOP_CONFIRMED && l->stop != LEASE_STOP_FENCE)
        stop_begin_fence(l, out);
    stop_drive(l, out);
    if (l->stop == LEASE_STOP_CONFIRMED) {
        struct lease_nonce left = l->left_nonce;

        leave_to_follower(l, out);
        l->left_nonce = left;
    }
}

/* Resume (R7): the lease is ours again. Check whether the controller runs. */
void resume_check(struct lease *l, struct lease_commands *out)
{
    if (l->hook_id != 0 && l->now.fast_ns >= l->hook_until_fast_ns) {
        lease_kill_hook(l, out);
        l->hook_ready = true;
        l->hook_result = LEASE_HOOK_FAILED;
    }
    if (!l->hook_ready) {
        if (l->hook_id == 0)
            lease_start_hook(l, out, LEASE_HOOK_CHECK, l->config.timing.check_budget_ns);
        return;
    }
    l->hook_ready = false;
    /*
     * The controller was started with the saved epoch. The row may have another epoch by now, after an
     * unsaved bump or a manual edit.
     */
    bool of_this_epoch = l->armed && l->armed_epoch == l->own.epoch;

    if (l->hook_result == LEASE_HOOK_DONE && of_this_epoch && !l->boot_unfinished &&
        l->epoch_seen <= l->own.epoch) {
        lead_begin(l, out, LEASE_REASON_RESUME);
    } else if (l->hook_result == LEASE_HOOK_STOPPED) {
        stop_record(l);
        l->start = LEASE_START_BUMP; /* every start has its own epoch */
        if (l->armed) {
            l->armed = false;
            lease_emit(out, LEASE_COMMAND_DISARM)->guard.epoch = l->armed_epoch;
        }
        if (l->handover) { /* do not start a controller only to stop it */
            leave_demote(l, out, l->leave_reason);
            lease_emit_note(l, out, LEASE_NOTE_STOPPED, l->reason); /* this stop was not reported yet */
        }
    } else {
        l->controller_stopped = false; /* this check overrides any earlier confirmation (R6, R13) */
        l->boot_unfinished = false;
        l->restart = true;
        leave_demote(l, out, LEASE_REASON_UNHEALTHY);
    }
}
