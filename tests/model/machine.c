/*
 * A host beside its sidecar: the guardian with the real page, hooks, and the controller.
 *
 * The guardian's clock is its sidecar's: what could differ (page.h) is less than a tick. It may begin a fence
 * at any tick from deadline-(K+M) to deadline-K, and has killed within K of that.
 */
#include <sys/types.h>

#include "controller/guardian/page.h"
#include "util/clocks.h"
#include "world.h"

void __wrap_clocks_sample(struct clocks *c);
uint64_t __wrap_pidref_from_pid(pid_t pid);

static struct page page;
static uint64_t page_fast_ns;

void __wrap_clocks_sample(struct clocks *c)
{
    c->fast_ns = page_fast_ns;
}

uint64_t __wrap_pidref_from_pid(pid_t pid)
{
    return pid > 0;
}

/* ------------------------------------------------------------------ the page */

static struct clocks now_of(const struct host *h)
{
    return (struct clocks){.fast_ns = h->fast_ns};
}

static void load_page(const struct host *h)
{
    page_fast_ns = h->fast_ns;
    page.config.kill_budget_ns = page.config.margin_ns = page.config.check_budget_ns = TICK_NS;
    atomic_store(&page.word, h->page.word);
    atomic_store(&page.epoch, h->page.epoch);
    atomic_store(&page.supervisors[0], h->page.promote);
    atomic_store(&page.anchor_seq, h->page.anchor_seq);
}

static void store_page(struct host *h)
{
    h->page = (struct page_words){.word = atomic_load(&page.word),
                                  .epoch = atomic_load(&page.epoch),
                                  .promote = atomic_load(&page.supervisors[0]),
                                  .anchor_seq = atomic_load(&page.anchor_seq)};
}

static struct page_view read_page(const struct host *h)
{
    struct page_clock clock = {};

    load_page(h);
    return page_read(&page, &clock);
}

void machine_clear_page(struct world *w, unsigned i)
{
    memset(&w->hosts[i].page, 0, sizeof w->hosts[i].page);
}

bool machine_is_fencing(struct world *w, unsigned i)
{
    load_page(&w->hosts[i]);
    return page_is_fencing(&page);
}

bool machine_has_stopped(struct world *w, unsigned i, uint64_t *ret_epoch)
{
    load_page(&w->hosts[i]);
    return page_is_stopped(&page, ret_epoch);
}

bool machine_arm(struct world *w, unsigned i, const struct lease_command *c)
{
    struct host *h = &w->hosts[i];
    struct clocks now = now_of(h);

    load_page(h);
    int r = page_arm(&page, c->guardian.epoch, c->guardian.deadline_ns, &now);

    store_page(h);
    return r == PAGE_FENCING;
}

bool machine_extend(struct world *w, unsigned i, const struct lease_command *c)
{
    struct host *h = &w->hosts[i];
    struct clocks now = now_of(h);

    load_page(h);
    int r = page_extend(&page, c->guardian.deadline_ns, &now);

    store_page(h);
    return r == PAGE_FENCING;
}

bool machine_disarm(struct world *w, unsigned i)
{
    load_page(&w->hosts[i]);
    int r = page_disarm(&page);

    store_page(&w->hosts[i]);
    return r == PAGE_FENCING;
}

void machine_fence(struct world *w, unsigned i, uint64_t epoch)
{
    load_page(&w->hosts[i]);
    page_order_fence(&page, epoch);
    store_page(&w->hosts[i]);
}

/* ------------------------------------------------------------------ the guardian */

static bool guardian_poll(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];
    struct guardian *g = &h->guardian;

    if (!g->alive || g->fences)
        return false;
    struct page_view view = read_page(h);
    bool due = view.state == PAGE_STATE_ARMED && (g->parent_dead || view.until_fence_ns == 0);

    if (view.state == PAGE_STATE_FENCING || due) {
        if (due)
            page_begin_fence(&page, &view);
        store_page(h);
        g->fences = true;
        g->started_fast_ns = h->fast_ns;
        g->view_word = view.word;
        g->event_pending = !g->parent_dead;
        return true;
    }
    if (!g->parent_dead)
        return false;
    memset(g, 0, sizeof *g); /* nothing runs: exit and free the lock */
    return true;
}

static bool guardian_finish_fence(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];
    struct guardian *g = &h->guardian;

    if (!g->alive || !g->fences)
        return false;
    memset(&h->promote, 0, sizeof h->promote);
    memset(&h->controller, 0, sizeof h->controller);
    load_page(h);
    struct page_view view = {.word = g->view_word};

    /* "Stopped" is valid only for the fence's own generation. The guardian checks a later one again. */
    if (page_set_stopped(&page, &view))
        g->event_pending = !g->parent_dead;
    store_page(h);
    g->fences = false;
    g->view_word = g->started_fast_ns = 0;
    return true;
}

