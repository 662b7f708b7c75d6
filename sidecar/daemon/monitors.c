#include "daemon/monitors.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/node.h"
#include "monitor/drift.h"
#include "monitor/probe.h"
#include "util/log.h"
#include "util/parse.h"

#define END_PATIENCE_NS   (100 * LEASE_NS_PER_MS)
#define START_PATIENCE_NS LEASE_NS_PER_S /* a start check that hangs proves nothing */

static void start(struct node *n, const char *what, poller_ask_fn ask, uint64_t interval_ns,
                  loop_fn on_answer, struct poller **ret)
{
    int r = poller_new(ask, n, interval_ns, ret);

    if (r == 0)
        r = loop_watch(n->loop, poller_fd(*ret), on_answer, n);
    if (r < 0)
        log_error("watch", "Cannot start this monitor. Its check does not run",
                  "Check the limit on processes, then restart the sidecar", "lease=%s what=%s error=\"%s\"",
                  n->config->name, what, strerror(-r));
}

/* ---------------------------------------------------------------- precheck */

static void keep_first_line(void *userdata, const char *line)
{
    struct poller_answer *answer = userdata;

    if (answer->text[0] == '\0')
        snprintf(answer->text, sizeof answer->text, "%s", line);
}

/* Runs in the poller's thread. Reads only data that never changes while the sidecar runs. */
static void ask_precheck(void *userdata, struct poller_answer *ret)
{
    const struct node *n = userdata;
    const struct config *c = n->config;
    static const uint8_t nobody[LEASE_NONCE_SIZE];
    struct hook_facts facts = {.lease = c->name,
                               .member = c->member,
                               .role = "",
                               .reason = "",
                               .previous = "",
                               .run_dir = c->run_dir,
                               .state_dir = c->state_dir,
                               .libexec_dir = config_libexec_dir(c),
                               .promote_cgroup = n->cgroups.controller,
                               .unit = c->controller_unit,
                               .nonce = nobody};
    struct hook_spec spec = {.kind = HOOK_PRECHECK,
                             .path = c->precheck,
                             .launcher = n->launcher_path,
                             .cgroup = n->cgroups.precheck[0] ? n->cgroups.precheck : NULL,
                             .page_fd = -1,
                             .budget_ns = c->timing.check_budget_ns};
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
    const struct monitors *w = &n->monitors;

    return (w->start_awaited_ns != 0 || w->obstacle.reason[0]) && n->lease.adopt_until_fast_ns == 0;
}

static bool is_fit(const struct node *n)
{
    const struct monitors *w = &n->monitors;
    bool prechecked = !n->config->precheck[0] || (w->precheck_answered && w->prechecked.good);

    return prechecked && w->reaches && !w->unguarded && !start_blocked(n);
}

/* Tells the core whether this member may be elected. */
static void tell_fitness(struct node *n)
{
    struct lease_event e = {.type = LEASE_EVENT_FITNESS, .fitness = {.fit = is_fit(n)}};

    n->monitors.told_fit = e.fitness.fit;
    node_feed(n, &e);
    members_heartbeat(n); /* fitness affects the ranking */
    status_write(n);
}

void monitors_reach(struct node *n)
{
    struct monitors *w = &n->monitors;
    const char *why = client_unreachable(n->client), *endpoint = config_controller_endpoint(n->config);
    char quoted[2 * CLIENT_TEXT_MAX + 3];

    if (why && !why[0])
        return; /* not asked yet */
    if (w->reach_known && w->reaches == !why)
        return;
    if (why)
        log_warning("reach",
                    n->lease.role == LEASE_LEADER
                        ? "The controller's database node does not answer. This member keeps the lease, but "
                          "cannot be elected again until the node answers"
                        : "The controller's database node does not answer. This member does not compete for "
                          "the lease",
                    "Check that node", "lease=%s member=%s controller_endpoint=%s may_lead=no why=%s",
                    n->config->name, n->config->member, endpoint, log_quote(why, quoted, sizeof quoted));
    else if (w->reach_known) /* do not log a good first answer */
        log_info("reach", "The controller's database node answers", NULL,
                 "lease=%s member=%s controller_endpoint=%s may_lead=yes", n->config->name, n->config->member,
                 endpoint);
    w->reach_known = true;
    w->reaches = !why;
    tell_fitness(n);
}

