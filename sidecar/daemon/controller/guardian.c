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
#include "daemon/directories.h"
#include "daemon/sidecar.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/log.h"

#define GUARDIAN_RETRY_NS (100 * LEASE_NS_PER_MS)

static int make_page(struct node *n)
{
    const struct config *c = n->config;
    struct page_config p = {.kill_budget_ns = c->timing.kill_budget_ns,
                            .margin_ns = c->timing.margin_ns,
                            .check_budget_ns = c->timing.check_budget_ns};

    snprintf(p.lease, sizeof p.lease, "%s", c->name);
    snprintf(p.member, sizeof p.member, "%s", c->member);
    snprintf(p.fence_hook, sizeof p.fence_hook, "%s", c->fence);
    snprintf(p.check_hook, sizeof p.check_hook, "%s", c->check);
    snprintf(p.launcher, sizeof p.launcher, "%s", n->launcher_path);
    snprintf(p.libexec_dir, sizeof p.libexec_dir, "%s", config_libexec_dir(c));
    snprintf(p.cgroup_base, sizeof p.cgroup_base, "%s", n->cgroups.base);
    snprintf(p.promote_cgroup, sizeof p.promote_cgroup, "%s", n->cgroups.controller);
    snprintf(p.guardian_cgroup, sizeof p.guardian_cgroup, "%s", n->cgroups.guardian);
    snprintf(p.run_dir, sizeof p.run_dir, "%s", c->run_dir);
    snprintf(p.state_dir, sizeof p.state_dir, "%s", c->state_dir);
    snprintf(p.unit, sizeof p.unit, "%s", c->controller_unit);
    p.scripts = c->scripts;
    snprintf(p.watchdog_device, sizeof p.watchdog_device, "%s", c->watchdog_device);
    if (config_enables_watchdog(c))
        p.watchdog = config_requires_watchdog(c) ? PAGE_WATCHDOG_REQUIRED : PAGE_WATCHDOG_AUTOMATIC;
    p.watchdog_lease = config_watchdog_lease_times(&c->timing);
    return page_create(&p, &n->guardian.page, &n->guardian.page_fd);
}

int guardian_init(struct node *n)
{
    const struct config *c = n->config;
    int r = make_page(n);

    if (r < 0)
        return directories_log_start_error(c, "-", "no memory to share with the guardian", r);
    r = guardian_process_init(&n->guardian.process, n->guardian_path, n->guardian.page_fd, n->lock_fd);
    if (r < 0)
        return directories_log_start_error(c, "-", "no descriptors to talk to the guardian", r);
    if (n->guardian.predecessor == 0)
        return 0;
    directories_record_guardian(c, n->guardian.predecessor);
    log_error("lock",
              "The previous guardian has not confirmed the stop, so the controller may still run. This "
              "sidecar starts nothing. If the lease is still this member's, it keeps it",
              advise("Stop the controller by hand. {status} says more"), "lease=%s pid=%d", c->name,
              (int)pidref_pid(n->guardian.predecessor));
    return 0;
}

static void queue_event(struct node *n, enum lease_guardian_event kind, uint64_t epoch)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = kind, .epoch = epoch}};

    event_queue_push(&n->events, &e);
}

