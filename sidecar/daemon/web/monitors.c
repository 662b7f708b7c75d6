#include "daemon/web/monitors.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/controller/unit_watch.h"
#include "daemon/pollers.h"
#include "optional/web/monitor/drift.h"
#include "optional/web/monitor/health_probe.h"
#include "util/log.h"

/* ---------------------------------------------------------------- health URL */

struct probe_context {
    const struct monitors *monitors;
    uint64_t epoch, version;
};

/* Cancels the request when its epoch is over, its options change, or the sidecar ends. */
static bool is_probe_cancelled(void *userdata)
{
    const struct probe_context *q = userdata;
    const struct monitors *m = q->monitors;

    return atomic_load(&m->ending) || atomic_load(&m->leading_epoch) != q->epoch ||
           atomic_load(&m->health_version) != q->version;
}

/*
 * Requests health_url, in a background thread. Sets ret->tag to the epoch that the answer is about. While
 * this member does not lead, it sends no request, and the tag stays 0.
 */
static void run_health_probe(void *userdata, struct poller_result *ret)
{
    struct monitors *m = userdata;
    const struct config *c = m->ctx->config;
    struct probe_context context = {
        .monitors = m, .epoch = atomic_load(&m->leading_epoch), .version = atomic_load(&m->health_version)};

    pthread_mutex_lock(&m->ctx->config_lock);
    const char *pin = strdupa(c->health_pin), *text = strdupa(c->health_text);
    const char *url = strdupa(c->health_url), *ca_file = strdupa(c->health_ca);
    const struct http_client_request request = {.url = url,
                                                .ca_file = ca_file,
                                                .timeout_ns = c->health_timeout_ns,
                                                .is_cancelled = is_probe_cancelled,
                                                .userdata = &context};

    pthread_mutex_unlock(&m->ctx->config_lock);
    if (context.epoch == 0 || !url[0])
        return;
    ret->ok = health_probe_run(request, pin, text, ret->text, sizeof ret->text) == HEALTH_PROBE_PASSED;
    ret->tag = is_probe_cancelled(&context) ? 0 : context.epoch;
}

static void on_health(void *userdata)
{
    struct monitors *m = userdata;
    struct poller_result result;

    if (!poller_take_result(m->health, &result) || result.tag == 0)
        return;
    if (!result.ok &&
        unit_watch_is_stopping(m->uses.unit_watch)) /* R9: a stopping daemon may close its port early */
        return;
    bool changed = result.tag != m->last_health.tag || result.ok != m->last_health.ok ||
                   strcmp(result.text, m->last_health.text) != 0;
    struct lease_event e = {.type = LEASE_EVENT_HEALTH,
                            .health = {.epoch = result.tag, .healthy = result.ok}};

    m->last_health = result;
    if (result.ok)
        m->ctx->counters.healthy_answers++;
    else
        m->ctx->counters.unhealthy_answers++;
    if (changed && result.ok)
        log_info("health", "health_url reports a healthy controller", NULL,
                 "lease=%s member=%s epoch=%" PRIu64 " healthy=yes", m->ctx->config->name,
                 m->ctx->config->member, result.tag);
    else if (changed)
        log_warning("health", "The check of health_url failed", NULL,
                    "lease=%s member=%s epoch=%" PRIu64 " healthy=no why=%s", m->ctx->config->name,
                    m->ctx->config->member, result.tag, LOG_QUOTE(result.text));
    if (result.ok)
        m->grace_until_ns = 0;
    if (clocks_boot_ns() >= m->grace_until_ns)
        event_queue_push(&m->ctx->events, &e);
    if (changed)
        m->ctx->status_due = true;
}

void monitors_update_epoch(struct monitors *m)
{
    atomic_store(&m->leading_epoch, m->ctx->lease->role == LEASE_LEADER ? m->ctx->lease->own.epoch : 0);
    if (m->ctx->lease->role != LEASE_LEADER)
        m->grace_until_ns = 0;
}

/*
 * After a reload, failures of health_url are ignored for start_timeout, as after a start (R9). So a typo in
 * the new options does not restart a good controller at once.
 */
void monitors_reload_health(struct monitors *m)
{
    struct lease_event forget_failures = {.type = LEASE_EVENT_HEALTH,
                                          .health = {.epoch = m->ctx->lease->own.epoch, .healthy = true}};

    atomic_fetch_add(&m->health_version, 1);
    if (m->health)
        poller_take_result(m->health, &m->last_health);
    else if (m->ctx->config->health_url[0])
        pollers_start(m->ctx, "health", run_health_probe, on_health, m, &m->health);
    m->last_health = (struct poller_result){};
    if (m->ctx->lease->role != LEASE_LEADER || m->ctx->lease->startup.active)
        return;
    m->grace_until_ns = clocks_boot_ns() + m->ctx->config->start_timeout_ns;
    event_queue_push(&m->ctx->events, &forget_failures);
}

