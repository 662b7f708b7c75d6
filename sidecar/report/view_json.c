#include "report/view_json.h"

#include "report/sync_cost.h"
#include "util/format.h"
#include "util/macro.h"

/* Keeps status.json small. The verbs, also those of older versions, read it only up to a fixed size. */
#define STATUS_WARNINGS_MAX 10

static json_t *u64_json(uint64_t value)
{
    return json_integer((json_int_t)value);
}

static json_t *ms_json(uint64_t ns)
{
    return u64_json(ns / LEASE_NS_PER_MS);
}

json_t *view_json_write_stall(const struct freshness *f, const struct lease_row *row)
{
    char text[FRESHNESS_TEXT_SIZE];

    if (f->stale_ms == 0)
        return json_null();
    return json_pack("{s:I, s:s?, s:b, s:s}", "age_ms", (json_int_t)f->stale_ms, "leader",
                     f->evidence != EVIDENCE_NONE ? row->holder : NULL, "pulsing",
                     f->evidence == EVIDENCE_PULSE, "text", freshness_describe(f, row, text, sizeof text));
}

void view_json_add_report(json_t *object, const struct lease_report *report, size_t max)
{
    json_t *warnings = json_array(), *notes = json_array();
    char line[REPORT_LINE_SIZE];
    bool more = false;

    REPORT_FOREACH (finding, report) {
        json_t *list = report_is_warning(finding) ? warnings : notes;

        if (json_array_size(list) == max)
            more = true;
        else if (finding->level != FINDING_OK)
            json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:s?}", "code", finding_code(finding),
                                                  "level", finding_level_name(finding->level), "text",
                                                  report_line(finding, line), "action", finding->remedy,
                                                  "member", finding->where[0] ? finding->where : NULL));
    }
    json_object_set_new(object, "warnings", warnings);
    json_object_set_new(object, "more_warnings", json_boolean(more || report->count == REPORT_FINDINGS_MAX));
    json_object_set_new(object, "notes", notes);
}

void view_json_add_sync_cost(json_t *o, const struct sync_summary *s, const struct lease_row *row,
                             uint64_t stall_ms)
{
    json_t *percents = json_object();
    bool on = s->mode == SYNC_MODE_ON;
    uint64_t percent;

    for (enum sync_limit i = 0; i < SYNC_LIMITS; i++)
        json_object_set_new(percents, sync_limit_name(i),
                            sync_limit_percent(s, i, &percent) ? u64_json(percent) : json_null());
    json_object_set_new(o, "loss_ms", on ? u64_json(sync_cost_loss_ms(s, row, stall_ms)) : json_null());
    json_object_set_new(o, "bytes_per_day",
                        on && s->usage.known ? u64_json(s->usage.bytes_per_day) : json_null());
    json_object_set_new(o, "busiest_file", json_pack("s?", s->busiest[0] ? s->busiest : NULL));
    json_object_set_new(o, "limit_percent", percents);
}

json_t *view_json_sync(const struct sync_summary *s, const struct lease_row *row, uint64_t stall_ms)
{
    static const char *const modes[] = {"unknown", "unseeded", "on", "off"};
    const struct sync_member *m = sync_summary_unstored(s, row);
    json_t *o = json_pack("{s:s, s:s?, s:o, s:o, s:b, s:s, s:s}", "state", modes[s->mode], "unstored_on",
                          m ? m->name : NULL, "files", u64_json(s->files), "bytes", u64_json(s->bytes),
                          "torn", s->torn, "problem", m ? m->problem : "", "remedy", m ? m->remedy : "");

    json_object_set_new(o, "snapshot", s->snapshot != 0 ? u64_json(s->snapshot) : json_null());
    json_object_set_new(o, "proven", s->proven != 0 ? u64_json(s->proven) : json_null());
    json_object_set_new(o, "age_ms", s->snapshot != 0 ? u64_json(s->age_ms) : json_null());
    json_object_set_new(o, "unstored_ms", m ? u64_json(m->unstored_ms) : json_null());
    view_json_add_sync_cost(o, s, row, stall_ms);
    return o;
}

/* Returns NULL on a member that does not hold the lease: only the holder knows its stall protection. */
static const char *protection_name(enum lease_stall_cover cover)
{
    switch (cover) {
    case LEASE_COVER_READY: return "ready";
    case LEASE_COVER_OFF: return "off";
    case LEASE_COVER_NEEDS_UPGRADE: return "needs-upgrade";
    case LEASE_COVER_NEEDS_NODES: return "needs-nodes";
    case LEASE_COVER_NOT_HOLDER: break;
    }
    return NULL;
}

