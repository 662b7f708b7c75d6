#include "controller/guardian/watchdog.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "controller/guardian/device.h"
#include "controller/guardian/feed.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/thread.h"

#define STACK_SIZE ((size_t)64 * 1024)   /* locked in memory */
#define PROBE_NS   UINT64_C(10000000000) /* a device may come and go */
#define RETRY_NS   UINT64_C(500000000)   /* while it cannot be used */

struct watchdog {
    struct page *page;
    struct page_clock clock;
    struct thread thread;
    atomic_bool ending;
    int wake_fd, notify_fd;
    int device_fd; /* -1: not open */
    struct device_facts facts;
    enum device_state published_state;
    enum device_state open_error; /* an error found only by opening the device; DEVICE_UNTRIED: none */
};

/* Puts the device's state on the page. The sidecar logs it, because this thread must not wait for a disk. */
static void publish(struct watchdog *w, const struct page_view *view, enum device_state state)
{
    atomic_store(&w->page->watchdog_driver, w->facts.driver);
    atomic_store(&w->page->watchdog_min_timeout_s, w->facts.times.min_timeout_s);
    page_set_watchdog(w->page, view, state);
    if (state != w->published_state)
        eventfd_write(w->notify_fd, 1);
    w->published_state = state;
}

/*
 * Probes the device without opening it. An error from an earlier open stays until the device goes away.
 * Otherwise the device would seem usable again, and this member would be elected and fail again and again.
 */
static enum device_state update_facts(struct watchdog *w)
{
    const struct page_config *c = &w->page->config;
    struct device_facts facts;
    enum device_state state = device_probe(c->watchdog_device, c->run_dir, &c->watchdog_lease, &facts);

    if (state == DEVICE_MISSING || strcmp(facts.name, w->facts.name) != 0)
        w->open_error = DEVICE_UNTRIED;
    if (w->open_error == DEVICE_TOO_SLOW)
        facts.times = w->facts.times; /* measured on the open device; sysfs lacks them */
    w->facts = facts;
    return state == DEVICE_USABLE && w->open_error != DEVICE_UNTRIED ? w->open_error : state;
}

/*
 * Starts the device: before each start of a controller, and when we replace a dead guardian. Returns the time
 * to sleep.
 */
static uint64_t arm(struct watchdog *w, const struct page_view *view)
{
    const struct page_config *c = &w->page->config;
    enum device_state state = update_facts(w);

    if (state == DEVICE_USABLE) {
        /*
         * Starting the device also feeds it, for up to limit_s. So wait if too little of the lease is left
         * for that.
         */
        uint32_t expiries = w->facts.times.expiries,
                 limit_s = feed_min_timeout_limit_s(&c->watchdog_lease, expiries);
        struct feed plan = feed_plan(view->left_ns, &(struct feed_device){limit_s, limit_s, expiries});

        if (plan.timeout_s == 0)
            return plan.wait_ns;
        w->device_fd = device_start(c->watchdog_device, c->run_dir, limit_s, &w->facts, &state);
        if (w->device_fd >= 0)
            return 0; /* opening took time: read the page again before the first feeding */
        if (state == DEVICE_NO_MAGIC_CLOSE || state == DEVICE_TOO_SLOW || state == DEVICE_FAILED)
            w->open_error = state;
    }
    publish(w, view, state);
    return RETRY_NS;
}

/* Returns the time to sleep. */
static uint64_t feed(struct watchdog *w, const struct page_view *view)
{
    struct feed plan = feed_plan(view->left_ns, &w->facts.times);

    if (plan.timeout_s == 0)
        return plan.wait_ns;
    if (device_feed(w->device_fd, plan.timeout_s)) {
        publish(w, view, DEVICE_ARMED);
        return plan.wait_ns;
    }
    /* A broken device must not reset a healthy host. During a fence it is left to run out. */
    if (view->state == PAGE_STATE_FENCING)
        return plan.wait_ns;
    device_stop(w->device_fd, w->page->config.run_dir);
    w->device_fd = -1;
    w->open_error = DEVICE_FAILED;
    publish(w, view, update_facts(w));
    return RETRY_NS;
}

/* Also stops a device that a dead guardian left running. */
static void stop_device(struct watchdog *w, const struct page_view *view)
{
    const struct page_config *c = &w->page->config;

    if (w->device_fd >= 0)
        device_stop(w->device_fd, c->run_dir);
    else if (view->state == PAGE_STATE_STOPPED || atomic_load(&w->page->stop_confirmed))
        device_stop_orphaned(c->run_dir);
    w->device_fd = -1;
}

static void wait_for_event(struct watchdog *w, uint64_t ns)
{
    struct pollfd fd = {.fd = w->wake_fd, .events = POLLIN};
    struct timespec time = clocks_timespec(ns);
    eventfd_t count;

    if (ppoll(&fd, 1, ns == UINT64_MAX ? NULL : &time, NULL) > 0)
        eventfd_read(w->wake_fd, &count);
}

static void watchdog_main(void *userdata)
{
    struct watchdog *w = userdata;

    for (;;) {
        bool ending = atomic_load(&w->ending); /* read first, so the view below is at least as new */
        struct page_view view = page_read(w->page, &w->clock);
        bool needed = !ending && view.left_ns > 0 &&
                      (view.state == PAGE_STATE_ARMED || view.state == PAGE_STATE_FENCING);

        if (needed) {
            wait_for_event(w, w->device_fd < 0 ? arm(w, &view) : feed(w, &view));
            continue;
        }
        /* After the deadline, never feed the device. Stop it only after the controller's confirmed stop. */
        if (ending || view.state == PAGE_STATE_DISARMED || view.state == PAGE_STATE_STOPPED) {
            stop_device(w, &view);
            publish(w, &view, update_facts(w));
        }
        if (ending)
            return;
        wait_for_event(w, w->published_state == DEVICE_USABLE ? PROBE_NS : RETRY_NS);
    }
}

struct watchdog *watchdog_start(struct page *page, int notify_fd)
{
    struct watchdog *w = page->config.watchdog == PAGE_WATCHDOG_OFF ? NULL : calloc(1, sizeof *w);

    if (!w)
        return NULL;
    w->page = page;
    w->notify_fd = notify_fd;
    w->device_fd = -1;
    w->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = w->wake_fd < 0 ? errno : -thread_start(&w->thread, watchdog_main, w, STACK_SIZE);

    if (r == 0)
        return w;
    log_error("watchdog", "Cannot start the watchdog's thread. The watchdog is not armed",
              "Check the limit on processes", "lease=%s error=%d", page->config.lease, r);
    free(w);
    return NULL;
}

void watchdog_wake(struct watchdog *w)
{
    if (w)
        eventfd_write(w->wake_fd, 1);
}

void watchdog_stop_and_free(struct watchdog *w)
{
    if (!w)
        return;
    atomic_store(&w->ending, true);
    watchdog_wake(w);
    thread_stop_and_join(&w->thread, THREAD_FOREVER);
    close(w->wake_fd);
    free(w);
}
