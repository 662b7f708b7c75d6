/* Stopping the controller, and confirming that it is and stays stopped (R5, R6, R9, R13). */
#include "lease/core/internal.h"

#define MIN_DEMOTE_NS       (1 * LEASE_NS_PER_S)  /* a shell script needs this long on a busy host */
#define UNHEALTHY_DEMOTE_NS (3 * LEASE_NS_PER_S)  /* to stop a failed controller, which may hang */
#define MIN_PAUSE_NS        (5 * LEASE_NS_PER_MS) /* between check hooks while we wait for a stop */
#define MAX_PAUSE_NS        (500 * LEASE_NS_PER_MS)

bool stop_is_planned(const struct lease *l)
{
    return l->reason == LEASE_REASON_SHUTDOWN || l->reason == LEASE_REASON_STEP_DOWN ||
           l->reason == LEASE_REASON_SWITCHOVER || l->reason == LEASE_REASON_RESTART ||
           l->reason == LEASE_REASON_ADDRESS || l->reason == LEASE_REASON_TRACKED_UNIT;
}

bool lease_stop_is_graceful(const struct lease *l)
{
    return l->role == LEASE_BOOT ? l->adoption.graceful : stop_is_planned(l);
}

/*
 * R5: how long the demote hook may take while our renewals succeed, so that no other member can start. A
 * planned stop gets stop_timeout. A failed controller may hang, so it gets less. Returns 0 if the hook gets
 * only demote_budget, because the lease may end soon, or another controller may run.
 */
static uint64_t long_demote_budget_ns(const struct lease *l)
{
    /*
     * R14.7: we were asked to take over (adopt) a running controller, but could not. We have no lease, so its
     * stop has no deadline to meet.
     */
    if (l->role == LEASE_BOOT && l->adoption.graceful)
        return l->config.settings.stop_timeout_ns;
    if (!l->holding || deadline_demote_due(l) || deadline_unenforced(l) || l->epoch_seen > l->own.epoch)
        return 0;
    if (l->stop.phase == LEASE_STOP_CONFIRMED) /* we did not start the controller that runs now (R13) */
        return 0;
    if (stop_is_planned(l))
        return l->config.settings.stop_timeout_ns;
    return l->reason == LEASE_REASON_UNHEALTHY
               ? min_u64(UNHEALTHY_DEMOTE_NS, l->config.settings.stop_timeout_ns)
               : 0;
}

/* Starts the demote hook. R9: any hook that still runs, such as promote, is killed first. */
void stop_begin_demote(struct lease *l, struct lease_commands *out)
{
    const struct lease_timing *t = &l->config.timing;

    lease_kill_hook(l, out);
    /* demote_budget includes the check that confirms the stop. */
    uint64_t budget = t->demote_budget_ns > 2 * t->check_budget_ns ? t->demote_budget_ns - t->check_budget_ns
                                                                   : t->demote_budget_ns / 2;
    uint64_t long_budget = long_demote_budget_ns(l);

    if (!l->holding) /* we have no lease that could run out */
        budget = max_u64(budget, MIN_DEMOTE_NS);
    l->stop.phase = long_budget > budget ? LEASE_STOP_LONG_DEMOTE : LEASE_STOP_DEMOTE;
    lease_start_hook(l, out, LEASE_HOOK_DEMOTE, max_u64(long_budget, budget));
    l->stop.wait_until_fast_ns = long_budget != 0 && lease_stop_is_graceful(l) ? l->hook.until_fast_ns : 0;
}

/* Orders the guardian to kill the controller. It repeats that until the check hook confirms the stop. */
void stop_begin_fence(struct lease *l, struct lease_commands *out)
{
    lease_kill_hook(l, out);
    if (l->stop.phase != LEASE_STOP_FENCE)
        l->stop.fence_ordered_fast_ns = l->now.fast_ns;
    l->stop.phase = LEASE_STOP_FENCE;
    if (l->guardian.fencing)
        return;
    if (!l->guardian.armed)
        l->guardian.epoch = max_u64(l->own.epoch, l->epoch_seen);
    l->guardian.fencing = true;
    lease_emit(out, LEASE_COMMAND_FENCE)->guardian.epoch = l->guardian.epoch;
}

uint64_t stop_fence_end_fast_ns(const struct lease *l)
{
    return add_ns(l->stop.fence_ordered_fast_ns, lease_timing_fence_lead_ns(&l->config.timing));
}

/* Records a confirmed stop. We rely on it for one check interval. */
void stop_set_confirmed(struct lease *l)
{
    l->controller.stopped = true;
    l->stop.required = false;
    l->controller.check_failures = 0;
    l->controller.next_check_fast_ns = from_now(l, l->config.timing.check_interval_ns);
}

static void finish_stop(struct lease *l, struct lease_commands *out)
{
    l->stop.phase = LEASE_STOP_CONFIRMED;
    stop_set_confirmed(l);
    lease_emit_note(l, out, LEASE_NOTE_STOPPED, l->reason);
    deadline_disarm(l, out);
}

