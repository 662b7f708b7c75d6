#include "daemon/requests/execution.h"

#include <stdio.h>
#include <string.h>

#include "daemon/address/floating_ips.h"
#include "daemon/controller/force_stop.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/files/sync_child.h"
#include "daemon/members.h"
#include "daemon/requests/refusals.h"
#include "database/sql/request_outcome.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/utf8.h"

bool execution_is_possible(const struct lease *l)
{
    bool runs = l->role == LEASE_LEADER || l->role == LEASE_PROMOTING;

    return (runs && !l->handover.active) || lease_awaits_package(l);
}

static void finish(struct execution *x, const char *outcome)
{
    const char *force = x->stopped ? stops_last_force(x->uses.stops) : "";

    if (force[0])
        format_text(x->outcome, sizeof x->outcome, "%.190s" OUTCOME_FORCED_TEXT "%s", outcome, force);
    else
        format_text(x->outcome, sizeof x->outcome, "%s", outcome);
    utf8_sanitise(x->outcome); /* a character may have been cut */
    x->state = EXECUTION_FINISHED;
}

/* Finishes the request with @text, followed by the reason why the synced files are not stored. */
static void finish_with_unstored_files(struct execution *x, const char *text)
{
    const char *reason = sync_child_status(x->uses.sync)->problem.text;

    finish(x, FORMAT(sizeof x->outcome, "%s. %s", text, reason[0] ? reason : "The time ran out"));
}

const char *execution_take_outcome(struct execution *x)
{
    if (x->state != EXECUTION_FINISHED)
        return NULL;
    x->state = EXECUTION_IDLE;
    return x->outcome;
}

/* ------------------------------------------------------------------ refusals and waits */

static bool refuse(struct execution *x, const char *refusal)
{
    if (refusal)
        finish(x, refusal);
    return refusal != NULL;
}

static bool refuse_in_maintenance(struct execution *x)
{
    char text[REFUSAL_SIZE];

    return refuse(x, refusals_maintenance(x->ctx, x->request->origin, timers_job_runs(x->uses.timers), text));
}

/*
 * Was --force given? `galera-lease stop` counts as forced, so that a failure to store the synced files cannot
 * prevent it (R18).
 */
static bool is_forced(const struct rows_request *q)
{
    return q->origin == ORIGIN_STOP || starts_with(q->reason, ACTION_FORCE_PREFIX);
}

/*
 * Refuses a handover if storing the synced files fails: the controller would stop, only to start here again
 * (R18.13). A slow database or a rate limit is no reason to refuse, because it may end.
 */
static bool refuse_if_unstored(struct execution *x)
{
    if (!sync_child_status(x->uses.sync)->push_fails || is_forced(x->request))
        return false;
    finish_with_unstored_files(x, "refused: " OUTCOME_UNSTORED_TEXT " (--force hands over without them)");
    return true;
}

/*
 * Has the member @m only just started? Until it reads the lease, it cannot say whether it may take a free one
 * at once.
 */
static bool is_booting(const struct rows_member *m)
{
    return m->reason == ROWS_REASON_OTHER && m->member.priority != 0 && !m->has_takeover &&
           (rows_member_has_role(m, "boot") || rows_member_has_role(m, "follower"));
}

/*
 * R11.9: delays a switchover while @target must still wait before it takes a free lease. Another member would
 * take it first. Refuses the request if that lasts too long. True: do not hand over now.
 */
static bool await_target(struct execution *x, const char *target)
{
    const struct rows_member *m = client_member_info(x->ctx->client, target);
    const struct lease_timing *t = &x->ctx->config->timing;
    uint64_t limit_ns = lease_timing_watch_ns(t->ttl_ns) + 2 * lease_timing_heartbeat_ns(t);

    if (!m || (m->reason != ROWS_REASON_WATCHES && !is_booting(m)))
        return false;
    if (x->state != EXECUTION_AWAITS_TARGET) {
        x->state = EXECUTION_AWAITS_TARGET;
        x->since_ns = clocks_boot_ns();
        log_info("request", "The switchover waits until its target may take the lease", NULL,
                 "lease=%s target=%s", x->ctx->config->name, target);
    }
    if (clocks_boot_ns() - x->since_ns < limit_ns)
        members_read(x->uses.members);
    else
        finish(x, FORMAT(ROWS_TEXT_MAX + 1,
                         "refused: %s cannot take the lease yet, so nothing was stopped. %s", target,
                         is_booting(m)
                             ? advise("Run {check} there")
                             : "Its database node was restarted or cut off. End any hold, and ask again"));
    return true;
}

/*
 * R19: refuses a handover if this host would keep an address that the successor adds as a floating IP. The
 * thread in address/ip_keeper.c finds that out, so the request may have to wait. True: do not hand over now.
 */
