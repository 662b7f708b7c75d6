/* The guardian as an actor of its own: the real page, and the loop of controller/guardian/main.c as events.
 */
#include "profile.h"
#include "world.h"

#define RETRY_NS    (200 * MS)
#define STEP_MIN_NS (500 * US)

static void notify(struct world *w, struct host *h)
{
    world_schedule(w, random_between(w, 5 * US, 300 * US), EV_GUARDIAN_EVENT, h->index, 0, h->sidecar.gen, 0);
}

void guardian_start(struct world *w, struct host *h)
{
    struct sim_guardian *g = &h->guardian;

    *g = (struct sim_guardian){.alive = true, .gen = g->gen + 1};
    world_schedule(w, random_between(w, MS, 8 * MS), EV_GUARDIAN, h->index, 0, g->gen, 0);
}

void guardian_kill(struct world *w, struct host *h)
{
    struct sim_guardian *g = &h->guardian;

    if (!g->alive)
        return;
    simlog(w, host_name(h->index), "the guardian is killed");
    g->alive = false;
    g->gen++;
    h->hooks[SLOT_GUARDIAN].active = false; /* the work of its hook continues */
    h->timers[TIMER_GUARDIAN_WAKE].set = false;
    watchdog_on_close(w, h);
    world_schedule(w, random_between(w, 10 * US, MS), EV_GUARDIAN_GONE, h->index, 0, h->sidecar.gen, 0);
}

void guardian_wake(struct world *w, struct host *h)
{
    watchdog_wake(w, h);
    if (h->guardian.alive)
        world_schedule(w, random_between(w, 5 * US, 500 * US), EV_GUARDIAN, h->index, 0, h->guardian.gen, 0);
}

static void attempt_fence(struct world *w, struct host *h)
{
    h->guardian.phase = GUARDIAN_FENCE;
    /* Kill through the supervisors first. They are registered on the page and in run_dir. */
    if (atomic_load(&h->page.supervisors[0]) != 0)
        hook_kill_promote(w, h);
    controller_kill(w, h);
    hook_start(w, h, SLOT_GUARDIAN, HOOK_IS_FENCE, 0, atomic_load(&h->page.epoch));
}

static void fence(struct world *w, struct host *h, const char *reason)
{
    simlog(w, host_name(h->index), "the guardian fences: %s", reason);
    notify(w, h);
    attempt_fence(w, h);
}

void guardian_on_hook_end(struct world *w, struct host *h, enum lease_hook_result result)
{
    struct sim_guardian *g = &h->guardian;

    if (g->phase == GUARDIAN_FENCE) {
        g->phase = GUARDIAN_CHECK;
        hook_start(w, h, SLOT_GUARDIAN, LEASE_HOOK_CHECK, 0, atomic_load(&h->page.epoch));
    } else if (g->phase == GUARDIAN_CHECK && result == LEASE_HOOK_STOPPED) {
        simlog(w, host_name(h->index), "the guardian has confirmed the stop");
        if (page_set_stopped(&h->page, &g->view))
            notify(w, h);
        h->watchdog.runs = false; /* it ends only after that */
        g->phase = GUARDIAN_WATCH;
        guardian_run(w, h);
    } else {
        g->phase = GUARDIAN_RETRY;
        clock_arm_timer(w, h, TIMER_GUARDIAN_WAKE, RETRY_NS);
    }
}

/* In an edge profile, the guardian is delayed for almost M just when its fence is due. */
static bool delay_fence(struct world *w, struct host *h)
{
    struct sim_guardian *g = &h->guardian;
    uint64_t duration_ns = w->options.timing.margin_ns / 100 * 95;

    if (!w->options.profile->edge || w->healed || g->late || g->view.until_fence_ns != 0)
        return false;
    g->late = true;
    g->paused_until = w->now + duration_ns;
    world_schedule(w, duration_ns, EV_GUARDIAN, h->index, 0, g->gen, 0);
    return true;
}

static void exit_guardian(struct host *h)
{
    h->guardian.alive = false; /* nothing runs: exit and free the lock */
    h->guardian.gen++;
    h->timers[TIMER_GUARDIAN_WAKE].set = false;
}

static void poll_page(struct world *w, struct host *h)
{
    struct sim_guardian *g = &h->guardian;

    for (;;) {
        clock_select(h, w->now);
        g->view = page_read(&h->page, &g->clock);
        if (g->view.state == PAGE_STATE_FENCING) {
            fence(w, h, "ordered");
            return;
        }
        bool due = g->view.state == PAGE_STATE_ARMED && (g->parent_dead || g->view.until_fence_ns == 0);

        if (due && delay_fence(w, h))
            return;
        g->late = false;
        if (due && page_begin_fence(&h->page, &g->view)) {
            fence(w, h, g->parent_dead ? "the sidecar died" : "deadline");
            return;
        }
        if (due)
            continue;
        if (g->parent_dead) {
            exit_guardian(h);
            return;
        }
        uint64_t step = g->view.until_fence_ns / 10 * 9;

        h->timers[TIMER_GUARDIAN_WAKE].set = false;
        if (g->view.until_fence_ns != UINT64_MAX)
            clock_arm_timer(w, h, TIMER_GUARDIAN_WAKE, step > STEP_MIN_NS ? step : STEP_MIN_NS);
        return;
    }
}

void guardian_run(struct world *w, struct host *h)
{
    struct sim_guardian *g = &h->guardian;

    if (!g->alive)
        return;
    if (!g->started)
        watchdog_wake(w, h);
    if (!g->started)
        notify(w, h); /* the previous guardian may have died before it reported "stopped" */
    g->started = true;
    if (g->phase == GUARDIAN_RETRY && !h->timers[TIMER_GUARDIAN_WAKE].set)
        attempt_fence(w, h);
    else if (g->phase == GUARDIAN_WATCH)
        poll_page(w, h);
}
