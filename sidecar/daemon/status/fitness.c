#include "daemon/status/fitness.h"

#include <stdio.h>
#include <string.h>

#include "daemon/sidecar.h"
#include "database/link/answer.h"
#include "database/link/remedy.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/log.h"

#define START_CHECK_WAIT_NS LEASE_NS_PER_S /* a start check that hangs proves nothing */

/* These conditions follow from the state of other parts, which may change with each step of the core. */
static void update_waits(struct node *n)
{
    static const struct problem package = {"a package manager has stopped it here, and still runs",
                                           "let that finish"};
    const struct problem *files = &n->sync.report.status.problem;
    bool lacks_files = !sync_child_allows_election(&n->sync);
    bool unchecked = clocks_boot_ns() < n->fitness.start_wait_end_ns ||
                     floating_ips_unchecked(&n->floating_ips) || n->tracking.unchecked;

    condition_set_each(n, CONDITION_PACKAGE, &package, n->packages.waits_since_ns != 0 && !n->lease.holding);
    condition_set_each(n, CONDITION_FILES, files, lacks_files && files->remedy[0]);
    condition_set_if(n, lacks_files && !condition_holds(n, CONDITION_FILES), CONDITION_FILES_UNCHECKED,
                     files->reason);
    condition_set_if(n, unchecked, CONDITION_START_UNCHECKED, "");
}

void fitness_report_if_changed(struct node *n)
{
    if (n->lease.exited || !n->fitness.started)
        return;
    update_waits(n);
    bool fit = conditions_allow_election(&n->conditions, n->lease.adoption.until_fast_ns != 0);
    const struct lease_fitness now = {
        .fit = fit,
        .cannot_start = !fit && conditions_prevent_start(&n->conditions, n->packages.restarts),
        .cannot_claim = conditions_first(&n->conditions, EFFECT_RANKS_LAST) != NULL,
        .address_lost = n->floating_ips.lost_for_good,
        .tracked_down = n->tracking.down,
        .upgrading = n->packages.waits_since_ns != 0};

    if (memcmp(&now, &n->fitness.reported, sizeof now) == 0)
        return;
    n->fitness.reported = now;
    event_queue_push(&n->events, &(struct lease_event){.type = LEASE_EVENT_FITNESS, .fitness = now});
    n->heartbeat_due = true; /* fitness affects the ranking */
    n->status_due = true;
}

/* ---------------------------------------------------------------- database and watchdog */

static void log_reach(const struct node *n, const char *endpoint, const char *reason)
{
    if (reason)
        log_warning("reach",
                    n->lease.role == LEASE_LEADER
                        ? "The controller's database node does not answer. This member keeps the lease, but "
                          "cannot be elected again until the node answers"
                        : "The controller's database node does not answer. This member does not compete for "
                          "the lease",
                    "Check that node", "lease=%s member=%s controller_endpoint=%s may_lead=no why=%s",
                    n->config->name, n->config->member, endpoint, LOG_QUOTE(reason));
    else
        log_info("reach", "The controller's database node answers", NULL,
                 "lease=%s member=%s controller_endpoint=%s may_lead=yes", n->config->name, n->config->member,
                 endpoint);
}

static void update_reach(struct node *n, const char *endpoint)
{
    const char *reason = client_unreachable_reason(n->client);

    if (reason && !reason[0])
        return; /* not tested yet */
    if (condition_holds(n, CONDITION_NODE_SILENT) == !reason)
        log_reach(n, endpoint, reason);
    condition_clear(n, CONDITION_NODE_UNCHECKED);
    if (reason)
        condition_set(n, CONDITION_NODE_SILENT, FORMAT(PROBLEM_TEXT_SIZE, "%s: %s", endpoint, reason), NULL);
    else
        condition_clear(n, CONDITION_NODE_SILENT);
}

void fitness_update_endpoint(struct node *n)
{
    const char *endpoint = config_controller_endpoint(n->config);

    if (client_lacks_selftest(n->client))
        condition_set(n, CONDITION_SELFTEST,
                      "Percona XtraDB Cluster needs a passed selftest, and this cluster has none",
                      advise("Run {selftest}"));
    else
        condition_clear(n, CONDITION_SELFTEST);
    if (client_controller_node_read_only(n->client))
        condition_set(n, CONDITION_READ_ONLY,
                      FORMAT(200, "read_only is on at its database node, %.120s", endpoint),
                      remedy_for(ER_OPTION_PREVENTS_STATEMENT));
    else
        condition_clear(n, CONDITION_READ_ONLY);
    update_reach(n, endpoint);
}

