/* The roles PROMOTING and LEADER: when to hand over, and when the controller has failed (R5, R9). */
#include "lease/core/internal.h"

/*
 * A controller that fails this soon after it became healthy counts as a failed start. Without health_url, a
 * program can pass its first check long before it finds that it cannot work here.
 */
#define EARLY_CRASH_NS (60 * LEASE_NS_PER_S)

void lead_begin_handover(struct lease *l, enum lease_reason reason)
{
    if (l->handover.active)
        return;
    l->handover.active = true;
    l->handover.announced = false;
    l->handover.reason = reason;
    l->handover.due_fast_ns = from_now(l, 2 * l->config.timing.poll_ns + ANNOUNCE_SLACK_NS);
}

/*
 * Returns true if a handover must stop the controller now. Once the row announces the handover, we wait one
 * poll interval, so that the followers notice it first.
 */
static bool advance_handover(struct lease *l)
{
    if (!l->handover.active)
        return false;
    if (l->handover.announced) {
        uint64_t noticed_ns =
            add_ns(l->writes.renewal_sent_fast_ns, l->config.timing.poll_ns + ANNOUNCE_SLACK_NS);

        l->handover.due_fast_ns = min_u64(l->handover.due_fast_ns, noticed_ns);
    }
    return l->now.fast_ns >= l->handover.due_fast_ns;
}

