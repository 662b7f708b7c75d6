/* A host as a whole: its name, and how it freezes, continues and crashes. */
#include "check.h"
#include "world.h"

const char *host_name(unsigned host)
{
    static const char *const names[HOSTS_MAX] = {"m1", "m2", "m3", "m4", "m5", "m6", "m7", "m8", "m9"};

    return names[host];
}

void host_freeze(struct world *w, struct host *h, uint64_t duration_ns)
{
    h->frozen_until = w->now + duration_ns;
    world_schedule(w, duration_ns, EV_THAW, h->index, 0, h->gen, 0);
}

void host_thaw(struct world *w, struct host *h)
{
    if (h->frozen_until > w->now)
        return;
    if (h->clock.asleep) {
        clock_rebase(h, w->now);
        h->clock.asleep = h->clock.stopped = false;
        clock_rearm_timers(w, h);
    }
    simlog(w, host_name(h->index), "the host continues");
    check_acting(w);
}

void host_crash(struct world *w, struct host *h, bool disk_lost)
{
    /* The timers of a paused sidecar wait for the end of that pause. The next sidecar needs its own. */
    for (unsigned i = 0; i < TIMERS && sidecar_blocked_until(h, w->now); i++)
        h->timers[i].queued = 0;
    if (h->controller.alive)
        controller_exit(w, h);
    h->promote.alive = false;
    h->promote.gen++;
    h->sidecar.alive = false;
    h->sidecar.gen++;
    h->sidecar.stmt = -1;
    h->guardian.alive = false;
    h->guardian.gen++;
    for (unsigned i = 0; i < SLOTS; i++)
        h->hooks[i].active = false;
    for (unsigned i = 0; i < TIMERS; i++)
        h->timers[i].set = false;
    atomic_store(&h->page.word, 0);
    h->up = false;
    h->watchdog = (struct sim_watchdog){.countdown_gen = h->watchdog.countdown_gen,
                                        .poll_gen = h->watchdog.poll_gen + 1};
    h->gen++;
    h->boot++;
    h->frozen_until = 0;
    memset(&h->run_incarnation, 0, sizeof h->run_incarnation);
    if (random_chance(w, 50)) /* what was not fsynced may or may not have reached the disk */
        h->cache = h->disk;
    else
        h->disk = h->cache;
    if (disk_lost)
        h->cache = h->disk = (struct state_file){};
    clock_rebase(h, w->now);
    h->clock.asleep = h->clock.stopped = false;
    h->clock.mono_ns = h->clock.raw_ns = random_between(w, 5 * S, 20 * S);
    h->clock.asleep_ns = 0;
    world_schedule(w, random_between(w, 2 * S, 2 * w->options.timing.ttl_ns + 2 * S), EV_HOST_UP, h->index, 0,
                   0, 0);
}

void host_repair_hooks(struct host *h)
{
    for (unsigned i = 0; i < HOOK_KINDS; i++)
        h->hook_mode[i] = HOOKS_OK;
}
