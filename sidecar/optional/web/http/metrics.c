#include "optional/web/http/metrics.h"

#include <inttypes.h>
#include <stdio.h>

#include "report/sync_cost.h"
#include "util/build_version.h"
#include "util/cleanup.h"
#include "util/heap.h"
#include "util/macro.h"

#define PREFIX "galera_lease_"

struct metrics {
    struct strbuf *out;
    const char *lease;
    const char *name; /* of the family being written */
};

static void add_family(struct metrics *m, const char *name, const char *type, const char *help)
{
    m->name = name;
    strbuf_add(m->out, "# HELP " PREFIX "%s %s\n# TYPE " PREFIX "%s %s\n", name, help, name, type);
}

/* Label values may hold anything: quotes, backslashes and line ends are escaped. @name NULL: no label. */
static void add_label(struct strbuf *out, const char *name, const char *value)
{
    if (!name)
        return;
    strbuf_add(out, ",%s=\"", name);
    for (; *value; value++) {
        if (*value == '\n')
            strbuf_add(out, "\\n");
        else
            strbuf_add(out, *value == '"' || *value == '\\' ? "\\%c" : "%c", *value);
    }
    strbuf_add(out, "\"");
}

/* Starts a sample with up to two extra labels; NULL: no label. */
static void begin_sample(struct metrics *m, const char *suffix, const char *label, const char *value,
                         const char *label2, const char *value2)
{
    strbuf_add(m->out, PREFIX "%s%s{lease=\"%s\"", m->name, suffix, m->lease);
    add_label(m->out, label, value);
    add_label(m->out, label2, value2);
    strbuf_add(m->out, "} ");
}

static void add_sample(struct metrics *m, const char *label, const char *value, uint64_t number)
{
    begin_sample(m, "", label, value, NULL, NULL);
    strbuf_add(m->out, "%" PRIu64 "\n", number);
}

static void add_seconds(struct strbuf *out, uint64_t ns)
{
    strbuf_add(out, "%" PRIu64 ".%09" PRIu64 "\n", ns / LEASE_NS_PER_S, ns % LEASE_NS_PER_S);
}

/* A family of one sample. */
static void add_metric(struct metrics *m, const char *name, const char *type, uint64_t value,
                       const char *help)
{
    add_family(m, name, type, help);
    add_sample(m, NULL, NULL, value);
}

static void add_duration_gauge(struct metrics *m, const char *name, uint64_t ns, const char *help)
{
    add_family(m, name, "gauge", help);
    begin_sample(m, "", NULL, NULL, NULL, NULL);
    add_seconds(m->out, ns);
}

static void add_ms_sample(struct metrics *m, const char *label, const char *value, uint64_t ms)
{
    begin_sample(m, "", label, value, NULL, NULL);
    add_seconds(m->out, ms * LEASE_NS_PER_MS);
}

static void add_histogram(struct metrics *m, const struct histogram *h, const char *label, const char *value)
{
    uint64_t count = 0;

    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        char bound[32] = "+Inf";

        count += h->counts[i];
        if (i < HISTOGRAM_BOUNDS)
            snprintf(bound, sizeof bound, "%g", (double)histogram_bounds_ns[i] / LEASE_NS_PER_S);
        begin_sample(m, "_bucket", label, value, "le", bound);
        strbuf_add(m->out, "%" PRIu64 "\n", count);
    }
    begin_sample(m, "_sum", label, value, NULL, NULL);
    add_seconds(m->out, h->sum_ns);
    begin_sample(m, "_count", label, value, NULL, NULL);
    strbuf_add(m->out, "%" PRIu64 "\n", count);
}

/* ---------------------------------------------------------------- the families */

/* No sample without a health URL, or if this member does not lead: neither 0 nor 1 would be true. */
static void render_health(struct metrics *m, const struct view *v)
{
    add_family(m, "controller_healthy", "gauge",
               "The last result of health_url for the controller that leads here.");
    if (v->health != VIEW_HEALTH_UNKNOWN)
        add_sample(m, NULL, NULL, v->health == VIEW_HEALTHY);
    add_family(m, "health_answers_total", "counter", "Answers of health_url by result.");
    add_sample(m, "outcome", "healthy", v->counters.healthy_answers);
    add_sample(m, "outcome", "unhealthy", v->counters.unhealthy_answers);
}