/* Stops or kills the controller for reasons that do not depend on its health. True if the role changed. */
static bool leave_if_required(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.fencing) {
        leave_fence(l, out, LEASE_REASON_GUARDIAN);
    } else if (deadline_demote_due(l)) {
        leave_demote(l, out, LEASE_REASON_DEADLINE);
    } else if (deadline_unenforced(l)) {
        l->guardian.deaths = 0;
        l->handover.active = true;
        leave_demote(l, out, LEASE_REASON_GUARDIAN);
    } else if (l->controller.finished) { /* nothing is left to hand over, so announce nothing */
        leave_demote(l, out, LEASE_REASON_SHUTDOWN);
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

/*
 * The pause before a restart grows with the restarts @used so far. Without a pause, a controller that exits
 * at once would use up all restarts within a second.
 */
static uint64_t restart_pause_ns(uint32_t used)
{
    return used == 0 ? 0 : used == 1 ? LEASE_NS_PER_S : 5 * LEASE_NS_PER_S;
}

/* R22.3: records when the controller first counts as healthy. Call after lease_start_check_if_due(). */
static void record_good_start(struct lease *l)
{
    bool checked =
        sub_ns(l->now.fast_ns, l->role_since_fast_ns) > l->config.timing.check_interval_ns && l->hook.id == 0;

    if (l->verdict.good_fast_ns == 0 && !l->startup.active && (l->startup.check_good || checked) &&
        l->controller.check_failures + l->controller.health_failures == 0)
        l->verdict.good_fast_ns = l->now.fast_ns;
}

static void record_failure(struct lease *l)
{
    struct lease_verdict *v = &l->verdict;

    v->failed = v->started && (v->good_fast_ns == 0 || l->now.fast_ns - v->good_fast_ns < EARLY_CRASH_NS);
    /* R26.5: if the lease moves only a floating IP, each failed start doubles our wait before a retry. */
    l->controller.promote_failures += v->failed && l->config.settings.address_only;
}

static void handle_controller_failure(struct lease *l, struct lease_commands *out)
{
    record_failure(l);
    l->restart.wanted = l->restart.used < l->config.settings.max_restarts;
    if (l->restart.wanted)
        l->restart.due_fast_ns = from_now(l, restart_pause_ns(l->restart.used++));
    else
        l->handover.active = true; /* release without waiting for the followers: nothing runs */
    leave_demote(l, out, LEASE_REASON_UNHEALTHY);
}

/*
 * R9: an operator or the host has asked for this stop, so it is no failure. The restart follows without a
 * pause, and does not count towards max_restarts.
 */
static void handle_requested_stop(struct lease *l, struct lease_commands *out)
{
    enum lease_reason reason = l->handover.active ? l->handover.reason : LEASE_REASON_RESTART;

    l->restart.wanted = !l->handover.active;
    l->restart.due_fast_ns = l->now.fast_ns;
    if (!l->restart.forced || l->handover.active) {
        leave_demote(l, out, reason);
        return;
    }
    /* R33: a forced restart kills in the role DEMOTING, because the role FENCED would release the lease. */
    lease_set_role(l, out, LEASE_DEMOTING, reason);
    l->restart.forced = true;
    stop_begin_fence(l, out);
}

/*
 * R26.6: the time added to start_timeout in a lease that has only a floating IP. It applies while only
 * health_url fails, and no other member can lead. A release would then leave the address on no host, although
 * the URL may be wrong, or may recover.
 */
static uint64_t wait_for_successor_ns(const struct lease *l)
{
    bool waits =
        l->config.settings.address_only && l->controller.check_failures == 0 && !peers_other_can_lead(l);

    return waits ? l->config.timing.ttl_ns << BACKOFF_DOUBLINGS_MAX : 0;
}

/*
 * R9: are failed checks still tolerated? After its promote hook, a controller may need minutes until its API
 * answers. So it gets start_timeout to become healthy. The check result "stopped" is never tolerated.
 */
static bool in_start_grace(const struct lease *l)
{
    return l->startup.active && !l->startup.ended &&
           sub_ns(l->now.fast_ns, l->role_since_fast_ns) <
               l->config.settings.start_timeout_ns + l->stall.start_pause_ns + wait_for_successor_ns(l);
}

static void track_startup(struct lease *l, struct lease_commands *out)
{
    if (!l->startup.active)
        return;
    if (l->startup.check_good && (l->startup.health_good || !l->config.settings.has_health_url)) {
        l->startup.active = false;
        if (l->startup.failure_noted)
            lease_emit_note(l, out, LEASE_NOTE_STARTED, l->reason);
    } else if (!l->startup.failure_noted &&
               l->controller.check_failures + l->controller.health_failures > 0 && in_start_grace(l)) {
        l->startup.failure_noted = true;
        lease_emit_note(l, out, LEASE_NOTE_STARTING, l->reason);
    }
}

/* Check hook and health URL have separate counts. A success resets only its own count. */
static bool failure_limit_reached(const struct lease *l)
{
    uint64_t failures = max_u64(l->controller.check_failures, l->controller.health_failures);

    return failures > 0 && failures >= l->config.settings.max_check_failures;
}

/* Counts the check hook's result, if there is one. Returns true if it says that the controller is stopped. */
static bool apply_check_result(struct lease *l, struct lease_commands *out)
{
    if (!lease_reap_hook(l, out))
        return false;
    if (l->hook.result == LEASE_HOOK_STOPPED)
        return true;
    bool good = l->hook.result == LEASE_HOOK_DONE;

    l->controller.check_failures = good ? 0 : l->controller.check_failures + !stall_in_grace(l);
    l->startup.check_good = l->startup.active && good;
    l->sync.check_good = l->sync.check_good || (good && l->config.settings.syncs);
    if (good && l->controller.health_failures == 0 && !l->startup.active &&
        sub_ns(l->now.fast_ns, l->role_since_fast_ns) >= l->config.settings.restart_window_ns) {
        l->restart.used = 0;
        l->controller.promote_failures = 0;
    }
    return false;
}

static bool detect_controller_failure(struct lease *l, struct lease_commands *out)
{
    if (l->controller.dead || apply_check_result(l, out))
        return true;
    track_startup(l, out);
    /* R15: a write stall may have caused the last failure, so set the counts back to below the limit. */
    if (stall_in_grace(l) && failure_limit_reached(l)) {
        uint32_t tolerated = l->config.settings.max_check_failures - 1;

        l->controller.check_failures = (uint32_t)min_u64(l->controller.check_failures, tolerated);
        l->controller.health_failures = (uint32_t)min_u64(l->controller.health_failures, tolerated);
    }
    if (!failure_limit_reached(l) || in_start_grace(l) || stall_suspected(l) || in_start_hold(l))
        return false;
    if (l->startup.active && !l->startup.ended) {
        lease_emit_note(l, out, LEASE_NOTE_START_TIMEOUT, LEASE_REASON_UNHEALTHY);
        /* A restart on this host would take just as long, so let another member try. */
        l->restart.used = l->config.settings.max_restarts;
    }
    return true;
}

bool lease_awaits_host(const struct lease *l)
{
    return !l->shutting_down && !l->host.answered && l->now.fast_ns < l->host.until_fast_ns;
}

/*
 * R9.12: a shutdown of the host stops the controller before it tells the sidecar. So ask the host before
 * judging why the controller has ended. False: wait for the answer.
 */
static bool host_has_answered(struct lease *l)
{
    if (l->config.asks_host && l->host.until_fast_ns == 0)
        l->host.until_fast_ns = from_now(l, l->config.timing.ttl_ns);
    return !lease_awaits_host(l);
}

/*
 * R26: must we hand over because a systemd unit that the lease tracks is down? Not in a write stall: no other
 * member could take the lease, and the unit may come back.
 */
static bool tracked_unit_needs_handover(const struct lease *l)
{
    return l->tracked_down && peers_other_can_lead(l) && lease_hold_left_ns(l) == 0 && !lease_stalled(l);
}

void lead_decide_leader(struct lease *l, struct lease_commands *out)
{
    if (leave_if_required(l, out))
        return;
    if (l->shutting_down)
        lead_begin_handover(l, LEASE_REASON_SHUTDOWN);
    /* R19.7: a leader that cannot restore its floating IP hands over. */
    if (l->address_lost && peers_other_can_lead(l) && lease_hold_left_ns(l) == 0)
        lead_begin_handover(l, LEASE_REASON_ADDRESS);
    if (tracked_unit_needs_handover(l) && host_has_answered(l)) {
        lead_begin_handover(l, LEASE_REASON_TRACKED_UNIT);
        l->handover.due_fast_ns = l->now.fast_ns; /* we serve no client, so do not wait for the followers */
    }
    if (advance_handover(l)) {
        leave_demote(l, out, l->handover.reason);
        return;
    }
    if (l->restart.requested && (!l->controller.dead || host_has_answered(l))) {
        handle_requested_stop(l, out);
        return;
    }
    if (detect_controller_failure(l, out)) {
        l->controller.dead = true; /* the failure must outlast the wait for the host */
        if (!host_has_answered(l))
            send_renewal_if_due(l, out);
        else if (l->shutting_down)
            leave_demote(l, out, LEASE_REASON_SHUTDOWN);
        else
            handle_controller_failure(l, out);
        return;
    }
    if (!tracked_unit_needs_handover(l)) /* an old answer says nothing about the next failure */
        l->host = (struct lease_host_question){};
    lease_start_check_if_due(l, out);
    record_good_start(l);
    send_renewal_if_due(l, out);
}

/* Enters the role LEADER. Resets the failure counts, because they are about an earlier start. */
void lead_begin(struct lease *l, struct lease_commands *out, enum lease_reason reason)
{
    l->controller.check_failures = 0;
    l->controller.health_failures = 0;
    memset(&l->startup, 0, sizeof l->startup);
    l->startup.active = l->role == LEASE_PROMOTING && l->config.settings.start_timeout_ns != 0;
    l->controller.next_check_fast_ns = from_now(l, l->config.timing.check_interval_ns);
    l->controller.dead = false;
    /* If no promote hook ran, we have taken over a running controller, which has already passed a check. */
    l->sync.check_good = l->config.settings.syncs && l->role != LEASE_PROMOTING;
    l->sync.health_good = false;
    l->verdict = (struct lease_verdict){.started = l->role == LEASE_PROMOTING};
    l->election.yield_until_fast_ns = 0;
    l->stall.start_pause_ns = sub_ns(l->stall.grace_until_fast_ns, l->now.fast_ns);
    lease_set_role(l, out, LEASE_LEADER, reason);
}

void lead_decide_promoting(struct lease *l, struct lease_commands *out)
{
    if (leave_if_required(l, out))
        return;
    if (l->shutting_down || l->handover.active) {
        enum lease_reason reason = l->shutting_down ? LEASE_REASON_SHUTDOWN : l->handover.reason;

        l->handover.active = true;
        leave_demote(l, out, reason);
        return;
    }
    bool failed = l->hook.ended && l->hook.result != LEASE_HOOK_DONE;

    if ((failed || l->restart.requested) && !host_has_answered(l)) {
        send_renewal_if_due(l, out);
        return;
    }
    if (l->restart.requested) {
        handle_requested_stop(l, out);
        return;
    }
    if (in_start_hold(l))
        l->hook.until_fast_ns = max_u64(l->hook.until_fast_ns, l->hold.until_fast_ns);
    bool hung = l->hook.id != 0 && l->now.fast_ns >= l->hook.until_fast_ns && !stall_suspected(l);

    if (hung || failed) {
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
