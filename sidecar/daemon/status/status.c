#include "daemon/status/status.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "controller/controller.h"
#include "daemon/address/floating_ips.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/starts.h"
#include "daemon/controller/stops.h"
#include "daemon/failback.h"
#include "daemon/files/sync_child.h"
#include "daemon/reload.h"
#include "daemon/status/errors.h"
#include "daemon/status/lease_facts.h"
#include "daemon/status/stall_status.h"
#include "daemon/status/why_not.h"
#include "daemon/web/announcements.h"
#include "daemon/web/http_child.h"
#include "daemon/web/monitors.h"
#include "daemon/web/notifications.h"
#include "lease/state/leader_file.h"
#include "report/view_json.h"
#include "util/build_version.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/service.h"
#include "util/utf8.h"
#include "util/run_dir.h"

static_assert(CONFIG_TEXT_MAX <= VIEW_TEXT_MAX && CONFIG_UNITS_SIZE <= VIEW_UNITS_MAX,
              "an option does not fit in the view");

/* ---------------------------------------------------------------- collecting */

static void collect_leadership(const struct status *s, struct view *v)
{
    const struct lease *l = s->ctx->lease;
    uint64_t demote_lead_ns = lease_timing_demote_lead_ns(&l->config.timing);

    v->role = l->role;
    v->reason = l->reason;
    v->leads = l->role == LEASE_LEADER && !l->handover.active && !l->guardian.fencing;
    v->deadline_fast_ns = l->deadline_ns;
    v->lead_until_fast_ns = sub_u64(l->deadline_ns, demote_lead_ns);
    v->hold_left_ns = lease_hold_left_ns(l);
    v->epoch = l->own.epoch != 0 ? l->own.epoch : l->epoch_seen;
    v->epoch_seen = l->epoch_seen;
    v->guardian_up = l->guardian.up;
    v->regression = l->regression;
    v->stop_unconfirmed = l->stop.phase == LEASE_STOP_FENCE;
    v->drifted = l->election.drifted;
    v->health = monitors_health(s->uses.monitors);
}

static void collect_stall(const struct status *s, struct view *v)
{
    const struct lease *l = s->ctx->lease;
    uint64_t valid_ns = lease_timing_valid_ns(l->config.timing.ttl_ns);

    v->write_stall = stall_status_freshness(s->uses.stall_status);
    v->pulse_unreadable = !l->holding && l->watch.row_known && l->row.marked && l->row.pulse == 0;
    v->stall_timeout_ns = l->config.settings.stall_timeout_ns;
    v->stall_cover = lease_stall_cover(l);
    /*
     * In a write stall, the holder extends its lease by pulses (R15). Count the last of these as an answer of
     * the database.
     */
    if (l->stall.deadline_ns > v->db_answered_fast_ns + valid_ns)
        v->db_answered_fast_ns = l->stall.deadline_ns - valid_ns;
}

static void collect_holder(const struct status *s, struct view *v)
{
    const struct lease *l = s->ctx->lease;
    const struct rows_member *holder = client_member_info(s->ctx->client, l->row.holder);
    bool pulsing = v->write_stall.evidence == EVIDENCE_PULSE;

    v->row = l->row;
    v->row_known = l->watch.row_known;
    v->holder_seen_slow_ns = stall_status_holder_seen_ns(s->uses.stall_status);
    v->holder_leads = holder && (rows_member_has_role(holder, "leader") || pulsing) &&
                      strcmp(l->row.holder, s->ctx->config->member) != 0;
    snprintf(v->leader_address, sizeof v->leader_address, "%s",
             v->leads ? s->ctx->config->address
             : holder ? holder->address
                      : "");
    v->leader_port = v->leads ? (uint16_t)s->ctx->config->controller_port : holder ? holder->port : 0;
}

static void collect_constants(const struct context *ctx, struct view_constants *s)
{
    const struct config *c = ctx->config;

    s->pid = getpid();
    s->tls = c->http_tls_cert[0] != '\0';
    s->has_cgroups = ctx->cgroups.base[0] != '\0';
    s->has_health_url = c->health_url[0] != '\0';
    strcpy(s->lease, c->name);
    strcpy(s->member, c->member);
    snprintf(s->version, sizeof s->version, "%s", build_version);
    strcpy(s->listen, c->http_listen);
    strcpy(s->redirect_template, c->http_redirect);
    strcpy(s->units, c->controller_unit);
}