static json_t *last_start_json(const struct member_detail *d)
{
    const struct member_start *s = &d->start;
    bool failed = s->result == START_FAILED;

    if (!d->known)
        return json_null();
    return json_pack("{s:s, s:s?, s:s?, s:s?, s:b}", "result", start_result_name(s->result), "at",
                     s->at[0] ? s->at : NULL, "cause", failed ? s->cause : NULL, "log",
                     failed ? s->log : NULL, "acknowledged", failed && s->acknowledged);
}

static json_t *drain_json(const struct rows_drain *d)
{
    return d->member[0] ? json_pack("{s:s, s:s, s:s}", "at", d->at, "by", d->by, "reason", d->reason)
                        : json_null();
}

json_t *view_json_member(const struct member_context *context, const struct rows_member *m)
{
    char comment[2 * ROWS_TEXT_MAX + 128], state[2] = {member_status_state_char(context, m)};

    member_status_comment(context, m, comment, sizeof comment);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:I, s:I, s:i, s:s, s:b, s:o, s:o, s:o}", "state", state,
                     "name", m->member.name, "role", m->role, "version", m->version, "address", m->address,
                     "port", (int)m->port, "epoch", (json_int_t)member_status_epoch(context, m), "seen_ms",
                     (json_int_t)m->seen_ms, "priority", (int)m->member.priority, "comment", comment,
                     "starting", member_status_starting(context, m), "takeover_ms",
                     m->has_takeover && state[0] == 'f' ? u64_json(m->takeover_ms) : json_null(),
                     "last_start", last_start_json(&m->detail), "drained", drain_json(&m->drain));
}

static json_t *endpoints_json(const struct view *v)
{
    const struct client_status *s = &v->details.database;
    json_t *list = json_array();

    for (size_t i = 0; i < s->endpoint_count; i++) {
        const char *error =
            s->endpoints[i].error_text[0] ? s->endpoints[i].error_text : s->endpoints[i].unusable;

        json_array_append_new(list, json_pack("{s:s, s:b, s:o, s:s}", "endpoint", s->endpoints[i].text,
                                              "in_use", view_endpoint_in_use(v, i), "failures",
                                              u64_json(s->endpoints[i].failures), "error", error));
    }
    return list;
}

static json_t *receivers_json(const struct view_details *d)
{
    json_t *list = json_array();

    for (const struct view_receiver *r = d->receivers; r < d->receivers + d->receiver_count; r++)
        json_array_append_new(list, json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:s}", "name", r->name,
                                              "put", u64_json(r->put), "delivered", u64_json(r->delivered),
                                              "failed", u64_json(r->failed), "dropped", u64_json(r->dropped),
                                              "retries", u64_json(r->retries), "waiting",
                                              u64_json(r->waiting), "error", r->error));
    return list;
}

static json_t *reload_json(const struct view_reload *r)
{
    json_t *options = json_array();

    for (const char *name = r->waits_for_restart, *end; (end = strchr(name, ' ')); name = end + 1)
        json_array_append_new(options, json_pack("s%", name, (size_t)(end - name)));
    return json_pack("{s:I, s:s, s:o}", "at", (json_int_t)r->at_s, "mistake", r->error, "waits_for_restart",
                     options);
}

static json_t *pauses_json(const struct counters *c)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "count", u64_json(c->pauses.count), "timeouts",
                     u64_json(c->pauses.timeouts), "total_us", u64_json(c->pauses.total_ns / 1000), "max_us",
                     u64_json(c->pauses.max_ns / 1000));
}

static json_t *sync_json(const struct view *v)
{
    const struct sync_status *s = &v->details.sync;
    json_t *o = json_pack("{s:s, s:b, s:b, s:s, s:s, s:b}", "state", sync_state_name(s->state), "may_lead",
                          s->fit, "owner", s->owner, "problem", s->problem.text, "remedy", s->problem.remedy,
                          "missed_flush", v->details.missed_flush);

    json_object_set_new(o, "withheld", json_boolean(s->withheld));
    json_object_set_new(o, "snapshot", s->snapshot != 0 ? u64_json(s->snapshot) : json_null());
    json_object_set_new(o, "proven", s->proven != 0 ? u64_json(s->proven) : json_null());
    json_object_set_new(o, "stored_at", s->snapshot != 0 ? u64_json(s->stored_s) : json_null());
    json_object_set_new(o, "files", u64_json(s->files));
    json_object_set_new(o, "bytes", u64_json(s->bytes));
    json_object_set_new(o, "torn", json_boolean(s->torn));
    json_object_set_new(o, "unstored_ms",
                        s->unstored_since_ns != 0 ? ms_json(sync_unstored_ns(s, v->at.boot_ns))
                                                  : json_null());
    json_object_set_new(o, "done_bytes", u64_json(s->done_bytes));
    json_object_set_new(o, "total_bytes", u64_json(s->total_bytes));
    json_object_set_new(o, "pauses", pauses_json(&v->counters));
    /* `files push` polls this field to learn the result of its request. */
    json_object_set_new(o, "last_push",
                        json_pack("{s:o, s:b}", "boot_ns", u64_json(s->request_ns), "ok", s->request_ok));
    return o;
}

