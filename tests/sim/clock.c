/* The drifting clocks of a host, and the kernel timers that count on BOOTTIME. */
#include <sys/types.h>

#include "profile.h"
#include "world.h"

static uint64_t scaled(uint64_t ns, int32_t ppm)
{
    int64_t rest = (int64_t)(ns % 1000000) * ppm / 1000000;

    return ns + (uint64_t)((int64_t)(ns / 1000000) * ppm) + (uint64_t)rest;
}

struct clocks_instant clock_read(const struct host *h, uint64_t now)
{
    const struct host_clock *c = &h->clock;
    uint64_t elapsed = now - c->since;
    uint64_t asleep = c->asleep_ns, mono = c->mono_ns, raw = c->raw_ns;

    if (c->asleep) {
        asleep += c->stopped ? 0 : elapsed;
    } else {
        mono += scaled(elapsed, c->mono_ppm);
        raw += scaled(elapsed, c->raw_ppm);
    }
    return (struct clocks_instant){.boot_ns = mono + asleep, .raw_ns = raw, .mono_ns = mono};
}

/* Call before a rate change: accounts for the elapsed time at the old rate. */
void clock_rebase(struct host *h, uint64_t now)
{
    struct clocks_instant i = clock_read(h, now);

    h->clock.since = now;
    h->clock.mono_ns = i.mono_ns;
    h->clock.raw_ns = i.raw_ns;
    h->clock.asleep_ns = i.boot_ns - i.mono_ns;
}

void clock_sample(const struct host *h, uint64_t now, struct clocks *c)
{
    struct clocks_instant i = clock_read(h, now);

    clocks_advance(c, i.boot_ns, i.raw_ns);
}

static struct {
    const struct host *host;
    uint64_t now;
} selected;

/* The page code reads the clocks itself. This selects the host and time that it sees. */
void clock_select(const struct host *h, uint64_t now)
{
    selected.host = h;
    selected.now = now;
}

/* The linker substitutes these for the real functions (meson.build). */
void __wrap_clocks_sample(struct clocks *c);
uint64_t __wrap_pidref_from_pid(pid_t pid);

void __wrap_clocks_sample(struct clocks *c)
{
    clock_sample(selected.host, selected.now, c);
}

uint64_t __wrap_pidref_from_pid(pid_t pid)
{
    return pid > 0;
}

static uint64_t time_until_due(const struct world *w, const struct host *h, const struct sim_timer *t)
{
    uint64_t boot = clock_read(h, w->now).boot_ns;
    uint64_t left = t->boot_ns > boot ? t->boot_ns - boot : 0;

    if (left == 0 || h->clock.asleep)
        return left;
    /* Rounded up: a timer never fires before its time. */
    return (uint64_t)((double)left * 1e6 / (double)(1000000 + h->clock.mono_ppm)) + 2;
}

static void queue_timer(struct world *w, struct host *h, enum timer timer)
{
    struct sim_timer *t = &h->timers[timer];
    uint64_t at = w->now + time_until_due(w, h, t);

    /* A timer that fires too early checks the clock and waits again. */
    if (t->queued != 0 && t->queued <= at)
        return;
    t->queued = at;
    /* From the kernel's wake-up to the process. */
    uint64_t late = random_chance(w, 2) ? random_below(w, 5 * MS) : random_below(w, 200 * US);

    world_schedule(w, at - w->now + late, EV_TIMER, h->index, timer, ++t->gen, 0);
}

void clock_arm_timer(struct world *w, struct host *h, enum timer timer, uint64_t delay_ns)
{
    struct sim_timer *t = &h->timers[timer];

    t->set = true;
    t->boot_ns = clock_read(h, w->now).boot_ns + delay_ns;
    queue_timer(w, h, timer);
}

void clock_rearm_timers(struct world *w, struct host *h)
{
    for (unsigned i = 0; i < TIMERS; i++)
        if (h->timers[i].set) {
            h->timers[i].queued = 0;
            queue_timer(w, h, (enum timer)i);
        }
}

bool clock_timer_due(struct world *w, struct host *h, const struct event *e)
{
    struct sim_timer *t = &h->timers[e->b];

    if (e->gen != t->gen)
        return false;
    t->queued = 0;
    if (!t->set)
        return false;
    if (clock_read(h, w->now).boot_ns < t->boot_ns) {
        queue_timer(w, h, (enum timer)e->b);
        return false;
    }
    t->set = false;
    return true;
}

/* Draws new clock rates within the profile's bounds. */
void clock_draw_rates(struct world *w, struct host *h)
{
    int64_t bound = w->options.drift_ppm, slew = w->options.slew_ppm;
    int64_t raw = random_chance(w, 30) ? (random_chance(w, 50) ? bound : -bound)
                                       : (int64_t)random_below(w, (uint64_t)(2 * bound + 1)) - bound;
    int64_t extra_ppm = (int64_t)random_below(w, (uint64_t)(2 * slew + 1)) - slew;

    if (w->options.profile->edge) {
        raw = random_chance(w, 50) ? bound : -bound;
        extra_ppm = random_chance(w, 50) ? slew : -slew;
    }
    clock_rebase(h, w->now);
    h->clock.raw_ppm = (int32_t)raw;
    h->clock.mono_ppm = (int32_t)(raw + extra_ppm);
    clock_rearm_timers(w, h);
}
