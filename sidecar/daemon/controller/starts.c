#include "daemon/controller/starts.h"

#include <stdio.h>
#include <stdlib.h>

#include "controller/command.h"
#include "daemon/controller/crashes.h"
#include "daemon/files/sync_child.h"
#include "daemon/web/monitors.h"
#include "database/facts/reason.h"
#include "report/member_status.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

/* ---------------------------------------------------------------- when a controller worked last */

static void note_up(struct starts *s, uint64_t epoch)
{
    s->up_epoch = epoch;
    s->up_ns = clocks_boot_ns();
}

/*
 * Does the holder @m have a working controller? One that is being stopped still counts, because a stop within
 * its time limit is no outage.
 */
static bool holder_is_up(const struct starts *s, const struct rows_member *m)
{
    if (rows_member_silent(m, s->ctx->config->timing.ttl_ns / LEASE_NS_PER_MS, &s->ctx->lease->row))
        return false;
    if (rows_member_has_role(m, "demoting"))
        return m->member.epoch_seen == s->up_epoch && rows_member_reason(m) != ROWS_REASON_UNSTOPPED;
    return rows_member_has_role(m, "leader") && !member_status_unproven(m);
}

void starts_observe_members(struct starts *s)
{
    uint64_t epoch = s->ctx->lease->row.version.epoch;
    size_t count;
    const struct rows_member *members = client_members(s->ctx->client, &count);

    for (const struct rows_member *m = members; m < members + count; m++) {
        const struct member_start *start = &m->detail.start;

        if (m->held_last && !s->ctx->lease->holding && holder_is_up(s, m))
            note_up(s, m->member.epoch_seen);
        /* A controller may have run well between two of our reads of the member table. */
        if (start->result == START_GOOD && start->epoch > s->up_epoch)
            note_up(s, start->epoch);
        /*
         * The latest start has failed. Take the outage's beginning from that member's row, because the outage
         * may be older than this sidecar.
         */
        if (start->result == START_FAILED && start->epoch == epoch && epoch != 0) {
            s->up_epoch = min_u64(s->up_epoch, epoch - 1);
            s->up_ns = min_u64(s->up_ns, 1 + sub_u64(clocks_boot_ns(), m->detail.down_ms * LEASE_NS_PER_MS));
        }
    }
}

/* ---------------------------------------------------------------- causes */

const char *starts_timeout_hint(const struct starts *s, const struct hook_run *run)
{
    const struct config *c = s->ctx->config;

    if (run->kind != HOOK_PROMOTE || run->current_part + 1 != run->part_count ||
        (c->is_shipped[SCRIPT_PROMOTE] && !config_driver(c)->wraps_scripts))
        return NULL;
    return "A start must return: if it is slow, raise promote_budget. For a program that stays in the "
           "foreground, use --command (controller_command)";
}

void starts_record_hook(struct starts *s, enum hook_kind kind, const struct hook_run *run,
                        enum hook_outcome outcome, const char *detail)
{
    const char *path = run && run->current_part < run->part_count ? run->parts[run->current_part] : NULL;
    const char *extra = s->ctx->config->extra_hooks;
    char *text = kind == HOOK_PROMOTE ? s->start_failure : s->stop_failure;
    bool is_extra = path && extra[0] && config_paths_overlap(extra, path);

    text[0] = '\0';
    if (kind == HOOK_PROMOTE)
        s->promote_ran = outcome == HOOK_OK || (path && !is_extra && outcome != HOOK_NOT_RUN);
    if (outcome == HOOK_OK)
        return;
    if (path) {
        if (config_driver(s->ctx->config)->wraps_scripts && !is_extra)
            snprintf(text, DETAIL_TEXT_SIZE, "%s ", hook_kind_name(run->kind));
        else
            snprintf(text, DETAIL_TEXT_SIZE, "the %s hook %s ",
                     is_extra ? "extra" : hook_kind_name(run->kind), path);
        if (outcome == HOOK_FAILED)
            strbuf_append_or_cut(text, DETAIL_TEXT_SIZE, "failed with exit status %d", run->code);
        else
            strbuf_append_or_cut(text, DETAIL_TEXT_SIZE, "%s",
                                 outcome == HOOK_TIMED_OUT ? "did not end in time" : "could not be run");
        if (outcome == HOOK_TIMED_OUT && !detail[0] && starts_timeout_hint(s, run))
            strbuf_append_or_cut(text, DETAIL_TEXT_SIZE, ". %s", starts_timeout_hint(s, run));
    }
    strbuf_append_or_cut(text, DETAIL_TEXT_SIZE, "%s%s", path && detail[0] ? ": " : "", detail);
    utf8_sanitise(text);
}