static json_t *failback_json(const struct view_failback *f)
{
    static const char *const states[] = {"off", "idle", "waiting", "paused", "overruled"};

    return json_pack("{s:s, s:o, s:o}", "state", states[f->state], "in_ms",
                     f->state == VIEW_FAILBACK_WAITING ? ms_json(f->left_ns) : json_null(), "failures",
                     u64_json(f->failures));
}

static json_t *floating_ips_json(const struct view_floating_ips *f)
{
    json_t *list = json_array();

    for (const struct view_floating_ip *ip = f->list; ip < f->list + f->count; ip++)
        json_array_append_new(list, json_pack("{s:s, s:s, s:b}", "address", ip->address, "interface",
                                              ip->interface, "present", ip->present));
    return json_pack("{s:o, s:s, s:s}", "addresses", list, "problem", f->problem.text, "remedy",
                     f->problem.remedy);
}

static void add_optional_fields(const struct view *v, json_t *o)
{
    static const char *const health_names[] = {"not asked", "healthy", "unhealthy"};
    const struct view_details *d = &v->details;
    const struct view_watchdog *w = &d->watchdog;

    if (v->constants.has_health_url)
        json_object_set_new(o, "health_url",
                            json_pack("{s:s, s:s}", "state", health_names[v->health], "why",
                                      v->health == VIEW_HEALTH_UNKNOWN ? "" : d->health_text));
    if (d->forced_stop[0])
        json_object_set_new(o, "forced_stop", json_string(d->forced_stop));
    /* `enable` polls this field to learn whether the running controller was adopted. */
    if (d->adoption.state != LEASE_ADOPTION_NONE)
        json_object_set_new(
            o, "adoption",
            json_pack("{s:b, s:b, s:b, s:s?, s:o}", "done", d->adoption.state == LEASE_ADOPTION_DONE,
                      "restarted", d->adoption.state == LEASE_ADOPTION_RESTARTED, "stopped",
                      d->adoption.stopped, "refusal", d->adoption.refusal[0] ? d->adoption.refusal : NULL,
                      "watch_left_ms", ms_json(d->adoption.watch_left_ns)));
    if (d->sync.state != SYNC_STATE_NONE)
        json_object_set_new(o, "sync", sync_json(v));
    if (d->failback.state != VIEW_FAILBACK_OFF)
        json_object_set_new(o, "failback", failback_json(&d->failback));
    if (d->floating_ips.count > 0 || d->floating_ips.problem.text[0])
        json_object_set_new(o, "floating_ip", floating_ips_json(&d->floating_ips));
    if (w->configured)
        json_object_set_new(o, "watchdog",
                            json_pack("{s:s, s:b, s:s, s:s}", "device", w->device, "armed", w->armed, "fault",
                                      w->fault.text, "advice", w->fault.remedy));
}

/* False: the field "holder" may be outdated, because this member has no recent read of the lease row. */
static bool holder_is_known(const struct view *v)
{
    const struct view_now now = {.clocks = v->at};

    return view_is_leader(v, &now) || (v->row_known && !view_database_is_silent(v, &now));
}