static bool may_keep_address(struct execution *x)
{
    if (x->state != EXECUTION_SEEKS_ADDRESS) {
        if (is_forced(x->request) || !floating_ips_seek_kept(x->uses.floating_ips, x->request->target))
            return false;
        x->state = EXECUTION_SEEKS_ADDRESS;
        x->since_ns = clocks_boot_ns();
    }
    const struct problem *kept = floating_ips_kept(x->uses.floating_ips);

    if (kept && !kept->text[0])
        return false;
    if (kept)
        finish(x, FORMAT(ROWS_TEXT_MAX + 1, "refused: %s. %s", kept->text, kept->remedy));
    else if (clocks_boot_ns() - x->since_ns > x->ctx->config->timing.ttl_ns)
        finish(x, "refused: the leader cannot read its addresses, and may keep a floating IP of its "
                  "successor (--force hands over anyway)");
    return true;
}

/* ------------------------------------------------------------------ executing a request */

static void begin_force_stop(struct execution *x)
{
    char text[REFUSAL_SIZE];

    if (refuse_in_maintenance(x) || refuse(x, refusals_unfit(x->ctx, x->request, text)))
        return;
    x->state = EXECUTION_FORCE_STOP;
    force_stop_begin(x->uses.force_stop, x->request);
}

void execution_advance_force_stop(struct execution *x)
{
    char outcome[ROWS_TEXT_MAX + 1];

    if (force_stop_advance(x->uses.force_stop, outcome))
        finish(x, outcome);
}

static void execute_request(struct execution *x)
{
    const struct rows_request *q = x->request;
    struct lease_event e = {.type = LEASE_EVENT_REQUEST, .request = {.id = q->id, .forced = is_forced(q)}};
    char text[REFUSAL_SIZE];

    if (action_specs[q->action].hands_over && refuse_if_unstored(x))
        return;
    switch (q->action) {
    case ACTION_STEP_DOWN:
        if (refuse(x, refusals_none_can_claim(x->ctx, q, text)))
            return;
        e.request.reason = LEASE_REASON_STEP_DOWN;
        break;
    case ACTION_SWITCHOVER:
        if (refuse(x, refusals_silent(x->ctx, q->target, text)) || refuse_in_maintenance(x) ||
            await_target(x, q->target))
            return;
        if (refuse(x, refusals_cannot_claim(x->ctx, q, q->target, text)))
            return;
        e.request.reason = LEASE_REASON_SWITCHOVER;
        break;
    case ACTION_HOLD:
        e.request.kind = LEASE_REQUEST_HOLD;
        e.request.hold_ns = q->hold_ms * LEASE_NS_PER_MS;
        e.request.reason = q->origin == ORIGIN_START ? LEASE_REASON_START : LEASE_REASON_NONE;
        x->hold_id = q->id;
        snprintf(x->hold_reason, sizeof x->hold_reason, "%s: %s", q->who, q->reason);
        utf8_sanitise(x->hold_reason); /* a character may have been cut */
        break;
    case ACTION_UNHOLD:
        if (lease_hold_left_ns(x->ctx->lease) == 0) {
            finish(x, OUTCOME_NO_HOLD);
            return;
        }
        e.request.kind = LEASE_REQUEST_UNHOLD;
        break;
    case ACTION_RESTART:
        if (refuse(x, refusals_unfit(x->ctx, q, text)))
            return;
        packages_end_wait(x->uses.packages);
        e.request.kind = LEASE_REQUEST_RESTART;
        break;
    case ACTION_ACK:
    case ACTION_RELEASE: finish(x, "refused: no sidecar does this"); return;
    }
    if (action_specs[q->action].hands_over && may_keep_address(x))
        return;
    memcpy(e.request.target, q->target, sizeof e.request.target);
    if (q->action == ACTION_STEP_DOWN && !refusals_has_successor(x->ctx, q))
        memcpy(e.request.target, x->ctx->config->member, sizeof e.request.target);
    x->state = EXECUTION_IN_CORE;
    x->since_ns = clocks_boot_ns();
    event_queue_push(&x->ctx->events, &e);
}

static void execute_if_current(struct execution *x)
{
    if (!execution_is_possible(x->ctx->lease))
        finish(x, "refused: this member does not lead any more");
    else if (x->request->epoch != 0 && x->request->epoch != x->ctx->lease->own.epoch)
        /* The verbs of 0.7.0 would take the second text, for a restart, as a sign of an old sidecar. */
        finish(x, x->request->action == ACTION_RESTART
                      ? "refused: the controller was started again after this was asked"
                      : "refused: it was meant for another epoch");
    else if (x->request->action == ACTION_RESTART && x->request->origin == ORIGIN_DRILL)
        begin_force_stop(x);
    else
        execute_request(x);
}

