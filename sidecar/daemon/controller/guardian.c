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
#include "daemon/address/floating_ips.h"
#include "daemon/controller/cgroups.h"
#include "daemon/controller/crash_cleanup.h"
#include "daemon/controller/late_fence.h"
#include "daemon/directories.h"
#include "daemon/event_queue.h"
#include "daemon/sidecar.h"
#include "daemon/status/condition.h"
#include "daemon/status/errors.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/log.h"

#define GUARDIAN_RETRY_NS (100 * LEASE_NS_PER_MS)

static int make_page(struct sidecar *sc)
{
    const struct config *c = sc->config;
    struct page_config p = {.kill_budget_ns = c->timing.kill_budget_ns,
                            .margin_ns = c->timing.margin_ns,
                            .check_budget_ns = c->timing.check_budget_ns};

    snprintf(p.lease, sizeof p.lease, "%s", c->name);
    snprintf(p.member, sizeof p.member, "%s", c->member);
    snprintf(p.fence_hook, sizeof p.fence_hook, "%s", c->fence);
    snprintf(p.check_hook, sizeof p.check_hook, "%s", c->check);
    snprintf(p.launcher, sizeof p.launcher, "%s", sc->launcher_path);
    snprintf(p.libexec_dir, sizeof p.libexec_dir, "%s", config_libexec_dir(c));
    snprintf(p.cgroup_base, sizeof p.cgroup_base, "%s", sc->cgroups.base);
    snprintf(p.promote_cgroup, sizeof p.promote_cgroup, "%s", sc->cgroups.controller);
    snprintf(p.guardian_cgroup, sizeof p.guardian_cgroup, "%s", sc->cgroups.guardian);
    snprintf(p.run_dir, sizeof p.run_dir, "%s", c->run_dir);
    snprintf(p.state_dir, sizeof p.state_dir, "%s", c->state_dir);
    snprintf(p.unit, sizeof p.unit, "%s", c->controller_unit);
    p.scripts = c->scripts;
    snprintf(p.watchdog_device, sizeof p.watchdog_device, "%s", c->watchdog_device);
    if (config_enables_watchdog(c))
        p.watchdog = config_requires_watchdog(c) ? PAGE_WATCHDOG_REQUIRED : PAGE_WATCHDOG_AUTOMATIC;
    p.watchdog_lease = config_watchdog_lease_times(&c->timing);
    return page_create(&p, &sc->guardian.page, &sc->guardian.page_fd);
}

int guardian_init(struct sidecar *sc, uint64_t predecessor)
{
    const struct config *c = sc->config;

    sc->guardian.predecessor = predecessor;
    int r = make_page(sc);

    if (r < 0)
        return directories_log_start_error(c, "-", "no memory to share with the guardian", r);
    r = guardian_process_init(&sc->guardian.process, sc->guardian_path, sc->guardian.page_fd, sc->lock_fd);
    if (r < 0)
        return directories_log_start_error(c, "-", "no descriptors to talk to the guardian", r);
    if (sc->guardian.predecessor == 0)
        return 0;
    directories_record_guardian(c, sc->guardian.predecessor);
    log_error("lock",
              "The previous guardian has not confirmed the stop, so the controller may still run. This "
              "sidecar starts nothing. If the lease is still this member's, it keeps it",
              advise("Stop the controller by hand. {status} says more"), "lease=%s pid=%d", c->name,
              (int)pidref_pid(sc->guardian.predecessor));
    return 0;
}

static void queue_event(struct sidecar *sc, enum lease_guardian_event kind, uint64_t epoch)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.kind = kind, .epoch = epoch}};

    event_queue_push(&sc->events, &e);
}