json_t *view_json(const struct view *v)
{
    const struct view_details *d = &v->details;
    bool held = v->row_known && v->row.state != LEASE_ROW_FREE;
    json_t *o = json_object();

    json_object_set_new(o, "lease", json_string(v->constants.lease));
    json_object_set_new(o, "member", json_string(v->constants.member));
    json_object_set_new(o, "pid", json_integer(v->constants.pid));
    json_object_set_new(o, "written", json_integer(d->written_s));
    json_object_set_new(o, "role", json_string(lease_role_name(v->role)));
    json_object_set_new(o, "reason", json_string(lease_reason_name(v->reason)));
    json_object_set_new(o, "why_not_leader", json_string(d->why_not.text));
    json_object_set_new(o, "epoch", u64_json(v->epoch));
    json_object_set_new(o, "time_left_ms", ms_json(sub_u64(v->deadline_fast_ns, v->at.fast_ns)));
    json_object_set_new(o, "hold_left_ms", ms_json(v->hold_left_ns));
    json_object_set_new(o, "takeover_ms",
                        d->takeover_ns == LEASE_NEVER ? json_null() : ms_json(d->takeover_ns));
    json_object_set_new(o, "holder", json_string(held ? v->row.holder : ""));
    json_object_set_new(o, "holder_known", json_boolean(holder_is_known(v)));
    json_object_set_new(o, "guardian", json_boolean(v->guardian_up));
    json_object_set_new(o, "regression", json_boolean(v->regression));
    json_object_set_new(o, "last_error", json_string(d->last_error));
    json_object_set_new(o, "guardian_pid", json_integer(d->guardian_pid));
    json_object_set_new(o, "loop_stall_max_us", u64_json(d->loop_stall_max_ns / 1000));
    json_object_set_new(o, "endpoints", endpoints_json(v));
    json_object_set_new(o, "loop_stall_own_max_us", u64_json(d->loop_stall_own_max_ns / 1000));
    json_object_set_new(o, "containment", json_string(v->constants.has_cgroups ? "cgroup" : "session"));
    json_object_set_new(o, "receivers", receivers_json(d));
    json_object_set_new(o, "reload", reload_json(&d->reload));
    json_object_set_new(o, "action", json_string(d->why_not.remedy));
    json_object_set_new(o, "starting", json_boolean(d->starting));
    json_object_set_new(o, "name_confirmed", json_boolean(d->name_confirmed));
    json_object_set_new(o, "rank", u64_json(d->rank));
    json_object_set_new(o, "last_error_at", json_integer(d->last_error_at_s));
    json_object_set_new(o, "drift", json_string(d->drift));
    json_object_set_new(o, "units", json_string(v->constants.units));
    json_object_set_new(o, "write_stall", view_json_write_stall(&v->write_stall, &v->row));
    json_object_set_new(o, "stall_protection", json_pack("s?", protection_name(v->stall_cover)));
    view_json_add_report(o, &v->report, STATUS_WARNINGS_MAX);
    add_optional_fields(v, o);
    return o;
}

json_t *view_json_for_request(const struct view *v, const struct view_now *now)
{
    const struct freshness stall = view_write_stall(v, now);

    if (v->details.written_s == 0)
        return NULL;
    json_t *o = view_json(v);

    json_object_set_new(o, "source", json_string("sidecar"));
    json_object_set_new(o, "age_s", json_integer(now->wall_s - v->details.written_s));
    json_object_set_new(o, "answers", json_boolean(!view_is_stale(v, now)));
    json_object_set_new(o, "time_left_ms", ms_json(sub_u64(v->deadline_fast_ns, now->clocks.fast_ns)));
    json_object_set_new(o, "write_stall", view_json_write_stall(&stall, &v->row));
    view_json_add_report(o, view_report(v, now), STATUS_WARNINGS_MAX);
    return o;
}

static json_t *time_json(uint64_t ms)
{
    return json_pack("s?", ms == 0 ? NULL : format_utc_ms(ms, ' ', (char[FORMAT_TIME_SIZE]){""}));
}

json_t *view_json_jobs(const struct jobs *jobs)
{
    json_t *list = json_array();

    for (const struct job *job = jobs->list; job < jobs->list + jobs->count; job++) {
        const struct run *run = &job->last;

        json_array_append_new(
            list, json_pack("{s:s, s:s, s:o, s:o, s:s, s:o, s:s, s:s, s:o, s:o, s:s?, s:o, s:o}", "job",
                            run->job, "member", run->member, "started_at", time_json(run->started_ms),
                            "duration_ms", run->has_duration ? u64_json(run->duration_ms) : json_null(),
                            "outcome", run_outcome_name(run->outcome), "exit_status",
                            run->has_status ? u64_json(run->status) : json_null(), "cause", run->cause,
                            "text", run_describe(run, (char[RUN_TEXT_SIZE]){""}), "failures",
                            u64_json(job->failures), "last_good_at", time_json(job->good_ms), "running_on",
                            job->running_on[0] ? job->running_on : NULL, "running_since",
                            time_json(job->running_since_ms), "next_at", time_json(job->next_ms)));
    }
    return list;
}
