/*
 * A host's watchdog. It is fed by the same plan as in controller/guardian/watchdog.c. It counts true seconds
 * with a small error, and resets the host unconditionally.
 */
#include "controller/guardian/feed.h"

#include "profile.h"
#include "world.h"

#define TIMEOUT_MIN_S 1
#define TIMEOUT_MAX_S 60

static void start_countdown(struct world *w, struct host *h, uint32_t timeout_s)
{
    struct sim_watchdog *d = &h->watchdog;
    uint64_t ns = timeout_s * S;

    d->runs = true;
    d->timeout_s = timeout_s;
    world_schedule(w, ns + random_below(w, ns / 200), EV_RESET, h->index, 0, ++d->countdown_gen, 0);
}

static void poll_later(struct world *w, struct host *h, uint64_t delay)
{
    world_schedule(w, delay, EV_WATCHDOG, h->index, 0, ++h->watchdog.poll_gen, 0);
}

/* The next watchdog_on_poll() sees all changes of the page. */
void watchdog_wake(struct world *w, struct host *h)
{
    if (w->options.profile->watchdog && h->guardian.alive)
        poll_later(w, h, random_between(w, 5 * US, 500 * US));
}

void watchdog_on_poll(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct sim_watchdog *d = &h->watchdog;

    if (!h->guardian.alive || d->poll_gen != e->gen)
        return;
    clock_select(h, w->now);
    struct page_view view = page_read(&h->page, &d->clock);

    if (view.left_ns == 0) {
        if (view.state == PAGE_STATE_STOPPED ||
            (view.state == PAGE_STATE_DISARMED && (d->open || d->stop_confirmed)))
            d->runs = d->open = d->stop_confirmed = false;
        return;
    }
    struct feed plan = feed_plan(view.left_ns, &(struct feed_device){TIMEOUT_MIN_S, TIMEOUT_MAX_S, 1});

    if (plan.timeout_s > 0) {
        d->open = true;
        start_countdown(w, h, plan.timeout_s);
        page_set_watchdog(&h->page, &view, 1);
    }
    poll_later(w, h, plan.wait_ns);
}

/* When a process is killed, the kernel closes the device and feeds it once more. */
void watchdog_on_close(struct world *w, struct host *h)
{
    if (h->watchdog.runs)
        start_countdown(w, h, h->watchdog.timeout_s);
    h->watchdog.open = false;
    memset(&h->watchdog.clock, 0, sizeof h->watchdog.clock);
}

/* The next sidecar has confirmed the stop. */
void watchdog_on_stop_confirmed(struct world *w, struct host *h)
{
    h->watchdog.stop_confirmed = true;
    watchdog_wake(w, h);
}

bool watchdog_ready(const struct world *w, const struct host *h)
{
    bool current;

    return !w->options.profile->watchdog || (page_get_watchdog(&h->page, &current) == 1 && current);
}

void watchdog_on_expiry(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];

    if (!h->up || !h->watchdog.runs || h->watchdog.countdown_gen != e->gen)
        return;
    simlog(w, host_name(h->index), "the watchdog resets the host");
    host_crash(w, h, false);
    h->no_restart = false;
}