void starts_record_timeout(struct starts *s, const struct hook_run *overdue)
{
    if (overdue)
        starts_record_hook(s, overdue->kind, overdue, HOOK_TIMED_OUT, "");
}

static const char *find_cause(const struct starts *s, enum lease_reason reason)
{
    const struct health_answer *health = monitors_last_health(s->uses.monitors);
    const char *files = sync_child_status(s->uses.sync)->problem.text;

    if (reason == LEASE_REASON_SYNC && files[0])
        return files;
    if (reason != LEASE_REASON_UNHEALTHY)
        return reason_explain(reason);
    return health->epoch == s->last.epoch && !health->ok ? "health_url did not report a healthy controller"
                                                         : "the controller did not pass its check";
}

/* Says where to find the sidecar's log, which has the hooks' output. systemd sets INVOCATION_ID. */
static void name_sidecar_log(const struct starts *s, char ret[DETAIL_TEXT_SIZE])
{
    if (getenv("INVOCATION_ID"))
        snprintf(ret, DETAIL_TEXT_SIZE, "journalctl -u galera-lease@%s", s->ctx->config->name);
    else
        strcpy(ret, "the output of galera-lease run");
}

static void name_controller_log(const struct starts *s, char log[DETAIL_TEXT_SIZE])
{
    char path[DETAIL_TEXT_SIZE];
    struct strbuf command;

    if (s->ctx->config->controller_unit[0]) {
        strbuf_init(&command, log, DETAIL_TEXT_SIZE);
        strbuf_add(&command, "journalctl -u galera-lease@%s", s->ctx->config->name);
        WORDLIST_FOREACH (unit, s->ctx->config->controller_unit)
            strbuf_add(&command, " -u %s", unit.word);
    } else if (fsio_read(FSIO_PATH(s->ctx->config->run_dir, RUN_LOG_PATH), path, sizeof path, NULL) == 0 &&
               path[0] == '/') {
        path[strcspn(path, "\n")] = '\0';
        utf8_copy(log, DETAIL_TEXT_SIZE, path);
    } else if (!getenv("INVOCATION_ID") &&
               fsio_exists(FSIO_PATH(s->ctx->config->run_dir, RUN_CONTROLLER_LOG))) {
        utf8_copy(log, DETAIL_TEXT_SIZE, FSIO_PATH(s->ctx->config->run_dir, RUN_CONTROLLER_LOG));
    }
}

/*
 * Replaces the failed start's cause with a more exact one: the hook's failure or, better, the controller's
 * recorded exit status.
 */
static void refine_cause(struct starts *s)
{
    struct member_start *last = &s->last;
    char status[DETAIL_TEXT_SIZE];

    if (s->start_failure[0])
        strcpy(last->cause, s->start_failure);
    crashes_read_exit_status(s->ctx->config->run_dir, last->epoch, status, sizeof status);
    if (!status[0])
        return;
    utf8_copy(last->cause, sizeof last->cause,
              s->ctx->config->controller_unit[0]
                  ? status
                  : FORMAT(DETAIL_TEXT_SIZE, "the controller ended: %s", status));
    name_controller_log(s, last->log);
}

/* ---------------------------------------------------------------- results */

static void set_result(struct starts *s, enum start_result result, uint64_t epoch)
{
    s->last = (struct member_start){.result = result, .epoch = epoch};
    format_utc_ms(clocks_wall_ms(), ' ', s->last.at);
    s->open_epoch = 0;
}

static void record_failure(struct starts *s, uint64_t epoch, enum lease_reason reason)
{
    set_result(s, START_FAILED, epoch);
    s->last.repeated = epoch > s->up_epoch + 1;
    s->failed_after_ns = clocks_boot_ns() - s->opened_ns;
    s->down_since_ns = s->up_ns;
    s->promote_ran =
        s->promote_ran && (reason == LEASE_REASON_PROMOTE_FAILED || reason == LEASE_REASON_UNHEALTHY);
    s->awaits_exit_status = true;
    utf8_copy(s->last.cause, sizeof s->last.cause, find_cause(s, reason));
    name_sidecar_log(s, s->last.log);
    if (reason == LEASE_REASON_UNHEALTHY || s->ctx->config->controller_unit[0])
        name_controller_log(s, s->last.log);
    refine_cause(s);
}

/*
 * Does this role change mean that a start has failed? Not if the holder knew that it could not start, and
 * made no attempt (R9). That member is reported as unable to lead instead.
 */