static void collect_details(struct status *s, struct view_details *d)
{
    const struct lease *l = s->ctx->lease;
    const struct problem why = why_not_explain(s->uses.why_not);

    collect_constants(s->ctx, &s->view.constants);
    d->written_s = (int64_t)time(NULL);
    d->starting = lease_controller_starting(l);
    d->name_confirmed = l->name.state == LEASE_NAME_OURS;
    d->last_start = *starts_last(s->uses.starts);
    d->rank = lease_rank(l);
    d->takeover_ns = lease_takeover_ns(l);
    d->guardian_pid = guardian_pid(s->uses.guardian);
    d->why_not = problem_printable(&why);
    conditions_encode(&s->ctx->conditions, d->conditions);
    utf8_copy(d->health_text, sizeof d->health_text, monitors_last_health(s->uses.monitors)->text);
    utf8_copy(d->drift, sizeof d->drift, monitors_drift_list(s->uses.monitors));
    utf8_copy(d->last_error, sizeof d->last_error, errors_last(s->uses.errors));
    d->last_error_at_s = errors_last_at_s(s->uses.errors);
    d->adoption.state = l->adoption.state;
    utf8_copy(d->adoption.refusal, sizeof d->adoption.refusal, lease_adoption_refusal(l));
    d->adoption.stopped = stops_any_confirmed(s->uses.stops);
    utf8_copy(d->forced_stop, sizeof d->forced_stop, stops_last_force(s->uses.stops));
    d->adoption.watch_left_ns = lease_adoption_watch_left_ns(l);
    guardian_watchdog_status(s->uses.guardian, &d->watchdog);
    d->reload = *reload_status(s->uses.reload);
    d->failover = *announcements_last_failover(s->uses.announcements);
    d->failback = failback_status(s->uses.failback);
    floating_ips_status(s->uses.floating_ips, &d->floating_ips);
    d->sync = *sync_child_status(s->uses.sync);
    d->unstored = sync_child_report(s->uses.sync)->unstored;
    d->sync_usage = sync_child_report(s->uses.sync)->usage;
    d->missed_flush = sync_child_missed_flush(s->uses.sync);
    client_get_status(s->ctx->client, &d->database);
    d->loop_stall_max_ns = loop_longest_stall_ns(s->ctx->loop);
    d->loop_stall_own_max_ns = loop_longest_own_stall_ns(s->ctx->loop);
    d->lateness = *loop_lateness(s->ctx->loop);
    d->receiver_count = notifications_status(s->uses.notifications, d->receivers);
}

/* Updates the view, and copies it to the HTTP process, if there is one. */
static void collect_and_post(struct status *s, bool with_details)
{
    struct view *v = &s->view;

    v->at = s->ctx->clocks;
    v->timing = s->ctx->lease->config.timing;
    v->db_answered_fast_ns = s->db_answered_fast_ns;
    collect_leadership(s, v);
    collect_stall(s, v);
    collect_holder(s, v);
    v->counters = s->ctx->counters;
    if (with_details) {
        collect_details(s, &v->details);
        lease_facts_make_report(s->uses.facts, &s->view);
    }
    if (http_child_buffer(s->uses.http_child))
        double_buffer_write(http_child_buffer(s->uses.http_child), BUFFER_VIEW, v, view_size(v));
}

/* ---------------------------------------------------------------- for status --is-leader */

/*
 * R34: writes the time when our leadership ends into the file for `status --is-leader`. We create the file
 * before we test whether the guardian has begun to kill the controller. So either we see the kill, or the
 * guardian finds our file and replaces it.
 */
static void update_leader_file(struct status *s)
{
    const struct leader_times times = {s->ctx->clocks, s->view.leads ? s->view.lead_until_fast_ns : 0};

    if (times.until_fast_ns == s->leader_until_ns)
        return;
    const char *path = FSIO_PATH(s->ctx->config->run_dir, RUN_LEADS);

    if (s->leader_until_ns == 0)
        s->leader_fd = leader_file_create(path);
    bool leads = times.until_fast_ns != 0 && !guardian_is_fencing(s->uses.guardian);
    int r = leads && s->leader_fd >= 0 ? leader_file_write(s->leader_fd, &times) : s->leader_fd;

    s->leader_until_ns = leads && r >= 0 ? times.until_fast_ns : 0;
    if (s->leader_until_ns == 0)
        closep(&s->leader_fd);
    if (r < 0 && !errors_throttle(s->uses.errors, RUN_LEADS))
        log_warning("status",
                    "Cannot write a file in run_dir. This member leads, but status --is-leader says no",
                    "Check the space and the permissions of run_dir", "lease=%s path=%s error=\"%s\"",
                    s->ctx->config->name, path, strerror(-r));
}

