/*
 * Decides when a start or a release must wait for the controller's synced files (R18). A worker process
 * copies them to and from the database. lease_sync_order() tells it what to do, and it answers with
 * LEASE_EVENT_SYNC.
 */
#include "lease/core/internal.h"

/* The time for storing the files after an unplanned stop. It is short, because the failover waits. */
#define UNPLANNED_FLUSH_NS (1 * LEASE_NS_PER_S)
/*
 * The time for storing the files before a restart on this host. Missing it loses nothing, because the
 * controller starts again on the same disk (R24).
 */
#define RESTART_FLUSH_NS (5 * LEASE_NS_PER_S)

static void begin_task(struct lease *l, enum lease_sync_task task, uint64_t budget_ns)
{
    l->sync.task = task;
    l->sync.id = lease_next_id(l);
    l->sync.epoch = l->own.epoch;
    l->sync.until_fast_ns = from_now(l, budget_ns);
    l->sync.answered = l->sync.ok = false;
    l->sync.corrected = l->sync.corrected && task != LEASE_SYNC_PREPARE;
}

static bool task_pending(const struct lease *l)
{
    return l->sync.task != LEASE_SYNC_NONE && !l->sync.answered && l->now.fast_ns < l->sync.until_fast_ns;
}

void sync_apply_event(struct lease *l, const struct lease_event *e)
{
    memcpy(l->sync.preferred, e->sync.preferred, sizeof l->sync.preferred);
    l->sync.corrected = l->sync.corrected || e->sync.corrected;
    if (task_pending(l) && e->sync.id == l->sync.id) {
        l->sync.answered = true;
        l->sync.ok = e->sync.ok;
    }
}

/*
 * R18.10: asks the worker to prepare the files for a start. Call once the controller's database node shows
 * our epoch. True: the files are ready, and the promote hook may run.
 */
bool sync_drive_prepare(struct lease *l)
{
    if (!l->config.settings.syncs)
        return true;
    if (l->sync.task != LEASE_SYNC_PREPARE || l->sync.epoch != l->own.epoch)
        begin_task(l, LEASE_SYNC_PREPARE, l->config.timing.promote_budget_ns);
    return l->sync.ok;
}

bool sync_prepare_failed(const struct lease *l)
{
    return l->sync.task == LEASE_SYNC_PREPARE && !task_pending(l) && !l->sync.ok;
}

/*
 * R18.12: asks the worker to store the files before a release. Call once the stop is confirmed. False: the
 * release must wait.
 */
bool sync_drive_flush(struct lease *l)
{
    if (!l->config.settings.syncs || !l->sync.used)
        return true;
    if (l->sync.task != LEASE_SYNC_FLUSH && stop_is_planned(l))
        begin_task(l, LEASE_SYNC_FLUSH, LEASE_FLUSH_NS);
    else if (l->sync.task == LEASE_SYNC_NONE)
        begin_task(l, LEASE_SYNC_CATCH_UP, UNPLANNED_FLUSH_NS);
    return !task_pending(l);
}

/*
 * Stores the files before a requested restart on this host. False: the restart must wait. If the start fails,
 * the next host needs what the controller wrote when it stopped. A restart after a crash stores nothing,
 * because the last writes may have caused the crash.
 */
bool sync_drive_restart(struct lease *l)
{
    if (!l->config.settings.syncs || !l->sync.used || l->reason != LEASE_REASON_RESTART || l->restart.forced)
        return true;
    if (l->sync.task == LEASE_SYNC_NONE)
        begin_task(l, LEASE_SYNC_CATCH_UP, RESTART_FLUSH_NS);
    return !task_pending(l);
}

/*
 * R24: lets us take the lease again at once if the synced files were edited after our failed start, because
 * the edit may have fixed the cause. Call in the role FOLLOWER.
 */
void sync_end_backoff_if_corrected(struct lease *l)
{
    if (l->sync.corrected && !watch_stepped_down(l))
        l->election.backoff_until_fast_ns = l->election.yield_until_fast_ns = 0;
    l->sync.corrected = false;
}

/* Is the worker still storing the files after a planned stop? */
bool sync_flush_pending(const struct lease *l)
{
    return l->sync.task == LEASE_SYNC_FLUSH && task_pending(l);
}

/*
 * R15: Galera stalls writes, so adds @pause_ns to the time for storing the files after a planned stop. Adds
 * nothing in a shutdown, or once stall_timeout has passed since the stop began.
 */
void sync_pause_flush(struct lease *l, uint64_t pause_ns)
{
    if (sync_flush_pending(l) && !l->shutting_down &&
        l->now.fast_ns - l->role_since_fast_ns < l->config.settings.stall_timeout_ns)
        l->sync.until_fast_ns = add_ns(l->sync.until_fast_ns, pause_ns);
}

/*
 * R18.13: must an operator's handover be cancelled? Yes, if storing the files failed, unless the handover is
 * forced.
 */
bool sync_forbid_handover(const struct lease *l)
{
    bool requested = l->reason == LEASE_REASON_STEP_DOWN || l->reason == LEASE_REASON_SWITCHOVER;

    return l->sync.task == LEASE_SYNC_FLUSH && !task_pending(l) && !l->sync.ok && requested &&
           !l->handover.forced && !l->shutting_down;
}

/* The place of @member among those with the newest files; LEASE_PREFERRED_MAX: it is none of them. */
unsigned sync_rank(const struct lease *l, const char *member)
{
    unsigned place = 0;

    while (place < LEASE_PREFERRED_MAX && strncmp(l->sync.preferred[place], member, LEASE_NAME_MAX) != 0)
        place++;
    return place;
}

/*
 * Has the controller passed its checks, with no failure since? l->startup cannot tell: it is not used for a
 * controller that ran before this sidecar, or without start_timeout. So l->sync has its own flags.
 */
static bool controller_healthy(const struct lease *l)
{
    return l->role == LEASE_LEADER && !l->controller.dead && l->sync.check_good &&
           (l->sync.health_good || !l->config.settings.has_health_url) && l->controller.check_failures == 0 &&
           l->controller.health_failures == 0;
}

struct lease_sync_order lease_sync_order(const struct lease *l)
{
    bool running = l->role == LEASE_PROMOTING || l->role == LEASE_LEADER;
    /*
     * During a task, report a stall to the worker only after a ttl without a confirmed write. No controller
     * runs then, so the task may go on while commits are only slow.
     */
    bool nothing_commits =
        lease_stalled(l) && l->now.fast_ns - l->stall.confirmed_fast_ns >= l->config.timing.ttl_ns;
    struct lease_sync_order order = {.epoch = running ? l->own.epoch : 0,
                                     .healthy = controller_healthy(l),
                                     .stalled = lease_stalled(l),
                                     .stopped = !running && l->controller.stopped,
                                     .crashed = !running && (l->reason == LEASE_REASON_UNHEALTHY ||
                                                             l->reason == LEASE_REASON_PROMOTE_FAILED)};

    order.crashed_early = order.crashed && l->reason == LEASE_REASON_UNHEALTHY && l->verdict.failed;
    if (task_pending(l)) {
        order.task = l->sync.task;
        order.id = l->sync.id;
        order.epoch = l->sync.epoch;
        order.stalled = nothing_commits;
    }
    return order;
}
