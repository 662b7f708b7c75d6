/*
 * step-down, switchover, restart, hold, unhold: a request in the database, from any host; the leader claims
 * it, acts, and writes the outcome. alarm ack and release are requests too, which the database itself acts
 * on.
 */
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/inspect/local_status.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/running_job.h"

#include "cli/session.h"
#include "database/blocking/blocking_request.h"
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

/* True if the row needs a repair. A row can be free and readable, and still keep members from leading. */
static bool repair_needed(struct session *s)
{
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(s->db, DAMAGED_LEASE_SQL, s->config->name);

    return t && t->rows > 0;
}

static int read_damaged_as_held(struct session *s, struct lease_row *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = blocking_read(s->db, false, &t, DAMAGED_LEASE_SQL, s->config->name);
    unsigned error = blocking_error(s->db)->error;

    /* For a missing view, an account without privileges gets "access denied" instead of "no such table". */
    if (error == ER_TABLEACCESS_DENIED_ERROR || error == ER_NO_SUCH_TABLE)
        return output_fail(CLI_FAILED, "the lease row is malformed, and the schema is from an earlier "
                                       "version that cannot repair it. No request was written\n"
                                       "{init}, then repeat this");
    if (r != BLOCKING_OK)
        return session_fail(s, "cannot read the lease");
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
static int read_lease_leniently(struct session *s, bool causal, struct lease_row *ret, bool *ret_malformed)
{
    bool found = false;
    int r = blocking_read_lease(s->db, causal, s->config->name, ret, &found);

    if (ret_malformed)
        *ret_malformed = r == BLOCKING_MALFORMED;
    if (r == BLOCKING_MALFORMED)
        return read_damaged_as_held(s, ret);
    if (r != BLOCKING_OK)
        return session_fail(s, "cannot read the lease");
    return found ? CLI_OK : session_read_lease(s, false, ret); /* for its message */
}

/* ---------------------------------------------------------------- the request */

/* Heartbeats may fail while renewals work. So watch the lease: if it is renewed, its holder is alive. */
static int refuse_if_renewed(struct session *s, struct lease_row *row)
{
    const struct lease_version seen = row->version;

    wait_pause(RELEASE_MISSED_RENEWALS * lease_timing_slowest_renew_ns(&s->config->timing));
    int r = read_lease_leniently(s, true, row, NULL);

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
static int verify_release(struct session *s, struct blocking_request_args *request, struct lease_row *row,
                          bool malformed)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};

    freshness_watch(s->db, blocking_time_left_ns(s->db) / 4);
    int r = session_require_reads(s, "cannot read the members") ?: session_read_members(s, true, &members);

    if (r != CLI_OK)
        return r;
    const struct listing listing = {.lease = request->lease,
                                    .row = row,
                                    .ttl_ms = s->config->timing.ttl_ns / LEASE_NS_PER_MS,
                                    .members = members.list,
                                    .count = members.count};
    bool stopping = false;

    request->epoch = row->version.epoch;
    for (size_t i = 0; i < members.count; i++) {
        stopping = stopping || listing_is_stopping_holder(&listing, &members.list[i]);
        if (listing_is_active_holder(&listing, &members.list[i]))
            return output_fail(CLI_FAILED,
                               "%s holds the lease and its sidecar is alive: %s, and the sidecar stops the "
                               "controller itself",
                               members.list[i].member.name,
                               malformed ? "end that sidecar first" : "use step-down");
    }
    /* A holder that cannot stop its controller keeps renewing. `release` exists for this case. */
    return stopping || row->state == LEASE_ROW_FREE ? CLI_OK : refuse_if_renewed(s, row);
}

/* Reads the lease. For a release, also checks that it is allowed. */
static int read_and_verify_lease(struct session *s, struct blocking_request_args *request,
                                 struct lease_row *row)
{
    bool release = request->action == ACTION_RELEASE, malformed = false;
    int r = release ? read_lease_leniently(s, true, row, &malformed) : session_read_lease(s, false, row);

