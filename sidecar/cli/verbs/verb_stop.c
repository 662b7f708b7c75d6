/* stop and start (R16): the database blocks all claims, and these verbs wait for the effect. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/running_job.h"
#include "cli/lease_rows.h"
#include "cli/outcome.h"
#include "cli/session_wait.h"
#include "database/blocking/blocking_request.h"
#include "database/sql/request_outcome.h"
#include "database/sql/sync_sql.h"
#include "database/sql/verb_sql.h"
#include "report/stop_text.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"

#define POLL_NS        (100 * NS_PER_MS)
#define OUTCOME_LAG_NS (3 * LEASE_NS_PER_S) /* the leader writes the outcome after the release */
#define READ_MAX_NS    (10 * LEASE_NS_PER_S)

struct block_job {
    const char *verb;
    struct session *session;
    uint64_t until_ns;  /* CLOCK_BOOTTIME */
    bool block_changed; /* by this call */
    bool has_repeated;  /* the call */
    bool latest_valid;  /* @latest was read after the call */
    struct lease_rows latest;

    struct request_outcome outcome; /* of the request that this stop has filed; OPEN: none */
};

static void job_deinit(struct block_job *job)
{
    lease_rows_deinit(&job->latest);
}

static int print_refusal(const struct block_job *job)
{
    const struct blocking_error *error = blocking_error(job->session->db);

    if (error->outcome == LEASE_RESULT_UNKNOWN)
        return output_verb_fail(CLI_TIMEOUT, job->verb,
                                "%s: %s: it is unknown whether that took effect: repeat it", error->endpoint,
                                error->text);
    return session_fail(job->session, "nothing was changed");
}

/* Calls the procedure that has the verb's name. @reason NULL: it takes none. */
static int call_procedure(struct block_job *job, const char *reason)
{
    struct session *s = job->session;
    uint64_t changed = 0;
    int r = session_connect(s, SESSION_WRITES) ?: session_read_lease(s, false, &job->latest.row);

    if (r != CLI_OK)
        return r;
    r = blocking_call_on_lease(s->db, job->verb, s->config->name, reason, &changed);
    job->block_changed = changed != 0;
    return r == BLOCKING_OK ? CLI_OK : print_refusal(job);
}

/* Reads causally: a lagging node may show a free row that is held by now. */
static bool read_state(struct block_job *job)
{
    struct session *s = job->session;
    bool found = false;

    member_rows_deinit(&job->latest.members);
    job->latest_valid =
        blocking_read_lease(s->db, true, s->config->name, &job->latest.row, &found) == BLOCKING_OK && found &&
        blocking_read_members(s->db, false, s->config->name, &job->latest.members) == BLOCKING_OK;
    return job->latest_valid;
}

/* Even --no-wait needs the state, for warnings and refusals. So it, too, tries each endpoint. */
static bool may_look_again(const struct block_job *job, const struct session_wait *wait)
{
    const struct session *s = job->session;

    return s->options->wait ||
           (blocking_error(s->db)->result != BLOCKING_OK && wait->failures < s->config->endpoint_count);
}

static bool has_leader(const struct block_job *job)
{
    const struct listing listing = lease_rows_listing(&job->latest, job->session->config);

    return job->latest_valid && job->latest.row.state == LEASE_ROW_HELD && listing_has_leader(&listing);
}

/* @code: the exit code if the output can be written. */
static int print_json(const struct block_job *job, bool done, int code)
{
    const struct lease_row *row = &job->latest.row;
    json_t *j = json_pack("{s:s, s:b, s:b, s:s?, s:s?, s:I, s:s?}", "lease", job->session->config->name,
                          "changed", job->block_changed, "done", done, "holder",
                          row->state != LEASE_ROW_FREE ? row->holder : NULL, "leader",
                          has_leader(job) ? row->holder : NULL, "epoch", (json_int_t)row->version.epoch,
                          "retired_by", row->retired ? row->retired_by : NULL);

    if (job->outcome.forced[0])
        json_object_set_new(j, "forced_stop", json_string(job->outcome.forced));
    return output_json(stdout, j) == CLI_OK ? code : CLI_FAILED;
}

static int print_unreadable(const struct block_job *job)
{
    const struct blocking_error error = blocking_take_error(job->session->db);

    if (error.text[0])
        output_error("%s: %s", error.endpoint, error.text);
    return output_verb_fail(CLI_UNREACHABLE, job->verb,
                            "the lease cannot be read now, so it is unknown whether the controller runs. "
                            "Repeat this, or run {check}");
}