void monitors_watchdog(struct node *n)
{
    bool unguarded = config_needs_watchdog(n->config) && guardian_watchdog_fault(n) != NULL;

    if (unguarded == n->monitors.unguarded)
        return;
    n->monitors.unguarded = unguarded;
    tell_fitness(n);
}

static void on_precheck(void *userdata)
{
    struct node *n = userdata;
    struct monitors *w = &n->monitors;
    struct poller_answer answer;
    char quoted[2 * POLLER_TEXT_MAX];

    if (!poller_take(w->precheck, &answer))
        return;
    counters_hook_took(&n->counters, COUNTERS_PRECHECK, !answer.good, answer.took_ns);
    bool news = !w->precheck_answered || answer.good != w->prechecked.good ||
                (!answer.good && strcmp(answer.text, w->prechecked.text) != 0);

    w->prechecked = answer;
    w->precheck_answered = true;
    if (!news)
        return;
    if (answer.good)
        log_info("precheck", "The precheck hook passed", NULL, "lease=%s member=%s may_lead=yes",
                 n->config->name, n->config->member);
    else
        log_warning("precheck", "The precheck hook failed. This member cannot be elected", NULL,
                    "lease=%s member=%s may_lead=no why=%s", n->config->name, n->config->member,
                    log_quote(answer.text, quoted, sizeof quoted));
    tell_fitness(n);
}

void monitors_why_unfit(const struct node *n, char *buf, size_t size)
{
    const struct monitors *w = &n->monitors;
    const char *why = client_unreachable(n->client);

    if (why && !why[0])
        snprintf(buf, size, "It has not asked the database node that its controller uses yet.");
    else if (why)
        snprintf(buf, size, "The database node that its controller uses does not answer: %s: %s",
                 config_controller_endpoint(n->config), why);
    else if (w->unguarded)
        snprintf(buf, size, "It leads only with a watchdog, and %s cannot be used: %s",
                 n->config->watchdog_device, guardian_watchdog_fault(n));
    else if (monitors_remedy(n))
        snprintf(buf, size, ROWS_CANNOT_START "%s.", w->obstacle.reason);
    else if (start_blocked(n))
        snprintf(buf, size, "It has not checked yet whether its controller can start.");
    else
        snprintf(buf, size, "Its precheck does not let it lead: %s",
                 w->precheck_answered ? w->prechecked.text : "it has not answered yet");
}

/* ---------------------------------------------------------------- start check */

/* Runs in the poller's thread. */
static void ask_start(void *userdata, struct poller_answer *ret)
{
    struct node *n = userdata;
    struct obstacle o = {0};

    ret->good = !start_check_run(&n->monitors.start_check, n->config, &o);
    if (!ret->good)
        snprintf(ret->text, sizeof ret->text, "%s\n%s", o.reason, o.remedy);
}

static void log_obstacle(const struct node *n)
{
    const struct obstacle *o = &n->monitors.obstacle;
    char quoted[2 * sizeof o->reason + 3];

    if (!o->reason[0])
        log_info("startable", "The controller can start on this host again", NULL,
                 "lease=%s member=%s may_lead=yes", n->config->name, n->config->member);
    else
        log_warning("startable",
                    n->lease.role == LEASE_LEADER
                        ? "The controller could not start on this host again. This member keeps leading, but "
                          "cannot be elected again"
                        : "The controller cannot start on this host. This member cannot be elected",
                    o->remedy, "lease=%s member=%s may_lead=no why=%s", n->config->name, n->config->member,
                    log_quote(o->reason, quoted, sizeof quoted));
}