    if (r == CLI_OK && release)
        r = verify_release(s, request, row, malformed);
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
static int rule_out_stall(struct session *s, struct blocking_request_args *request, struct lease_row *row)
{
    uint64_t counter = row->version.counter;
    int r = session_require_fresh(s, "The release is refused. No request was written");

    if (r == CLI_OK)
        r = read_lease_leniently(s, false, row, NULL);
    /* If the row has changed, a stall may have ended just now. Then repeat the checks. */
    return r == CLI_OK && row->version.counter != counter ? read_and_verify_lease(s, request, row) : r;
}

static bool is_held_here(const struct session *s, const struct lease_row *row)
{
    char own[LEASE_NAME_MAX + 1];

    return row->state != LEASE_ROW_FREE &&
           strcmp(row->holder, s->options->member ?: local_status_member(s->config, own)) == 0;
}

int verb_request_is_held_here(struct session *s)
{
    struct lease_row row;

    if (session_load(s, false) != CLI_OK || session_connect(s, SESSION_WRITES) != CLI_OK ||
        session_read_lease(s, true, &row) != CLI_OK)
        return CLI_FAILED;
    return is_held_here(s, &row) ? CLI_OK : CLI_NO_LEADER;
}

/* step-down --all must neither move another host's lease, nor restart a controller in place. */
static int verify_move_from_here(struct session *s, struct lease_row *row)
{
    if (is_held_here(s, row) && !successor_await_candidate(s, row))
        return session_require_reads(s, "skipped: cannot tell whether another member can lead")
                   ?: output_fail(CLI_FAILED,
                                  "skipped: no other member can lead now. No request was written");
    int r = session_read_lease(s, true, row);

    return r != CLI_OK || is_held_here(s, row)
               ? r
               : output_fail(CLI_NO_LEADER, "%s no longer holds the lease. No request was written",
                             s->options->member ?: "this host");
}

/* For --all: a free lease has no hold to end. If it is meant to be free, it needs no hold either. */
static bool needs_no_holder(const struct config *c, enum action action, const struct lease_row *row)
{
    return action == ACTION_UNHOLD ||
           (action == ACTION_HOLD && (rows_lease_is_blocked(row) || config_driver(c)->starts_once));
}

/* Writes the request. A lease without a leader has its own exit code, CLI_NO_LEADER. */
static int send_request(struct session *s, struct blocking_request_args *request, uint64_t *ret_request)
{
    const struct cli_options *o = s->options;
    struct lease_row row;
    int r = read_and_verify_lease(s, request, &row);

    if (r == CLI_OK && request->action == ACTION_RELEASE)
        r = rule_out_stall(s, request, &row);
    if (r != CLI_OK)
        return r;
    bool repairs = request->action == ACTION_RELEASE && row.state == LEASE_ROW_FREE && repair_needed(s);

    r = session_require_reads(s, "cannot read the lease, so no request was written");
    if (r != CLI_OK)
        return r;
    if (o->all && row.state == LEASE_ROW_FREE && needs_no_holder(s->config, request->action, &row))
        return CLI_SKIPPED;
    /* A switchover is allowed without a leader, because it also ends its target's back-off. */
    if (row.state == LEASE_ROW_FREE && request->action != ACTION_ACK &&
        request->action != ACTION_SWITCHOVER && !repairs)
        return output_fail(CLI_NO_LEADER, "nobody holds the lease %s: there is no leader to ask for \"%s\"",
                           request->lease, action_specs[request->action].verb);
    if (o->all && action_specs[request->action].hands_over && (r = verify_move_from_here(s, &row)) != CLI_OK)
        return r;
    if (!o->all && action_specs[request->action].hands_over) {
        successor_await_candidate(s, &row);
        if (session_require_reads(s, "warning: cannot tell whether another member can lead") != CLI_OK)
            session_resume(s, blocking_time_left_ns(s->db) / 2, blocking_time_left_ns(s->db) / 2);
    }
    if (blocking_submit_request(s->db, request, ret_request) == BLOCKING_OK)
        return CLI_OK;
    const struct blocking_error error = *blocking_error(s->db);

    if (error.outcome == LEASE_RESULT_UNKNOWN)
        return output_fail(
            CLI_TIMEOUT,
            "%s: %s: it is unknown whether the request was written: check {history} before you ask again",
            error.endpoint, error.text);
    int code = session_fail(s, "the request was refused");

    /* The lease was released after our read: the procedure reports that it has no holder. */
    return blocking_request_found_no_holder(&error) ? CLI_NO_LEADER : code;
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

static int send_request_and_await(struct session *s, enum action action)
{
    const struct cli_options *o = s->options;
    int r = session_load(s, false);

    if (r == CLI_OK && action_specs[action].stops_controller)
        r = running_job_respect(s);
    const uint64_t now = clocks_boot_ns();
    struct outcome_wait wait = {.session = s,
                                .requested_ns = now,
                                /* Keep 10 % for a last read. */
                                .until_ns = now + o->timeout_ns - o->timeout_ns / 10,
                                .action = &action_specs[action]};

    if (r == CLI_OK && action == ACTION_RELEASE)
        r = verify_release_timeout(o, &s->config->timing);
    if (r == CLI_OK)
        r = session_connect(s, SESSION_WRITES);
    if (r != CLI_OK)
        return r;
    char reason[ROWS_TEXT_MAX + 1];
    struct blocking_request_args request = {.action = action,
                                            .lease = s->config->name,
                                            .target = o->to_member,
                                            .hold_s = o->hold_ns / LEASE_NS_PER_S,
                                            .reason = make_reason(o, reason)};

    r = send_request(s, &request, &wait.request_id);
    if (r != CLI_OK)
        return r;
    if (wait.action->stops_controller &&
        !o->timeout_given) { /* the controller may take its own time to end */
        wait.until_ns += session_stop_time_ns(s);
        blocking_set_timeout(s->db, o->timeout_ns + session_stop_time_ns(s));
    }
    return o->wait ? outcome_await(&wait) : outcome_print_pending(o, wait.request_id);
}

static int print_missing_option(const char *verb, const char *option, const char *reason)
{
    return output_verb_fail(CLI_USAGE, verb, "give %s: %s", option, reason);
}

int verb_request_verify_usage(const struct cli_options *o)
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
    return CLI_OK;
}

int verb_request(struct session *s)
{
    const struct cli_options *o = s->options;

    /* A switchover without a name is a step-down. */
    return verb_request_verify_usage(o)
               ?: send_request_and_await(s, o->action == ACTION_SWITCHOVER && !o->to_member ? ACTION_STEP_DOWN
                                                                                            : o->action);
}