/* ------------------------------------------------------------------ stop */

/*
 * A number that changes as long as the holder's sidecar runs. It includes the heartbeat, because a restarted
 * sidecar no longer renews the lease, but will still release it.
 */
static uint64_t sum_holder_counters(const struct lease_rows *s)
{
    for (const struct rows_member *m = s->members.list; m < s->members.list + s->members.count; m++)
        if (strcmp(m->member.name, s->row.holder) == 0)
            return s->row.version.counter + m->member.heartbeat;
    return s->row.version.counter;
}

static bool holder_fails_rehearsal(const struct lease_rows *s)
{
    for (const struct rows_member *m = s->members.list; m < s->members.list + s->members.count; m++)
        if (strcmp(m->member.name, s->row.holder) == 0)
            return m->member.cannot_claim || member_detail_has(&m->detail, CONDITION_REHEARSAL);
    return false;
}

/*
 * R16.3: a holder that cannot call write_lease files no step-down. The procedure stop does that, but only
 * once the holder has found its fault. That may be after our first call.
 */
static void repeat_call_if_needed(struct block_job *job)
{
    struct session *s = job->session;
    uint64_t changed;

    if (job->has_repeated || !holder_fails_rehearsal(&job->latest))
        return;
    job->has_repeated = blocking_call_on_lease(s->db, job->verb, s->config->name, s->options->reason,
                                               &changed) == BLOCKING_OK;
    blocking_take_error(s->db); /* the next look shows whether the call is still needed */
}

/* Waits for the release (R6). False: the holder has been silent for a whole ttl. */
static bool await_release(struct block_job *job)
{
    struct session *s = job->session;
    const struct lease_row *row = &job->latest.row;
    uint64_t counters = 0, since_ns = 0;

    SESSION_WAIT (wait, s, job->until_ns, POLL_NS) {
        bool is_read = read_state(job);

        if (!may_look_again(job, &wait) || (is_read && (!row->stopped || row->state == LEASE_ROW_FREE)))
            break;
        if (!is_read)
            continue;
        if (wait.is_first || sum_holder_counters(&job->latest) != counters) {
            counters = sum_holder_counters(&job->latest);
            since_ns = clocks_boot_ns();
        }
        if (clocks_boot_ns() - since_ns > lease_timing_watch_ns(s->config->timing.ttl_ns))
            return false;
        repeat_call_if_needed(job);
    }
    return true;
}

static int verify_stopped(const struct block_job *job, bool holder_alive)
{
    const struct lease_row *row = &job->latest.row;
    char text[STOP_TEXT_SIZE];

    if (!job->latest_valid)
        return print_unreadable(job);
    if (!row->stopped)
        return output_verb_fail(
            CLI_FAILED, "stop",
            "the lease was started again meanwhile, so the controller may run: {history} shows who did that");
    if (row->retired)
        return output_verb_fail(CLI_FAILED, "stop", "%s. Stop it there yourself",
                                stop_text_retired(row, text, sizeof text));
    if (row->state == LEASE_ROW_FREE)
        return CLI_OK;
    if (holder_alive)
        return output_verb_fail(CLI_TIMEOUT, "stop",
                                "%s has not confirmed the stop within the time limit, so its controller may "
                                "still run. Repeat this to wait longer, or run there: {status}",
                                row->holder);
    return output_verb_fail(CLI_FAILED, "stop",
                            "%s holds the lease and is silent, so it cannot confirm that its controller has "
                            "stopped. Start its sidecar, and repeat this. Or make sure that the controller "
                            "is stopped there, and run {release --i-stopped-it} --reason TEXT",
                            row->holder);
}

static void read_outcome(struct block_job *job)
{
    struct session *s = job->session;

    SESSION_WAIT (wait, s, clocks_boot_ns() + OUTCOME_LAG_NS, POLL_NS) {
        struct lease_row row;
        bool found;

        blocking_set_timeout(s->db, READ_MAX_NS);
        /* Another node must first have applied this stop, or it would show no request. */
        if (wait.failures > 0 &&
            blocking_read_lease(s->db, true, s->config->name, &row, &found) != BLOCKING_OK)
            continue;
        _cleanup_(table_freep) struct table *t =
            blocking_query_or_null(s->db, STOP_OUTCOME_SQL, s->config->name);

        job->outcome = request_outcome_decode(table_text(t, 0, 0));
        if (!blocking_has_failed(s->db) && (job->outcome.standing != OUTCOME_OPEN || !t || t->rows == 0))
            return;
    }
    if (!job->latest.row.syncs) /* with file sync, require_files_known() reports the failure */
        session_require_reads(s, "warning: it is unknown whether the stop needed force");
}

