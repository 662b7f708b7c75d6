/*
 * The role BOOT: a starting sidecar stops the controller, or resumes the lease of the previous sidecar on
 * this host (R7).
 */
#include "lease/core/internal.h"

/* Continues a handover that the previous sidecar began. */
void resume_handover(struct lease *l)
{
    if (l->row.state != LEASE_ROW_HANDOVER)
        return;
    l->handover.active = true;
    l->handover.reason = l->row.target[0] != '\0' ? LEASE_REASON_SWITCHOVER : LEASE_REASON_STEP_DOWN;
    l->handover.due_fast_ns = l->now.fast_ns;
    memcpy(l->handover.target, l->row.target, sizeof l->handover.target);
}

/*
 * May we resume a row that has the nonce @seen? Yes, if the previous sidecar, which is dead, wrote it. That
 * sidecar has saved up to two nonces: the one that it held, and one from a resume that got no answer. If
 * @seen is the second, it becomes own.nonce.
 */
bool resume_try_nonce(struct lease *l, const struct lease_nonce *seen)
{
    if (!nonce_is_zero(&l->resume.next_nonce) && nonce_equal(seen, &l->resume.next_nonce))
        l->own.nonce = *seen;
    return !nonce_is_zero(&l->own.nonce) && nonce_equal(seen, &l->own.nonce);
}

static void begin_resume(struct lease *l, struct lease_commands *out)
{
    l->claim.open = true;
    l->claim.resume = true;
    l->sync.used = l->config.settings.syncs;
    l->claim.expected = l->row.version;
    memcpy(l->claim.nonce.bytes, l->entropy, sizeof l->claim.nonce.bytes);
    l->writes.ttl_ns = (uint64_t)l->row.ttl_ms * LEASE_NS_PER_MS;
    if (l->writes.ttl_ns > l->config.timing.ttl_ns) /* continue the previous sidecar's hold (R12) */
        l->hold.until_fast_ns = from_now(l, lease_timing_ttl_for_ns(l->deadline_ns - l->now.fast_ns));
    resume_handover(l);
    memcpy(l->claim.previous, l->row.holder, sizeof l->claim.previous);
    l->start_phase = LEASE_START_CLAIM;
    lease_set_role(l, out, LEASE_ACQUIRING, LEASE_REASON_RESUME);
    send_save(l, out, SAVE_LAZY); /* do not wait for the save: a resume must not depend on a disk */
    send_write(l, out, LEASE_WRITE_RESUME);
}

/* Did the previous sidecar have a lease, and have we failed to kill its controller in time? */
static bool stop_is_overdue(const struct lease *l)
{
    return l->stop.required && l->stop.phase == LEASE_STOP_FENCE &&
           (l->resume.fencing || l->now.fast_ns >= stop_fence_end_fast_ns(l));
}

/*
 * Does a causal read in this step show the lease that the previous sidecar has left? Its nonce is not enough,
 * because the state file may be a copy from another host. The row must have our name, too (R10).
 */
static bool read_shows_left_lease(const struct lease *l)
{
    const struct lease_nonce *seen = &l->row.version.nonce;
    bool fresh = l->watch.row_known && l->watch.read_fast_ns == l->now.fast_ns && l->op.id == 0;

    return fresh && l->op.causal && l->name.state == LEASE_NAME_OURS && is_our_name(l, l->row.holder) &&
           !nonce_is_zero(seen) &&
           (nonce_equal(seen, &l->resume.left_nonce) || nonce_equal(seen, &l->resume.next_nonce));
}

/*
 * R7.8: goes on renewing the previous sidecar's lease, so that no other member starts while the old
 * controller may still run (R6.2). We enter the role FENCED, which starts no controller. So, unlike a resume,
 * this needs neither a valid deadline nor a new nonce.
 */
static void keep_lease(struct lease *l, struct lease_commands *out)
{
    l->holding = l->writes.lapsed = true;
    l->own = l->row.version;
    l->writes.counter_max = l->own.counter + 1; /* the last renewal may still be applied */
    l->writes.epoch_max = l->own.epoch;
    l->writes.ttl_ns = (uint64_t)l->row.ttl_ms * LEASE_NS_PER_MS;
    if (l->writes.ttl_ns > l->config.timing.ttl_ns) /* continue the previous sidecar's hold (R12) */
        l->hold.until_fast_ns = from_now(l, l->writes.ttl_ns);
    resume_handover(l);
    lease_set_role(l, out, LEASE_ACQUIRING, LEASE_REASON_RESUME);
    leave_fence(l, out, LEASE_REASON_RESUME);
}

