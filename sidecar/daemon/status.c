#include "daemon/status.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "daemon/node.h"
#include "db/advice.h"
#include "db/bar.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/service.h"
#include "util/utf8.h"

void status_measure(struct node *n)
{
    uint64_t stall = loop_stall_ns(n->loop), own = loop_stall_own_ns(n->loop);

    if (stall > n->status.stall_max_ns)
        n->status.stall_max_ns = stall;
    if (own > n->status.stall_own_max_ns)
        n->status.stall_own_max_ns = own;
}

/* Is a fence waiting on a check hook that returns an unexpected exit code? */
static bool check_hook_misbehaves(const struct node *n)
{
    return n->hooks.check_code != 0 && n->lease.stop.phase == LEASE_STOP_FENCE;
}

/* The row is unchanged, but the holder has given another sign of life. */
static bool holder_seen(const struct node *n)
{
    const struct lease *l = &n->lease;
    uint64_t seen_ns = stall_status_holder_seen_ns(n);

    return lease_stalled(l) || (seen_ns > l->watch.since_slow_ns &&
                                l->now.slow_ns - seen_ns <= 2 * lease_timing_heartbeat_ns(&l->config.timing));
}

/*
 * Adds details to the reason from the core: why this member is unfit, or how long a silent holder keeps the
 * lease. If endpoints answer but none is usable, only that is reported.
 */
const char *status_why_not(const struct node *n, char *buf, size_t size)
{
    enum lease_status status = lease_status(&n->lease);
    const char *why = lease_status_text(status), *kept = n->client ? client_unusable_reason(n->client) : NULL;
    uint64_t stood_ns, left_ns;

    if (kept && n->lease.role != LEASE_LEADER && status != LEASE_STATUS_HELD)
        return kept;

    if (status == LEASE_STATUS_HELD && !holder_seen(n) && lease_waiting(&n->lease, &stood_ns, &left_ns)) {
        snprintf(buf, size, "%.*s, silent for %.1f s; it may be taken in %.1f s.", (int)strlen(why) - 1, why,
                 (double)stood_ns / LEASE_NS_PER_S, (double)left_ns / LEASE_NS_PER_S);
        return buf;
    }
    bool unread = status == LEASE_STATUS_UNREAD || status == LEASE_STATUS_SILENT;

    if (unread && n->errors.last[0]) {
        snprintf(buf, size, "%.*s: %s", (int)strlen(why) - 1, why, n->errors.last);
        return buf;
    }
    const struct poller_result *health = &n->monitors.healthy;

    if (n->lease.now.fast_ns < n->lease.election.backoff_fast_ns && health->tag != 0 && !health->good) {
        snprintf(buf, size, "%s health_url said last: %s", why, health->text);
        return buf;
    }
    if (check_hook_misbehaves(n)) {
        snprintf(buf, size,
                 "%s The check hook does not confirm it: exit code %d. Expected is " CHECK_EXPECTED ".", why,
                 n->hooks.check_code);
        return buf;
    }
    if (status != LEASE_STATUS_UNFIT)
        return why;
    monitors_unfit_reason(n, buf, size);
    utf8_sanitise(buf);
    return buf;
}

#define TTL_MAX_MS 3600000 /* of a configuration, and so of a free row */

/* The row has stood for a ttl, and names a much longer one: after a hold, or a manual edit. */
static bool waits_long(const struct lease *l)
{
    uint64_t ttl_ns = l->config.timing.ttl_ns, stood_ns, left_ns;
    bool edited = l->role == LEASE_FOLLOWER && l->watch.suspect && l->row.ttl_ms > TTL_MAX_MS;
    bool waits = lease_waiting(l, &stood_ns, &left_ns) || edited;

    return waits && stood_ns > ttl_ns && left_ns > 2 * ttl_ns;
}

