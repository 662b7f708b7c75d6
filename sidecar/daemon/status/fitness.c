/* Finds out whether this member is fit to lead. */
#include "daemon/status/fitness.h"

#include <stdio.h>
#include <string.h>

#include "daemon/address/floating_ips.h"
#include "daemon/address/tracking.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/hook_setup.h"
#include "daemon/controller/packages.h"
#include "daemon/files/sync_child.h"
#include "daemon/status/condition.h"
#include "daemon/status/extra_hooks.h"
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
static void update_waits(struct fitness *f)
{
    static const struct problem package = {"a package manager has stopped it here, and still runs",
                                           "let that finish"};
    const struct problem *files = &sync_child_status(f->uses.sync)->problem;
    bool lacks_files = !sync_child_allows_election(f->uses.sync);
    bool unchecked = clocks_boot_ns() < f->start_wait_end_ns ||
                     floating_ips_unchecked(f->uses.floating_ips) || tracking_is_unchecked(f->uses.tracking);

    condition_set_each(f->ctx, CONDITION_PACKAGE, &package,
                       packages_is_waiting(f->uses.packages) && !f->ctx->lease->holding);
    condition_set_each(f->ctx, CONDITION_FILES, files, lacks_files && files->remedy[0]);
    condition_set_if(f->ctx, lacks_files && !condition_holds(f->ctx, CONDITION_FILES),
                     CONDITION_FILES_UNCHECKED, files->text);
    condition_set_if(f->ctx, unchecked, CONDITION_START_UNCHECKED, "");
}

void fitness_report_if_changed(struct fitness *f)
{
    if (f->ctx->lease->exited || !f->started)
        return;
    update_waits(f);
    bool fit = conditions_allow_election(&f->ctx->conditions, f->ctx->lease->adoption.until_fast_ns != 0);
    const struct lease_fitness now = {
        .fit = fit,
        .cannot_start =
            !fit && conditions_prevent_start(&f->ctx->conditions, packages_restart_is_due(f->uses.packages)),
        .cannot_claim = conditions_first(&f->ctx->conditions, EFFECT_RANKS_LAST) != NULL,
        .address_lost = floating_ips_lost_for_good(f->uses.floating_ips),
        .tracked_down = tracking_is_down(f->uses.tracking),
        .upgrading = packages_is_waiting(f->uses.packages)};

    if (memcmp(&now, &f->reported, sizeof now) == 0)
        return;
    f->reported = now;
    event_queue_push(&f->ctx->events, &(struct lease_event){.type = LEASE_EVENT_FITNESS, .fitness = now});
    f->ctx->heartbeat_due = true; /* fitness affects the ranking */
    f->ctx->status_due = true;
}

/* ---------------------------------------------------------------- database and watchdog */

static void log_reach(const struct fitness *f, const char *endpoint, const char *reason)
{
    if (reason)
        log_warning("reach",
                    f->ctx->lease->role == LEASE_LEADER
                        ? "The controller's database node does not answer. This member keeps the lease, but "
                          "cannot be elected again until the node answers"
                        : "The controller's database node does not answer. This member does not compete for "
                          "the lease",
                    "Check that node. " REMEDY_OTHER_NODE,
                    "lease=%s member=%s controller_endpoint=%s may_lead=no why=%s", f->ctx->config->name,
                    f->ctx->config->member, endpoint, LOG_QUOTE(reason));
    else
        log_info("reach", "The controller's database node answers", NULL,
                 "lease=%s member=%s controller_endpoint=%s may_lead=yes", f->ctx->config->name,
                 f->ctx->config->member, endpoint);
}

static void update_reach(struct fitness *f, const char *endpoint)
{
    const char *reason = client_unreachable_reason(f->ctx->client);
    const char *remedy = client_unreachable_remedy(f->ctx->client);

    if (reason && !reason[0])
        return; /* not tested yet */
    if (condition_holds(f->ctx, CONDITION_NODE_SILENT) == !reason)
        log_reach(f, endpoint, reason);
    condition_clear(f->ctx, CONDITION_NODE_UNCHECKED);
    if (reason)
        condition_set(f->ctx, CONDITION_NODE_SILENT, FORMAT(PROBLEM_TEXT_SIZE, "%s: %s", endpoint, reason),
                      FORMAT(PROBLEM_TEXT_SIZE, "%s%s" REMEDY_OTHER_NODE, remedy ?: "", remedy ? ". " : ""));
    else
        condition_clear(f->ctx, CONDITION_NODE_SILENT);
}

void fitness_update_endpoint(struct fitness *f)
{
    const char *endpoint = config_controller_endpoint(f->ctx->config);

    if (client_lacks_selftest(f->ctx->client))
        condition_set(f->ctx, CONDITION_SELFTEST,
                      "Percona XtraDB Cluster needs a passed selftest, and this cluster has none",
                      advise("Run {selftest}"));
    else
        condition_clear(f->ctx, CONDITION_SELFTEST);
    if (client_controller_node_read_only(f->ctx->client))
        condition_set(f->ctx, CONDITION_READ_ONLY,
                      FORMAT(200, "read_only is on at its database node, %.120s", endpoint),
                      remedy_for(ER_OPTION_PREVENTS_STATEMENT));
    else
        condition_clear(f->ctx, CONDITION_READ_ONLY);
    update_reach(f, endpoint);
}

