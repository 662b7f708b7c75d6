/*
 * Adoption (R14): on request, a starting sidecar takes the lease for a controller that runs without one.
 *
 * Until the claim is sent, the sidecar stays in its first role, BOOT. If it refuses the adoption there, it
 * stops the controller, as at an ordinary start. From the claim on, the guardian enforces our deadline, and
 * the role ACQUIRING takes its usual steps. Only the promote hook is left out.
 */
#include "lease/core/internal.h"

/*
 * Long enough for any lease to expire whose commit the database has lost (R4), and to see that a dead sidecar
 * no longer uses our member name (R10).
 */
uint64_t lease_adoption_timeout_ns(const struct lease_timing *t)
{
    return lease_timing_watch_ns(t->ttl_ns) + lease_timing_peer_timeout_ns(t);
}

void adoption_begin(struct lease *l, const struct lease_saved_state *saved)
{
    /*
     * Adopt only on request, and never a controller that the previous sidecar started or was starting. It has
     * an old epoch, or is half started. So we continue the previous sidecar's lease, or stop the controller
     * (R7).
     */
    if (!saved->adopt || l->stop.required || saved->mid_promote)
        return;
    l->adoption.state = LEASE_ADOPTION_CHECKING;
    l->adoption.graceful = saved->adopt_graceful;
    l->adoption.restart = saved->adopt_restart;
    l->adoption.until_fast_ns = from_now(l, lease_adoption_timeout_ns(&l->config.timing));
}

static void refuse(struct lease *l, struct lease_commands *out, enum lease_adoption_state refusal)
{
    l->adoption.state = refusal;
    l->adoption.until_fast_ns = 0;
    l->adoption.epoch = 0; /* R9: the claim may still win, and a new start then needs a new epoch */
    lease_emit_note(l, out, LEASE_NOTE_NOT_ADOPTED, l->reason);
}

static bool other_member_alive(const struct lease *l)
{
    for (uint32_t i = 0; i < l->peer_count; i++) {
        const struct lease_peer *p = &l->peers[i];
        bool ended = nonce_is_zero(&p->member.incarnation);

        if (!is_our_name(l, p->member.name) && !ended && lease_peer_alive(l, p))
            return true;
    }
    return false;
}

/* Why the adoption must be refused. Returns LEASE_ADOPTION_NONE if there is no reason yet. */
static enum lease_adoption_state find_refusal(const struct lease *l)
{
    if (l->shutting_down || l->guardian.fencing)
        return LEASE_ADOPTION_INTERRUPTED;
    if (watch_blocked(l))
        return LEASE_ADOPTION_BLOCKED;
    if (l->watch.row_known && l->row.state != LEASE_ROW_FREE)
        return LEASE_ADOPTION_CONTESTED;
    if (other_member_alive(l) && !watch_only_we_may_claim(l))
        return LEASE_ADOPTION_CONTESTED;
    if (l->config.settings.priority == 0)
        return LEASE_ADOPTION_UNELECTABLE;
    if (l->now.fast_ns < l->adoption.until_fast_ns)
        return LEASE_ADOPTION_NONE;
    if (!l->watch.row_known)
        return LEASE_ADOPTION_ROW_UNREAD;
    return follow_electable(l) ? LEASE_ADOPTION_UNCLAIMED : LEASE_ADOPTION_UNELECTABLE;
}

/* Runs the check hook. Returns false if the controller does not run, or if the hook keeps failing. */
static bool drive_check(struct lease *l, struct lease_commands *out)
{
    if (lease_reap_hook(l, out)) {
        if (l->hook.result == LEASE_HOOK_DONE) {
            l->adoption.state = LEASE_ADOPTION_WAITING;
            return true;
        }
        if (l->hook.result == LEASE_HOOK_STOPPED ||
            ++l->controller.check_failures >= l->config.settings.max_check_failures)
            return false;
    }
    if (l->hook.id == 0)
        lease_start_check(l, out);
    return true;
}

/*
 * May the claim be sent now? We do not let better-ranked members go first (R11): if another member won, it
 * would start a second controller.
 */
static bool may_claim(const struct lease *l)
{
    return l->adoption.state == LEASE_ADOPTION_WAITING && l->watch.row_known && follow_electable(l) &&
           l->guardian.up && l->name.state == LEASE_NAME_OURS && l->now.slow_ns >= watch_takeable_slow_ns(l);
}