static void render_crashes(struct metrics *m, const struct view *v)
{
    const struct crash_loop *loop = &v->details.crash_loop;
    bool active = v->details.crash_loop_reported;

    add_metric(m, "crash_loop", "gauge", active, "1: the controller is in a crash loop, on any members.");
    add_family(m, "last_crash_info", "gauge", "The last crash of the crash loop, with its exit status.");
    if (active) {
        begin_sample(m, "", "member", loop->member, "reason", loop->reason);
        strbuf_add(m->out, "1\n");
    }
}

static void render_lease(struct metrics *m, const struct view *v, const struct view_now *now)
{
    uint64_t fast = now->clocks.fast_ns;

    add_family(m, "role", "gauge", "The member's role: 1 for the one it has.");
    for (unsigned i = 0; i < LEASE_ROLES; i++)
        add_sample(m, "role", lease_role_name((enum lease_role)i), v->role == i);
    add_metric(m, "leader", "gauge", view_is_leader(v, now), "1: this member leads, as /leader says.");
    add_metric(m, "healthy", "gauge", view_unhealthy_reason(v, now) == NULL,
               "1: the sidecar is healthy, as /health says.");
    add_metric(m, "stopped", "gauge", v->row.stopped && !view_database_is_silent(v, now),
               "1: an operator has stopped the lease, so no member may lead.");
    add_metric(m, "unstopped", "gauge", v->stop_unconfirmed,
               "1: the controller must be stopped, but its check hook does not confirm it.");
    add_metric(m, "epoch", "gauge", v->epoch,
               "The epoch that this member leads with, or the highest it has seen.");
    add_metric(m, "epoch_seen", "gauge", v->epoch_seen, "The highest epoch that any member remembers.");
    add_metric(m, "regression", "gauge", v->regression, "Alarm: the epoch in the database went back.");
    add_metric(m, "drifted", "gauge", v->drifted, "1: the controller's files differ from the leader's.");
    add_duration_gauge(m, "ttl_seconds", v->timing.ttl_ns, "How long one renewal lasts.");
    add_duration_gauge(m, "remaining_seconds", sub_u64(v->deadline_fast_ns, fast),
                       "Remaining time of the lease held here.");
    add_duration_gauge(m, "hold_remaining_seconds", v->hold_left_ns,
                       "Remaining time of a hold that an operator asked for.");
}

/* Finds a repeat of an earlier finding, which must be skipped: Prometheus refuses duplicate series. */
static bool repeats_labels(const struct lease_report *report, const struct finding *finding)
{
    for (const struct finding *earlier = report->list; earlier < finding; earlier++)
        if (earlier->kind == finding->kind && strcmp(earlier->where, finding->where) == 0)
            return true;
    return false;
}

static void render_report(struct metrics *m, const struct lease_report *report)
{
    add_family(m, "finding", "gauge",
               "A finding in the report of the lease. 0: a note; 1: a warning; 2: a failure.");
    REPORT_FOREACH (finding, report) {
        if (finding->level == FINDING_OK || repeats_labels(report, finding))
            continue;
        begin_sample(m, "", "code", finding_code(finding), finding->where[0] ? "member" : NULL,
                     finding->where);
        strbuf_add(m->out, "%d\n", (finding->level >= FINDING_WARN) + (finding->level == FINDING_FAIL));
    }
}

static void render_takeover(struct metrics *m, const struct view *v, const struct view_now *now)
{
    const struct view_failover *failover = &v->details.failover;

    add_duration_gauge(m, "failover_limit_seconds", lease_timing_failover_ns(&v->timing),
                       "The promised time in which a lost leader is replaced.");
    add_family(m, "failover_age_seconds", "gauge", "Time since this member took over without a request.");
    if (failover->at_boot_ns != 0)
        add_ms_sample(m, "from", failover->from,
                      sub_u64(now->clocks.boot_ns, failover->at_boot_ns) / NS_PER_MS);
    add_family(m, "takeover_seconds", "gauge", "How soon this member could take over; +Inf: it could not.");
    if (view_is_leader(v, now))
        return;
    begin_sample(m, "", NULL, NULL, NULL, NULL);
    if (v->details.takeover_ns == LEASE_NEVER || view_is_stale(v, now))
        strbuf_add(m->out, "+Inf\n");
    else
        add_seconds(m->out, v->details.takeover_ns);
}