static void on_start_check(void *userdata)
{
    struct node *n = userdata;
    struct monitors *w = &n->monitors;
    struct poller_answer answer;
    struct obstacle o = {0};

    if (!poller_take(w->start, &answer))
        return;
    obstacle_set(&o, "%s", answer.text);
    parse_sanitise(o.reason);
    parse_sanitise(o.remedy);
    w->start_awaited_ns = 0;
    bool news = strcmp(o.reason, w->obstacle.reason) != 0;

    w->obstacle = o;
    if (news)
        log_obstacle(n);
    if (news || is_fit(n) != w->told_fit)
        tell_fitness(n);
}

void monitors_save_failed(struct node *n)
{
    atomic_store(&n->monitors.start_check.save_failed, true);
}

const char *monitors_remedy(const struct node *n)
{
    const struct monitors *w = &n->monitors;

    return w->obstacle.reason[0] && !w->unguarded && !client_unreachable(n->client) ? w->obstacle.remedy
                                                                                    : NULL;
}

/* ---------------------------------------------------------------- health URL */

struct question {
    const struct node *node;
    uint64_t epoch;
};

/* Cancels the request when its epoch is over or the sidecar ends. */
static bool nobody_asks(void *userdata)
{
    const struct question *q = userdata;
    const struct monitors *w = &q->node->monitors;

    return atomic_load(&w->ending) || atomic_load(&w->leading_epoch) != q->epoch;
}

/* Runs in the poller's thread. While this member does not lead, it sends no request and the tag is 0. */
static void ask_health(void *userdata, struct poller_answer *ret)
{
    const struct node *n = userdata;
    const struct config *c = n->config;
    struct question question = {.node = n, .epoch = atomic_load(&n->monitors.leading_epoch)};
    const struct probe probe = {.url = c->health_url,
                                .ca_file = c->health_ca,
                                .text = c->health_text,
                                .timeout_ns = c->health_timeout_ns,
                                .give_up = nobody_asks,
                                .userdata = &question};

    if (question.epoch == 0)
        return;
    enum probe_result result = probe_ask(&probe, ret->text, sizeof ret->text);

    ret->good = result == PROBE_HEALTHY;
    ret->tag = result == PROBE_GIVEN_UP ? 0 : question.epoch;
}

static void on_health(void *userdata)
{
    struct node *n = userdata;
    struct monitors *w = &n->monitors;
    struct poller_answer answer;
    char quoted[2 * POLLER_TEXT_MAX];

    if (!poller_take(w->health, &answer) || answer.tag == 0)
        return;
    bool news = answer.tag != w->healthy.tag || answer.good != w->healthy.good ||
                strcmp(answer.text, w->healthy.text) != 0;
    struct lease_event e = {.type = LEASE_EVENT_HEALTH,
                            .health = {.epoch = answer.tag, .healthy = answer.good}};

    w->healthy = answer;
    if (answer.good)
        n->counters.healthy++;
    else
        n->counters.unhealthy++;
    if (news && answer.good)
        log_info("health", "health_url reports a healthy controller", NULL,
                 "lease=%s member=%s epoch=%" PRIu64 " healthy=yes", n->config->name, n->config->member,
                 answer.tag);
    else if (news)
        log_warning("health", "The check of health_url failed", NULL,
                    "lease=%s member=%s epoch=%" PRIu64 " healthy=no why=%s", n->config->name,
                    n->config->member, answer.tag, log_quote(answer.text, quoted, sizeof quoted));
    node_feed(n, &e);
    if (news)
        status_write(n);
}