static int require_files_known(const struct block_job *job)
{
    if (!job->latest.row.syncs) {
        blocking_take_error(job->session->db); /* the row has shown that it has no files */
        return CLI_OK;
    }
    return session_require_reads(job->session,
                                 "the controller is stopped, but it is unknown whether its last changes of "
                                 "the files are stored. Repeat this before you start it on another host");
}

/*
 * R18: fails if the stop has left changed files unstored. If this command has seen the controller stop
 * (@was_held), the outcome of that stop tells. Otherwise the row of the files' owner does.
 */
static int verify_files_stored(const struct block_job *job, bool was_held)
{
    char owner[LEASE_NAME_MAX + 1], why[ROWS_TEXT_MAX + 1];

    blocking_set_timeout(job->session->db, READ_MAX_NS);
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(job->session->db, SYNC_OWNER_SQL, job->session->config->name);

    if (!t || t->rows == 0)
        return require_files_known(job);
    if (job->outcome.cause == OUTCOME_CAUSE_UNSTORED)
        strcpy(why, job->outcome.unstored);
    else if (was_held || !table_cell(t, 0, 1))
        return require_files_known(job);
    else
        utf8_copy(why, sizeof why, table_text(t, 0, 2));
    utf8_copy(owner, sizeof owner, table_text(t, 0, 0));
    return output_verb_fail(
        CLI_FAILED, "stop",
        "the controller is stopped, but on %s " OUTCOME_UNSTORED_TEXT "%s%s\n"
        "fix that, and run {files push} on %s. A start on another host would lack those changes",
        owner, why[0] ? ": " : "", why, owner);
}

int verb_stop(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(job_deinit) struct block_job job = {.verb = "stop", .session = s};

    if (!o->reason || !o->reason[0])
        return output_verb_fail(CLI_USAGE, "stop",
                                "give --reason TEXT: the controller stops on all hosts, and {list} shows "
                                "why. To move it to another host, use step-down");
    int r = session_load(s, false) ?: running_job_respect(s);

    job.until_ns =
        clocks_boot_ns() + o->timeout_ns - POLL_NS + (o->timeout_given ? 0 : session_stop_time_ns(s));
    if (r == CLI_OK)
        r = call_procedure(&job, o->reason);
    if (r != CLI_OK)
        return r;
    if (!o->json) {
        printf(advise("the lease %s %s: no member starts the controller until {start}\n"), s->config->name,
               job.block_changed ? "is stopped" : "was stopped already");
        fflush(stdout); /* the rest may take a while */
    }
    bool was_held = job.latest.row.state != LEASE_ROW_FREE;
    bool holder_alive = await_release(&job);

    if (o->wait || !job.latest_valid || job.latest.row.retired)
        r = verify_stopped(&job, holder_alive);
    bool done =
        r == CLI_OK && job.latest_valid && job.latest.row.stopped && job.latest.row.state == LEASE_ROW_FREE;

    if (done && was_held)
        read_outcome(&job);
    if (done)
        r = verify_files_stored(&job, was_held);
    if (o->json)
        return print_json(&job, done, r);
    if (job.outcome.forced[0])
        printf("the controller is stopped" OUTCOME_FORCED_TEXT "%s\n", job.outcome.forced);
    else if (done && r == CLI_OK)
        printf("the controller is stopped\n");
    else if (r == CLI_OK)
        printf("the controller may still run: repeat this without --no-wait to be sure\n");
    return r;
}

/* ------------------------------------------------------------------ start */

static bool stays_blocked(const struct block_job *job)
{
    const struct lease_row *row = &job->latest.row;

    return job->latest_valid && (row->stopped || (row->retired && !row->reviving));
}