static void render_renewals(struct metrics *m, const struct view *v)
{
    const struct counters *c = &v->counters;

    add_family(m, "renewals_total", "counter", "Renewals of the lease by outcome.");
    for (unsigned i = 0; i < COUNTERS_OUTCOMES; i++)
        add_sample(m, "outcome", counters_outcome_name((enum counters_outcome)i), c->renewals[i]);
    add_family(m, "renewal_duration_seconds", "histogram", "Confirmed renewals: from sending to the answer.");
    add_histogram(m, &c->renewal_duration, NULL, NULL);
    add_metric(m, "elections_total", "counter", c->elections, "Times that this member won the lease.");
    add_family(m, "role_changes_total", "counter", "Role changes by new role.");
    for (unsigned i = 0; i < LEASE_ROLES; i++)
        add_sample(m, "role", lease_role_name((enum lease_role)i), c->role_changes[i]);
}

static void render_write_stalls(struct metrics *m, const struct view *v, const struct view_now *now)
{
    const struct freshness stall = view_write_stall(v, now);

    add_duration_gauge(m, "write_stall_seconds", stall.stale_ms * LEASE_NS_PER_MS,
                       "For how long writes have been stalled, or the database node has been behind.");
    add_family(m, "write_stall_leader_info", "gauge", "Writes are stalled, and this leader keeps leading.");
    if (stall.evidence == EVIDENCE_PULSE)
        add_sample(m, "leader", v->row.holder, 1);
    add_metric(m, "write_stalls_total", "counter", v->counters.write_stalls,
               "Write stalls in which this member extended its lease by pulses.");
    add_duration_gauge(m, "stall_timeout_seconds", v->stall_timeout_ns,
                       "How long a leader keeps leading in a write stall.");
    add_family(m, "stall_protected", "gauge", "1: this leader would keep leading through a write stall.");
    if (view_is_leader(v, now) && v->stall_cover != LEASE_COVER_OFF)
        add_sample(m, NULL, NULL, v->stall_cover == LEASE_COVER_READY);
    add_metric(m, "pulse_unreadable", "gauge", v->pulse_unreadable,
               "1: this member cannot read the pulse, so it cannot take over from a dead leader.");
}

static void render_floating_ips(struct metrics *m, const struct view_floating_ips *f)
{
    if (f->count == 0)
        return;
    add_family(m, "floating_ip_present", "gauge", "1: this host has that floating IP.");
    for (size_t i = 0; i < f->count; i++)
        add_sample(m, "address", f->list[i].address, f->list[i].present);
}

static void render_pauses(struct metrics *m, const struct counters *c)
{
    add_metric(m, "sync_pauses_total", "counter", c->pauses.count,
               "Pauses of the controller for a snapshot.");
    add_metric(m, "sync_pause_timeouts_total", "counter", c->pauses.timeouts,
               "Pauses that ended before the files were read.");
    add_family(m, "sync_paused_seconds_total", "counter", "The time of all pauses.");
    begin_sample(m, "", NULL, NULL, NULL, NULL);
    add_seconds(m->out, c->pauses.total_ns);
    add_duration_gauge(m, "sync_pause_max_seconds", c->pauses.max_ns, "The longest pause.");
}