static void on_guardian_end(void *userdata)
{
    struct sidecar *sc = userdata;

    loop_unwatch(sc->loop, sc->guardian.process.pidfd);
    int status = guardian_process_reap(&sc->guardian.process);

    errors_set_last(sc, "the guardian ended: %s %d", WIFEXITED(status) ? "exit" : "signal",
                    WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (!errors_throttle(sc, errors_last(&sc->errors)))
        log_error("guardian",
                  "The guardian ended and is restarted. Until then only the sidecar can stop the controller. "
                  "If it dies repeatedly, the lease is released",
                  NULL, "lease=%s status=\"%s\"", sc->config->name,
                  strchr(errors_last(&sc->errors), ':') + 2);
    queue_event(sc, LEASE_GUARDIAN_DOWN, 0);
    if (clocks_boot_ns() - sc->guardian.started_ns > GUARDIAN_RETRY_NS)
        guardian_start(sc);
    else
        loop_set_timer(sc->loop, TIMER_GUARDIAN, GUARDIAN_RETRY_NS / 2, guardian_start, sc);
}

/*
 * R7.7: takes the lease's lock file once it is free. False: the previous sidecar's guardian still has it,
 * because it still tries to fence the controller.
 */
static bool take_lock(struct sidecar *sc)
{
    if (sc->guardian.predecessor != 0 && flock(sc->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        sc->guardian.predecessor = 0;
        cgroups_take_over(&sc->cgroups);
        crash_cleanup_report_fence(sc);
        late_fence_report_record(sc);
    }
    return sc->guardian.predecessor == 0;
}

void guardian_start(void *userdata)
{
    struct sidecar *sc = userdata;

    if (!take_lock(sc)) {
        loop_set_timer(sc->loop, TIMER_GUARDIAN, GUARDIAN_RETRY_NS, guardian_start, sc);
        return;
    }
    int r = guardian_process_start(&sc->guardian.process);

    sc->guardian.started_ns = clocks_boot_ns();
    sc->counters.guardian_starts += r == 0;
    if (r == 0)
        r = loop_watch(sc->loop, sc->guardian.process.pidfd, on_guardian_end, sc);
    if (r < 0) {
        /* If the guardian did start, kill it: neither the event loop nor the core knows of it. */
        guardian_process_kill(&sc->guardian.process);
        errors_set_last(sc, "guardian: %s", strerror(-r));
        if (!errors_throttle(sc, errors_last(&sc->errors)))
            log_error("guardian", "Cannot start the guardian, retrying. This member does not lead without it",
                      "Check libexec_dir and the limit on processes", "lease=%s path=%s error=\"%s\"",
                      sc->config->name, sc->guardian_path, strerror(-r));
        loop_set_timer(sc->loop, TIMER_GUARDIAN, GUARDIAN_RETRY_NS, guardian_start, sc);
        return;
    }
    directories_record_guardian(sc->config, pidref_from_pid(sc->guardian.process.pid));
    queue_event(sc, LEASE_GUARDIAN_UP, 0);
}

static void log_watchdog_state(struct sidecar *sc)
{
    const struct config *c = sc->config;
    const char *fault = guardian_watchdog_fault(sc);
    bool current;
    unsigned state = page_get_watchdog(sc->guardian.page, &current);

    if (state == sc->guardian.logged_watchdog_state)
        return;
    sc->guardian.logged_watchdog_state = state;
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

bool guardian_read_report(struct sidecar *sc)
{
    eventfd_t count;

    if (eventfd_read(sc->guardian.process.notify_fd, &count) < 0)
        return false;
    log_watchdog_state(sc);
    return true;
}

void guardian_queue_fencing(struct sidecar *sc)
{
    queue_event(sc, LEASE_GUARDIAN_FENCING, 0);
}

void guardian_queue_if_stopped(struct sidecar *sc)
{
    uint64_t epoch;

    if (page_is_stopped(sc->guardian.page, &epoch) && floating_ips_remove(sc))
        queue_event(sc, LEASE_GUARDIAN_STOPPED, epoch);
}

/*
 * Without its required watchdog, a member cannot be elected, but it would not stop leading. So a leader that
 * loses its watchdog must be told to step down.
 */
static void step_down_if_no_watchdog(struct sidecar *sc)
{
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}};

    if (!condition_holds(sc, CONDITION_WATCHDOG) || sc->guardian.logged_watchdog_state == DEVICE_UNTRIED ||
        sc->lease.role != LEASE_LEADER || sc->lease.handover.active)
        return;
    log_warning("watchdog", "The watchdog is required and cannot be used: this member steps down", NULL,
                "lease=%s device=%s", sc->config->name, sc->config->watchdog_device);
    event_queue_push(&sc->events, &e);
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
void guardian_supervise(struct sidecar *sc)
{
    uint64_t attempts = atomic_load(&sc->guardian.page->fence_attempts), epoch;

    step_down_if_no_watchdog(sc);
    if (!page_is_fencing(sc->guardian.page) || page_is_stopped(sc->guardian.page, &epoch) ||
        sc->guardian.process.pid == 0 || attempts != sc->guardian.attempts) {
        sc->guardian.attempts = attempts;
        sc->guardian.idle_ticks = 0;
        return;
    }
    if (++sc->guardian.idle_ticks < idle_tick_limit(&sc->config->timing))
        return;
    sc->guardian.idle_ticks = 0;
    log_error("guardian",
              "The guardian is frozen during a fence, so the controller may still run. A new guardian "
              "replaces it and stops the controller",
              NULL, "lease=%s pid=%d", sc->config->name, (int)sc->guardian.process.pid);
    kill(sc->guardian.process.pid, SIGKILL);
}

/* ---------------------------------------------------------------- the core's commands */

void guardian_arm(struct sidecar *sc, const struct lease_command *c)
{
    sc->guardian.deadline_ns = c->guardian.deadline_ns;
    if (page_arm(sc->guardian.page, c->guardian.epoch, c->guardian.deadline_ns, &sc->clocks) == PAGE_FENCING)
        guardian_queue_fencing(sc);
    guardian_process_wake(&sc->guardian.process);
}

void guardian_extend(struct sidecar *sc, const struct lease_command *c)
{
    bool earlier = c->guardian.deadline_ns < sc->guardian.deadline_ns;

    sc->guardian.deadline_ns = c->guardian.deadline_ns;
    if (page_extend(sc->guardian.page, c->guardian.deadline_ns, &sc->clocks) == PAGE_FENCING)
        guardian_queue_fencing(sc);
    if (earlier) {
        guardian_process_wake(&sc->guardian.process); /* the guardian sleeps until the old deadline */
        floating_ips_follow_earlier_deadline(&sc->floating_ips);
    }
}

void guardian_disarm(struct sidecar *sc)
{
    if (page_disarm(sc->guardian.page) == PAGE_FENCING)
        guardian_queue_fencing(sc);
    guardian_process_wake(&sc->guardian.process);
}

void guardian_fence(struct sidecar *sc, uint64_t epoch)
{
    page_order_fence(sc->guardian.page, epoch);
    guardian_process_wake(&sc->guardian.process);
}

/* ---------------------------------------------------------------- the watchdog */

static enum device_state watchdog_state(const struct sidecar *sc)
{
    bool current;

    return (enum device_state)page_get_watchdog(sc->guardian.page, &current);
}

const char *guardian_watchdog_fault(const struct sidecar *sc)
{
    enum device_state state = watchdog_state(sc);

    return config_enables_watchdog(sc->config) && state != DEVICE_USABLE && state != DEVICE_ARMED
               ? device_state_text(state)
               : NULL;
}

void guardian_watchdog_status(const struct sidecar *sc, struct view_watchdog *ret)
{
    const struct page *page = sc->guardian.page;
    enum device_state state = watchdog_state(sc); /* read the state first: the guardian writes it last */
    const char *fault = guardian_watchdog_fault(sc);

    ret->configured = config_enables_watchdog(sc->config);
    ret->armed = state == DEVICE_ARMED;
    if (!ret->configured)
        return;
    snprintf(ret->device, sizeof ret->device, "%s", sc->config->watchdog_device);
    snprintf(ret->fault, sizeof ret->fault, "%s", fault ? fault : "");
    snprintf(ret->fault_name, sizeof ret->fault_name, "%s", fault ? device_state_name(state) : "");
    config_watchdog_format_remedy(sc->config, state, (enum device_driver)atomic_load(&page->watchdog_driver),
                                  atomic_load(&page->watchdog_min_timeout_s), ret->remedy,
                                  sizeof ret->remedy);
}

void guardian_set_stop_confirmed(struct sidecar *sc)
{
    atomic_store(&sc->guardian.page->stop_confirmed, true);
    if (config_enables_watchdog(sc->config))
        guardian_process_wake(&sc->guardian.process);
}