static bool is_failure(const struct starts *s, const struct lease_command *c)
{
    enum lease_reason reason = c->note.reason;

    if (c->note.role != LEASE_DEMOTING)
        return false;
    if (c->note.from == LEASE_ACQUIRING)
        return reason == LEASE_REASON_SYNC || reason == LEASE_REASON_GUARDIAN ||
               (reason == LEASE_REASON_UNVERIFIED && !s->ctx->lease->restart.impossible);
    if (c->note.from == LEASE_LEADER)
        return s->ctx->lease->verdict.failed;
    return c->note.from == LEASE_PROMOTING &&
           (reason == LEASE_REASON_PROMOTE_FAILED || reason == LEASE_REASON_DEADLINE);
}

/*
 * R22.3: a start has failed, the controller has started again, and a drill now moves the lease away. True if
 * that second run was shorter than the failed one. It then proves nothing, even if it passed a check.
 */
static bool drill_cuts_retry_short(const struct starts *s, const struct lease_command *c)
{
    return c->note.from == LEASE_LEADER && c->note.reason == LEASE_REASON_SWITCHOVER &&
           s->failure.result == START_FAILED && s->failure.epoch + 1 == c->note.epoch &&
           clocks_boot_ns() - s->opened_ns < s->failed_after_ns;
}

/*
 * If our guardian must kill the controller, the stop counts as an outage. Records that the outage began when
 * the controller last worked, so that the next heartbeat can report that time.
 */
static void track_failed_stop(struct starts *s)
{
    const struct lease *l = s->ctx->lease;

    if (l->stop.phase == LEASE_STOP_FENCE && l->holding && !rows_lease_is_blocked(&l->row))
        s->down_since_ns = s->up_ns;
}

void starts_apply_note(struct starts *s, const struct lease_command *c, const struct hook_run *overdue,
                       enum action_origin origin)
{
    if (c->note.note == LEASE_NOTE_STOPPED) {
        if (s->awaits_exit_status)
            refine_cause(s);
        s->awaits_exit_status = false;
        s->start_failure[0] = s->stop_failure[0] = '\0';
    }
    track_failed_stop(s);
    if (c->note.note != LEASE_NOTE_ROLE)
        return;
    bool resumes = c->note.from == LEASE_ACQUIRING && c->note.role == LEASE_LEADER &&
                   c->note.reason == LEASE_REASON_RESUME;

    if (c->note.from == LEASE_ACQUIRING && c->note.role == LEASE_DEMOTING &&
        c->note.reason == LEASE_REASON_RESTART)
        note_up(s, c->note.epoch); /* R14.8: the controller has worked until this restart */
    if (c->note.role == LEASE_PROMOTING || resumes) {
        s->open_epoch = c->note.epoch;
        s->opened_ns = clocks_boot_ns();
        if (s->last.result == START_FAILED)
            s->failure = s->last;
        s->resumed = resumes;
        s->awaits_exit_status = false;
    } else if (is_failure(s, c)) {
        /* Record a timeout now: hooks_kill() runs only after the heartbeat that reports this failure. */
        starts_record_timeout(s, overdue);
        record_failure(s, c->note.epoch, c->note.reason);
    } else if (c->note.role != LEASE_LEADER) {
        s->open_epoch = 0;
        if (origin == ORIGIN_DRILL && drill_cuts_retry_short(s, c))
            s->last = s->failure;
    }
}

bool starts_is_unproven(const struct starts *s)
{
    return s->ctx->lease->role == LEASE_LEADER && s->open_epoch != 0 && !s->resumed;
}

void starts_update(struct starts *s)
{
    const struct lease *l = s->ctx->lease;
    bool stop_failed = l->stop.phase == LEASE_STOP_FENCE;

    if (s->open_epoch != 0 && l->role == LEASE_LEADER && l->verdict.good_fast_ns != 0) {
        set_result(s, START_GOOD, s->open_epoch);
        s->down_since_ns = 0;
        s->ctx->heartbeat_due = s->ctx->status_due = true;
    }
    bool works = l->role == LEASE_LEADER && !starts_is_unproven(s);
    bool stops = l->role == LEASE_DEMOTING && l->holding && l->own.epoch == s->up_epoch && !stop_failed;

    if (works || stops)
        note_up(s, l->own.epoch);
    else if (l->watch.row_known && (s->up_ns == 0 || rows_lease_is_blocked(&l->row)))
        note_up(s, l->row.version.epoch);
    track_failed_stop(s);
}
