/* stop and start (R16): the database blocks all claims, and these verbs wait for the effect. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/running_job.h"
#include "cli/lease_rows.h"
#include "cli/outcome.h"
#include "database/sql/request_outcome.h"
#include "database/sql/sync_sql.h"
#include "database/sql/verb_sql.h"
#include "report/stop_text.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wait.h"

#define POLL_NS        (100 * NS_PER_MS)
#define OUTCOME_LAG_NS (3 * LEASE_NS_PER_S)  /* the leader writes the outcome after the release */
#define READ_MAX_NS    (10 * LEASE_NS_PER_S) /* then another node is tried */

struct block_job {
    const char *verb;
    const struct cli_options *options;
    const struct config *config;
    uint64_t until_ns;  /* CLOCK_BOOTTIME */
    bool block_changed; /* by this call */
    bool has_repeated;  /* the call */
    bool latest_valid;  /* @latest was read after the call */
    struct lease_rows latest;
    struct blocking_error read_error; /* of the last read */
    unsigned read_failures;           /* of reads: each moves us to the next endpoint */
    struct request_outcome outcome;   /* of the request that this stop has filed; OPEN: none */
};

static void job_deinit(struct block_job *job)
{
    lease_rows_deinit(&job->latest);
}

static int print_refusal(const struct block_job *job, int r, const struct blocking_error *error)
{
    if (error->outcome == LEASE_RESULT_UNKNOWN)
        return output_verb_fail(CLI_TIMEOUT, job->verb,
                                "%s: %s: it is unknown whether that took effect: repeat it", error->endpoint,
                                error->text);
    return session_print_error("nothing was changed", r, error);
}

/* Calls the procedure that has the verb's name. @reason NULL: it takes none. */
static int call_procedure(struct block_job *job, const char *reason)
{
    struct blocking_error error = {};
    uint64_t changed = 0;
    int r = session_open_and_read_lease(job->options, job->config, true, false, &job->latest.db,
                                        &job->latest.row);

    if (r != CLI_OK)
        return r;
    r = blocking_call_on_lease(job->latest.db, job->verb, job->config->name, reason, &changed, &error);
    job->block_changed = changed != 0;
    return r == BLOCKING_OK ? CLI_OK : print_refusal(job, r, &error);
}

/* Reads causally: a lagging node may show a free row that is held by now. */
static void read_state(struct block_job *job)
{
    struct lease_rows *s = &job->latest;
    struct cli_options opts = *job->options;
    struct blocking_error *error = &job->read_error;
    uint64_t left_ns = max_u64(sub_u64(job->until_ns, clocks_boot_ns()), LEASE_NS_PER_S);
    bool found = false;

    opts.timeout_ns = min_u64(left_ns, READ_MAX_NS);
    for (size_t i = 0; !s->db && i < job->config->endpoint_count; i++)
        session_open_endpoint(&opts, job->config, (i + job->read_failures) % job->config->endpoint_count,
                              &s->db);
    free(s->members);
    s->members = NULL;
    s->count = 0;
    if (s->db)
        blocking_set_timeout(s->db, opts.timeout_ns);
    job->latest_valid =
        s->db && blocking_read_lease(s->db, true, job->config->name, &s->row, &found, error) == 0 && found &&
        blocking_read_members(s->db, false, job->config->name, &s->members, &s->count, error) == 0;
    if (!job->latest_valid) {
        s->db = blocking_close(s->db);
        job->read_failures++;
    }
}

/* False: the time is over. */
static bool wait_and_read_state(struct block_job *job)
{
    const struct wait wait = wait_until(sub_u64(job->until_ns, POLL_NS), POLL_NS); /* ends before the limit */

    if (!wait_again(&wait))
        return false;
    read_state(job);
    return true;
}

/* Reads the state, with retries on other endpoints. Even --no-wait needs it, for warnings and refusals. */
static void read_first_state(struct block_job *job)
{
    read_state(job);
    while (!job->latest_valid && job->read_failures <= job->config->endpoint_count &&
           wait_and_read_state(job)) {
    }
}