/* The first thing to do about status_why_not(); "": nothing, or that text already has the advice. */
static const char *suggested_action(const struct node *n, char *buf, size_t size)
{
    const char *advice = n->client ? client_advice(n->client) : NULL;
    enum lease_status status = lease_status(&n->lease);

    if (!advice && (status == LEASE_STATUS_UNREAD || status == LEASE_STATUS_SILENT ||
                    (status == LEASE_STATUS_UNFIT && n->client && client_unreachable_reason(n->client))))
        advice = advice_for(n->errors.database_code);

    if (!advice && waits_long(&n->lease))
        return "wait; or " ADVICE_RELEASE;
    if (n->lease.role == LEASE_LEADER || status == LEASE_STATUS_HELD)
        return "";
    if (advice)
        return advice;
    if (status == LEASE_STATUS_UNFIT && monitors_remedy(n))
        return monitors_remedy(n);
    if (status == LEASE_STATUS_STOPPED)
        return BAR_START_ADVICE;
    if (status == LEASE_STATUS_RETIRED)
        return bar_retired_advice(&n->lease.row, buf, size);
    return check_hook_misbehaves(n)
               ? "run the check hook by hand (galera-lease check --hooks), and mend what it says"
               : "";
}

static json_t *endpoints(const struct node *n)
{
    struct client_status *s = calloc(1, sizeof *s);
    json_t *list = json_array();

    if (!s)
        return list;
    client_status(n->client, s);
    for (size_t i = 0; i < s->endpoint_count; i++) {
        bool in_use = s->connections[CLIENT_LEASE].connected && s->connections[CLIENT_LEASE].endpoint == i;

        json_array_append_new(
            list,
            json_pack("{s:s, s:b, s:I, s:s}", "endpoint", s->endpoints[i].text, "in_use", in_use, "failures",
                      (json_int_t)s->endpoints[i].failures, "error",
                      s->endpoints[i].error_text[0] ? s->endpoints[i].error_text : s->endpoints[i].unusable));
    }
    free(s);
    return list;
}

/* Logs the error, because an old file makes a healthy sidecar look stuck to `status` and `check`. */
static void log_write_error(struct node *n, const char *path, int error)
{
    bool full = error == -ENOSPC || error == -EDQUOT;
    char text[ERRORS_TEXT_SIZE];

    snprintf(text, sizeof text, "status.json: %s", strerror(-error));
    if (errors_logged_recently(n, text))
        return;
    errors_set_last(n, "%s", text);
    log_warning("status",
                "Cannot write the status file. The lease is not affected. On this host, status and check "
                "show old data and cannot tell whether the sidecar runs",
                full ? "Free some space in run_dir. If controller.log grows there, set LOG of the process "
                       "hook to another file"
                     : "Fix run_dir",
                "lease=%s path=%s error=\"%s\"", n->config->name, path, strerror(-error));
}

/* One line in `systemctl status`. */
static void notify_service_manager(struct node *n, const char *why)
{
    const struct lease *l = &n->lease;
    char text[sizeof n->status.service_text];

    if (l->role == LEASE_LEADER)
        snprintf(text, sizeof text, "STATUS=leader, epoch %" PRIu64 "%s", l->own.epoch,
                 lease_stalled(l) ? "; writes are stalled" : "");
    else
        snprintf(text, sizeof text, "STATUS=%s%s%s", lease_role_name(l->role), why[0] ? ": " : "", why);
    if (strcmp(text, n->status.service_text) == 0)
        return;
    strcpy(n->status.service_text, text);
    service_notify(text);
}

static json_t *watchdog_status(const struct node *n)
{
    const char *fault = guardian_watchdog_fault(n);
    char advice[CONFIG_ADVICE_MAX];

    guardian_watchdog_advice(n, advice, sizeof advice);
    return json_pack("{s:s, s:b, s:s, s:s}", "device", n->config->watchdog_device, "armed",
                     guardian_watchdog_armed(n), "fault", fault ? fault : "", "advice", advice);
}