bool machine_has_watchdog(struct world *w, unsigned i)
{
    return read_page(&w->hosts[i]).left_ns > 0;
}

/* Would the guardian, or the watchdog if the guardian is gone, still be in time after one more tick? */
static bool guardian_can_wait(const struct host *h, uint64_t next_fast_ns)
{
    const struct guardian *g = &h->guardian;

    if (h->unattended)
        return next_fast_ns < page_deadline_ns(h->page.word);
    if (!g->alive)
        return !h->alive;
    if (g->fences)
        return next_fast_ns <= g->started_fast_ns + TICK_NS;
    struct page_view view = read_page(h);

    if (view.state == PAGE_STATE_FENCING || g->parent_dead)
        return false;
    if (view.until_fence_ns > 0)
        return true;
    /* The fence may begin M late. Count from the deadline: the page's due time may be wrong. */
    return next_fast_ns + TICK_NS < page_deadline_ns(view.word);
}

/* ------------------------------------------------------------------ hooks */

void machine_start_hook(struct world *w, unsigned i, const struct lease_command *c)
{
    struct host *h = &w->hosts[i];

    h->hook = (struct hook){.active = true, .kind = (int)c->hook.hook, .id = c->hook.id};
    if (c->hook.hook == LEASE_HOOK_PROMOTE)
        h->promote = (struct promote){.state = PROMOTE_LAUNCHED, .epoch = c->hook.epoch};
}

/* The work that the hook started continues. This is the worse of the two possible cases. */
void machine_kill_hook(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    if (h->hook.kind == LEASE_HOOK_PROMOTE) {
        memset(&h->promote, 0, sizeof h->promote);
        h->page.promote = 0;
    }
    memset(&h->hook, 0, sizeof h->hook);
}

static void finish_hook(struct world *w, unsigned i, enum lease_hook_result result)
{
    struct host *h = &w->hosts[i];
    struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = h->hook.id, .result = result}};

    if (h->hook.kind == LEASE_HOOK_PROMOTE) {
        memset(&h->promote, 0, sizeof h->promote); /* its children are the controller now */
        h->page.promote = 0;
    }
    memset(&h->hook, 0, sizeof h->hook);
    member_feed(w, i, &e);
}

/* The launcher's last step before exec. */
static bool launch(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    load_page(h);
    bool may_start = page_request_start(&page, 1, h->promote.epoch);

    store_page(h);
    h->promote.state = may_start ? PROMOTE_RUNNING : PROMOTE_NONE;
    return may_start;
}

static void start_controller(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    if (h->promote.began || (h->controller.alive && h->controller.ours))
        return;
    h->promote.began = true;
    h->controller = (struct controller){.alive = true, .ours = true, .epoch = h->promote.epoch};
    check_start(w, i);
}

static enum lease_hook_result true_check_result(const struct host *h)
{
    if (h->promote.state == PROMOTE_RUNNING)
        return LEASE_HOOK_FAILED; /* neither running nor stopped */
    return h->controller.alive ? LEASE_HOOK_DONE : LEASE_HOOK_STOPPED;
}

static bool waits_for_stall(const struct world *w, unsigned i)
{
    return w->hosts[i].hook.migrates && w->cluster.stalled;
}

static bool end_hook_normally(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];
    enum lease_hook_result result = LEASE_HOOK_DONE;

    if (!h->hook.active || waits_for_stall(w, i))
        return false;
    if (h->hook.kind == LEASE_HOOK_PROMOTE) {
        if (h->promote.state == PROMOTE_LAUNCHED)
            launch(w, i);
        if (h->promote.state == PROMOTE_RUNNING)
            start_controller(w, i);
        else
            result = LEASE_HOOK_FAILED;
    } else if (h->hook.kind == LEASE_HOOK_DEMOTE) {
        memset(&h->controller, 0, sizeof h->controller);
    } else {
        result = true_check_result(h);
    }
    finish_hook(w, i, result);
    return true;
}

static bool fault_in_promote(struct world *w, struct action a)
{
    struct host *h = &w->hosts[a.host];

    if (h->hook.kind != LEASE_HOOK_PROMOTE || h->promote.state != PROMOTE_LAUNCHED ||
        !world_spend_fault(w, FAULT_PROMOTE))
        return false;
    h->hook.slow = true;
    if (a.variant == 0)
        return true;
    bool runs = launch(w, a.host);

    if (a.variant == 1 && runs)
        return true;
    if (a.variant == 2 && runs)
        start_controller(w, a.host);
    finish_hook(w, a.host, LEASE_HOOK_FAILED);
    return true;
}

