#include "daemon/controller/guardian.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/wait.h>

#include "config/watchdog.h"
#include "controller/guardian/device.h"
#include "controller/proc/pidref.h"
#include "daemon/controller/cgroups.h"
#include "daemon/directories.h"
#include "daemon/status/condition.h"
#include "daemon/status/errors.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/log.h"

#define GUARDIAN_RETRY_NS (100 * LEASE_NS_PER_MS)

static int make_page(struct guardian_link *g)
{
    const struct config *c = g->ctx->config;
    struct page_config p = {.kill_budget_ns = c->timing.kill_budget_ns,
                            .margin_ns = c->timing.margin_ns,
                            .check_budget_ns = c->timing.check_budget_ns};

    snprintf(p.lease, sizeof p.lease, "%s", c->name);
    snprintf(p.member, sizeof p.member, "%s", c->member);
    snprintf(p.fence_hook, sizeof p.fence_hook, "%s", c->fence);
    snprintf(p.check_hook, sizeof p.check_hook, "%s", c->check);
    snprintf(p.launcher, sizeof p.launcher, "%s", g->ctx->launcher_path);
    snprintf(p.libexec_dir, sizeof p.libexec_dir, "%s", config_libexec_dir(c));
    snprintf(p.cgroup_base, sizeof p.cgroup_base, "%s", g->ctx->cgroups.base);
    snprintf(p.promote_cgroup, sizeof p.promote_cgroup, "%s", g->ctx->cgroups.controller);
    snprintf(p.guardian_cgroup, sizeof p.guardian_cgroup, "%s", g->ctx->cgroups.guardian);
    snprintf(p.run_dir, sizeof p.run_dir, "%s", c->run_dir);
    snprintf(p.state_dir, sizeof p.state_dir, "%s", c->state_dir);
    snprintf(p.unit, sizeof p.unit, "%s", c->controller_unit);
    p.scripts = c->scripts;
    snprintf(p.watchdog_device, sizeof p.watchdog_device, "%s", c->watchdog_device);
    if (config_enables_watchdog(c))
        p.watchdog = config_requires_watchdog(c) ? PAGE_WATCHDOG_REQUIRED : PAGE_WATCHDOG_AUTOMATIC;
    p.watchdog_lease = config_watchdog_lease_times(&c->timing);
    return page_create(&p, &g->page, &g->page_fd);
}

int guardian_init(struct guardian_link *g, const char *path, int lock_fd, uint64_t predecessor)
{
    const struct config *c = g->ctx->config;

    g->path = path;
    g->lock_fd = lock_fd;
    g->predecessor = predecessor;
    int r = make_page(g);

    if (r < 0)
        return directories_log_start_error(c, "-", "no memory to share with the guardian", r);
    r = guardian_process_init(&g->process, g->path, g->page_fd, g->lock_fd);
    if (r < 0)
        return directories_log_start_error(c, "-", "no descriptors to talk to the guardian", r);
    if (g->predecessor == 0)
        return 0;
    directories_record_guardian(c, g->predecessor);
    log_error("lock",
              "The previous guardian has not confirmed the stop, so the controller may still run. This "
              "sidecar starts nothing. If the lease is still this member's, it keeps it",
              advise("Stop the controller by hand. {status} says more"), "lease=%s pid=%d", c->name,
              (int)pidref_pid(g->predecessor));
    return 0;
}

static void queue_event(struct guardian_link *g, enum lease_guardian_event kind, uint64_t epoch)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = kind, .epoch = epoch}};

    event_queue_push(&g->ctx->events, &e);
}

static void try_start(void *userdata);