/* If the lease syncs files, a member without the option sync exports these, too: it cannot take over. */
static void render_sync(struct metrics *m, const struct view *v, const struct view_now *now)
{
    const struct sync_status *s = &v->details.sync;

    if (s->state == SYNC_STATE_NONE && !v->row.syncs)
        return;
    add_family(m, "sync_state", "gauge", "The state of file sync on this host: 1 for the one it has.");
    for (enum sync_state state = SYNC_STATE_NONE; state <= SYNC_STATE_UNSTORED; state++)
        add_sample(m, "state", sync_state_name(state), s->state == state);
    add_metric(m, "sync_may_lead", "gauge", s->fit, "0: file sync keeps this member from being elected.");
    add_duration_gauge(m, "sync_unstored_seconds", view_unstored_ns(v, now),
                       "For how long this host has had changes that are not stored.");
    add_family(m, "sync_problem_info", "gauge",
               "Why files cannot be stored or applied here, and what to do.");
    if (s->problem.remedy[0]) {
        begin_sample(m, "", "problem", s->problem.text, "remedy", s->problem.remedy);
        strbuf_add(m->out, "1\n");
    }
    add_metric(m, "sync_pushes_total", "counter", s->pushes, "Snapshots that this host stored.");
    add_metric(m, "sync_failures_total", "counter", s->failures, "Steps of file sync that failed.");
    add_metric(m, "sync_sent_bytes_total", "counter", s->sent_bytes, "Bytes of files sent to the database.");
    render_pauses(m, &v->counters);
    if (s->snapshot == 0)
        return;
    add_metric(m, "sync_snapshot", "gauge", s->snapshot, "The number of the newest snapshot.");
    add_duration_gauge(m, "sync_snapshot_age_seconds", view_snapshot_age_ns(v, now),
                       "The age of that snapshot. It grows while no file changes, which is healthy.");
    add_metric(m, "sync_snapshot_files", "gauge", s->files, "The files and links in that snapshot.");
    add_metric(m, "sync_snapshot_bytes", "gauge", s->bytes, "Their size.");
    add_metric(m, "sync_snapshot_torn", "gauge", s->torn, "1: they kept changing while they were read.");
}

/* These metrics describe the whole lease, not this host. So every member exports them. */
static void render_sync_cost(struct metrics *m, const struct view *v, const struct view_now *now)
{
    _cleanup_(freep) struct sync_summary *files = malloc(sizeof *files);
    uint64_t percent;

    if (!files || !view_summarise_sync(v, now, files) || files->mode != SYNC_MODE_ON)
        return;
    add_duration_gauge(m, "sync_loss_seconds",
                       sync_cost_loss_ms(files, &v->row, view_write_stall(v, now).stale_ms) * LEASE_NS_PER_MS,
                       "A failover would now lose the changes of up to this time.");
    if (files->usage.known)
        add_metric(m, "sync_daily_bytes", "gauge", files->usage.bytes_per_day,
                   "The bytes that file sync writes to the database in a day.");
    add_family(m, "sync_limit_ratio", "gauge", "How much of each limit of file sync is used: 1 is all.");
    for (enum sync_limit i = 0; i < SYNC_LIMITS; i++) {
        if (!sync_limit_percent(files, i, &percent))
            continue;
        begin_sample(m, "", "limit", sync_limit_name(i), NULL, NULL);
        strbuf_add(m->out, "%" PRIu64 ".%02" PRIu64 "\n", percent / 100, percent % 100);
    }
}

static void render_open_alarms(struct metrics *m, const struct open_alarms *alarms, bool are_known)
{
    add_family(m, "open_alarms", "gauge", "Alarms of all members that are not acknowledged, as last read.");
    for (size_t i = 0; i < alarms->kind_count; i++)
        add_sample(m, "alarm", alarms->kinds[i].what, alarms->kinds[i].count);
    add_metric(m, "open_alarms_known", "gauge", are_known,
               "1: the open alarms were read in the last minute.");
}

/* Of the whole lease. Prometheus reserves the label "job". */
static void render_jobs(struct metrics *m, const struct jobs *jobs)
{
    add_family(m, "job_failures", "gauge", "The failed runs of a job since its last good one.");
    HEAP_FOREACH (job, jobs->list, jobs->count)
        add_sample(m, "name", job->last.job, job->failures);
    add_family(m, "job_running", "gauge", "1: the job runs now.");
    HEAP_FOREACH (job, jobs->list, jobs->count)
        add_sample(m, "name", job->last.job, job->running_on[0] != '\0');
    add_family(m, "job_last_run_info", "gauge", "The member that has made the job's last run.");
    HEAP_FOREACH (job, jobs->list, jobs->count) {
        begin_sample(m, "", "name", job->last.job, "host", job->last.member);
        strbuf_add(m->out, "1\n");
    }
    add_family(m, "job_last_exit_status", "gauge", "The exit status of that run.");
    HEAP_FOREACH (job, jobs->list, jobs->count)
        if (job->last.has_status)
            add_sample(m, "name", job->last.job, job->last.status);
    add_family(m, "job_last_start_timestamp_seconds", "gauge", "When that run began.");
    HEAP_FOREACH (job, jobs->list, jobs->count)
        add_ms_sample(m, "name", job->last.job, job->last.started_ms);
    add_family(m, "job_last_duration_seconds", "gauge", "How long it took.");
    HEAP_FOREACH (job, jobs->list, jobs->count)
        if (job->last.has_duration)
            add_ms_sample(m, "name", job->last.job, job->last.duration_ms);
    add_family(m, "job_last_success_timestamp_seconds", "gauge", "When the job's last good run began.");
    HEAP_FOREACH (job, jobs->list, jobs->count)
        if (job->good_ms != 0)
            add_ms_sample(m, "name", job->last.job, job->good_ms);
}

