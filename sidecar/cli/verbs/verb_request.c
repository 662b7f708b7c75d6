/*
 * step-down, switchover, restart, hold, unhold: a request in the database, from any host; the leader claims
 * it, acts, and writes the outcome. alarm ack and release are requests too, which the database itself acts
 * on.
 */
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/inspect/local_status.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/running_job.h"
#include "database/blocking/blocking.h"
#include "database/blocking/report_read.h"
#include "database/sql/verb_sql.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/utf8.h"
#include "util/wait.h"

#define RELEASE_MISSED_RENEWALS 2 /* missed renewals before the lease is taken from its holder */
#define RELEASE_SLACK_NS        (500 * LEASE_NS_PER_MS) /* time for the rest of a release */

/* ---------------------------------------------------------------- a damaged row */

/* Lets `release` read a lease row that a manual UPDATE has damaged. release_stopped() repairs it. */

static int query_damaged_row(struct blocking *db, const char *lease, struct table **ret,
                             struct blocking_error *ret_error)
{
    char sql[sizeof DAMAGED_LEASE_SQL + LEASE_NAME_MAX];

    snprintf(sql, sizeof sql, DAMAGED_LEASE_SQL, lease);
    return blocking_query(db, false, sql, ret, ret_error);
}

/* True if the row needs a repair. A row can be free and readable, and still keep members from leading. */
static bool repair_needed(struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, DAMAGED_LEASE_SQL, lease);

    return t && t->rows > 0;
}

static int read_damaged_as_held(struct blocking *db, const char *lease, struct lease_row *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};
    int r = query_damaged_row(db, lease, &t, &error);

    /* For a missing view, an account without privileges gets "access denied" instead of "no such table". */
    if (error.error == ER_TABLEACCESS_DENIED_ERROR || error.error == ER_NO_SUCH_TABLE)
        return output_fail(CLI_FAILED, "the lease row is malformed, and the schema is from an earlier "
                                       "version that cannot repair it. No request was written\n"
                                       "{init}, then repeat this");
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the lease", r, &error);
    *ret = (struct lease_row){.state = LEASE_ROW_HELD, .ttl_ms = UINT32_MAX};
    if (!table_u64(t, 0, 0, &ret->version.epoch) || !table_u64(t, 0, 1, &ret->version.counter))
        return output_fail(CLI_FAILED, "the lease row has changed just now. No request was written\n"
                                       "{list} shows whether a member leads again");
    if (rows_name_ok(table_text(t, 0, 2)))
        strcpy(ret->holder, table_text(t, 0, 2));
    return CLI_OK;
}

/*
 * Like session_read_lease(). A malformed row is returned as held, with its epoch and counter. Its holder is
 * the member whose row shows that it leads, if there is one. @ret_malformed may be NULL.
 */
static int read_lease_leniently(struct blocking *db, bool causal, const char *lease, struct lease_row *ret,
                                bool *ret_malformed)
{
    struct blocking_error error = {};
    bool found = false;
    int r = blocking_read_lease(db, causal, lease, ret, &found, &error);

    if (ret_malformed)
        *ret_malformed = r == BLOCKING_MALFORMED;
    if (r == BLOCKING_MALFORMED)
        return read_damaged_as_held(db, lease, ret);
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the lease", r, &error);
    return found ? CLI_OK : session_read_lease(db, false, lease, ret); /* for its message */
}

/* ---------------------------------------------------------------- the request */

/* Heartbeats may fail while renewals work. So watch the lease: if it is renewed, its holder is alive. */
static int refuse_if_renewed(struct blocking *db, const char *lease, struct lease_row *row, uint64_t renew_ns)
{
    const struct lease_version seen = row->version;

    wait_pause(RELEASE_MISSED_RENEWALS * renew_ns);
    int r = read_lease_leniently(db, true, lease, row, NULL);

    if (r != CLI_OK || row->state == LEASE_ROW_FREE ||
        (row->version.epoch == seen.epoch && row->version.counter == seen.counter))
        return r;
    return output_fail(CLI_FAILED,
                       "%s is not seen among the members, but renewed the lease just now: its sidecar is "
                       "alive. Use step-down, or stop it first",
                       row->holder);
}

/*
 * A forced release is for a holder that is gone or cannot stop its controller, not for a working leader.
 * Every read is causal: on a lagging node, a leader that renews through another node looks gone.
 */