static void on_guardian_end(void *userdata)
{
    struct guardian_link *g = userdata;

    loop_unwatch(g->ctx->loop, g->process.pidfd);
    int status = guardian_process_reap(&g->process);

    errors_set_last(g->uses.errors, "the guardian ended: %s %d", WIFEXITED(status) ? "exit" : "signal",
                    WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (!errors_throttle(g->uses.errors, errors_last(g->uses.errors)))
        log_error("guardian",
                  "The guardian ended and is restarted. Until then only the sidecar can stop the controller. "
                  "If it dies repeatedly, the lease is released",
                  NULL, "lease=%s status=\"%s\"", g->ctx->config->name,
                  strchr(errors_last(g->uses.errors), ':') + 2);
    queue_event(g, LEASE_GUARDIAN_DOWN, 0);
    if (clocks_boot_ns() - g->started_ns > GUARDIAN_RETRY_NS)
        try_start(g);
    else
        loop_set_timer(g->ctx->loop, TIMER_GUARDIAN, GUARDIAN_RETRY_NS / 2, try_start, g);
}

/*
 * R7.7: takes the lease's lock file once it is free. False: the previous sidecar's guardian still has it,
 * because it still tries to fence the controller.
 */
static bool take_lock(struct guardian_link *g)
{
    if (g->predecessor != 0 && flock(g->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        g->predecessor = 0;
        cgroups_take_over(&g->ctx->cgroups);
        g->on_lock(g->userdata);
    }
    return g->predecessor == 0;
}

static void try_start(void *userdata)
{
    struct guardian_link *g = userdata;

    if (!take_lock(g)) {
        loop_set_timer(g->ctx->loop, TIMER_GUARDIAN, GUARDIAN_RETRY_NS, try_start, g);
        return;
    }
    int r = guardian_process_start(&g->process);

    g->started_ns = clocks_boot_ns();
    g->ctx->counters.guardian_starts += r == 0;
    if (r == 0)
        r = loop_watch(g->ctx->loop, g->process.pidfd, on_guardian_end, g);
    if (r < 0) {
        /* If the guardian did start, kill it: neither the event loop nor the core knows of it. */
        guardian_process_kill(&g->process);
        errors_set_last(g->uses.errors, "guardian: %s", strerror(-r));
        if (!errors_throttle(g->uses.errors, errors_last(g->uses.errors)))
            log_error("guardian", "Cannot start the guardian, retrying. This member does not lead without it",
                      "Check libexec_dir and the limit on processes", "lease=%s path=%s error=\"%s\"",
                      g->ctx->config->name, g->path, strerror(-r));
        loop_set_timer(g->ctx->loop, TIMER_GUARDIAN, GUARDIAN_RETRY_NS, try_start, g);
        return;
    }
    directories_record_guardian(g->ctx->config, pidref_from_pid(g->process.pid));
    queue_event(g, LEASE_GUARDIAN_UP, 0);
}

void guardian_start(struct guardian_link *g, loop_fn on_lock, void *userdata)
{
    g->on_lock = on_lock;
    g->userdata = userdata;
    try_start(g);
}

static void log_watchdog_state(struct guardian_link *g)
{
    const struct config *c = g->ctx->config;
    const char *fault = guardian_watchdog_fault(g);
    bool current;
    unsigned state = page_get_watchdog(g->page, &current);

    if (state == g->logged_watchdog_state)
        return;
    g->logged_watchdog_state = state;
    if (fault)
        log_warning("watchdog",
                    config_requires_watchdog(c)
                        ? "The watchdog cannot be used: this member does not lead"
                        : "The watchdog cannot be used: a host that cannot stop its controller is not reset",
                    advise("Run {check}. See watchdog in galera-lease.conf(5)"),
                    "lease=%s device=%s armed=no why=\"%s\"", c->name, c->watchdog_device, fault);
    else
        log_info("watchdog", "The watchdog is usable", NULL, "lease=%s device=%s armed=%s", c->name,
                 c->watchdog_device, state == DEVICE_ARMED ? "yes" : "no");
}

bool guardian_read_report(struct guardian_link *g)
{
    eventfd_t count;

    if (eventfd_read(g->process.notify_fd, &count) < 0)
        return false;
    log_watchdog_state(g);
    return true;
}

void guardian_queue_fencing(struct guardian_link *g)
{
    queue_event(g, LEASE_GUARDIAN_FENCING, 0);
}

void guardian_queue_stopped(struct guardian_link *g, uint64_t epoch)
{
    queue_event(g, LEASE_GUARDIAN_STOPPED, epoch);
}

/*
 * Without its required watchdog, a member cannot be elected, but it would not stop leading. So a leader that
 * loses its watchdog must be told to step down.
 */
static void step_down_if_no_watchdog(struct guardian_link *g)
{
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}};

    if (!condition_holds(g->ctx, CONDITION_WATCHDOG) || g->logged_watchdog_state == DEVICE_UNTRIED ||
        g->ctx->lease->role != LEASE_LEADER || g->ctx->lease->handover.active)
        return;
    log_warning("watchdog", "The watchdog is required and cannot be used: this member steps down", NULL,
                "lease=%s device=%s", g->ctx->config->name, g->ctx->config->watchdog_device);
    event_queue_push(&g->ctx->events, &e);
}