enum view_health monitors_health(const struct monitors *m)
{
    if (!m->health || m->ctx->lease->role != LEASE_LEADER || m->last_health.tag != m->ctx->lease->own.epoch)
        return VIEW_HEALTH_UNKNOWN;
    return m->last_health.ok ? VIEW_HEALTHY : VIEW_UNHEALTHY;
}

/* ---------------------------------------------------------------- files */

static void renew_drift(struct monitors *m)
{
    const struct config *c = m->ctx->config;
    const char *paths[CONFIG_LIST_MAX] = {}, *patterns[CONFIG_LIST_MAX] = {};

    m->drift = drift_free(m->drift);
    pthread_mutex_lock(&m->ctx->config_lock);
    for (size_t i = 0; i < c->drift_paths.count; i++)
        paths[i] = c->drift_paths.text[i];
    for (size_t i = 0; i < c->ignore_lines.count; i++)
        patterns[i] = c->ignore_lines.text[i];
    int r = drift_new(paths, c->drift_paths.count, patterns, c->ignore_lines.count, &m->drift);

    for (size_t i = 0; r == 0 && i < c->sync.count; i++)
        r = drift_skip_synced(m->drift, c->sync.text[i]);
    pthread_mutex_unlock(&m->ctx->config_lock);
    if (r == 0)
        return;
    m->drift = drift_free(m->drift);
    log_error("watch", "The controller's files are not compared", NULL, "lease=%s what=files error=\"%s\"",
              c->name, strerror(-r));
}

/*
 * Hashes the controller's files, in a background thread. ret->tag gets the version of the options, so that
 * the loop can drop a result from before a reload.
 */
static void compute_drift_digest(void *userdata, struct poller_result *ret)
{
    struct monitors *m = userdata;

    ret->tag = atomic_load(&m->drift_options_version);
    if (ret->tag != m->drift_version)
        renew_drift(m);
    m->drift_version = ret->tag;
    if (m->drift)
        drift_compute_digest(m->drift, ret->text);
    else
        strcpy(ret->text, DRIFT_UNREAD);
}

static void on_drift_digest(void *userdata)
{
    struct monitors *m = userdata;
    struct poller_result result;

    if (!poller_take_result(m->drift_poller, &result) || result.tag != atomic_load(&m->drift_options_version))
        return;
    if (strcmp(result.text, m->digest) == 0)
        return;
    memcpy(m->digest, result.text, sizeof m->digest);
    log_info("files", "The controller's files were hashed", NULL, "lease=%s member=%s digest=%s",
             m->ctx->config->name, m->ctx->config->member, m->digest);
    m->ctx->heartbeat_due = true; /* a member whose files differ from the leader's ranks lower */
}

void monitors_set_drift(struct monitors *m, const char *drift)
{
    if (!drift || strcmp(drift, m->drift_list) == 0)
        return;
    snprintf(m->drift_list, sizeof m->drift_list, "%s", drift);
    if (drift[0])
        log_warning("drift",
                    m->ctx->config->require_match
                        ? "This member's files differ from the leader's. It does not lead until they match"
                        : "This member's files differ from the leader's. It ranks last",
                    "Copy the files from the leader", "lease=%s member=%s what=%s", m->ctx->config->name,
                    m->ctx->config->member, LOG_QUOTE(drift));
    else
        log_info("drift", "This member's files match the leader's", NULL, "lease=%s member=%s",
                 m->ctx->config->name, m->ctx->config->member);
}

void monitors_reload_drift(struct monitors *m)
{
    atomic_fetch_add(&m->drift_options_version, 1);
    if (m->drift_poller || m->ctx->config->drift_paths.count == 0)
        return;
    strcpy(m->digest, DRIFT_UNREAD);
    pollers_start(m->ctx, "files", compute_drift_digest, on_drift_digest, m, &m->drift_poller);
}

/* ---------------------------------------------------------------- start and end */

void monitors_start(struct monitors *m)
{
    monitors_reload_health(m);
    monitors_reload_drift(m);
}

void monitors_end(struct monitors *m)
{
    atomic_store(&m->ending, true);
    if (m->health)
        poller_stop_and_free(m->health, POLLERS_END_TIMEOUT_NS);
    if (!m->drift_poller || poller_stop_and_free(m->drift_poller, POLLERS_END_TIMEOUT_NS))
        m->drift = drift_free(m->drift); /* only once the poller's thread has ended */
}