static void on_guardian_end(void *userdata)
{
    struct node *n = userdata;

    loop_unwatch(n->loop, n->guardian.process.pidfd);
    int status = guardian_process_reap(&n->guardian.process);

    errors_set_last(n, "the guardian ended: %s %d", WIFEXITED(status) ? "exit" : "signal",
                    WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (!errors_throttle(n, n->errors.last))
        log_error("guardian",
                  "The guardian ended and is restarted. Until then only the sidecar can stop the controller. "
                  "If it dies repeatedly, the lease is released",
                  NULL, "lease=%s status=\"%s\"", n->config->name, strchr(n->errors.last, ':') + 2);
    queue_event(n, LEASE_GUARDIAN_DOWN, 0);
    if (clocks_boot_ns() - n->guardian.started_ns > GUARDIAN_RETRY_NS)
        guardian_start(n);
    else
        loop_set_timer(n->loop, NODE_TIMER_GUARDIAN, GUARDIAN_RETRY_NS / 2, guardian_start, n);
}

/* R7.7: takes the lock once it is free. False: the previous guardian still fences. */
static bool take_lock(struct node *n)
{
    if (n->guardian.predecessor != 0 && flock(n->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        n->guardian.predecessor = 0;
        cgroups_take_over(&n->cgroups);
        crash_cleanup_report_fence(n);
        late_fence_report_record(n);
    }
    return n->guardian.predecessor == 0;
}

void guardian_start(void *userdata)
{
    struct node *n = userdata;

    if (!take_lock(n)) {
        loop_set_timer(n->loop, NODE_TIMER_GUARDIAN, GUARDIAN_RETRY_NS, guardian_start, n);
        return;
    }
    int r = guardian_process_start(&n->guardian.process);

    n->guardian.started_ns = clocks_boot_ns();
    n->counters.guardian_starts += r == 0;
    if (r == 0)
        r = loop_watch(n->loop, n->guardian.process.pidfd, on_guardian_end, n);
    if (r < 0) {
        /* The loop does not watch this guardian, and the core has not been told of it. */
        guardian_process_kill(&n->guardian.process);
        errors_set_last(n, "guardian: %s", strerror(-r));
        if (!errors_throttle(n, n->errors.last))
            log_error("guardian", "Cannot start the guardian, retrying. This member does not lead without it",
                      "Check libexec_dir and the limit on processes", "lease=%s path=%s error=\"%s\"",
                      n->config->name, n->guardian_path, strerror(-r));
        loop_set_timer(n->loop, NODE_TIMER_GUARDIAN, GUARDIAN_RETRY_NS, guardian_start, n);
        return;
    }
    directories_record_guardian(n->config, pidref_from_pid(n->guardian.process.pid));
    queue_event(n, LEASE_GUARDIAN_UP, 0);
}

static void log_watchdog_state(struct node *n)
{
    const struct config *c = n->config;
    const char *fault = guardian_watchdog_fault(n);
    bool current;
    unsigned state = page_get_watchdog(n->guardian.page, &current);

    if (state == n->guardian.logged_watchdog_state)
        return;
    n->guardian.logged_watchdog_state = state;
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

bool guardian_read_report(struct node *n)
{
    eventfd_t count;

    if (eventfd_read(n->guardian.process.notify_fd, &count) < 0)
        return false;
    log_watchdog_state(n);
    return true;
}

void guardian_queue_fencing(struct node *n)
{
    queue_event(n, LEASE_GUARDIAN_FENCING, 0);
}

void guardian_queue_if_stopped(struct node *n)
{
    uint64_t epoch;

    if (page_is_stopped(n->guardian.page, &epoch) && floating_ips_remove(n))
        queue_event(n, LEASE_GUARDIAN_STOPPED, epoch);
}

/* Fitness counts in elections only. A leader that has lost a required watchdog steps down. */
static void step_down_if_no_watchdog(struct node *n)
{
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}};

    if (!condition_holds(n, CONDITION_WATCHDOG) || n->guardian.logged_watchdog_state == DEVICE_UNTRIED ||
        n->lease.role != LEASE_LEADER || n->lease.handover.active)
        return;
    log_warning("watchdog", "The watchdog is required and cannot be used: this member steps down", NULL,
                "lease=%s device=%s", n->config->name, n->config->watchdog_device);
    event_queue_push(&n->events, &e);
}

/* For how many ticks (seconds) the guardian may show no progress. Includes a margin for a busy host. */
static uint64_t idle_tick_limit(const struct lease_timing *t)
{
    return PAGE_BUDGET_FACTOR_MAX * (t->kill_budget_ns + t->check_budget_ns) / LEASE_NS_PER_S + 3;
}

/*
 * A suspended guardian (debugger, SIGSTOP, frozen cgroup) looks alive, but does not stop the controller.
 * SIGKILL still works, and the next guardian finds the order in the page (R5). We count ticks, not time,
 * because this process may have been suspended too.
 */
void guardian_supervise(struct node *n)
{
    uint64_t attempts = atomic_load(&n->guardian.page->fence_attempts), epoch;

    step_down_if_no_watchdog(n);
    if (!page_is_fencing(n->guardian.page) || page_is_stopped(n->guardian.page, &epoch) ||
        n->guardian.process.pid == 0 || attempts != n->guardian.attempts) {
        n->guardian.attempts = attempts;
        n->guardian.idle_ticks = 0;
        return;
    }
    if (++n->guardian.idle_ticks < idle_tick_limit(&n->config->timing))
        return;
    n->guardian.idle_ticks = 0;
    log_error("guardian",
              "The guardian is frozen during a fence, so the controller may still run. A new guardian "
              "replaces it and stops the controller",
              NULL, "lease=%s pid=%d", n->config->name, (int)n->guardian.process.pid);
    kill(n->guardian.process.pid, SIGKILL);
}

/* ---------------------------------------------------------------- the core's commands */

void guardian_arm(struct node *n, const struct lease_command *c)
{
    n->guardian.deadline_ns = c->guardian.deadline_ns;
    if (page_arm(n->guardian.page, c->guardian.epoch, c->guardian.deadline_ns, &n->clocks) == PAGE_FENCING)
        guardian_queue_fencing(n);
    guardian_process_wake(&n->guardian.process);
}

void guardian_extend(struct node *n, const struct lease_command *c)
{
    bool earlier = c->guardian.deadline_ns < n->guardian.deadline_ns;

    n->guardian.deadline_ns = c->guardian.deadline_ns;
    if (page_extend(n->guardian.page, c->guardian.deadline_ns, &n->clocks) == PAGE_FENCING)
        guardian_queue_fencing(n);
    if (earlier) {
        guardian_process_wake(&n->guardian.process); /* the guardian sleeps until the old deadline */
        floating_ips_follow_earlier_deadline(&n->floating_ips);
    }
}

void guardian_disarm(struct node *n)
{
    if (page_disarm(n->guardian.page) == PAGE_FENCING)
        guardian_queue_fencing(n);
    guardian_process_wake(&n->guardian.process);
}

void guardian_fence(struct node *n, uint64_t epoch)
{
    page_order_fence(n->guardian.page, epoch);
    guardian_process_wake(&n->guardian.process);
}

/* ---------------------------------------------------------------- the watchdog */

static enum device_state watchdog_state(const struct node *n)
{
    bool current;

    return (enum device_state)page_get_watchdog(n->guardian.page, &current);
}

const char *guardian_watchdog_fault(const struct node *n)
{
    enum device_state state = watchdog_state(n);

    return config_enables_watchdog(n->config) && state != DEVICE_USABLE && state != DEVICE_ARMED
               ? device_state_text(state)
               : NULL;
}

void guardian_watchdog_status(const struct node *n, struct view_watchdog *ret)
{
    const struct page *page = n->guardian.page;
    enum device_state state = watchdog_state(n); /* read the state first: the guardian writes it last */
    const char *fault = guardian_watchdog_fault(n);

    ret->configured = config_enables_watchdog(n->config);
    ret->armed = state == DEVICE_ARMED;
    if (!ret->configured)
        return;
    snprintf(ret->device, sizeof ret->device, "%s", n->config->watchdog_device);
    snprintf(ret->fault, sizeof ret->fault, "%s", fault ? fault : "");
    snprintf(ret->fault_name, sizeof ret->fault_name, "%s", fault ? device_state_name(state) : "");
    config_watchdog_format_remedy(n->config, state, (enum device_driver)atomic_load(&page->watchdog_driver),
                                  atomic_load(&page->watchdog_min_timeout_s), ret->remedy,
                                  sizeof ret->remedy);
}

void guardian_mark_stop_confirmed(struct node *n)
{
    atomic_store(&n->guardian.page->stop_confirmed, true);
    if (config_enables_watchdog(n->config))
        guardian_process_wake(&n->guardian.process);
}