/*
 * Makes the claim reuse the row's epoch if we held the lease until we retired it. Our controller still runs
 * with that epoch. With a new one, the database would reject those of its transactions that check the epoch.
 */
static void keep_epoch(struct lease *l)
{
    if (!watch_only_we_may_claim(l) || !is_our_name(l, l->row.holder))
        return;
    l->adoption.epoch = l->row.version.epoch;
    if (l->adoption.epoch != 0 && l->adoption.epoch == l->epoch_seen)
        l->claim.epoch = l->adoption.epoch;
}

/* The claim may be applied although no result arrives. So the guardian gets its deadline first (R1, R5). */
static void send_claim(struct lease *l, struct lease_commands *out)
{
    follow_open_claim(l, out);
    keep_epoch(l);
    l->adoption.state = LEASE_ADOPTION_CLAIMING;
    l->adoption.until_fast_ns = 0;
    l->stop.required = true;
    l->deadline_ns = from_now(l, lease_timing_valid_ns(l->config.timing.ttl_ns));
    deadline_arm(l, out, l->claim.epoch, &l->claim.nonce);
    lease_set_role(l, out, LEASE_ACQUIRING, LEASE_REASON_ADOPT);
    send_write(l, out, LEASE_WRITE_ACQUIRE);
}

/*
 * Takes the adoption's next step in the role BOOT. Returns false if no adoption is under way; the caller then
 * goes on with the sidecar's ordinary start.
 */
bool adoption_decide(struct lease *l, struct lease_commands *out)
{
    if (l->adoption.until_fast_ns == 0)
        return false;
    enum lease_adoption_state refusal = find_refusal(l);

    if (refusal == LEASE_ADOPTION_NONE && l->adoption.state == LEASE_ADOPTION_CHECKING &&
        !drive_check(l, out))
        refusal = LEASE_ADOPTION_NOT_RUNNING;
    if (refusal != LEASE_ADOPTION_NONE) {
        refuse(l, out, refusal);
        return false;
    }
    if (!send_allowed(l))
        return true;
    if (may_claim(l) && l->watch.read_fast_ns == l->now.fast_ns) { /* R4: only on a fresh read */
        send_claim(l, out);
    } else if (may_claim(l) || l->now.fast_ns >= l->election.next_poll_fast_ns) {
        l->election.next_poll_fast_ns = from_now(l, l->config.timing.poll_ns);
        send_read(l, out, READ_CAUSAL); /* the node must catch up, or it could hide a holder */
    }
    return true;
}

/*
 * R14.8: restarts the controller instead of adopting it. This start is the first under the lease, so the
 * synced files are not stored in the database before it (R18).
 */
static void begin_restart(struct lease *l, struct lease_commands *out)
{
    l->adoption.state = LEASE_ADOPTION_RESTARTED;
    l->adoption.epoch = 0;
    l->sync.used = false;
    l->restart.wanted = true;
    leave_demote(l, out, LEASE_REASON_RESTART);
}

/* Ends an adoption whose claim has won. Called where an ordinary start runs the promote hook. */
void adoption_begin_leading(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.epoch != l->own.epoch) /* the epoch was raised after the claim (R8) */
        deadline_arm(l, out, l->own.epoch, &l->own.nonce);
    if (l->adoption.restart) {
        begin_restart(l, out);
        return;
    }
    if (l->adoption.epoch != 0 && l->adoption.epoch != l->own.epoch) {
        l->restart.wanted = true;
        leave_demote(l, out, LEASE_REASON_HIGHER_EPOCH);
        refuse(l, out, LEASE_ADOPTION_OUTDATED);
        return;
    }
    l->adoption.epoch = 0;
    l->adoption.state = LEASE_ADOPTION_DONE;
    lead_begin(l, out, LEASE_REASON_ADOPT);
    l->controller.next_check_fast_ns = l->now.fast_ns; /* the last check ran before the claim */
}

/*
 * An adoption has failed if ACQUIRING ended without adoption_begin_leading(). The controller is then stopped,
 * and a later claim must start it again.
 */
void adoption_detect_failure(struct lease *l, struct lease_commands *out)
{
    if (l->adoption.state == LEASE_ADOPTION_CLAIMING && l->role != LEASE_ACQUIRING)
        refuse(l, out, l->shutting_down ? LEASE_ADOPTION_INTERRUPTED : LEASE_ADOPTION_UNCLAIMED);
}