void monitors_stepped(struct node *n)
{
    const struct lease *l = &n->lease;
    struct monitors *w = &n->monitors;

    atomic_store(&w->leading_epoch, l->role == LEASE_LEADER ? l->own.epoch : 0);
    if (hook_now_ns() >= w->start_awaited_ns)
        w->start_awaited_ns = 0;
    if (!l->exited && is_fit(n) != w->told_fit)
        tell_fitness(n);
}

enum view_health monitors_health(const struct node *n)
{
    const struct monitors *w = &n->monitors;

    if (!w->health || n->lease.role != LEASE_LEADER || w->healthy.tag != n->lease.own.epoch)
        return VIEW_HEALTH_NOT_ASKED;
    return w->healthy.good ? VIEW_HEALTHY : VIEW_UNHEALTHY;
}

json_t *monitors_health_status(const struct node *n)
{
    static const char *const states[] = {"not asked", "healthy", "unhealthy"};
    enum view_health health = monitors_health(n);

    if (!n->monitors.health)
        return NULL;
    return json_pack("{s:s, s:s}", "state", states[health], "why",
                     health == VIEW_HEALTH_NOT_ASKED ? "" : n->monitors.healthy.text);
}

/* ---------------------------------------------------------------- files */

/* Runs in the poller's thread. */
static void ask_files(void *userdata, struct poller_answer *ret)
{
    const struct node *n = userdata;

    ret->good = true;
    drift_digest(n->monitors.drift, ret->text);
}

static void on_files(void *userdata)
{
    struct node *n = userdata;
    struct monitors *w = &n->monitors;
    struct poller_answer answer;

    if (!poller_take(w->files, &answer) || strcmp(answer.text, w->digest) == 0)
        return;
    memcpy(w->digest, answer.text, sizeof w->digest);
    log_info("files", "The controller's files were hashed", NULL, "lease=%s member=%s digest=%s",
             n->config->name, n->config->member, w->digest);
    members_heartbeat(n); /* drift affects the ranking */
}

void monitors_drifted(struct node *n, const char *drift)
{
    struct monitors *w = &n->monitors;
    char quoted[2 * sizeof w->drifted];

    if (!drift || strcmp(drift, w->drifted) == 0)
        return;
    snprintf(w->drifted, sizeof w->drifted, "%s", drift);
    if (drift[0])
        log_warning("drift",
                    n->config->require_match
                        ? "This member's files differ from the leader's. It does not lead until they match"
                        : "This member's files differ from the leader's. It is elected last",
                    "Copy the files from the leader", "lease=%s member=%s what=%s", n->config->name,
                    n->config->member, log_quote(drift, quoted, sizeof quoted));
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
        start(n, "files", ask_files, c->timing.check_interval_ns, on_files, &n->monitors.files);
}

/* ---------------------------------------------------------------- all of them */

void monitors_start(struct node *n)
{
    n->monitors.start_awaited_ns = hook_now_ns() + START_PATIENCE_NS;
    start(n, "start", ask_start, n->config->timing.check_interval_ns, on_start_check, &n->monitors.start);
    if (n->config->precheck[0])
        start(n, "precheck", ask_precheck, n->config->timing.check_interval_ns, on_precheck,
              &n->monitors.precheck);
    if (n->config->health_url[0])
        start(n, "health", ask_health, n->config->timing.check_interval_ns, on_health, &n->monitors.health);
    if (n->config->files.count > 0)
        start_files(n);
}

void monitors_end(struct monitors *w)
{
    atomic_store(&w->ending, true);
    if (w->start && poller_end(w->start, END_PATIENCE_NS))
        start_check_free(&w->start_check);
    w->start = NULL;
    if (w->precheck)
        poller_end(w->precheck, END_PATIENCE_NS);
    w->precheck = NULL;
    if (w->health)
        poller_end(w->health, END_PATIENCE_NS);
    w->health = NULL;
    if (!w->files || poller_end(w->files, END_PATIENCE_NS))
        w->drift = drift_free(w->drift); /* else its thread still uses it */
    w->files = NULL;
}