void execution_begin(struct execution *x, const struct rows_request *request)
{
    x->request = request;
    x->lease_released = x->stopped = false;
    execute_if_current(x);
}

void execution_continue_move(struct execution *x)
{
    if (x->state == EXECUTION_SEEKS_ADDRESS || x->state == EXECUTION_AWAITS_TARGET)
        execute_if_current(x);
}

/* ------------------------------------------------------------------ outcomes */

static bool is_about_hold(const struct rows_request *q)
{
    return q->action == ACTION_HOLD || q->action == ACTION_UNHOLD;
}

/*
 * The core sends no note for a hold that ended before the database confirmed it. Finish the request here,
 * because an open request blocks all others.
 */
static void finish_unconfirmed_hold(struct execution *x)
{
    if (x->state != EXECUTION_IN_CORE || !is_about_hold(x->request) || x->ctx->lease->hold.confirmed ||
        lease_hold_left_ns(x->ctx->lease) != 0)
        return;
    finish(x, x->request->action == ACTION_HOLD
                  ? "refused: the hold was over before the database confirmed it"
                  : "done: the hold is over, the database had never confirmed it");
}

/*
 * Gives up on an unhold request after two ttls. An unhold waits until the shorter lease is saved on disk
 * (R1). That may never happen, and the open request would block all others.
 */
static void finish_overdue_unhold(struct execution *x)
{
    if (x->state == EXECUTION_IN_CORE && x->request->action == ACTION_UNHOLD &&
        clocks_boot_ns() - x->since_ns > 2 * x->ctx->config->timing.ttl_ns)
        finish(
            x,
            "refused: not confirmed in time, because the state file or the database cannot be written; the "
            "hold ends as soon as they can");
}

void execution_poll(struct execution *x)
{
    finish_unconfirmed_hold(x);
    finish_overdue_unhold(x);
    execution_continue_move(x);
}

/*
 * A restart request is finished before the promote hook ends: an open request would keep a step-down waiting.
 */
static void finish_restart(struct execution *x, const struct lease_command *c)
{
    char outcome[ROWS_TEXT_MAX + 1];

    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING) {
        snprintf(outcome, sizeof outcome,
                 "done: the controller was stopped, and starts again with epoch %llu",
                 (unsigned long long)c->note.epoch);
        finish(x, outcome);
    } else if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FOLLOWER) {
        finish(x, "refused: the controller is stopped, but this member gave up the lease before it "
                  "could start it again; the history says why");
    }
}

/* A note of the core may complete the open request. */
void execution_apply_note(struct execution *x, const struct lease_command *c)
{
    bool now_follower = c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FOLLOWER;
    char outcome[ROWS_TEXT_MAX + 1];

    if (x->state != EXECUTION_IN_CORE)
        return;
    bool hold = is_about_hold(x->request);

    x->lease_released = x->lease_released || c->note.note == LEASE_NOTE_RELEASED;
    x->stopped = x->stopped || (!hold && c->note.note == LEASE_NOTE_STOPPED);
    if (x->request->action == ACTION_RESTART) {
        finish_restart(x, c);
    } else if (now_follower && hold) {
        finish(x, "refused: the lease was given up before the database confirmed it");
    } else if (!hold && c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_ACQUIRING &&
               c->note.reason == LEASE_REASON_SYNC) {
        finish_with_unstored_files(x,
                                   "refused: " OUTCOME_UNSTORED_TEXT ", so the controller starts here again "
                                   "(--force hands over without them)");
    } else if (now_follower && sync_child_missed_flush(x->uses.sync)) {
        finish_with_unstored_files(x, "done: the controller is stopped, but " OUTCOME_UNSTORED_TEXT);
    } else if (now_follower && !x->lease_released) {
        finish(x, "done: the controller is stopped; the lease was not given back: it ran out or was lost");
    } else if (now_follower) {
        finish(x, "done: the controller is stopped and the lease is given back");
    } else if (c->note.note == LEASE_NOTE_HOLD && x->request->action == ACTION_HOLD) {
        snprintf(outcome, sizeof outcome, "done: the lease lasts for %llu s at least",
                 (unsigned long long)(lease_hold_left_ns(x->ctx->lease) / LEASE_NS_PER_S));
        finish(x, outcome);
    } else if (c->note.note == LEASE_NOTE_UNHOLD && x->request->action == ACTION_UNHOLD) {
        finish(x, "done: the hold is over, the lease is as long as configured");
    }
}

const char *execution_hold_reason(const struct execution *x, const struct lease_row *wanted)
{
    return wanted->hold_request != 0 && wanted->hold_request == x->hold_id ? x->hold_reason : NULL;
}