/* `enable` waits for this (cli/adopt.c). */
static json_t *adoption_status(const struct lease *l)
{
    return json_pack("{s:b, s:s?, s:I}", "done", l->adoption.state == LEASE_ADOPTION_DONE, "refusal",
                     lease_adoption_refusal(l), "watch_left_ms",
                     (json_int_t)(lease_adoption_watch_ns(l) / LEASE_NS_PER_MS));
}

/* For `galera-lease status` on this host. In run_dir, which is memory: writing it is no disk access. */
void status_write(struct node *n)
{
    const struct lease *l = &n->lease;
    char path[CONFIG_PATH_MAX + 16];
    uint64_t now = n->clocks.fast_ns;
    char why[ROWS_TEXT_MAX + 1];
    json_int_t left = l->deadline_ns > now ? (json_int_t)((l->deadline_ns - now) / LEASE_NS_PER_MS) : 0;

    n->status_due = false;
    status_measure(n);
    notify_service_manager(n, status_why_not(n, why, sizeof why));
    json_t *status = json_pack(
        "{s:s, s:s, s:i, s:I, s:s, s:s, s:s, s:I, s:I, s:I, s:s, s:b, s:b, s:s, s:i, s:I, s:o, "
        "s:I, s:s, s:o, s:o}",
        "lease", n->config->name, "member", n->config->member, "pid", (int)getpid(), "written",
        (json_int_t)time(NULL), "role", lease_role_name(l->role), "reason", lease_reason_name(l->reason),
        "why_not_leader", status_why_not(n, why, sizeof why), "epoch",
        (json_int_t)(l->own.epoch != 0 ? l->own.epoch : l->epoch_seen), "time_left_ms", left, "hold_left_ms",
        (json_int_t)(lease_hold_left_ns(l) / LEASE_NS_PER_MS), "holder",
        l->watch.row_known && l->row.state != LEASE_ROW_FREE ? l->row.holder : "", "guardian", l->guardian.up,
        "regression", l->regression, "last_error", n->errors.last, "guardian_pid",
        (int)n->guardian.process.pid, "loop_stall_max_us", (json_int_t)(n->status.stall_max_ns / 1000),
        "endpoints", endpoints(n), "loop_stall_own_max_us", (json_int_t)(n->status.stall_own_max_ns / 1000),
        "containment", n->cgroups.base[0] ? "cgroup" : "session", "receivers",
        notifications_status(&n->notifications), "reload", reload_status(n->reload));
    json_t *health = monitors_health_status(n);
    const struct freshness freshness = stall_status_freshness(n);

    if (!status)
        return;
    json_object_set_new(status, "action", json_string(suggested_action(n, why, sizeof why)));
    json_object_set_new(status, "starting", json_boolean(lease_starting(l)));
    json_object_set_new(status, "name_confirmed", json_boolean(l->name.state == LEASE_NAME_OURS));
    json_object_set_new(status, "rank", json_integer(lease_rank(l)));
    json_object_set_new(status, "last_error_at", json_integer(n->errors.last_at));
    json_object_set_new(status, "drift", json_string(n->monitors.drifted));
    json_object_set_new(status, "units", json_string(n->config->controller_unit));
    json_object_set_new(status, "write_stall", stall_status_json(&freshness, &l->row));
    json_object_set_new(status, "stall_protection", json_pack("s?", stall_status_protection(n)));
    if (health)
        json_object_set_new(status, "health_url", health);
    if (l->adoption.state != LEASE_ADOPTION_NONE)
        json_object_set_new(status, "adoption", adoption_status(l));
    if (config_wants_watchdog(n->config))
        json_object_set_new(status, "watchdog", watchdog_status(n));
    char *text = json_dumps(status, JSON_INDENT(2));

    snprintf(path, sizeof path, "%s/status.json", n->config->run_dir);
    if (text)
        http_view_status(n, text);
    int r = text ? fsio_replace(path, text, strlen(text), 0644, false) : 0;

    if (r < 0)
        log_write_error(n, path, r);
    free(text);
    json_decref(status);
}