/* The counters also show an alarm that the database has not stored. */
static void render_alarms(struct metrics *m, const struct view *v)
{
    static const enum lease_note notes[] = {LEASE_NOTE_LOST, LEASE_NOTE_ROGUE, LEASE_NOTE_REGRESSION,
                                            LEASE_NOTE_NO_ROW, LEASE_NOTE_DUPLICATE};

    add_family(m, "alarms_total", "counter", "Alarms that this member raised.");
    for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
        add_sample(m, "alarm", lease_note_name(notes[i]), v->counters.alarms[notes[i]]);
    add_sample(m, "alarm", "late-fence", v->counters.late_fences);
    for (unsigned i = 0; i < COUNTERS_JOB_ALARMS; i++)
        add_sample(m, "alarm", counters_job_alarm_name(i), v->counters.job_alarms[i]);
    if (v->details.sync.state == SYNC_STATE_NONE)
        return;
    for (enum sync_note note = SYNC_NOTE_KEPT; note < SYNC_NOTES; note++)
        add_sample(m, "alarm", sync_note_name(note), v->counters.sync_alarms[note]);
}

static void render_hooks(struct metrics *m, const struct view *v)
{
    const struct counters *c = &v->counters;

    add_family(m, "hook_duration_seconds", "histogram",
               "Hooks that ended; fence: until the stop is confirmed.");
    for (unsigned i = 0; i < COUNTERS_HOOKS; i++)
        add_histogram(m, &c->hooks[i].duration, "hook", counters_hook_name((enum counters_hook)i));
    add_family(m, "hook_failures_total", "counter",
               "Hooks that failed, ran out of time or could not be run.");
    for (unsigned i = 0; i < COUNTERS_HOOKS; i++)
        add_sample(m, "hook", counters_hook_name((enum counters_hook)i), c->hooks[i].failures);
}

static void render_guardian_and_loop(struct metrics *m, const struct view *v, const struct view_now *now)
{
    const struct counters *c = &v->counters;

    add_metric(m, "guardian_up", "gauge", v->guardian_up, "1: the guardian runs.");
    add_metric(m, "guardian_restarts_total", "counter", c->guardian_starts > 0 ? c->guardian_starts - 1 : 0,
               "Times that the guardian had to be started again.");
    add_metric(m, "guardian_fences_total", "counter", counters_fence_count(c),
               "Times that the guardian stopped the controller.");
    add_duration_gauge(m, "clock_seconds", now->clocks.fast_ns,
                       "The clock that times leases. It must run at the same rate as other clocks.");
    add_metric(m, "watchdog_armed", "gauge", v->details.watchdog.armed, "1: a kernel watchdog is armed.");
    add_family(m, "watchdog_fault", "gauge", "1: the configured watchdog cannot be used.");
    if (v->details.watchdog.fault_name[0])
        add_sample(m, "fault", v->details.watchdog.fault_name, 1);
    add_duration_gauge(m, "loop_stall_max_seconds", v->details.loop_stall_max_ns,
                       "The longest time that one callback blocked the event loop.");
    add_family(m, "loop_lateness_seconds", "histogram", "How late the loop's timers were.");
    add_histogram(m, &v->details.lateness, NULL, NULL);
}