static bool has_leader(const struct block_job *job)
{
    const struct listing listing = lease_rows_listing(&job->latest, job->config);

    return job->latest_valid && job->latest.row.state == LEASE_ROW_HELD && listing_has_leader(&listing);
}

/* @code: the exit code if the output can be written. */
static int print_json(const struct block_job *job, bool done, int code)
{
    const struct lease_row *row = &job->latest.row;
    json_t *j = json_pack("{s:s, s:b, s:b, s:s?, s:s?, s:I, s:s?}", "lease", job->config->name, "changed",
                          job->block_changed, "done", done, "holder",
                          row->state != LEASE_ROW_FREE ? row->holder : NULL, "leader",
                          has_leader(job) ? row->holder : NULL, "epoch", (json_int_t)row->version.epoch,
                          "retired_by", row->retired ? row->retired_by : NULL);

    if (job->outcome.forced[0])
        json_object_set_new(j, "forced_stop", json_string(job->outcome.forced));
    return output_json(stdout, j) == CLI_OK ? code : CLI_FAILED;
}

static int print_unreadable(const struct block_job *job)
{
    if (job->read_error.text[0])
        output_error("%s: %s", job->read_error.endpoint, job->read_error.text);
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
    for (const struct rows_member *m = s->members; m < s->members + s->count; m++)
        if (strcmp(m->member.name, s->row.holder) == 0)
            return s->row.version.counter + m->member.heartbeat;
    return s->row.version.counter;
}

static bool holder_fails_rehearsal(const struct lease_rows *s)
{
    for (const struct rows_member *m = s->members; m < s->members + s->count; m++)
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
    struct blocking_error error;
    uint64_t changed;

    if (!job->has_repeated && job->latest_valid && holder_fails_rehearsal(&job->latest))
        job->has_repeated = blocking_call_on_lease(job->latest.db, job->verb, job->config->name,
                                                   job->options->reason, &changed, &error) == BLOCKING_OK;
}