static int verify_release(struct blocking *db, struct blocking_request_args *request, struct lease_row *row,
                          const struct lease_timing *timing, bool malformed)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    size_t count = 0;

    freshness_watch(db, request->lease, blocking_time_left_ns(db) / 4);
    int r = session_require_reads(db, "cannot read the members")
                ?: session_read_members(db, true, request->lease, &members, &count);

    if (r != CLI_OK)
        return r;
    const struct listing listing = {.lease = request->lease,
                                    .row = row,
                                    .ttl_ms = timing->ttl_ns / LEASE_NS_PER_MS,
                                    .members = members,
                                    .count = count};
    bool stopping = false;

    request->epoch = row->version.epoch;
    for (size_t i = 0; i < count; i++) {
        stopping = stopping || listing_is_stopping_holder(&listing, &members[i]);
        if (listing_is_active_holder(&listing, &members[i]))
            return output_fail(CLI_FAILED,
                               "%s holds the lease and its sidecar is alive: %s, and the sidecar stops the "
                               "controller itself",
                               members[i].member.name,
                               malformed ? "end that sidecar first" : "use step-down");
    }
    /* A holder that cannot stop its controller keeps renewing. `release` exists for this case. */
    return stopping || row->state == LEASE_ROW_FREE
               ? CLI_OK
               : refuse_if_renewed(db, request->lease, row, lease_timing_slowest_renew_ns(timing));
}

/* Reads the lease. For a release, also checks that it is allowed. */
static int read_and_verify_lease(struct blocking *db, struct blocking_request_args *request,
                                 const struct lease_timing *timing, struct lease_row *row)
{
    bool release = request->action == ACTION_RELEASE, malformed = false;
    int r = release ? read_lease_leniently(db, true, request->lease, row, &malformed)
                    : session_read_lease(db, false, request->lease, row);

    if (r == CLI_OK && release)
        r = verify_release(db, request, row, timing, malformed);
    if (!release || (r != CLI_TIMEOUT && r != CLI_UNREACHABLE))
        return r;
    output_error("refused: this node did not catch up with the others in time, so it is unknown whether the "
                 "leader is alive. No request was written; try again through another endpoint");
    return r == CLI_TIMEOUT ? CLI_FAILED : r; /* not CLI_TIMEOUT: nothing can happen later */
}

/*
 * Refuses a release in a write stall. A live holder then looks dead: it neither renews nor sends heartbeats.
 * Our causal reads may still answer, so they do not reveal the stall.
 */
static int rule_out_stall(struct blocking *db, struct blocking_request_args *request,
                          const struct config *config, struct lease_row *row)
{
    uint64_t counter = row->version.counter;
    int r = session_require_fresh(db, config, "The release is refused. No request was written");

    if (r == CLI_OK)
        r = read_lease_leniently(db, false, request->lease, row, NULL);
    /* If the row has changed, a stall may have ended just now. Then repeat the checks. */
    return r == CLI_OK && row->version.counter != counter
               ? read_and_verify_lease(db, request, &config->timing, row)
               : r;
}

/* A running sidecar keeps its name when the host gets a new one (R10.4). */
static bool is_held_here(const struct config *c, const struct lease_row *row)
{
    const struct local_status status = local_status_running(c);

    return row->state != LEASE_ROW_FREE &&
           strcmp(row->holder, status.member[0] ? status.member : c->member) == 0;
}

int verb_request_is_held_here(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct lease_row row;

    if (session_load_config(o, false, &config) != CLI_OK || session_open(o, &config, true, &db) != CLI_OK ||
        session_read_lease(db, true, config.name, &row) != CLI_OK)
        return CLI_FAILED;
    return is_held_here(&config, &row) ? CLI_OK : CLI_NO_LEADER;
}

/* step-down --all must neither move another host's lease, nor restart a controller in place. */
static int verify_move_from_here(struct blocking *db, const struct config *c, struct lease_row *row,
                                 const struct cli_options *o)
{
    if (is_held_here(c, row) && !successor_await_candidate(db, c, row, o))
        return session_require_reads(db, "skipped: cannot tell whether another member can lead")
                   ?: output_fail(CLI_FAILED,
                                  "skipped: no other member can lead now. No request was written");
    int r = session_read_lease(db, true, c->name, row);

    return r != CLI_OK || is_held_here(c, row)
               ? r
               : output_fail(CLI_NO_LEADER, "this host no longer holds the lease. No request was written");
}

/* Writes the request. A lease without a leader has its own exit code, CLI_NO_LEADER. */
static int send_request(struct blocking *db, struct blocking_request_args *request,
                        const struct config *config, const struct cli_options *o, uint64_t *ret_request)
{
    struct blocking_error error = {};
    struct lease_row row;
    int r = read_and_verify_lease(db, request, &config->timing, &row);

    if (r == CLI_OK && request->action == ACTION_RELEASE)
        r = rule_out_stall(db, request, config, &row);
    if (r != CLI_OK)
        return r;
    bool repairs =
        request->action == ACTION_RELEASE && row.state == LEASE_ROW_FREE && repair_needed(db, request->lease);

    r = session_require_reads(db, "cannot read the lease, so no request was written");
    if (r != CLI_OK)
        return r;
    /* A switchover is allowed without a leader, because it also ends its target's back-off. */
    if (row.state == LEASE_ROW_FREE && request->action != ACTION_ACK &&
        request->action != ACTION_SWITCHOVER && !repairs)
        return output_fail(CLI_NO_LEADER, "nobody holds the lease %s: there is no leader to ask for \"%s\"",
                           request->lease, action_specs[request->action].verb);
    if (o->all && (r = verify_move_from_here(db, config, &row, o)) != CLI_OK)
        return r;
    if (!o->all && action_specs[request->action].hands_over) {
        successor_await_candidate(db, config, &row, o);
        session_require_reads(db, "warning: cannot tell whether another member can lead");
    }
    r = blocking_submit_request(db, request, ret_request, &error);
    if (r == 0)
        return CLI_OK;
    if (error.outcome == LEASE_RESULT_UNKNOWN)
        return output_fail(
            CLI_TIMEOUT,
            "%s: %s: it is unknown whether the request was written: check {history} before you ask again",
            error.endpoint, error.text);
    int code = session_print_error("the request was refused", r, &error);

    /* The lease was released after our read: the procedure reports that it has no holder. */
    return blocking_request_found_no_holder(r, &error) ? CLI_NO_LEADER : code;
}

