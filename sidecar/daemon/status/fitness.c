/* Finds out whether this member is fit to lead. */
#include "daemon/status/fitness.h"

#include <stdio.h>
#include <string.h>

#include "daemon/address/floating_ips.h"
#include "daemon/address/tracking.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/hooks.h"
#include "daemon/controller/packages.h"
#include "daemon/event_queue.h"
#include "daemon/files/sync_child.h"
#include "daemon/pollers.h"
#include "daemon/sidecar.h"
#include "daemon/status/condition.h"
#include "daemon/status/detail.h"
#include "daemon/status/own_address.h"
#include "database/link/answer.h"
#include "database/link/remedy.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/log.h"

/* Wait this long for the first start check. One that hangs must not keep this member from being elected. */
#define START_CHECK_WAIT_NS LEASE_NS_PER_S

/*
 * Updates the conditions that say what this member waits for: a package upgrade, the synced files, or its
 * first checks. Any step of the core may change them.
 */
static void update_waits(struct sidecar *sc)
{
    static const struct problem package = {"a package manager has stopped it here, and still runs",
                                           "let that finish"};
    const struct problem *files = &sync_child_status(&sc->sync)->problem;
    bool lacks_files = !sync_child_allows_election(&sc->sync);
    bool unchecked = clocks_boot_ns() < sc->fitness.start_wait_end_ns ||
                     floating_ips_unchecked(&sc->floating_ips) || tracking_is_unchecked(&sc->tracking);

    condition_set_each(sc, CONDITION_PACKAGE, &package,
                       packages_is_waiting(&sc->packages) && !sc->lease.holding);
    condition_set_each(sc, CONDITION_FILES, files, lacks_files && files->remedy[0]);
    condition_set_if(sc, lacks_files && !condition_holds(sc, CONDITION_FILES), CONDITION_FILES_UNCHECKED,
                     files->text);
    condition_set_if(sc, unchecked, CONDITION_START_UNCHECKED, "");
}

void fitness_report_if_changed(struct sidecar *sc)
{
    if (sc->lease.exited || !sc->fitness.started)
        return;
    update_waits(sc);
    bool fit = conditions_allow_election(&sc->conditions, sc->lease.adoption.until_fast_ns != 0);
    const struct lease_fitness now = {
        .fit = fit,
        .cannot_start =
            !fit && conditions_prevent_start(&sc->conditions, packages_restart_is_due(&sc->packages)),
        .cannot_claim = conditions_first(&sc->conditions, EFFECT_RANKS_LAST) != NULL,
        .address_lost = floating_ips_lost_for_good(&sc->floating_ips),
        .tracked_down = tracking_is_down(&sc->tracking),
        .upgrading = packages_is_waiting(&sc->packages)};

    if (memcmp(&now, &sc->fitness.reported, sizeof now) == 0)
        return;
    sc->fitness.reported = now;
    event_queue_push(&sc->events, &(struct lease_event){.type = LEASE_EVENT_FITNESS, .fitness = now});
    sc->heartbeat_due = true; /* fitness affects the ranking */
    sc->status_due = true;
}

/* ---------------------------------------------------------------- database and watchdog */

static void log_reach(const struct sidecar *sc, const char *endpoint, const char *reason)
{
    if (reason)
        log_warning("reach",
                    sc->lease.role == LEASE_LEADER
                        ? "The controller's database node does not answer. This member keeps the lease, but "
                          "cannot be elected again until the node answers"
                        : "The controller's database node does not answer. This member does not compete for "
                          "the lease",
                    "Check that node. " REMEDY_OTHER_NODE,
                    "lease=%s member=%s controller_endpoint=%s may_lead=no why=%s", sc->config->name,
                    sc->config->member, endpoint, LOG_QUOTE(reason));
    else
        log_info("reach", "The controller's database node answers", NULL,
                 "lease=%s member=%s controller_endpoint=%s may_lead=yes", sc->config->name,
                 sc->config->member, endpoint);
}

static void update_reach(struct sidecar *sc, const char *endpoint)
{
    const char *reason = client_unreachable_reason(sc->client);
    const char *remedy = client_unreachable_remedy(sc->client);

    if (reason && !reason[0])
        return; /* not tested yet */
    if (condition_holds(sc, CONDITION_NODE_SILENT) == !reason)
        log_reach(sc, endpoint, reason);
    condition_clear(sc, CONDITION_NODE_UNCHECKED);
    if (reason)
        condition_set(sc, CONDITION_NODE_SILENT, FORMAT(PROBLEM_TEXT_SIZE, "%s: %s", endpoint, reason),
                      FORMAT(PROBLEM_TEXT_SIZE, "%s%s" REMEDY_OTHER_NODE, remedy ?: "", remedy ? ". " : ""));
    else
        condition_clear(sc, CONDITION_NODE_SILENT);
}

