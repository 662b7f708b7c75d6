/* What each role does next. Every function is called in every step, and must do nothing when nothing is due.
 */
#include "core/internal.h"

/* Keeps the lease alive: settles unclear writes, and renews when due. True if a statement was sent. */
bool send_renewal_if_due(struct lease *l, struct lease_commands *out)
{
    if (!l->holding || !send_allowed(l))
        return false;
    if (l->writes.unsettled) {
        send_read(l, out, true, false);
        return true;
    }
    bool due = l->now.fast_ns >= add_ns(l->writes.renewed_fast_ns, l->config.timing.renew_ns);

    if (deadline_shorten_saved(l, out) && !due)
        return false;
    if (!due && !l->writes.retry && l->deadline_ns != 0 && (!l->handover.active || l->handover.announced))
        return false;
    send_write(l, out, LEASE_WRITE_RENEW);
    return true;
}

static void begin_handover(struct lease *l, enum lease_reason reason)
{
    if (l->handover.active)
        return;
    l->handover.active = true;
    l->handover.announced = false;
    l->handover.reason = reason;
    l->handover.due_fast_ns = add_ns(l->now.fast_ns, 2 * l->config.timing.poll_ns + ANNOUNCE_SLACK_NS);
}

bool deadline_demote_due(const struct lease *l)
{
    return l->deadline_ns == 0 || l->now.fast_ns >= deadline_demote_point(l);
}

/* Once the row announces the handover, followers need one poll to notice; then the controller is stopped. */
static bool handover_due(struct lease *l)
{
    if (!l->handover.active)
        return false;
    if (l->handover.announced) {
        uint64_t noticed = add_ns(l->writes.renewed_fast_ns, l->config.timing.poll_ns + ANNOUNCE_SLACK_NS);

        l->handover.due_fast_ns = min_u64(l->handover.due_fast_ns, noticed);
    }
    return l->now.fast_ns >= l->handover.due_fast_ns;
}

/*
 * R5: without a guardian, nothing fences if the sidecar fails. A dead guardian is restarted. We count as
 * unguarded if the restart takes K+M, or if the guardian dies again.
 */
uint64_t deadline_unguarded_fast_ns(const struct lease *l)
{
    return add_ns(l->guardian.failed_fast_ns, lease_timing_fence_lead_ns(&l->config.timing));
}

bool deadline_unguarded(const struct lease *l)
{
    return l->guardian.failures >= GUARDIAN_DEATHS_MAX ||
           (!l->guardian.up && l->now.fast_ns >= deadline_unguarded_fast_ns(l));
}

/* Reasons to stop leading or promoting that do not depend on the controller. True if the role changed. */
static bool must_leave(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.fencing) {
        leave_fence(l, out, LEASE_REASON_GUARDIAN);
    } else if (deadline_demote_due(l)) {
        leave_demote(l, out, LEASE_REASON_DEADLINE);
    } else if (deadline_unguarded(l)) {
        l->guardian.failures = 0;
        l->handover.active = true;
        leave_demote(l, out, LEASE_REASON_GUARDIAN);
    } else if (l->epoch_seen > l->own.epoch) {
        l->regression = true;
        lease_emit_note(l, out, LEASE_NOTE_REGRESSION, LEASE_REASON_HIGHER_EPOCH);
        l->restart.wanted = true;
        leave_demote(l, out, LEASE_REASON_HIGHER_EPOCH);
    } else {
        return false;
    }
    return true;
}

/* We notice a controller's exit at once. Without a pause, all restarts would be used within a second. */
static uint64_t restart_pause_ns(uint32_t used)
{
    return used == 0 ? 0 : used == 1 ? LEASE_NS_PER_S : 5 * LEASE_NS_PER_S;
}

static void handle_controller_failure(struct lease *l, struct lease_commands *out)
{
    l->restart.wanted = l->restart.used < l->config.restarts;
    if (l->restart.wanted)
        l->restart.due_fast_ns = add_ns(l->now.fast_ns, restart_pause_ns(l->restart.used++));
    else
        l->handover.active = true; /* no announcement to wait for: nothing runs any more */
    leave_demote(l, out, LEASE_REASON_UNHEALTHY);
}

/*
 * R9: after its promote hook, a controller may need minutes until its API answers. Until the first good
 * answer, bad answers are counted but tolerated. The answer "stopped" is never tolerated.
 */
