/*
 * Hooks and their failure modes: slow, failing, hung, killed. The launcher reads the real page between fork
 * and exec of a promote hook.
 */
#include "profile.h"
#include "world.h"

#include "check.h"

static uint64_t draw_duration(struct world *w)
{
    return random_between(w, w->options.hook_ns / 2, w->options.hook_ns);
}

static enum hook_mode draw_mode(struct world *w, const struct host *h, int kind)
{
    if (w->options.profile->edge && kind == LEASE_HOOK_DEMOTE && !w->healed)
        return HOOKS_HANG; /* so that only the fence stops the controller */
    enum hook_mode m = h->hook_mode[kind == HOOK_IS_FENCE ? LEASE_HOOK_CHECK : kind];

    if (m == HOOKS_BROKEN)
        return HOOKS_FAIL;
    return random_chance(w, 30) ? HOOKS_OK : m;
}

/* The controller's health URL has the same failure mode as its check hook. */
bool hook_url_healthy(struct world *w, const struct host *h)
{
    enum hook_mode m = draw_mode(w, h, LEASE_HOOK_CHECK);

    if (fault_stall_blocks_controller(w, w->options.timing.ttl_ns / 3))
        return false;
    return h->controller.alive && w->now >= h->controller.healthy_at && m != HOOKS_FAIL && m != HOOKS_HANG;
}

void hook_start(struct world *w, struct host *h, enum slot slot, int kind, uint32_t id, uint64_t epoch)
{
    struct sim_hook *k = &h->hooks[slot];

    *k = (struct sim_hook){.active = true, .gen = k->gen + 1, .id = id, .kind = kind, .epoch = epoch};
    if (kind == LEASE_HOOK_PROMOTE) {
        page_clear_supervisors(&h->page); /* any later fence finds what this hook starts */
        h->promote = (struct sim_promote){.alive = true, .gen = h->promote.gen + 1, .epoch = epoch};
        simlog(w, host_name(h->index), "promote hook, epoch %" PRIu64, epoch);
    } else if (kind != LEASE_HOOK_CHECK) {
        simlog(w, host_name(h->index), "%s hook, epoch %" PRIu64, kind == HOOK_IS_FENCE ? "fence" : "demote",
               epoch);
    }
    /* fork and exec; now and then the machine is busy */
    uint64_t launch = random_chance(w, 3) ? random_below(w, 40 * MS) : random_between(w, 300 * US, 3 * MS);

    world_schedule(w, launch, EV_HOOK_RUN, h->index, slot,
                   kind == LEASE_HOOK_PROMOTE ? h->promote.gen : k->gen, (uint64_t)kind);
}

void hook_cancel(struct world *w, struct host *h, enum slot slot)
{
    struct sim_hook *k = &h->hooks[slot];

    if (k->active && k->kind == LEASE_HOOK_PROMOTE)
        hook_kill_promote(w, h);
    k->active = false;
    k->gen++;
}

/* Kills the promote hook and all processes below its supervisors. */
void hook_kill_promote(struct world *w, struct host *h)
{
    struct sim_promote *p = &h->promote;

    if (!p->alive)
        return;
    p->alive = false;
    p->gen++;
    if (h->controller.alive && h->controller.supervised && h->controller.epoch == p->epoch &&
        !h->controller.unkillable)
        controller_exit(w, h);
}

static void report_result(struct world *w, struct host *h, unsigned slot, uint64_t delay,
                          enum lease_hook_result result)
{
    h->hooks[slot].result = result;
    world_schedule(w, delay, EV_HOOK_END, h->index, slot, h->hooks[slot].gen, 0);
}

static void run_promote(struct world *w, struct host *h)
{
    struct sim_promote *p = &h->promote;

    clock_select(h, w->now);
    struct page_clock clock = {};

    if (!watchdog_ready(w, h) && page_read(&h->page, &clock).state == PAGE_STATE_ARMED) {
        world_schedule(w, 2 * MS, EV_HOOK_RUN, h->index, SLOT_SIDECAR, p->gen, 0);
        return;
    }
    bool may_start = page_request_start(&h->page, 1, p->epoch);

    if (!may_start) {
        simlog(w, host_name(h->index), "the launcher refuses: epoch %" PRIu64 " may not start any more",
               p->epoch);
        p->alive = false;
        report_result(w, h, SLOT_SIDECAR, MS, LEASE_HOOK_FAILED);
        return;
    }
    enum hook_mode m = edits_fail_start(w, h) ? HOOKS_FAIL : draw_mode(w, h, LEASE_HOOK_PROMOTE);
    uint64_t took = m == HOOKS_SLOW ? random_below(w, w->options.timing.promote_budget_ns) : draw_duration(w);
    uint64_t begins = random_below(w, took);

    p->admitted = true;
    if (m == HOOKS_OK || m == HOOKS_SLOW || random_chance(w, 50))
        world_schedule(w, begins, EV_CONTROLLER_UP, h->index, 0, p->gen, 0);
    if (m != HOOKS_HANG && h->hooks[SLOT_SIDECAR].active && h->hooks[SLOT_SIDECAR].kind == LEASE_HOOK_PROMOTE)
        report_result(w, h, SLOT_SIDECAR, took + 1, m == HOOKS_FAIL ? LEASE_HOOK_FAILED : LEASE_HOOK_DONE);
}

void hook_on_run(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct sim_hook *k = &h->hooks[e->b];

    if (e->arg == LEASE_HOOK_PROMOTE) {
        if (h->promote.alive && h->promote.gen == e->gen)
            run_promote(w, h);
        return;
    }
    if (!k->active || k->gen != e->gen)
        return;
    uint64_t delay_ns =
        random_below(w, k->kind == LEASE_HOOK_CHECK ? draw_duration(w) / 4 : draw_duration(w));

    world_schedule(w, delay_ns, EV_HOOK_ACT, e->a, e->b, k->gen, (uint64_t)draw_mode(w, h, k->kind));
}

