#include "daemon/monitors.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/node.h"
#include "monitor/drift.h"
#include "monitor/health_probe.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/utf8.h"

#define END_TIMEOUT_NS      (100 * LEASE_NS_PER_MS)
#define START_CHECK_WAIT_NS LEASE_NS_PER_S /* a start check that hangs proves nothing */

static void start(struct node *n, const char *what, poller_check_fn check, loop_fn on_result,
                  struct poller **ret)
{
    int r = poller_new(check, n, n->config->timing.check_interval_ns, ret);

    if (r == 0)
        r = loop_watch(n->loop, poller_fd(*ret), on_result, n);
    if (r < 0)
        log_error("watch", "Cannot start this monitor. Its check does not run",
                  "Check the limit on processes, then restart the sidecar", "lease=%s what=%s error=\"%s\"",
                  n->config->name, what, strerror(-r));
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
    struct hook_facts facts = hooks_facts(n);
    struct hook_spec spec =
        hooks_spec(n, HOOK_PRECHECK, c->precheck, n->cgroups.precheck, c->timing.check_budget_ns);
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, keep_first_line, ret);

    ret->good = outcome == HOOK_OK;
    if (outcome == HOOK_TIMED_OUT)
        snprintf(ret->text, sizeof ret->text, "no answer within check_budget");
    else if (outcome == HOOK_NOT_RUN)
        snprintf(ret->text, sizeof ret->text, "it cannot be run");
    else if (ret->text[0] == '\0')
        snprintf(ret->text, sizeof ret->text, "it failed and said nothing");
}

/* R14: an adoption starts nothing, and its refusal would stop a running controller. */
static bool start_blocked(const struct node *n)
{
    const struct monitors *m = &n->monitors;

    return (m->start_awaited_ns != 0 || m->start_problem.reason[0]) && n->lease.adoption.until_fast_ns == 0;
}

static bool is_fit(const struct node *n)
{
    const struct monitors *m = &n->monitors;
    bool prechecked = !n->config->precheck[0] || (m->has_precheck_result && m->prechecked.good);

    return prechecked && m->endpoint_reachable && !m->watchdog_missing && !start_blocked(n);
}

/* Tells the core whether this member may be elected. */
static void report_fitness(struct node *n)
{
    struct lease_event e = {.type = LEASE_EVENT_FITNESS, .fitness = {.fit = is_fit(n)}};

    n->monitors.reported_fit = e.fitness.fit;
    event_queue_push(&n->events, &e);
    n->heartbeat_due = true; /* fitness affects the ranking */
    n->status_due = true;
}

void monitors_check_endpoint(struct node *n)
{
    struct monitors *m = &n->monitors;
    const char *reason = client_unreachable_reason(n->client),
               *endpoint = config_controller_endpoint(n->config);

    if (reason && !reason[0])
        return; /* not tested yet */
    if (m->endpoint_checked && m->endpoint_reachable == !reason)
        return;
    if (reason)
        log_warning("reach",
                    n->lease.role == LEASE_LEADER
                        ? "The controller's database node does not answer. This member keeps the lease, but "
                          "cannot be elected again until the node answers"
                        : "The controller's database node does not answer. This member does not compete for "
                          "the lease",
                    "Check that node", "lease=%s member=%s controller_endpoint=%s may_lead=no why=%s",
                    n->config->name, n->config->member, endpoint, LOG_QUOTE(reason));
    else if (m->endpoint_checked) /* do not log a good first answer */
        log_info("reach", "The controller's database node answers", NULL,
                 "lease=%s member=%s controller_endpoint=%s may_lead=yes", n->config->name, n->config->member,
                 endpoint);
    m->endpoint_checked = true;
    m->endpoint_reachable = !reason;
    report_fitness(n);
}

void monitors_check_watchdog(struct node *n)
{
    bool watchdog_missing = config_needs_watchdog(n->config) && guardian_watchdog_fault(n) != NULL;

    if (watchdog_missing == n->monitors.watchdog_missing)
        return;
    n->monitors.watchdog_missing = watchdog_missing;
    report_fitness(n);
}

static void on_precheck(void *userdata)
{
    struct node *n = userdata;
    struct monitors *m = &n->monitors;
    struct poller_result result;

    if (!poller_take(m->precheck, &result))
        return;
    counters_hook_add(&n->counters, COUNTERS_PRECHECK, !result.good, result.took_ns);
    bool changed = !m->has_precheck_result || result.good != m->prechecked.good ||
                   (!result.good && strcmp(result.text, m->prechecked.text) != 0);

    m->prechecked = result;
    m->has_precheck_result = true;
    if (!changed)
        return;
    if (result.good)
        log_info("precheck", "The precheck hook passed", NULL, "lease=%s member=%s may_lead=yes",
                 n->config->name, n->config->member);
    else
        log_warning("precheck", "The precheck hook failed. This member cannot be elected", NULL,
                    "lease=%s member=%s may_lead=no why=%s", n->config->name, n->config->member,
                    LOG_QUOTE(result.text));
    report_fitness(n);
}