/* Waits for the release (R6). False: the holder has been silent for a whole ttl. */
static bool await_release(struct block_job *job)
{
    const struct lease_row *row = &job->latest.row;
    uint64_t counters = sum_holder_counters(&job->latest), since_ns = clocks_boot_ns();

    while (!job->latest_valid || (row->stopped && row->state != LEASE_ROW_FREE)) {
        if (!job->latest_valid || sum_holder_counters(&job->latest) != counters) {
            counters = sum_holder_counters(&job->latest);
            since_ns = clocks_boot_ns();
        }
        if (clocks_boot_ns() - since_ns > lease_timing_watch_ns(job->config->timing.ttl_ns))
            return false;
        repeat_call_if_needed(job);
        if (!wait_and_read_state(job))
            break;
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
    blocking_set_timeout(job->latest.db, READ_MAX_NS);
    const struct wait wait = wait_for(OUTCOME_LAG_NS, POLL_NS);

    do {
        _cleanup_(table_freep) struct table *t =
            blocking_query_or_null(job->latest.db, STOP_OUTCOME_SQL, job->config->name);

        if (!t && !job->latest.row.syncs) /* with file sync, require_files_known() reports the failure */
            session_require_reads(job->latest.db, "warning: it is unknown whether the stop needed force");
        job->outcome = request_outcome_decode(table_text(t, 0, 0));
        if (job->outcome.standing != OUTCOME_OPEN || !t || t->rows == 0)
            break;
    } while (wait_again(&wait));
}

static int require_files_known(const struct block_job *job)
{
    if (!job->latest.row.syncs)
        return CLI_OK;
    return session_require_reads(job->latest.db,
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

    blocking_set_timeout(job->latest.db, READ_MAX_NS);
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(job->latest.db, SYNC_OWNER_SQL, job->config->name);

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

int verb_stop(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(job_deinit) struct block_job job = {.verb = "stop", .options = o, .config = &config};

    if (!o->reason || !o->reason[0])
        return output_verb_fail(CLI_USAGE, "stop",
                                "give --reason TEXT: the controller stops on all hosts, and {list} shows "
                                "why. To move it to another host, use step-down");
    int r = session_load_config(o, false, &config) ?: running_job_respect(o, &config);

    job.until_ns = clocks_boot_ns() + o->timeout_ns + (o->timeout_given ? 0 : session_stop_time_ns(&config));
    if (r == CLI_OK)
        r = call_procedure(&job, o->reason);
    if (r != CLI_OK)
        return r;
    if (!o->json) {
        printf(advise("the lease %s %s: no member starts the controller until {start}\n"), config.name,
               job.block_changed ? "is stopped" : "was stopped already");
        fflush(stdout); /* the rest may take a while */
    }
    bool was_held = job.latest.row.state != LEASE_ROW_FREE;

    read_first_state(&job);
    if (o->wait || !job.latest_valid || job.latest.row.retired)
        r = verify_stopped(&job, !o->wait || await_release(&job));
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
    const struct listing listing = lease_rows_listing(&job->latest, job->config);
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
    const struct lease_rows *s = &job->latest;
    uint64_t leads_since_ns = 0;

    while (!stays_blocked(job)) {
        const struct rows_member *failed = start_find_failed(s->members, s->count, after_epoch);

        if (failed)
            return start_print_failure(failed);
        if (has_leader(job) &&
            start_has_settled(job->config, s->members, s->count, s->row.holder, &leads_since_ns))
            break;
        if (!wait_and_read_state(job))
            break;
    }
    return verify_started(job);
}

/*
 * start --hold (R12.2). Waits for the hold, but not for a leader: the controller's schema migration may block
 * all commits, including the heartbeat that would show the leader.
 */
static int start_with_hold(struct block_job *job, struct config *config)
{
    const struct cli_options *o = job->options;
    const struct blocking_request_args request = {.action = ACTION_HOLD,
                                                  .starts = true,
                                                  .lease = config->name,
                                                  .hold_s = o->hold_ns / LEASE_NS_PER_S,
                                                  .reason = o->reason};
    struct outcome_wait wait = {.options = o,
                                .config = config,
                                .db = &job->latest.db,
                                .until_ns = job->until_ns - o->timeout_ns / 10, /* for a last read */
                                .action = &action_specs[ACTION_HOLD]};
    struct blocking_error error = {};
    int r = session_open_and_read_lease(o, config, true, false, &job->latest.db, &job->latest.row);

    if (r != CLI_OK)
        return r;
    r = blocking_submit_request(job->latest.db, &request, &wait.request_id, &error);
    if (r != BLOCKING_OK)
        return print_refusal(job, r, &error);
    if (!o->json) {
        printf("the lease %s is started\n", config->name);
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

int verb_start(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(job_deinit) struct block_job job = {
        .verb = "start", .options = o, .config = &config, .until_ns = clocks_boot_ns() + o->timeout_ns};

    if ((o->hold_ns != 0) != (o->reason && o->reason[0]))
        return output_verb_fail(
            CLI_USAGE, "start",
            "give --hold TIME and --reason TEXT together: {list} shows the reason of a hold");
    int r = session_load_config(o, false, &config);

    if (r == CLI_OK && o->hold_ns != 0)
        return start_with_hold(&job, &config);
    if (r == CLI_OK)
        r = call_procedure(&job, NULL);
    if (r != CLI_OK)
        return r;
    if (!o->json) {
        printf("the lease %s %s\n", config.name, job.block_changed ? "is started" : "was not stopped");
        fflush(stdout);
    }
    /* A start that was under way counts, too. */
    bool was_starting = !job.block_changed && job.latest.row.state != LEASE_ROW_FREE;
    uint64_t after_epoch = sub_u64(job.latest.row.version.epoch, was_starting);

    read_first_state(&job);
    if (o->wait)
        r = await_start(&job, after_epoch);
    else if (!job.latest_valid || stays_blocked(&job))
        r = verify_started(&job);
    if (o->json)
        return print_json(&job, r == CLI_OK && has_leader(&job), r);
    if (r == CLI_OK && has_leader(&job))
        printf("%s leads with epoch %" PRIu64 "\n", job.latest.row.holder, job.latest.row.version.epoch);
    return r;
}