/* ---------------------------------------------------------------- for the HTTP process */

void status_post(struct status *s)
{
    collect_leadership(s, &s->view);
    update_leader_file(s);
    if (http_child_buffer(s->uses.http_child))
        collect_and_post(s, false);
}

void status_post_with_details(struct status *s)
{
    if (!http_child_buffer(s->uses.http_child))
        return;
    clocks_sample(&s->ctx->clocks);
    collect_and_post(s, true);
}

bool status_record_answer(struct status *s, const struct client_answer *a)
{
    const struct view *v = &s->view;
    bool answered = a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH ||
                    a->outcome == LEASE_RESULT_NO_ROW;

    if (!answered)
        return false;
    clocks_sample(&s->ctx->clocks);
    s->db_answered_fast_ns = s->ctx->clocks.fast_ns;
    /* The member table does not show the holder as leader yet. Read it now, not at our next heartbeat. */
    return http_child_buffer(s->uses.http_child) && s->ctx->lease->role == LEASE_FOLLOWER && v->row_known &&
           v->row.state == LEASE_ROW_HELD && !v->holder_leads;
}

/* ---------------------------------------------------------------- for this host */

/*
 * Logs the error, because an outdated status.json makes a healthy sidecar look stuck to `status` and `check`.
 */
static void log_write_error(struct status *s, const char *path, int error)
{
    bool full = error == -ENOSPC || error == -EDQUOT;
    char text[ERRORS_TEXT_SIZE];

    snprintf(text, sizeof text, "status.json: %s", strerror(-error));
    if (errors_throttle(s->uses.errors, text))
        return;
    errors_set_last(s->uses.errors, "%s", text);
    log_warning("status",
                "Cannot write the status file. The lease is not affected. On this host, status and check "
                "show old data and cannot tell whether the sidecar runs",
                full ? "Free some space in run_dir" : "Fix run_dir", "lease=%s path=%s error=\"%s\"",
                s->ctx->config->name, path, strerror(-error));
}

/* One line in `systemctl status`. */
static void notify_service_manager(struct status *s, const char *reason)
{
    const struct lease *l = s->ctx->lease;
    char text[sizeof s->service_text];

    if (l->role == LEASE_LEADER)
        snprintf(text, sizeof text, "STATUS=leader, epoch %" PRIu64 "%s", l->own.epoch,
                 lease_stalled(l) ? "; writes are stalled" : "");
    else
        snprintf(text, sizeof text, "STATUS=%s%s%s", lease_role_name(l->role), reason[0] ? ": " : "", reason);
    if (strcmp(text, s->service_text) == 0)
        return;
    strcpy(s->service_text, text);
    service_notify(text);
}

/* Hashes only the kinds of the findings. Their texts contain ages, which change all the time. */
static uint64_t digest_of(const struct lease_report *report)
{
    uint64_t hash = HASH_INIT;

    REPORT_FOREACH (finding, report)
        hash = hash_bytes(hash, &finding->kind, sizeof finding->kind);
    return hash;
}

void status_update_report(struct status *s)
{
    s->ctx->report_due = false;
    collect_and_post(s, true);
    if (digest_of(&s->view.report) != s->written_report && !s->ctx->lease->exited)
        s->ctx->status_due = true;
}

/* run_dir is in memory, so this write does not make the loop wait for a disk. */
void status_write(struct status *s)
{
    const char *path = FSIO_PATH(s->ctx->config->run_dir, RUN_STATUS);

    s->ctx->status_due = false;
    if (s->ctx->is_unlisted)
        return;
    collect_and_post(s, true);
    s->written_report = digest_of(&s->view.report);
    notify_service_manager(s, s->view.details.why_not.text);
    json_auto_t *json = view_json(&s->view);
    _cleanup_(freep) char *text = json_dumps(json, JSON_INDENT(2));

    int r = text ? fsio_replace(path, text, strlen(text), 0644, false) : 0;

    if (r < 0)
        log_write_error(s, path, r);
}