static bool may_wait(const struct lease *l)
{
    return l->now.fast_ns < l->stop.wait_until_fast_ns && long_demote_budget_ns(l) != 0;
}

/*
 * Runs the check hook after a demote, and plans the next check if the stop may still wait. The pause is an
 * eighth of the wait so far: a quick stop is noticed quickly, and a slow one causes few checks.
 */
static void start_check(struct lease *l, struct lease_commands *out)
{
    uint64_t pause_ns = (l->now.fast_ns - l->stop.wait_since_fast_ns) / 8;

    l->stop.phase = may_wait(l) ? LEASE_STOP_WAIT : LEASE_STOP_CHECK;
    if (l->stop.phase == LEASE_STOP_WAIT)
        l->controller.next_check_fast_ns = min_u64(
            from_now(l, min_u64(max_u64(pause_ns, MIN_PAUSE_NS), MAX_PAUSE_NS)), l->stop.wait_until_fast_ns);
    lease_start_check(l, out);
}

/*
 * Starts the check once the demote hook has ended. The hook's exit code is ignored: many stop scripts fail
 * after they have sent their signal.
 */
static void drive_demote(struct lease *l, struct lease_commands *out)
{
    if (!lease_reap_hook(l, out))
        return;
    if (l->hook.result == LEASE_HOOK_NOT_RUN)
        l->stop.wait_until_fast_ns = 0;
    l->stop.wait_since_fast_ns = l->now.fast_ns;
    start_check(l, out);
}

/*
 * Handles the check's result: confirms the stop, keeps waiting, or fences. While we still wait for the
 * controller to stop by itself, a check that times out causes no fence: the controller may be too busy with
 * its stop to answer.
 */
static void drive_check(struct lease *l, struct lease_commands *out)
{
    bool answered = l->hook.ended;

    if (!lease_reap_hook(l, out))
        return;
    if (l->hook.result == LEASE_HOOK_STOPPED) {
        finish_stop(l, out);
    } else if (l->stop.phase != LEASE_STOP_WAIT || (answered && l->hook.result != LEASE_HOOK_DONE)) {
        lease_emit_note(l, out, LEASE_NOTE_UNSTOPPED, l->reason);
        stop_begin_fence(l, out);
    }
}

void stop_drive(struct lease *l, struct lease_commands *out)
{
    if (l->stop.phase == LEASE_STOP_WAIT || l->stop.phase == LEASE_STOP_CHECK)
        drive_check(l, out);
    if (stop_is_long(l) && !l->hook.ended && long_demote_budget_ns(l) == 0)
        stop_begin_demote(l, out); /* a long stop is no longer safe: demote again, within demote_budget */
    else if (l->stop.phase == LEASE_STOP_LONG_DEMOTE || l->stop.phase == LEASE_STOP_DEMOTE)
        drive_demote(l, out);
    else if (l->stop.phase == LEASE_STOP_WAIT && l->hook.id == 0 &&
             l->now.fast_ns >= l->controller.next_check_fast_ns)
        start_check(l, out);
}

/*
 * Keeps the check hook's result "stopped" valid for at least half a check interval. A result is valid until
 * the next check is due, and after a slow check that time has already passed. A release needs a valid result
 * (R6), so it would otherwise wait for ever.
 */
static void extend_confirmation(struct lease *l)
{
    l->controller.check_failures = 0;
    l->controller.next_check_fast_ns =
        max_u64(l->controller.next_check_fast_ns, from_now(l, l->config.timing.check_interval_ns / 2));
}

/* Returns true if the check hook finds the stopped controller running, or keeps failing. */
static bool apply_recheck_result(struct lease *l)
{
    if (l->hook.result == LEASE_HOOK_STOPPED)
        extend_confirmation(l);
    if (l->hook.result == LEASE_HOOK_FAILED)
        return ++l->controller.check_failures >= l->config.settings.max_check_failures;
    return l->hook.result == LEASE_HOOK_DONE;
}

/*
 * R13: repeats the check of a stopped controller, in case something else has started it. Returns the reason
 * for a new stop if the controller runs, or if the check keeps failing. Otherwise returns LEASE_REASON_NONE.
 */
enum lease_reason stop_recheck(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.fencing)
        return LEASE_REASON_NONE;
    if (lease_reap_hook(l, out) && apply_recheck_result(l)) {
        l->controller.stopped = false;
        if (l->hook.result != LEASE_HOOK_DONE)
            return LEASE_REASON_UNHEALTHY;
        lease_emit_note(l, out, LEASE_NOTE_ROGUE, LEASE_REASON_ROGUE);
        return LEASE_REASON_ROGUE;
    }
    lease_start_check_if_due(l, out);
    return LEASE_REASON_NONE;
}

/* R6: a release needs a recently confirmed stop. stop_recheck() renews the confirmation when it expires. */
bool stop_confirmed_recently(const struct lease *l)
{
    return l->hook.id == 0 && l->controller.check_failures == 0 &&
           l->now.fast_ns < l->controller.next_check_fast_ns;
}