void fitness_update_watchdog(struct node *n)
{
    const char *fault = config_requires_watchdog(n->config) ? guardian_watchdog_fault(n) : NULL;

    if (fault)
        condition_set(n, CONDITION_WATCHDOG,
                      FORMAT(PROBLEM_TEXT_SIZE, "%s cannot be used: %s", n->config->watchdog_device, fault),
                      NULL);
    else
        condition_clear(n, CONDITION_WATCHDOG);
}

/* ---------------------------------------------------------------- precheck */

static void keep_first_line(void *userdata, const char *line)
{
    struct poller_result *result = userdata;

    if (result->text[0] == '\0')
        snprintf(result->text, sizeof result->text, "%s", line);
}

/* Runs in the poller's thread. Reads only data that never changes while the sidecar runs. */
static void run_precheck(void *userdata, struct poller_result *ret)
{
    const struct node *n = userdata;
    const struct config *c = n->config;
    struct hook_facts facts = hooks_make_facts(n);
    struct hook_spec spec =
        hooks_make_spec(n, HOOK_PRECHECK, c->precheck, n->cgroups.precheck, c->timing.check_budget_ns);
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, keep_first_line, ret);

    ret->ok = outcome == HOOK_OK;
    if (outcome == HOOK_TIMED_OUT)
        snprintf(ret->text, sizeof ret->text, "no answer within check_budget");
    else if (outcome == HOOK_NOT_RUN)
        snprintf(ret->text, sizeof ret->text, "it cannot be run");
    else if (ret->text[0] == '\0')
        snprintf(ret->text, sizeof ret->text, "it failed and said nothing");
}

static void on_precheck(void *userdata)
{
    struct node *n = userdata;
    struct fitness *f = &n->fitness;
    struct poller_result result;

    if (!poller_take_result(f->precheck, &result))
        return;
    counters_add_hook_run(&n->counters, COUNTERS_PRECHECK, !result.ok, result.took_ns);
    condition_set_if(n, !result.ok, CONDITION_PRECHECK, result.text);
    condition_clear(n, CONDITION_PRECHECK_UNCHECKED);
}

/* ---------------------------------------------------------------- start check */

/* Runs in the poller's thread. */
static void run_start_check(void *userdata, struct poller_result *ret)
{
    struct node *n = userdata;
    struct problem problem = {0};
    struct member_setting extra_hooks;

    pthread_mutex_lock(&n->config_lock);
    strcpy(n->fitness.start_check.extra_hooks, n->config->extra_hooks);
    pthread_mutex_unlock(&n->config_lock);
    detail_list_extra_hooks(n->fitness.start_check.extra_hooks, &extra_hooks);
    pthread_mutex_lock(&n->config_lock);
    n->fitness.listed_extra_hooks = extra_hooks;
    pthread_mutex_unlock(&n->config_lock);
    own_address_look(n);
    ret->ok = !start_check_fails(&n->fitness.start_check, n->config, &problem);
    if (!ret->ok)
        snprintf(ret->text, sizeof ret->text, "%s\n%s", problem.reason, problem.remedy);
}

static void on_start_check(void *userdata)
{
    struct node *n = userdata;
    struct fitness *f = &n->fitness;
    struct poller_result result;
    struct problem problem = {0};

    if (!poller_take_result(f->start_poller, &result))
        return;
    pthread_mutex_lock(&n->config_lock);
    f->extra_hooks = f->listed_extra_hooks;
    pthread_mutex_unlock(&n->config_lock);
    problem_set(&problem, "%s", result.text);
    f->start_wait_end_ns = 0;
    condition_set_each(n, CONDITION_START_CHECK, &problem, 1);
    own_address_update(n);
}

void fitness_mark_save_failed(struct node *n)
{
    atomic_store(&n->fitness.start_check.save_failed, true);
}

/* ---------------------------------------------------------------- start and end */

void fitness_start(struct node *n)
{
    n->fitness.start_wait_end_ns = clocks_boot_ns() + START_CHECK_WAIT_NS;
    n->fitness.started = true;
    condition_set(n, CONDITION_NODE_UNCHECKED, "", NULL);
    condition_set_if(n, n->config->precheck[0], CONDITION_PRECHECK_UNCHECKED, "");
    monitors_start_poller(n, "start", run_start_check, on_start_check, &n->fitness.start_poller);
    if (n->config->precheck[0])
        monitors_start_poller(n, "precheck", run_precheck, on_precheck, &n->fitness.precheck);
}

void fitness_end(struct fitness *f)
{
    if (f->start_poller && poller_stop_and_free(f->start_poller, MONITORS_END_TIMEOUT_NS))
        start_check_deinit(&f->start_check);
    if (f->precheck)
        poller_stop_and_free(f->precheck, MONITORS_END_TIMEOUT_NS);
}