static int verify_started(const struct block_job *job)
{
    const struct listing listing = lease_rows_listing(&job->latest, job->session->config);
    char text[2 * ROWS_TEXT_MAX + 128], remedy[STOP_TEXT_SIZE];

    if (!job->latest_valid)
        return print_unreadable(job);
    if (listing.row->stopped)
        return output_verb_fail(CLI_FAILED, "start",
                                "the lease was stopped again meanwhile: {list} shows who did that");
    if (has_leader(job))
        return CLI_OK;
    if (listing.row->retired)
        return output_verb_fail(CLI_NO_LEADER, "start", "no member leads, because %s\n%s",
                                stop_text_retired(listing.row, text, sizeof text),
                                stop_text_retired_remedy(listing.row, remedy, sizeof remedy));
    fprintf(stderr, advise("galera-lease start: no leader is seen yet: {list} will show the new leader\n"));
    for (size_t i = 0; i < listing.count; i++) {
        listing_format_comment(&listing, &listing.members[i], text, sizeof text);
        fprintf(stderr, "  %s: %s\n", listing.members[i].member.name, text);
    }
    return CLI_NO_LEADER;
}

/* Waits until a member leads, or a start above @after_epoch has failed. */
static int await_start(struct block_job *job, uint64_t after_epoch)
{
    struct session *s = job->session;
    const struct member_rows *members = &job->latest.members;
    uint64_t leads_since_ns = 0;

    SESSION_WAIT (wait, s, job->until_ns, POLL_NS) {
        read_state(job);
        if (!may_look_again(job, &wait) || stays_blocked(job))
            break;
        const struct rows_member *failed = start_find_failed(members->list, members->count, after_epoch);

        if (failed)
            return start_print_failure(failed);
        if (has_leader(job) && start_has_settled(s->config, members->list, members->count,
                                                 job->latest.row.holder, &leads_since_ns))
            break;
    }
    return s->options->wait || !job->latest_valid || stays_blocked(job) ? verify_started(job) : CLI_OK;
}

/*
 * start --hold (R12.2). Waits for the hold, but not for a leader: the controller's schema migration may block
 * all commits, including the heartbeat that would show the leader.
 */
static int start_with_hold(struct block_job *job)
{
    struct session *s = job->session;
    const struct cli_options *o = s->options;
    const struct blocking_request_args request = {.action = ACTION_HOLD,
                                                  .starts = true,
                                                  .lease = s->config->name,
                                                  .hold_s = o->hold_ns / LEASE_NS_PER_S,
                                                  .reason = o->reason};
    struct outcome_wait wait = {.session = s,
                                .until_ns = job->until_ns - o->timeout_ns / 10, /* for a last read */
                                .action = &action_specs[ACTION_HOLD]};
    int r = session_connect(s, SESSION_WRITES) ?: session_read_lease(s, false, &job->latest.row);

    if (r != CLI_OK)
        return r;
    if (blocking_submit_request(s->db, &request, &wait.request_id) != BLOCKING_OK)
        return print_refusal(job);
    if (!o->json) {
        printf("the lease %s is started\n", s->config->name);
        fflush(stdout);
    }
    if (!o->wait)
        return outcome_print_pending(o, wait.request_id);
    r = outcome_await(&wait);
    if (r != CLI_OK)
        output_error("the lease is started, but its hold is not confirmed: {list} shows who leads");
    else if (!o->json)
        fputs(advise("the controller starts. There is no failover in a hold: once it works, run {unhold}\n"),
              stdout);
    return r;
}

int verb_start(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(job_deinit) struct block_job job = {
        .verb = "start", .session = s, .until_ns = clocks_boot_ns() + o->timeout_ns - POLL_NS};

    if ((o->hold_ns != 0) != (o->reason && o->reason[0]))
        return output_verb_fail(
            CLI_USAGE, "start",
            "give --hold TIME and --reason TEXT together: {list} shows the reason of a hold");
    int r = session_load(s, false);

    if (r == CLI_OK && o->hold_ns != 0)
        return start_with_hold(&job);
    if (r == CLI_OK)
        r = call_procedure(&job, NULL);
    if (r != CLI_OK)
        return r;
    if (!o->json) {
        printf("the lease %s %s\n", s->config->name, job.block_changed ? "is started" : "was not stopped");
        fflush(stdout);
    }
    /* A start that was under way counts, too. */
    bool was_starting = !job.block_changed && job.latest.row.state != LEASE_ROW_FREE;
    uint64_t after_epoch = sub_u64(job.latest.row.version.epoch, was_starting);

    r = config_driver(s->config)->starts_once ? CLI_OK : await_start(&job, after_epoch);
    if (o->json)
        return print_json(&job, r == CLI_OK && has_leader(&job), r);
    if (r == CLI_OK && has_leader(&job))
        printf("%s leads with epoch %" PRIu64 "\n", job.latest.row.holder, job.latest.row.version.epoch);
    return r;
}