/* For how many ticks (seconds) the guardian may show no progress. Includes a margin for a busy host. */
static uint64_t idle_tick_limit(const struct lease_timing *t)
{
    return PAGE_BUDGET_FACTOR_MAX * (t->kill_budget_ns + t->check_budget_ns) / LEASE_NS_PER_S + 3;
}

/*
 * A suspended guardian (debugger, SIGSTOP, frozen cgroup) looks alive, but does not stop the controller. So
 * we kill a guardian whose fence makes no progress. The next guardian finds the order to fence in the shared
 * memory (R5). We count ticks, not time, because this process may have been suspended too.
 */
void guardian_supervise(struct guardian_link *g)
{
    uint64_t attempts = atomic_load(&g->page->fence_attempts), epoch;

    step_down_if_no_watchdog(g);
    if (!page_is_fencing(g->page) || page_is_stopped(g->page, &epoch) || g->process.pid == 0 ||
        attempts != g->attempts) {
        g->attempts = attempts;
        g->idle_ticks = 0;
        return;
    }
    if (++g->idle_ticks < idle_tick_limit(&g->ctx->config->timing))
        return;
    g->idle_ticks = 0;
    log_error("guardian",
              "The guardian is frozen during a fence, so the controller may still run. A new guardian "
              "replaces it and stops the controller",
              NULL, "lease=%s pid=%d", g->ctx->config->name, (int)g->process.pid);
    kill(g->process.pid, SIGKILL);
}

/* ---------------------------------------------------------------- the core's commands */

void guardian_arm(struct guardian_link *g, const struct lease_command *c)
{
    g->deadline_ns = c->guardian.deadline_ns;
    if (page_arm(g->page, c->guardian.epoch, c->guardian.deadline_ns, &g->ctx->clocks) == PAGE_FENCING)
        guardian_queue_fencing(g);
    guardian_process_wake(&g->process);
}

bool guardian_extend(struct guardian_link *g, const struct lease_command *c)
{
    bool earlier = c->guardian.deadline_ns < g->deadline_ns;

    g->deadline_ns = c->guardian.deadline_ns;
    if (page_extend(g->page, c->guardian.deadline_ns, &g->ctx->clocks) == PAGE_FENCING)
        guardian_queue_fencing(g);
    if (earlier)
        guardian_process_wake(&g->process); /* the guardian sleeps until the old deadline */
    return earlier;
}

void guardian_disarm(struct guardian_link *g)
{
    if (page_disarm(g->page) == PAGE_FENCING)
        guardian_queue_fencing(g);
    guardian_process_wake(&g->process);
}

void guardian_fence(struct guardian_link *g, uint64_t epoch)
{
    page_order_fence(g->page, epoch);
    guardian_process_wake(&g->process);
}

/* ---------------------------------------------------------------- the watchdog */

static enum device_state watchdog_state(const struct guardian_link *g)
{
    bool current;

    return (enum device_state)page_get_watchdog(g->page, &current);
}

const char *guardian_watchdog_fault(const struct guardian_link *g)
{
    enum device_state state = watchdog_state(g);

    return config_enables_watchdog(g->ctx->config) && state != DEVICE_USABLE && state != DEVICE_ARMED
               ? device_state_text(state)
               : NULL;
}

void guardian_watchdog_status(const struct guardian_link *g, struct view_watchdog *ret)
{
    const struct page *page = g->page;
    enum device_state state = watchdog_state(g); /* read the state first: the guardian writes it last */
    const char *fault = guardian_watchdog_fault(g);

    ret->configured = config_enables_watchdog(g->ctx->config);
    ret->armed = state == DEVICE_ARMED;
    if (!ret->configured)
        return;
    snprintf(ret->device, sizeof ret->device, "%s", g->ctx->config->watchdog_device);
    problem_set(&ret->fault, "%s", fault ? fault : "");
    snprintf(ret->fault_name, sizeof ret->fault_name, "%s", fault ? device_state_name(state) : "");
    config_watchdog_format_remedy(
        g->ctx->config, state, (enum device_driver)atomic_load(&page->watchdog_driver),
        atomic_load(&page->watchdog_min_timeout_s), ret->fault.remedy, sizeof ret->fault.remedy);
}

void guardian_set_stop_confirmed(struct guardian_link *g)
{
    atomic_store(&g->page->stop_confirmed, true);
    if (config_enables_watchdog(g->ctx->config))
        guardian_process_wake(&g->process);
}
