#include "daemon/web/monitors.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/controller/unit_watch.h"
#include "optional/web/monitor/health_probe.h"
#include "util/log.h"

/* ---------------------------------------------------------------- health URL */

struct probe_context {
    struct work *work;
    const struct monitors *monitors;
    uint64_t epoch;
};

/* Cancels the request when its epoch is over, its options change, or the sidecar ends. */
static bool is_probe_cancelled(void *userdata)
{
    const struct probe_context *q = userdata;

    return work_is_cancelled(q->work) || atomic_load(&q->monitors->leading_epoch) != q->epoch;
}

/* Requests health_url while this member leads. */
static void poll_health(struct work *work, void *task)
{
    struct monitors *m = task;
    const struct config *c = m->ctx->config;
    struct probe_context context = {.work = work, .monitors = m};

    pthread_mutex_lock(&m->ctx->config_lock);
    const char *pin = strdupa(c->health_pin), *text = strdupa(c->health_text);
    const char *url = strdupa(c->health_url), *ca_file = strdupa(c->health_ca);
    const struct http_client_request request = {.url = url,
                                                .ca_file = ca_file,
                                                .timeout_ns = c->health_timeout_ns,
                                                .is_cancelled = is_probe_cancelled,
                                                .userdata = &context};

    pthread_mutex_unlock(&m->ctx->config_lock);
    do {
        struct health_answer answer = {.epoch = atomic_load(&m->leading_epoch)};

        if (answer.epoch == 0)
            continue;
        context.epoch = answer.epoch;
        answer.ok =
            health_probe_run(request, pin, text, answer.text, sizeof answer.text) == HEALTH_PROBE_PASSED;
        if (!is_probe_cancelled(&context))
            work_report(work, &answer);
    } while (pollers_pause(work, c));
}

static void on_health(void *userdata, const void *report)
{
    struct monitors *m = userdata;
    const struct health_answer *answer = report;

    if (!answer->ok &&
        unit_watch_is_stopping(m->uses.unit_watch)) /* R9: a stopping daemon may close its port early */
        return;
    bool changed = answer->epoch != m->last_health.epoch || answer->ok != m->last_health.ok ||
                   strcmp(answer->text, m->last_health.text) != 0;
    struct lease_event e = {.type = LEASE_EVENT_HEALTH,
                            .health = {.epoch = answer->epoch, .healthy = answer->ok}};

    m->last_health = *answer;
    if (answer->ok)
        m->ctx->counters.healthy_answers++;
    else
        m->ctx->counters.unhealthy_answers++;
    if (changed && answer->ok)
        log_info("health", "health_url reports a healthy controller", NULL,
                 "lease=%s member=%s epoch=%" PRIu64 " healthy=yes", m->ctx->config->name,
                 m->ctx->config->member, answer->epoch);
    else if (changed)
        log_warning("health", "The check of health_url failed", NULL,
                    "lease=%s member=%s epoch=%" PRIu64 " healthy=no why=%s", m->ctx->config->name,
                    m->ctx->config->member, answer->epoch, LOG_QUOTE(answer->text));
    if (answer->ok)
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

    pollers_cancel(&m->health);
    m->last_health = (struct health_answer){};
    if (m->ctx->config->health_url[0])
        pollers_start(&m->health, m->ctx, "health",
                      &(struct work_spec){.run = poll_health,
                                          .task = m,
                                          .on_report = on_health,
                                          .userdata = m,
                                          .report_size = sizeof m->last_health});
    if (m->ctx->lease->role != LEASE_LEADER || m->ctx->lease->startup.active)
        return;
    m->grace_until_ns = clocks_boot_ns() + m->ctx->config->start_timeout_ns;
    event_queue_push(&m->ctx->events, &forget_failures);
}

enum view_health monitors_health(const struct monitors *m)
{
    if (!m->health.work || m->ctx->lease->role != LEASE_LEADER ||
        m->last_health.epoch != m->ctx->lease->own.epoch)
        return VIEW_HEALTH_UNKNOWN;
    return m->last_health.ok ? VIEW_HEALTHY : VIEW_UNHEALTHY;
}

/* ---------------------------------------------------------------- files */

/* NULL after a failure, which is logged. */
static struct drift *make_drift(struct monitors *m)
{
    const struct config *c = m->ctx->config;
    const char *paths[CONFIG_LIST_MAX] = {}, *patterns[CONFIG_LIST_MAX] = {};
    struct drift *drift = NULL;

    pthread_mutex_lock(&m->ctx->config_lock);
    for (size_t i = 0; i < c->drift_paths.count; i++)
        paths[i] = c->drift_paths.text[i];
    for (size_t i = 0; i < c->ignore_lines.count; i++)
        patterns[i] = c->ignore_lines.text[i];
    int r = drift_new(paths, c->drift_paths.count, patterns, c->ignore_lines.count, &drift);

    for (size_t i = 0; r == 0 && i < c->sync.count; i++)
        r = drift_skip_synced(drift, c->sync.text[i]);
    pthread_mutex_unlock(&m->ctx->config_lock);
    if (r == 0)
        return drift;
    log_error("watch", "The controller's files are not compared", NULL, "lease=%s what=files error=\"%s\"",
              c->name, strerror(-r));
    return drift_free(drift);
}

/* Hashes the controller's files. */
static void poll_drift(struct work *work, void *task)
{
    struct monitors *m = task;
    struct drift *drift = make_drift(m);
    char digest[DRIFT_DIGEST_MAX + 1] = DRIFT_UNREAD;

    do {
        if (drift)
            drift_compute_digest(drift, digest);
        work_report(work, digest);
    } while (pollers_pause(work, m->ctx->config));
    drift_free(drift);
}

static void on_drift_digest(void *userdata, const void *digest)
{
    struct monitors *m = userdata;

    if (strcmp(digest, m->digest) == 0)
        return;
    strcpy(m->digest, digest);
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
    bool has_compared = m->drift.name;

    if (!has_compared && m->ctx->config->drift_paths.count == 0)
        return;
    pollers_cancel(&m->drift);
    pollers_start(&m->drift, m->ctx, "files",
                  &(struct work_spec){.run = poll_drift,
                                      .task = m,
                                      .on_report = on_drift_digest,
                                      .userdata = m,
                                      .report_size = sizeof m->digest});
    if (!has_compared || !m->drift.work)
        strcpy(m->digest, DRIFT_UNREAD);
}

/* ---------------------------------------------------------------- start and end */

void monitors_start(struct monitors *m)
{
    monitors_reload_health(m);
    monitors_reload_drift(m);
}

void monitors_end(struct monitors *m)
{
    pollers_end(&m->health);
    pollers_end(&m->drift);
}