/* The fence hook always kills within K, as promised. But the result that it reports may be wrong. */
static void act_fence(struct world *w, struct host *h, unsigned slot, enum hook_mode m)
{
    const struct lease_timing *t = &w->options.timing;
    uint64_t max_ns = t->kill_budget_ns * 9 / 20; /* its share of K is a half */
    uint64_t took = m == HOOKS_OK ? random_below(w, 50 * MS) : random_below(w, max_ns);

    if (w->options.profile->edge) /* its whole share, less its start time */
        took = t->kill_budget_ns - t->check_budget_ns - 70 * MS;

    hook_kill_promote(w, h); /* also one that an earlier sidecar left: it is found by its tags */
    if (!h->controller.escaped)
        controller_stop(w, h, took);
    report_result(w, h, slot, took + MS, m == HOOKS_FAIL ? LEASE_HOOK_FAILED : LEASE_HOOK_DONE);
}

static void act_demote(struct world *w, struct host *h, unsigned slot, enum hook_mode m)
{
    uint64_t took = draw_duration(w);

    if (m == HOOKS_SLOW)
        took = random_below(w, 2 * w->options.timing.demote_budget_ns);
    /* A hook that has more time than D waits for the controller to exit. Otherwise it kills in time. */
    if (h->hooks[slot].budget_ns > w->options.timing.demote_budget_ns && w->options.stop_ns != 0 &&
        !h->controller.escaped)
        took = random_below(w, w->options.stop_ns);
    if (h->controller.escaped)
        h->controller.record_removed = h->controller.supervised && random_chance(w, 50);
    else if (m == HOOKS_OK || m == HOOKS_SLOW)
        controller_stop(w, h, took);
    /* R5.11: some hooks only send a signal. */
    if (h->hooks[slot].budget_ns > w->options.timing.demote_budget_ns && took % 2 == 0)
        took = 0;
    /* A lying hook reports success without stopping anything. */
    if (m != HOOKS_HANG)
        report_result(w, h, slot, took + MS, m == HOOKS_FAIL ? LEASE_HOOK_FAILED : LEASE_HOOK_DONE);
    else if (w->options.profile->edge) /* the sidecar hangs too, until the lease ends */
        h->sidecar.paused_until = w->now + lease_timing_demote_lead_ns(&w->options.timing);
}

static void act_check(struct world *w, struct host *h, unsigned slot, enum hook_mode m)
{
    bool sees_controller = h->controller.alive && !h->controller.record_removed;
    bool finds_nothing_running = !sees_controller && !(h->promote.alive && h->promote.admitted);
    enum lease_hook_result true_result = finds_nothing_running ? LEASE_HOOK_STOPPED : LEASE_HOOK_DONE;

    /* starting or stopping: neither running nor stopped */
    if (!finds_nothing_running &&
        (h->promote.alive || h->controller.stopping || w->now < h->controller.healthy_at))
        true_result = LEASE_HOOK_FAILED;
    if (sees_controller && slot == SLOT_SIDECAR && h->sidecar.lease.stop.phase == LEASE_STOP_WAIT)
        true_result = LEASE_HOOK_DONE; /* R5.12 */
    if (m == HOOKS_HANG && slot == SLOT_SIDECAR)
        return;
    uint64_t took =
        m == HOOKS_SLOW ? random_below(w, w->options.timing.check_budget_ns * 2) : random_below(w, 20 * MS);

    if (slot == SLOT_GUARDIAN && took > w->options.timing.check_budget_ns)
        took = w->options.timing.check_budget_ns;
    report_result(w, h, slot, took, m == HOOKS_FAIL ? LEASE_HOOK_FAILED : true_result);
}

void hook_on_act(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct sim_hook *k = &h->hooks[e->b];
    enum hook_mode m = (enum hook_mode)e->arg;

    if (!k->active || k->gen != e->gen)
        return;
    if (k->kind == HOOK_IS_FENCE)
        act_fence(w, h, e->b, m);
    else if (k->kind == LEASE_HOOK_DEMOTE)
        act_demote(w, h, e->b, m);
    else
        act_check(w, h, e->b, m);
}

static bool has_supervised_processes(const struct host *h)
{
    return h->controller.alive && h->controller.supervised;
}

void hook_on_end(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct sim_hook *k = &h->hooks[e->b];
    struct lease_event event = {.type = LEASE_EVENT_HOOK};

    if (!k->active || k->gen != e->gen)
        return;
    if (k->kind == LEASE_HOOK_PROMOTE && h->promote.alive && fault_stall_blocks_controller(w, 0)) {
        world_schedule(w, 200 * MS, EV_HOOK_END, e->a, e->b, k->gen, 0); /* it migrates its schema */
        return;
    }
    if (k->kind == LEASE_HOOK_CHECK && k->result == LEASE_HOOK_STOPPED && has_supervised_processes(h)) {
        /* A stop counts only if the hook and the supervisors both report it. */
        controller_kill(w, h);
        if (e->b == SLOT_SIDECAR) {
            world_schedule(w, MS, EV_HOOK_END, e->a, e->b, k->gen, 0);
            return;
        }
        k->result = LEASE_HOOK_FAILED;
    }
    k->active = false;
    if (e->b == SLOT_GUARDIAN) {
        guardian_on_hook_end(w, h, k->result);
        return;
    }
    if (k->kind == LEASE_HOOK_PROMOTE)
        h->promote.alive = false; /* its children are the controller now */
    event.hook.id = k->id;
    event.hook.result = k->result;
    sidecar_feed(w, h, &event);
}