/* R7: a starting sidecar either stops the controller or resumes the lease. */
void resume_decide_boot(struct lease *l, struct lease_commands *out)
{
    if (l->resume.fencing && l->stop.phase == LEASE_STOP_NONE)
        stop_begin_fence(l, out);
    if (adoption_decide(l, out))
        return;
    if (stop_is_overdue(l) && read_shows_left_lease(l)) {
        keep_lease(l, out);
        return;
    }
    if (send_allowed(l) && l->now.fast_ns >= l->election.next_poll_fast_ns &&
        (!l->resume.pending || !l->watch.row_known)) {
        l->election.next_poll_fast_ns = from_now(l, l->config.timing.poll_ns);
        send_read(l, out, l->resume.pending || stop_is_overdue(l) ? READ_CAUSAL : READ_PLAIN);
    }
    if (l->resume.pending) {
        bool ours = l->watch.row_known && resume_try_nonce(l, &l->row.version.nonce);

        if (!l->guardian.fencing && !deadline_demote_due(l) && !l->watch.row_known && !l->watch.row_missing &&
            !l->shutting_down)
            return; /* the database has not answered yet */
        l->resume.pending = false;
        if (ours && !l->guardian.fencing && !deadline_demote_due(l) && !l->shutting_down && l->op.id == 0) {
            begin_resume(l, out);
            return;
        }
        l->abandoned.nonce = l->own.nonce; /* release this lease after the stop, if the row still has it */
        l->deadline_ns = 0;
        stop_begin_fence(l, out); /* no resume: whatever runs must be gone now */
        return;
    }
    if (l->stop.phase == LEASE_STOP_NONE)
        stop_begin_demote(l, out);
    if (l->guardian.fencing && l->stop.phase != LEASE_STOP_CONFIRMED && l->stop.phase != LEASE_STOP_FENCE)
        stop_begin_fence(l, out);
    stop_drive(l, out);
    if (l->stop.phase == LEASE_STOP_CONFIRMED) {
        struct lease_nonce abandoned_nonce = l->abandoned.nonce;

        leave_to_follower(l, out);
        l->abandoned.nonce = abandoned_nonce;
    }
}

/* Resume (R7): the lease is ours again. Check whether the controller runs. */
void resume_drive_check(struct lease *l, struct lease_commands *out)
{
    if (!lease_reap_hook(l, out)) {
        if (l->hook.id == 0)
            lease_start_check(l, out);
        return;
    }
    /*
     * The controller was started with the saved epoch. The row may have another epoch by now, because the
     * previous sidecar raised it without saving it, or after a manual edit.
     */
    bool same_epoch = l->guardian.armed && l->guardian.epoch == l->own.epoch;

    if (l->hook.result == LEASE_HOOK_DONE && same_epoch && !l->resume.mid_promote &&
        l->epoch_seen <= l->own.epoch) {
        lead_begin(l, out, LEASE_REASON_RESUME);
    } else if (l->hook.result == LEASE_HOOK_STOPPED) {
        stop_set_confirmed(l);
        l->start_phase = LEASE_START_BUMP; /* every start has its own epoch */
        deadline_disarm(l, out);
        if (l->handover.active) { /* do not start a controller only to stop it */
            leave_demote(l, out, l->handover.reason);
            lease_emit_note(l, out, LEASE_NOTE_STOPPED, l->reason); /* this stop was not reported yet */
        } else if (l->restart.upgrading) { /* R25: keep waiting for the package upgrade */
            l->restart.wanted = true;
            leave_demote(l, out, LEASE_REASON_RESTART);
        }
    } else {
        l->controller.stopped = false; /* this check overrides a stop that was confirmed (R6, R13) */
        l->resume.mid_promote = false;
        l->restart.wanted = true;
        leave_demote(l, out, LEASE_REASON_UNHEALTHY);
    }
}