void fitness_update_drain(struct fitness *f)
{
    const struct rows_member *own = client_member_info(f->ctx->client, f->ctx->config->member);

    if (own && rows_member_is_drained(own))
        condition_set(f->ctx, CONDITION_DRAINED, own->drain.reason,
                      "when it may lead again: galera-lease undrain");
    else
        condition_clear(f->ctx, CONDITION_DRAINED);
}

void fitness_update_watchdog(struct fitness *f)
{
    const char *fault =
        config_requires_watchdog(f->ctx->config) ? guardian_watchdog_fault(f->uses.guardian) : NULL;

    if (fault)
        condition_set(
            f->ctx, CONDITION_WATCHDOG,
            FORMAT(PROBLEM_TEXT_SIZE, "%s cannot be used: %s", f->ctx->config->watchdog_device, fault), NULL);
    else
        condition_clear(f->ctx, CONDITION_WATCHDOG);
}

/* ---------------------------------------------------------------- precheck */

struct precheck_result {
    bool ok;
    char text[1024]; /* the reason for a failure */
    uint64_t took_ns;
};

static void keep_first_line(void *userdata, const char *line)
{
    struct precheck_result *result = userdata;

    if (result->text[0] == '\0')
        snprintf(result->text, sizeof result->text, "%s", line);
}

/* Runs the precheck hook, in a background thread. It needs no lock: it reads only constant data. */
static void run_precheck(const struct fitness *f, struct precheck_result *ret)
{
    uint64_t started_ns = clocks_boot_ns();
    const struct config *c = f->ctx->config;
    struct hook_facts facts = hook_setup_facts(f->ctx);
    struct hook_spec spec = hook_setup_spec(f->ctx, HOOK_PRECHECK, c->precheck, f->ctx->cgroups.precheck,
                                            c->timing.check_budget_ns);
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, keep_first_line, ret);

    ret->took_ns = clocks_boot_ns() - started_ns;
    ret->ok = outcome == HOOK_OK;
    if (outcome == HOOK_TIMED_OUT)
        snprintf(ret->text, sizeof ret->text, "no answer within check_budget");
    else if (outcome == HOOK_NOT_RUN)
        snprintf(ret->text, sizeof ret->text, "it cannot be run");
    else if (ret->text[0] == '\0')
        snprintf(ret->text, sizeof ret->text, "it failed and said nothing");
}

static void poll_precheck(struct work *work, void *task)
{
    const struct fitness *f = task;

    do {
        struct precheck_result result = {};

        run_precheck(f, &result);
        work_report(work, &result);
    } while (pollers_pause(work, f->ctx->config));
}

static void on_precheck(void *userdata, const void *report)
{
    struct fitness *f = userdata;
    const struct precheck_result *result = report;

    counters_add_hook_run(&f->ctx->counters, COUNTERS_PRECHECK, !result->ok, result->took_ns);
    condition_set_if(f->ctx, !result->ok, CONDITION_PRECHECK, result->text);
    condition_clear(f->ctx, CONDITION_PRECHECK_UNCHECKED);
}

/* ---------------------------------------------------------------- start check */

struct start_check_result {
    struct problem problem;
    struct member_setting extra_hooks;
};

/* Runs the start check, in a background thread. Also lists the extra hooks, and looks up our address. */
static void poll_start_check(struct work *work, void *task)
{
    struct fitness *f = task;
    struct start_check *check = &f->start_check;

    do {
        struct start_check_result result = {};

        pthread_mutex_lock(&f->ctx->config_lock);
        strcpy(check->extra_hooks, f->ctx->config->extra_hooks);
        pthread_mutex_unlock(&f->ctx->config_lock);
        extra_hooks_list(check->extra_hooks, &result.extra_hooks);
        own_address_find(f->uses.own_address);
        if (!start_check_fails(check, f->ctx->config, &result.problem))
            result.problem = (struct problem){};
        work_report(work, &result);
    } while (pollers_pause(work, f->ctx->config));
    start_check_deinit(check);
}

static void on_start_check(void *userdata, const void *report)
{
    struct fitness *f = userdata;
    const struct start_check_result *result = report;

    f->extra_hooks = result->extra_hooks;
    f->start_wait_end_ns = 0;
    condition_set_each(f->ctx, CONDITION_START_CHECK, &result->problem, 1);
    own_address_update(f->uses.own_address);
}

void fitness_note_save_failed(struct fitness *f)
{
    atomic_store(&f->start_check.save_failed, true);
}

/* ---------------------------------------------------------------- start and end */

void fitness_start(struct fitness *f)
{
    f->start_wait_end_ns = clocks_boot_ns() + START_CHECK_WAIT_NS;
    f->started = true;
    condition_set(f->ctx, CONDITION_NODE_UNCHECKED, "", NULL);
    condition_set_if(f->ctx, f->ctx->config->precheck[0], CONDITION_PRECHECK_UNCHECKED, "");
    pollers_start(&f->start_poller, f->ctx, "start",
                  &(struct work_spec){.run = poll_start_check,
                                      .task = f,
                                      .on_report = on_start_check,
                                      .userdata = f,
                                      .report_size = sizeof(struct start_check_result)});
    if (f->ctx->config->precheck[0])
        pollers_start(&f->precheck, f->ctx, "precheck",
                      &(struct work_spec){.run = poll_precheck,
                                          .task = f,
                                          .on_report = on_precheck,
                                          .userdata = f,
                                          .report_size = sizeof(struct precheck_result)});
}

void fitness_end(struct fitness *f)
{
    pollers_end(&f->start_poller);
    pollers_end(&f->precheck);
}
