#include "cli/setup/adopt.h"

#include <stdio.h>
#include <string.h>

#include "cli/inspect/local_status.h"
#include "cli/service.h"
#include "cli/setup/plan.h"
#include "lease/state/state.h"
#include "util/cleanup.h"
#include "util/wait.h"

#define POLL_NS (100 * NS_PER_MS)

static bool sidecar_runs(const struct config *c)
{
    _cleanup_(closep) int lock = -1;

    return state_lock(c->state_dir, &lock) == STATE_LOCKED;
}

/* False: the sidecar has not decided yet. */
static bool print_outcome(const struct config *c, const struct local_status *status, const char *name)
{
    bool is_address = config_is_address_only(c);

    if (!status->adoption.asked)
        printf("%s is not taken over: an earlier sidecar has crashed. It is %s, unless this host still has "
               "the lease. To see that: galera-lease status --lease %s\n",
               name, config_driver(c)->words->stopped, c->name);
    else if (status->adoption.refusal[0] && is_address)
        printf("the floating IP is not taken over: %s. It is removed now, and the leader will add it\n",
               status->adoption.refusal);
    else if (status->adoption.refusal[0])
        printf("the controller is not taken over while it runs: %s. It is stopped now, and the leader will "
               "start it\n",
               status->adoption.refusal);
    else if (status->adoption.restarted)
        printf("this host has the lease now, and restarts %s under it\n", name);
    else if (status->adoption.done)
        printf("%s %s, and the lease controls it now, with epoch %lld\n", name,
               config_driver(c)->words->stays, status->epoch);
    else
        return false;
    return true;
}

/* Says so if the sidecar must watch the free row before it may claim it (R4). False: it need not. */
static bool print_watch_notice(const struct local_status *status)
{
    long long ms = status->adoption.watch_left_ms;

    if (ms <= 0)
        return false;
    printf("the database has just been started, or may have lost commits: waiting for %lld s before the "
           "lease counts as free\n",
           ms / 1000 + 1);
    fflush(stdout);
    return true;
}

static void await_stop(const struct config *c, const char *name)
{
    /* The extra ttl leaves time for a fence, if the graceful stop fails. */
    const struct wait wait = wait_for(c->stop_timeout_ns + c->timing.ttl_ns, POLL_NS);
    struct local_status status = local_status_running(c);

    fflush(stdout);
    while (status.adoption.asked && !status.adoption.stopped && wait_again(&wait))
        status = local_status_running(c);
    if (!status.adoption.stopped)
        printf(
            "the stop of %s is not confirmed, so it may still run. To see why: galera-lease status --lease "
            "%s\n",
            name, c->name);
    else if (status.forced_stop[0])
        printf("%s was stopped by force: %s\n", name, status.forced_stop);
    else
        printf("%s has stopped%s\n", name, status.adoption.restarted ? ", and starts again" : "");
}

static void await_outcome(const struct config *c, const char *name, unsigned flags)
{
    /* The claim may take a ttl. The second ttl is for the sidecar's start. */
    const struct wait wait = wait_for(lease_adoption_timeout_ns(&c->timing) + 2 * c->timing.ttl_ns, POLL_NS);
    bool watch_printed = false;

    while (wait_again(&wait)) {
        const struct local_status status = local_status_fresh(c);

        if (status.exists) {
            if (print_outcome(c, &status, name)) {
                if (flags != 0 && status.adoption.asked && !status.adoption.done)
                    await_stop(c, name);
                return;
            }
            watch_printed = watch_printed || print_watch_notice(&status);
        } else if (!service_read(c).running) {
            break;
        }
    }
    printf("%s is not controlled by the lease yet. To see why: galera-lease status --lease %s\n", name,
           c->name);
}

int adopt_and_start(const struct config *c, const char *service, const char *controller_name, unsigned flags)
{
    if (sidecar_runs(c))
        return plan_systemctl_now(ARGV("enable", "--now", service));
    int r = adoption_write_request(c->run_dir, flags);

    if (r < 0)
        return output_fail(CLI_FAILED,
                           "cannot write to %s: %s. The sidecar is not started, and %s runs without a lease. "
                           "Fix run_dir, then enable again",
                           c->run_dir, strerror(-r), controller_name);
    r = plan_systemctl_now(ARGV("enable", "--now", service));
    if (r == CLI_OK)
        await_outcome(c, controller_name, flags);
    else
        output_error("the sidecar did not start, so %s is stopped or runs without a lease. Enable this host "
                     "again before any other. To see what failed: journalctl -u %s",
                     controller_name, service);
    adoption_take_request(c->run_dir, &flags); /* withdraws a request that no sidecar took */
    return r;
}
