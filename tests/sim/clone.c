/*
 * Two faults that each replace a host. In the first, a leading guest is cloned with its memory. Two hosts
 * then continue from the same state, page and state file, and neither knows it. In the second, another host
 * boots from a copy of the disk.
 */
#include "check.h"
#include "scenario_export.h"
#include "world.h"

static bool runs_a_hook(const struct host *h)
{
    return h->hooks[SLOT_SIDECAR].active || h->hooks[SLOT_GUARDIAN].active || h->promote.alive;
}

/* True if the host leads and has no operation in progress. */
static bool can_be_cloned(const struct world *w, const struct host *h)
{
    const struct sim_sidecar *s = &h->sidecar;

    return h->up && s->alive && h->guardian.alive && h->controller.alive && h->controller.ours &&
           !runs_a_hook(h) && s->lease.role == LEASE_LEADER && s->lease.save.id == 0 &&
           !w->drop_answers[h->index] && w->now >= w->check->clones_until;
}

static void copy_processes(struct world *w, const struct host *from, struct host *to)
{
    uint32_t sidecar = to->sidecar.gen, guardian = to->guardian.gen, controller = to->controller.gen;

    to->sidecar = from->sidecar;
    to->sidecar.gen = sidecar + 1;
    to->sidecar.stmt = -1; /* connections are not cloned */
    memset(to->sidecar.connected, 0, sizeof to->sidecar.connected);
    to->guardian = from->guardian;
    to->guardian.gen = guardian + 1;
    to->controller = from->controller;
    to->controller.gen = controller + 1;
    memcpy(&to->page, &from->page, sizeof to->page);
    world_schedule(w, 0, EV_CONTROLLER_WRITES, to->index, 0, to->controller.gen, 0);
}

bool clone_host(struct world *w, struct host *from)
{
    struct host *to = &w->hosts[random_below(w, w->options.members)];

    if (to == from || to->controller.alive || w->drop_answers[to->index] || !can_be_cloned(w, from))
        return false;
    host_crash(w, to, true);
    simlog(w, host_name(to->index), "is a clone of %s from now on", host_name(from->index));
    to->up = true;
    to->name = from->name;
    to->boot = from->boot;
    to->clock = from->clock;
    to->cache = from->cache;
    to->disk = from->disk;
    to->run_incarnation = from->run_incarnation;
    to->next_delay_at = from->next_delay_at;
    copy_processes(w, from, to);
    if (random_chance(w, 50)) { /* the kernel was not told that it is a clone */
        from->clone_random = to->clone_random = random_u64(w) | 1;
        from->clone_random_until = to->clone_random_until = w->now + 60 * S;
    }
    for (unsigned i = 0; i < TIMERS; i++) {
        to->timers[i].set = from->timers[i].set;
        to->timers[i].boot_ns = from->timers[i].boot_ns;
    }
    clock_draw_rates(w, to); /* it has another oscillator; this also starts its timers */
    if (w->recording)
        scenario_export_clone(from->index, to->index);
    check_cloned(w, from, to);
    return true;
}

bool clone_disk(struct world *w, struct host *from)
{
    struct host *to = &w->hosts[random_below(w, w->options.members)];

    if (w->options.downgraded != 0) /* only an old sidecar might be left, with a marked row */
        return false;
    if (to == from || to->controller.alive || !from->controller.alive || !from->controller.ours)
        return false;
    host_crash(w, to, true);
    simlog(w, host_name(to->index), "boots from a copy of the disk of %s", host_name(from->index));
    to->name = from->name;
    to->cache = to->disk = from->disk;
    return true;
}