static bool in_start_grace(const struct lease *l)
{
    return l->startup.active && !l->startup.ended &&
           sub_ns(l->now.fast_ns, l->role_since_fast_ns) <
               l->config.start_timeout_ns + l->stall.start_pause_ns;
}

static void watch_start(struct lease *l, struct lease_commands *out)
{
    if (!l->startup.active)
        return;
    if (l->startup.check_good && (l->startup.health_good || !l->config.has_health_url)) {
        l->startup.active = false;
        if (l->startup.noted)
            lease_emit_note(l, out, LEASE_NOTE_STARTED, l->reason);
    } else if (!l->startup.noted && l->controller.check_failures + l->controller.health_failures > 0 &&
               in_start_grace(l)) {
        l->startup.noted = true;
        lease_emit_note(l, out, LEASE_NOTE_STARTING, l->reason);
    }
}

/* Check hook and health URL have separate counts. A success resets only its own count. */
static bool failure_limit_reached(const struct lease *l)
{
    uint32_t most = l->controller.check_failures > l->controller.health_failures
                        ? l->controller.check_failures
                        : l->controller.health_failures;

    return most > 0 && most >= l->config.check_failures;
}

/* True: the controller is stopped. */
static bool apply_check_result(struct lease *l, struct lease_commands *out)
{
    if (l->hook.id != 0 && l->now.fast_ns >= l->hook.until_fast_ns) {
        lease_kill_hook(l, out);
        l->hook.ended = true;
        l->hook.result = LEASE_HOOK_FAILED;
    }
    if (!l->hook.ended)
        return false;
    l->hook.ended = false;
    if (l->hook.result == LEASE_HOOK_STOPPED)
        return true;
    bool good = l->hook.result == LEASE_HOOK_DONE;

    l->controller.check_failures = good ? 0 : l->controller.check_failures + !stall_in_grace(l);
    l->startup.check_good = l->startup.active && good;
    if (good && l->controller.health_failures == 0 && !l->startup.active &&
        sub_ns(l->now.fast_ns, l->role_since_fast_ns) >= l->config.restart_window_ns) {
        l->restart.used = 0;
        l->controller.promote_failures = 0;
    }
    return false;
}

static bool controller_has_failed(struct lease *l, struct lease_commands *out)
{
    if (l->controller.dead || apply_check_result(l, out))
        return true;
    watch_start(l, out);
    if (stall_in_grace(l) &&
        failure_limit_reached(l)) { /* the stall may have caused the last failure (R15) */
        l->controller.check_failures =
            (uint32_t)min_u64(l->controller.check_failures, l->config.check_failures - 1);
        l->controller.health_failures =
            (uint32_t)min_u64(l->controller.health_failures, l->config.check_failures - 1);
    }
    if (!failure_limit_reached(l) || in_start_grace(l) || stall_suspected(l))
        return false;
    if (l->startup.active && !l->startup.ended) {
        lease_emit_note(l, out, LEASE_NOTE_START_TIMEOUT, LEASE_REASON_UNHEALTHY);
        /* A restart on this host would take just as long, so let another member try. */
        l->restart.used = l->config.restarts;
    }
    return true;
}

static void lead_decide_leader(struct lease *l, struct lease_commands *out)
{
    if (must_leave(l, out))
        return;
    if (l->shutting_down)
        begin_handover(l, LEASE_REASON_SHUTDOWN);
    if (handover_due(l)) {
        leave_demote(l, out, l->handover.reason);
        return;
    }
    if (controller_has_failed(l, out)) {
        handle_controller_failure(l, out);
        return;
    }
    if (l->hook.id == 0 && l->now.fast_ns >= l->controller.check_fast_ns) {
        l->controller.check_fast_ns = add_ns(l->now.fast_ns, l->config.timing.check_interval_ns);
        lease_start_hook(l, out, LEASE_HOOK_CHECK, l->config.timing.check_budget_ns);
    }
    send_renewal_if_due(l, out);
}

/* Earlier failed checks do not count against this start. */
void lead_begin(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    l->controller.check_failures = 0;
    l->controller.health_failures = 0;
    l->startup.active = l->role == LEASE_PROMOTING && l->config.start_timeout_ns != 0;
    l->startup.noted = l->startup.ended = l->startup.check_good = l->startup.health_good = false;
    l->controller.check_fast_ns = add_ns(l->now.fast_ns, l->config.timing.check_interval_ns);
    l->controller.dead = false;
    l->stall.start_pause_ns = sub_ns(l->stall.grace_fast_ns, l->now.fast_ns);
    lease_set_role(l, out, LEASE_LEADER, reason);
}