static bool migrate(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    if (!h->hook.active || h->promote.state != PROMOTE_LAUNCHED || !world_spend_fault(w, FAULT_MIGRATION))
        return false;
    if (launch(w, i)) {
        start_controller(w, i);
        h->hook.migrates = w->cluster.stalled = true;
    }
    return true;
}

static bool fault_in_hook(struct world *w, struct action a, enum fault fault)
{
    struct host *h = &w->hosts[a.host];
    int kind = fault == FAULT_DEMOTE ? LEASE_HOOK_DEMOTE : LEASE_HOOK_CHECK;

    if (!h->hook.active || h->hook.slow || h->paused)
        return false;
    if (fault == FAULT_PROMOTE)
        return fault_in_promote(w, a);
    if (h->hook.kind != kind || a.variant > (fault == FAULT_DEMOTE ? 2 : 1) || !world_spend_fault(w, fault))
        return false;
    if (a.variant == 0)
        h->hook.slow = true;
    else
        finish_hook(w, a.host, a.variant == 1 ? LEASE_HOOK_FAILED : LEASE_HOOK_DONE);
    return true;
}

static bool inject_controller_death(struct world *w, struct action a)
{
    struct host *h = &w->hosts[a.host];
    struct lease_event e = {.type = LEASE_EVENT_PART_ENDED};
    bool reported = a.variant == 0;

    if (a.variant > 1 || (reported && (!h->alive || h->paused)) || !h->controller.alive ||
        !h->controller.ours || !world_spend_fault(w, FAULT_CONTROLLER_DIES))
        return false;
    memset(&h->controller, 0, sizeof h->controller);
    if (reported)
        member_feed(w, a.host, &e);
    return true;
}

static bool inject_rogue(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    if (h->controller.alive || !h->alive || w->leases[i].role != LEASE_FOLLOWER ||
        !world_spend_fault(w, FAULT_ROGUE))
        return false;
    h->controller = (struct controller){.alive = true};
    return true;
}

static bool inject_guardian_death(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    if (!h->alive || h->paused || !h->guardian.alive || h->guardian.fences ||
        !world_spend_fault(w, FAULT_GUARDIAN))
        return false;
    h->guardian = (struct guardian){.gone = true};
    return true;
}

/* A demote hook that uses all of D does not count as hanging. */
static bool uses_whole_budget(const struct world *w, unsigned i)
{
    return spec->slow_demotes && w->hosts[i].hook.kind == LEASE_HOOK_DEMOTE &&
           w->leases[i].role == LEASE_DEMOTING;
}

bool machine_allows_tick(struct world *w, unsigned i)
{
    const struct host *h = &w->hosts[i];

    return guardian_can_wait(h, h->fast_ns + spec->fast[i] * (TICK_NS / 1000)) &&
           (!h->hook.active || h->hook.slow || h->paused || uses_whole_budget(w, i) || waits_for_stall(w, i));
}

bool machine_act(struct world *w, struct action a)
{
    struct host *h = &w->hosts[a.host];

    if (a.move == MOVE_FAULT + FAULT_PROMOTE || a.move == MOVE_FAULT + FAULT_DEMOTE ||
        a.move == MOVE_FAULT + FAULT_CHECK)
        return fault_in_hook(w, a, (enum fault)(a.move - MOVE_FAULT));
    if (a.move == MOVE_FAULT + FAULT_CONTROLLER_DIES)
        return inject_controller_death(w, a);
    if (a.variant != 0)
        return false;
    switch ((unsigned)a.move) {
    case MOVE_GUARDIAN_POLL: return guardian_poll(w, a.host);
    case MOVE_GUARDIAN_KILL: return guardian_finish_fence(w, a.host);
    case MOVE_HOOK: return !h->paused && end_hook_normally(w, a.host);
    case MOVE_LAUNCH:
        if (h->promote.state == PROMOTE_NONE || h->hook.active ||
            (h->promote.state == PROMOTE_RUNNING && !h->promote.began))
            return false;
        if (h->promote.state == PROMOTE_LAUNCHED)
            launch(w, a.host);
        else
            memset(&h->promote, 0, sizeof h->promote); /* it ends without a report */
        return true;
    case MOVE_CONTROLLER_START:
        if (h->promote.state != PROMOTE_RUNNING || h->promote.began ||
            (h->controller.alive && h->controller.ours))
            return false;
        start_controller(w, a.host);
        return true;
    case MOVE_FAULT + FAULT_MIGRATION: return migrate(w, a.host);
    case MOVE_FAULT + FAULT_ROGUE: return inject_rogue(w, a.host);
    case MOVE_FAULT + FAULT_GUARDIAN: return inject_guardian_death(w, a.host);
    default: return false;
    }
}