/* Refuses a --timeout that is too short to be sure that the holder is gone. */
static int verify_release_timeout(const struct cli_options *o, const struct lease_timing *timing)
{
    uint64_t min_ns = RELEASE_MISSED_RENEWALS * lease_timing_slowest_renew_ns(timing) + RELEASE_SLACK_NS;

    if (o->timeout_ns >= min_ns)
        return CLI_OK;
    return output_verb_fail(
        CLI_USAGE, "release",
        "give --timeout %llums or more: the lease is watched for the time of %d renewals first",
        (unsigned long long)(min_ns / LEASE_NS_PER_MS), RELEASE_MISSED_RENEWALS);
}

/* The overrides reach the leader as prefixes of the reason, as they do from SQL. */
static const char *make_reason(const struct cli_options *o, char buf[ROWS_TEXT_MAX + 1])
{
    const char *flag = o->force ? "--force" : "--ignore-rehearsal";

    if (!o->force && !o->ignore_rehearsal)
        return o->reason ?: "";
    utf8_copy(buf, ROWS_TEXT_MAX + 1,
              FORMAT((size_t)2 * ROWS_TEXT_MAX, "%s%s%s", o->force ? ACTION_FORCE_PREFIX : "",
                     o->ignore_rehearsal ? ACTION_IGNORE_REHEARSAL_PREFIX : "", o->reason ?: flag));
    return buf;
}

static int send_request_and_await(const struct cli_options *o, enum action action)
{
    static struct config config;
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    int r = session_load_config(o, false, &config);

    if (r == CLI_OK && action_specs[action].stops_controller)
        r = running_job_respect(o, &config);
    const uint64_t now = clocks_boot_ns();
    struct outcome_wait wait = {.options = o,
                                .config = &config,
                                .db = &db,
                                .requested_ns = now,
                                /* Keep 10 % for a last read. */
                                .until_ns = now + o->timeout_ns - o->timeout_ns / 10,
                                .action = &action_specs[action]};

    if (r == CLI_OK && action == ACTION_RELEASE)
        r = verify_release_timeout(o, &config.timing);
    if (r == CLI_OK)
        r = session_open(o, &config, true, &db);
    if (r != CLI_OK)
        return r;
    char reason[ROWS_TEXT_MAX + 1];
    struct blocking_request_args request = {.action = action,
                                            .lease = config.name,
                                            .target = o->to_member,
                                            .hold_s = o->hold_ns / LEASE_NS_PER_S,
                                            .reason = make_reason(o, reason)};

    r = send_request(db, &request, &config, o, &wait.request_id);
    if (r != CLI_OK)
        return r;
    if (wait.action->stops_controller &&
        !o->timeout_given) { /* the controller may take its own time to end */
        wait.until_ns += session_stop_time_ns(&config);
        blocking_set_timeout(db, o->timeout_ns + session_stop_time_ns(&config));
    }
    return o->wait ? outcome_await(&wait) : outcome_print_pending(o, wait.request_id);
}

static int print_missing_option(const char *verb, const char *option, const char *reason)
{
    return output_verb_fail(CLI_USAGE, verb, "give %s: %s", option, reason);
}

int verb_request(const struct cli_options *o)
{
    const struct action_spec *a = &action_specs[o->action];

    if (a->duration && o->hold_ns == 0)
        return print_missing_option(a->verb, "--for TIME", "how long the database may be down, such as 10m");
    if (o->action == ACTION_RELEASE && !o->stopped_it)
        return print_missing_option(
            a->verb, "--i-stopped-it",
            "another member starts its controller as soon as the lease is free; give this option only after "
            "you have stopped the old one yourself (host off, network off, process gone)");
    if (a->why_reason_required && (!o->reason || !o->reason[0]))
        return print_missing_option(a->verb, "--reason TEXT", a->why_reason_required);
    /* A switchover without a name is a step-down. */
    return send_request_and_await(o, o->action == ACTION_SWITCHOVER && !o->to_member ? ACTION_STEP_DOWN
                                                                                     : o->action);
}