static void render_database(struct metrics *m, const struct view *v, const struct view_now *now)
{
    const struct client_status *s = &v->details.database;

    add_family(m, "database_heard_age_seconds", "gauge",
               "Time since the database last answered about the lease.");
    begin_sample(m, "", NULL, NULL, NULL, NULL);
    if (v->db_answered_fast_ns == 0)
        strbuf_add(m->out, "+Inf\n");
    else
        add_seconds(m->out, sub_u64(now->clocks.fast_ns, v->db_answered_fast_ns));
    add_family(m, "endpoint_in_use", "gauge", "1: the lease goes through this endpoint.");
    for (size_t i = 0; i < s->endpoint_count; i++)
        add_sample(m, "endpoint", s->endpoints[i].text, view_endpoint_in_use(v, i));
    add_family(m, "endpoint_failures_total", "counter", "Failures of an endpoint.");
    for (size_t i = 0; i < s->endpoint_count; i++)
        add_sample(m, "endpoint", s->endpoints[i].text, s->endpoints[i].failures);
    add_metric(m, "endpoint_switches_total", "counter", s->switches,
               "Times that the lease switched to another endpoint.");
    add_metric(m, "statements_total", "counter", s->statements, "Statements sent to the database.");
    add_metric(m, "bookkeeping_dropped_total", "counter", s->dropped,
               "Heartbeats, history and similar writes that were dropped: queue full or no answer.");
}

static void render_notices(struct metrics *m, const struct view_details *d)
{
    add_family(m, "notices_total", "counter", "Notices by receiver and outcome.");
    for (size_t i = 0; i < d->receiver_count; i++) {
        const char *const outcomes[] = {"delivered", "failed", "dropped"};
        const uint64_t counts[] = {d->receivers[i].delivered, d->receivers[i].failed,
                                   d->receivers[i].dropped};

        for (unsigned k = 0; k < 3; k++) {
            begin_sample(m, "", "receiver", d->receivers[i].name, "outcome", outcomes[k]);
            strbuf_add(m->out, "%" PRIu64 "\n", counts[k]);
        }
    }
    add_family(m, "notice_retries_total", "counter", "Notices that were tried again, by receiver.");
    for (size_t i = 0; i < d->receiver_count; i++)
        add_sample(m, "receiver", d->receivers[i].name, d->receivers[i].retries);
    add_family(m, "notices_waiting", "gauge", "Notices that wait, by receiver.");
    for (size_t i = 0; i < d->receiver_count; i++)
        add_sample(m, "receiver", d->receivers[i].name, d->receivers[i].waiting);
}

static void render_server(struct metrics *m, const struct view_now *now)
{
    add_metric(m, "http_requests_total", "counter", now->requests, "Requests answered here.");
    add_metric(m, "http_connections", "gauge", now->connections, "Connections that are open.");
    add_metric(m, "http_connections_dropped_total", "counter", now->dropped,
               "Connections closed for being idle or slow, some to make room for others.");
}

static void render_build(struct metrics *m, const char *version, const char *member)
{
    add_family(m, "build_info", "gauge", "The sidecar's version, and which member it is.");
    begin_sample(m, "", "version", version, "member", member);
    strbuf_add(m->out, "1\n");
}

void metrics_render_up(const char *lease, bool is_up, struct strbuf *out)
{
    struct metrics m = {.out = out, .lease = lease};

    add_metric(&m, "up", "gauge", is_up,
               "Only from web. 0: no sidecar answers here, or the jobs cannot be read.");
}

void metrics_render_commands(const char *lease, const char *member, const struct lease_summary *summary,
                             const struct lease_report *report, struct strbuf *out)
{
    struct metrics m = {.out = out, .lease = lease};

    render_build(&m, build_version, member);
    render_report(&m, report);
    render_open_alarms(&m, &summary->alarms, true);
    render_jobs(&m, &summary->jobs);
}

void metrics_render(const struct view *v, const struct view_now *now, struct strbuf *out)
{
    struct metrics m = {.out = out, .lease = v->constants.lease};

    render_build(&m, v->constants.version, v->constants.member);
    add_metric(&m, "old_build", "gauge", now->old_build,
               "1: another build was installed; the old one runs until the sidecar is restarted.");
    render_lease(&m, v, now);
    render_report(&m, view_report(v, now));
    render_takeover(&m, v, now);
    render_renewals(&m, v);
    render_write_stalls(&m, v, now);
    render_sync(&m, v, now);
    render_sync_cost(&m, v, now);
    render_floating_ips(&m, &v->details.floating_ips);
    render_open_alarms(&m, &v->details.alarms, v->details.alarms_known && !view_is_stale(v, now));
    render_alarms(&m, v);
    render_jobs(&m, &v->jobs);
    render_hooks(&m, v);
    render_health(&m, v);
    render_crashes(&m, v);
    render_guardian_and_loop(&m, v, now);
    render_database(&m, v, now);
    render_notices(&m, &v->details);
    render_server(&m, now);
}