void monitors_unfit_reason(const struct node *n, char *buf, size_t size)
{
    const struct monitors *m = &n->monitors;
    const char *reason = client_unreachable_reason(n->client);

    if (reason && !reason[0])
        snprintf(buf, size, "It has not asked the database node that its controller uses yet.");
    else if (reason)
        snprintf(buf, size, "The database node that its controller uses does not answer: %s: %s",
                 config_controller_endpoint(n->config), reason);
    else if (m->watchdog_missing)
        snprintf(buf, size, "It leads only with a watchdog, and %s cannot be used: %s",
                 n->config->watchdog_device, guardian_watchdog_fault(n));
    else if (monitors_remedy(n))
        snprintf(buf, size, ROWS_CANNOT_START "%s.", m->start_problem.reason);
    else if (start_blocked(n))
        snprintf(buf, size, "It has not checked yet whether its controller can start.");
    else
        snprintf(buf, size, "Its precheck does not let it lead: %s",
                 m->has_precheck_result ? m->prechecked.text : "it has not answered yet");
}

/* ---------------------------------------------------------------- start check */

/* Runs in the poller's thread. */
static void run_start_check(void *userdata, struct poller_result *ret)
{
    struct node *n = userdata;
    struct start_problem problem = {0};

    ret->good = !start_check_run(&n->monitors.start_check, n->config, &problem);
    if (!ret->good)
        snprintf(ret->text, sizeof ret->text, "%s\n%s", problem.reason, problem.remedy);
}

static void log_start_problem(const struct node *n)
{
    const struct start_problem *problem = &n->monitors.start_problem;

    if (!problem->reason[0])
        log_info("startable", "The controller can start on this host again", NULL,
                 "lease=%s member=%s may_lead=yes", n->config->name, n->config->member);
    else
        log_warning("startable",
                    n->lease.role == LEASE_LEADER
                        ? "The controller could not start on this host again. This member keeps leading, but "
                          "cannot be elected again"
                        : "The controller cannot start on this host. This member cannot be elected",
                    problem->remedy, "lease=%s member=%s may_lead=no why=%s", n->config->name,
                    n->config->member, LOG_QUOTE(problem->reason));
}

static void on_start_check(void *userdata)
{
    struct node *n = userdata;
    struct monitors *m = &n->monitors;
    struct poller_result result;
    struct start_problem problem = {0};

    if (!poller_take(m->start, &result))
        return;
    start_problem_set(&problem, "%s", result.text);
    utf8_sanitise(problem.reason);
    utf8_sanitise(problem.remedy);
    m->start_awaited_ns = 0;
    bool changed = strcmp(problem.reason, m->start_problem.reason) != 0;

    m->start_problem = problem;
    if (changed)
        log_start_problem(n);
    if (changed || is_fit(n) != m->reported_fit)
        report_fitness(n);
}

void monitors_on_save_error(struct node *n)
{
    atomic_store(&n->monitors.start_check.save_failed, true);
}

const char *monitors_remedy(const struct node *n)
{
    const struct monitors *m = &n->monitors;

    return m->start_problem.reason[0] && !m->watchdog_missing && !client_unreachable_reason(n->client)
               ? m->start_problem.remedy
               : NULL;
}

/* ---------------------------------------------------------------- health URL */

struct probe_context {
    const struct node *node;
    uint64_t epoch;
};

/* Cancels the request when its epoch is over or the sidecar ends. */
static bool is_probe_cancelled(void *userdata)
{
    const struct probe_context *q = userdata;
    const struct monitors *m = &q->node->monitors;

    return atomic_load(&m->ending) || atomic_load(&m->leading_epoch) != q->epoch;
}

/* Runs in the poller's thread. While this member does not lead, it sends no request and the tag is 0. */
static void run_health_probe(void *userdata, struct poller_result *ret)
{
    const struct node *n = userdata;
    const struct config *c = n->config;
    struct probe_context context = {.node = n, .epoch = atomic_load(&n->monitors.leading_epoch)};
    const struct http_client_request request = {.url = c->health_url,
                                                .ca_file = c->health_ca,
                                                .timeout_ns = c->health_timeout_ns,
                                                .is_cancelled = is_probe_cancelled,
                                                .userdata = &context};

    if (context.epoch == 0)
        return;
    enum health_probe_result result = health_probe_run(&request, c->health_text, ret->text, sizeof ret->text);

    ret->good = result == HEALTH_PROBE_PASSED;
    ret->tag = result == HEALTH_PROBE_CANCELLED ? 0 : context.epoch;
}