static void lead_decide_promoting(struct lease *l, struct lease_commands *out)
{
    if (must_leave(l, out))
        return;
    if (l->shutting_down || l->handover.active) {
        enum lease_reason reason = l->shutting_down ? LEASE_REASON_SHUTDOWN : l->handover.reason;

        l->handover.active = true;
        leave_demote(l, out, reason);
        return;
    }
    bool hung = l->hook.id != 0 && l->now.fast_ns >= l->hook.until_fast_ns && !stall_suspected(l);

    if (hung || (l->hook.ended && l->hook.result != LEASE_HOOK_DONE)) {
        l->controller.promote_failures++;
        l->handover.active = true;
        leave_demote(l, out, LEASE_REASON_PROMOTE_FAILED);
        return;
    }
    if (l->hook.ended) {
        l->hook.ended = false;
        lead_begin(l, out, l->reason);
    }
    send_renewal_if_due(l, out);
}

void deadline_arm(struct lease *l, struct lease_commands *out, uint64_t epoch,
                  const struct lease_nonce *nonce)
{
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_ARM);

    c->guard.epoch = epoch;
    c->guard.deadline_ns = l->deadline_ns;
    c->guard.nonce = *nonce;
    l->guardian.armed = true;
    l->guardian.epoch = epoch;
}

/* R5, R9: the guardian is armed before the hook starts. */
static void promote(struct lease *l, struct lease_commands *out)
{
    if (l->adoption.state == LEASE_ADOPTION_CLAIMING) {
        adoption_lead(l, out);
        return;
    }
    deadline_arm(l, out, l->own.epoch, &l->own.nonce);
    l->controller.stopped = false;
    l->stop.owed = true;
    l->stop.phase = LEASE_STOP_NONE;
    lease_set_role(l, out, LEASE_PROMOTING, l->reason);
    lease_start_hook(l, out, LEASE_HOOK_PROMOTE, l->config.timing.promote_budget_ns);
}

/* We hold the lease and no controller of ours runs yet: what is missing before the promote hook? */
static void prepare_start(struct lease *l, struct lease_commands *out)
{
    switch (l->start_phase) {
    case LEASE_START_CLAIM:
    case LEASE_START_RENEW:
        if (l->claim.resume)
            l->start_phase = LEASE_START_CHECK;
        else /* The epoch is new only if the claim was confirmed in time. A late claim may have hit a row that
                went back. A resume leaves the epoch of an earlier start (R8, R9). */
            l->start_phase = l->start_phase == LEASE_START_CLAIM && l->own.epoch == l->claim.epoch
                                 ? LEASE_START_SAVE
                                 : LEASE_START_BUMP;
        break;
    case LEASE_START_CHECK:
    case LEASE_START_BUMP:
    case LEASE_START_SAVE:
    case LEASE_START_VERIFY:
    case LEASE_START_READY: break;
    }
    if (l->start_phase == LEASE_START_CHECK) {
        resume_check(l, out);
        if (l->role != LEASE_ACQUIRING)
            return;
    }
    if (l->start_phase > LEASE_START_BUMP && l->epoch_seen > l->own.epoch)
        l->start_phase = LEASE_START_BUMP; /* R8: a member remembers a higher epoch */
    if (l->start_phase == LEASE_START_BUMP && send_allowed(l) && !l->writes.unsettled)
        send_write(l, out, LEASE_WRITE_BUMP);
    if (l->start_phase == LEASE_START_SAVE) {
        if (l->save.id == 0 && l->disk.epoch >= l->own.epoch && !l->disk.erased)
            l->start_phase = LEASE_START_VERIFY;
        else if (l->save.id == 0 && l->now.fast_ns >= l->next_send_fast_ns)
            send_save(l, out, true, false);
    }
    if (l->start_phase == LEASE_START_VERIFY && send_allowed(l) && !l->writes.unsettled)
        send_read(l, out, true, true);
    if (l->start_phase == LEASE_START_READY && l->guardian.up && !l->guardian.fencing &&
        !l->writes.unsettled && !roster_delays_start(l, out))
        promote(l, out);
}

