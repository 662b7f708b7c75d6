/* The guardian as the sidecar sees it: started, started again, and heard of when it fences. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "app/node.h"
#include "guardian/device.h"
#include "util/log.h"

#define GUARDIAN_RETRY_NS (100 * LEASE_NS_PER_MS)

static void on_guardian_end(void *userdata)
{
    struct node *n = userdata;
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.news = LEASE_GUARDIAN_DOWN}};

    loop_unwatch(n->loop, n->keeper.pidfd);
    int status = keeper_reap(&n->keeper);

    node_remember_error(n, "the guardian ended: %s %d", WIFEXITED(status) ? "exit" : "signal",
                        WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (!node_said_lately(n, n->last_error))
        log_error("guardian",
                  "The guardian ended and is restarted. Until then only the sidecar can stop the controller. "
                  "If it dies repeatedly, the lease is released",
                  NULL, "lease=%s status=\"%s\"", n->config->name, strchr(n->last_error, ':') + 2);
    node_feed(n, &e);
    if (hook_now_ns() - n->guardian_started_ns > GUARDIAN_RETRY_NS)
        guardian_start(n);
    else
        loop_timer(n->loop, NODE_TIMER_GUARDIAN, GUARDIAN_RETRY_NS / 2, guardian_start, n);
}

void guardian_start(void *userdata)
{
    struct node *n = userdata;
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.news = LEASE_GUARDIAN_UP}};
    int r = keeper_start(&n->keeper);

    n->guardian_started_ns = hook_now_ns();
    n->counters.guardian_starts += r == 0;
    if (r == 0)
        r = loop_watch(n->loop, n->keeper.pidfd, on_guardian_end, n);
    if (r < 0) {
        keeper_kill(&n->keeper); /* one whose end nobody would hear of; the core was not told of it */
        node_remember_error(n, "guardian: %s", strerror(-r));
        if (!node_said_lately(n, n->last_error))
            log_error("guardian", "Cannot start the guardian, retrying. This member does not lead without it",
                      "Check libexec_dir and the limit on processes", "lease=%s path=%s error=\"%s\"",
                      n->config->name, n->guardian_path, strerror(-r));
        loop_timer(n->loop, NODE_TIMER_GUARDIAN, GUARDIAN_RETRY_NS, guardian_start, n);
        return;
    }
    node_feed(n, &e);
}

static void say_watchdog(struct node *n)
{
    const struct config *c = n->config;
    const char *fault = guardian_watchdog_fault(n);
    bool current;
    unsigned state = page_watchdog(n->page, &current);

    if (state == n->watchdog_said)
        return;
    n->watchdog_said = state;
    if (fault)
        log_warning("watchdog",
                    config_needs_watchdog(c)
                        ? "The watchdog cannot be used: this member does not lead"
                        : "The watchdog cannot be used: a host that cannot stop its controller is not reset",
                    "See watchdog in galera-lease.conf(5)", "lease=%s device=%s armed=no why=\"%s\"", c->name,
                    c->watchdog_device, fault);
    else
        log_info("watchdog", "The watchdog is usable", NULL, "lease=%s device=%s armed=%s", c->name,
                 c->watchdog_device, guardian_watchdog_armed(n) ? "yes" : "no");
}

void guardian_heard(void *userdata)
{
    struct node *n = userdata;
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN};
    uint64_t count, epoch;

    if (read(n->keeper.notify_fd, &count, sizeof count) < 0)
        return;
    say_watchdog(n);
    watches_watchdog(n);
    if (!page_fencing(n->page))
        return;
    if (!n->lease.fencing) {
        e.guardian.news = LEASE_GUARDIAN_FENCING;
        node_feed(n, &e);
    }
    if (page_stopped(n->page, &epoch)) {
        e.guardian.news = LEASE_GUARDIAN_STOPPED;
        e.guardian.epoch = epoch;
        node_feed(n, &e);
    }
}

/* Fitness counts in elections only. A leader that has lost a required watchdog steps down. */
static void leave_without_watchdog(struct node *n)
{
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}};

    if (!n->watches.unguarded || n->watchdog_said == DEVICE_UNTRIED || n->lease.role != LEASE_LEADER ||
        n->lease.handover)
        return;
    log_warning("watchdog", "The watchdog is required and cannot be used: this member steps down", NULL,
                "lease=%s device=%s", n->config->name, n->config->watchdog_device);
    node_feed(n, &e);
}

/* A second each: how long it may give no sign of life, with some for a crowded machine. */
static uint64_t quiet_limit(const struct lease_timing *t)
{
    return PAGE_ATTEMPT_TIMES_MAX * (t->kill_budget_ns + t->check_budget_ns) / LEASE_NS_PER_S + 3;
}

/*
 * A guardian that is stopped (a debugger, SIGSTOP, a frozen cgroup) looks alive, and nobody would stop the
 * controller as long as it stands still. SIGKILL reaches it all the same; the next one finds the order in the
 * page (R5). Ticks are counted, not time: this process may have been stopped with it.
 */
void guardian_watch(struct node *n)
{
    uint64_t attempts = atomic_load(&n->page->attempts), epoch;

    leave_without_watchdog(n);
    if (!page_fencing(n->page) || page_stopped(n->page, &epoch) || n->keeper.pid == 0 ||
        attempts != n->guardian_attempts) {
        n->guardian_attempts = attempts;
        n->guardian_quiet = 0;
        return;
    }
    if (++n->guardian_quiet < quiet_limit(&n->config->timing))
        return;
    n->guardian_quiet = 0;
    log_error("guardian",
              "The guardian is frozen during a fence, so the controller may still run. A new guardian "
              "replaces it and stops the controller",
              NULL, "lease=%s pid=%d", n->config->name, (int)n->keeper.pid);
    kill(n->keeper.pid, SIGKILL);
}

/* ---------------------------------------------------------------- the watchdog */

static enum device_state watchdog_state(const struct node *n)
{
    bool current;

    return (enum device_state)page_watchdog(n->page, &current);
}

bool guardian_watchdog_armed(const struct node *n)
{
    return watchdog_state(n) == DEVICE_ARMED;
}

const char *guardian_watchdog_fault(const struct node *n)
{
    enum device_state state = watchdog_state(n);

    return config_wants_watchdog(n->config) && state != DEVICE_USABLE && state != DEVICE_ARMED
               ? device_state_text(state)
               : NULL;
}

const char *guardian_watchdog_fault_name(const struct node *n)
{
    return guardian_watchdog_fault(n) ? device_state_name(watchdog_state(n)) : "";
}

void guardian_nothing_left(struct node *n)
{
    atomic_store(&n->page->nothing_left, true);
    if (config_wants_watchdog(n->config))
        keeper_wake(&n->keeper);
}