static void on_health(void *userdata)
{
    struct node *n = userdata;
    struct monitors *m = &n->monitors;
    struct poller_result result;

    if (!poller_take(m->health, &result) || result.tag == 0)
        return;
    bool changed = result.tag != m->healthy.tag || result.good != m->healthy.good ||
                   strcmp(result.text, m->healthy.text) != 0;
    struct lease_event e = {.type = LEASE_EVENT_HEALTH,
                            .health = {.epoch = result.tag, .healthy = result.good}};

    m->healthy = result;
    if (result.good)
        n->counters.healthy++;
    else
        n->counters.unhealthy++;
    if (changed && result.good)
        log_info("health", "health_url reports a healthy controller", NULL,
                 "lease=%s member=%s epoch=%" PRIu64 " healthy=yes", n->config->name, n->config->member,
                 result.tag);
    else if (changed)
        log_warning("health", "The check of health_url failed", NULL,
                    "lease=%s member=%s epoch=%" PRIu64 " healthy=no why=%s", n->config->name,
                    n->config->member, result.tag, LOG_QUOTE(result.text));
    event_queue_push(&n->events, &e);
    if (changed)
        n->status_due = true;
}

void monitors_after_step(struct node *n)
{
    const struct lease *l = &n->lease;
    struct monitors *m = &n->monitors;

    atomic_store(&m->leading_epoch, l->role == LEASE_LEADER ? l->own.epoch : 0);
    if (clocks_boot_ns() >= m->start_awaited_ns)
        m->start_awaited_ns = 0;
    if (!l->exited && is_fit(n) != m->reported_fit)
        report_fitness(n);
}

enum view_health monitors_health(const struct node *n)
{
    const struct monitors *m = &n->monitors;

    if (!m->health || n->lease.role != LEASE_LEADER || m->healthy.tag != n->lease.own.epoch)
        return VIEW_HEALTH_UNKNOWN;
    return m->healthy.good ? VIEW_HEALTHY : VIEW_UNHEALTHY;
}

/* ---------------------------------------------------------------- files */

/* Runs in the poller's thread. */
static void hash_files(void *userdata, struct poller_result *ret)
{
    const struct node *n = userdata;

    ret->good = true;
    drift_digest(n->monitors.drift, ret->text);
}

static void on_files(void *userdata)
{
    struct node *n = userdata;
    struct monitors *m = &n->monitors;
    struct poller_result result;

    if (!poller_take(m->files, &result) || strcmp(result.text, m->digest) == 0)
        return;
    memcpy(m->digest, result.text, sizeof m->digest);
    log_info("files", "The controller's files were hashed", NULL, "lease=%s member=%s digest=%s",
             n->config->name, n->config->member, m->digest);
    n->heartbeat_due = true; /* drift affects the ranking */
}

void monitors_set_drift(struct node *n, const char *drift)
{
    struct monitors *m = &n->monitors;

    if (!drift || strcmp(drift, m->drifted) == 0)
        return;
    snprintf(m->drifted, sizeof m->drifted, "%s", drift);
    if (drift[0])
        log_warning("drift",
                    n->config->require_match
                        ? "This member's files differ from the leader's. It does not lead until they match"
                        : "This member's files differ from the leader's. It is elected last",
                    "Copy the files from the leader", "lease=%s member=%s what=%s", n->config->name,
                    n->config->member, LOG_QUOTE(drift));
    else
        log_info("drift", "This member's files match the leader's", NULL, "lease=%s member=%s",
                 n->config->name, n->config->member);
}

static void start_files(struct node *n)
{
    const struct config *c = n->config;
    const char *paths[CONFIG_LIST_MAX] = {0}, *patterns[CONFIG_LIST_MAX] = {0};

    for (size_t i = 0; i < c->files.count; i++)
        paths[i] = c->files.text[i];
    for (size_t i = 0; i < c->ignore_lines.count; i++)
        patterns[i] = c->ignore_lines.text[i];
    snprintf(n->monitors.digest, sizeof n->monitors.digest, DRIFT_UNREAD);
    int r = drift_new(paths, c->files.count, patterns, c->ignore_lines.count, &n->monitors.drift);

    if (r < 0)
        log_error("watch", "The controller's files are not compared", NULL,
                  "lease=%s what=files error=\"%s\"", c->name, strerror(-r));
    else
        start(n, "files", hash_files, on_files, &n->monitors.files);
}

/* ---------------------------------------------------------------- start and end */

void monitors_start(struct node *n)
{
    n->monitors.start_awaited_ns = clocks_boot_ns() + START_CHECK_WAIT_NS;
    start(n, "start", run_start_check, on_start_check, &n->monitors.start);
    if (n->config->precheck[0])
        start(n, "precheck", run_precheck, on_precheck, &n->monitors.precheck);
    if (n->config->health_url[0])
        start(n, "health", run_health_probe, on_health, &n->monitors.health);
    if (n->config->files.count > 0)
        start_files(n);
}

void monitors_end(struct monitors *m)
{
    atomic_store(&m->ending, true);
    if (m->start && poller_end(m->start, END_TIMEOUT_NS))
        start_check_free(&m->start_check);
    if (m->precheck)
        poller_end(m->precheck, END_TIMEOUT_NS);
    if (m->health)
        poller_end(m->health, END_TIMEOUT_NS);
    if (!m->files || poller_end(m->files, END_TIMEOUT_NS))
        m->drift = drift_free(m->drift); /* else its thread still uses it */
}