/* Handles an unconfirmed claim: settle it, write it again, or give up. */
static void drive_claim(struct lease *l, struct lease_commands *out)
{
    uint64_t give_up_fast_ns = add_ns(l->role_since_fast_ns, l->config.timing.ttl_ns);

    if (!l->claim.open ||
        (l->controller.stopped && (l->shutting_down || l->now.fast_ns >= give_up_fast_ns))) {
        if (l->op.id != 0 && l->op.is_write && l->claim.open)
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
    if (l->writes.unsettled)
        send_read(l, out, true, false);
    else if (l->claim.resume)
        send_write(l, out, LEASE_WRITE_RESUME);
    else if (watch_barred(l) && !l->controller.stopped) /* R16: the adoption has failed */
        leave_demote(l, out, LEASE_REASON_STEP_DOWN);
    else if (!watch_barred(l) && l->now.slow_ns >= watch_takeable_slow_ns(l))
        send_write(l, out, LEASE_WRITE_ACQUIRE);
    else /* meanwhile the lease was barred (R16), or the database was restarted or lost its quorum (R4) */
        leave_fence(l, out, LEASE_REASON_LOST);
}

static void acquire_decide(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.fencing && !l->controller.stopped) {
        leave_fence(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    bool adopts = l->adoption.state == LEASE_ADOPTION_CLAIMING;

    if (adopts && deadline_unguarded(l)) {
        l->guardian.failures = 0;
        leave_demote(l, out, LEASE_REASON_GUARDIAN);
        return;
    }
    if (!l->holding) {
        drive_claim(l, out);
        return;
    }
    if (l->deadline_ns == 0 && l->now.slow_ns < watch_trusted_slow_ns(l)) {
        leave_fence(l, out, LEASE_REASON_LOST); /* R4: our claim in the row may hide a lost takeover */
        return;
    }
    if (watch_barred(l)) { /* R16: the bar came after our claim, so start nothing */
        leave_demote(l, out, LEASE_REASON_STEP_DOWN);
        return;
    }
    bool unconfirmed = l->deadline_ns == 0 || (l->start_phase == LEASE_START_RENEW && l->writes.retry);
    bool late = (l->controller.stopped || adopts) &&
                l->now.fast_ns >= add_ns(l->role_since_fast_ns, l->config.timing.ttl_ns);

    bool guardian_unstable = l->guardian.failures >= GUARDIAN_DEATHS_MAX;

    if (l->shutting_down || late || guardian_unstable || (l->deadline_ns != 0 && deadline_demote_due(l))) {
        enum lease_reason reason = l->shutting_down    ? LEASE_REASON_SHUTDOWN
                                   : guardian_unstable ? LEASE_REASON_GUARDIAN
                                   : late              ? LEASE_REASON_UNVERIFIED
                                                       : LEASE_REASON_DEADLINE;

        if (guardian_unstable)
            l->guardian.failures = 0;
        leave_demote(l, out, reason);
        return;
    }
    if (send_renewal_if_due(l, out) || unconfirmed)
        return;
    prepare_start(l, out);
}

bool lease_starting(const struct lease *l)
{
    return l->role == LEASE_LEADER && l->startup.active && l->startup.noted;
}

void decide(struct lease *l, struct lease_commands *out)
{
    enum lease_role before;
    unsigned rounds = 0;

    if (leave_may_exit_unconfirmed(l)) {
        leave_exit(l, out);
        return;
    }
    /* A new role acts at once; no path is longer than the number of roles. */
    do {
        before = l->role;
        switch (l->role) {
        case LEASE_BOOT: resume_decide_boot(l, out); break;
        case LEASE_FOLLOWER: follow_decide(l, out); break;
        case LEASE_ACQUIRING: acquire_decide(l, out); break;
        case LEASE_PROMOTING: lead_decide_promoting(l, out); break;
        case LEASE_LEADER: lead_decide_leader(l, out); break;
        case LEASE_DEMOTING: leave_decide_demoting(l, out); break;
        case LEASE_FENCED: leave_decide_fenced(l, out); break;
        case LEASE_ROLES: lease_assert(false);
        }
        lease_assert(++rounds <= LEASE_ROLES);
    } while (l->role != before && !l->exited);
    adoption_check_failed(l, out);
    if (!l->exited)
        stall_drive_probes(l, out);
}