void fitness_update_endpoint(struct sidecar *sc)
{
    const char *endpoint = config_controller_endpoint(sc->config);

    if (client_lacks_selftest(sc->client))
        condition_set(sc, CONDITION_SELFTEST,
                      "Percona XtraDB Cluster needs a passed selftest, and this cluster has none",
                      advise("Run {selftest}"));
    else
        condition_clear(sc, CONDITION_SELFTEST);
    if (client_controller_node_read_only(sc->client))
        condition_set(sc, CONDITION_READ_ONLY,
                      FORMAT(200, "read_only is on at its database node, %.120s", endpoint),
                      remedy_for(ER_OPTION_PREVENTS_STATEMENT));
    else
        condition_clear(sc, CONDITION_READ_ONLY);
    update_reach(sc, endpoint);
}

void fitness_update_watchdog(struct sidecar *sc)
{
    const char *fault = config_requires_watchdog(sc->config) ? guardian_watchdog_fault(sc) : NULL;

    if (fault)
        condition_set(sc, CONDITION_WATCHDOG,
                      FORMAT(PROBLEM_TEXT_SIZE, "%s cannot be used: %s", sc->config->watchdog_device, fault),
                      NULL);
    else
        condition_clear(sc, CONDITION_WATCHDOG);
}

/* ---------------------------------------------------------------- precheck */

static void keep_first_line(void *userdata, const char *line)
{
    struct poller_result *result = userdata;

    if (result->text[0] == '\0')
        snprintf(result->text, sizeof result->text, "%s", line);
}

/* Runs the precheck hook, in a background thread. It needs no lock: it reads only constant data. */
static void run_precheck(void *userdata, struct poller_result *ret)
{
    const struct sidecar *sc = userdata;
    const struct config *c = sc->config;
    struct hook_facts facts = hooks_make_facts(sc);
    struct hook_spec spec =
        hooks_make_spec(sc, HOOK_PRECHECK, c->precheck, sc->cgroups.precheck, c->timing.check_budget_ns);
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
    struct sidecar *sc = userdata;
    struct fitness *f = &sc->fitness;
    struct poller_result result;

    if (!poller_take_result(f->precheck, &result))
        return;
    counters_add_hook_run(&sc->counters, COUNTERS_PRECHECK, !result.ok, result.took_ns);
    condition_set_if(sc, !result.ok, CONDITION_PRECHECK, result.text);
    condition_clear(sc, CONDITION_PRECHECK_UNCHECKED);
}

/* ---------------------------------------------------------------- start check */

/* Runs the start check, in a background thread. Also lists the extra hooks, and looks up our address. */
static void run_start_check(void *userdata, struct poller_result *ret)
{
    struct sidecar *sc = userdata;
    struct member_setting extra_hooks;

    pthread_mutex_lock(&sc->config_lock);
    strcpy(sc->fitness.start_check.extra_hooks, sc->config->extra_hooks);
    pthread_mutex_unlock(&sc->config_lock);
    detail_list_extra_hooks(sc->fitness.start_check.extra_hooks, &extra_hooks);
    pthread_mutex_lock(&sc->config_lock);
    sc->fitness.listed_extra_hooks = extra_hooks;
    pthread_mutex_unlock(&sc->config_lock);
    own_address_find(sc);
    ret->ok = !start_check_fails(&sc->fitness.start_check, sc->config, &ret->problem);
}

static void on_start_check(void *userdata)
{
    struct sidecar *sc = userdata;
    struct fitness *f = &sc->fitness;
    struct poller_result result;

    if (!poller_take_result(f->start_poller, &result))
        return;
    pthread_mutex_lock(&sc->config_lock);
    f->extra_hooks = f->listed_extra_hooks;
    pthread_mutex_unlock(&sc->config_lock);
    f->start_wait_end_ns = 0;
    condition_set_each(sc, CONDITION_START_CHECK, &result.problem, result.ok ? 0 : 1);
    own_address_update(sc);
}

void fitness_note_save_failed(struct sidecar *sc)
{
    atomic_store(&sc->fitness.start_check.save_failed, true);
}

/* ---------------------------------------------------------------- start and end */

void fitness_start(struct sidecar *sc)
{
    sc->fitness.start_wait_end_ns = clocks_boot_ns() + START_CHECK_WAIT_NS;
    sc->fitness.started = true;
    condition_set(sc, CONDITION_NODE_UNCHECKED, "", NULL);
    condition_set_if(sc, sc->config->precheck[0], CONDITION_PRECHECK_UNCHECKED, "");
    pollers_start(sc, "start", run_start_check, on_start_check, &sc->fitness.start_poller);
    if (sc->config->precheck[0])
        pollers_start(sc, "precheck", run_precheck, on_precheck, &sc->fitness.precheck);
}

void fitness_end(struct fitness *f)
{
    if (f->start_poller && poller_stop_and_free(f->start_poller, POLLERS_END_TIMEOUT_NS))
        start_check_deinit(&f->start_check);
    if (f->precheck)
        poller_stop_and_free(f->precheck, POLLERS_END_TIMEOUT_NS);
}
