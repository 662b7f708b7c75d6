/*
 * Handles the request table. While the controller starts or runs, the sidecar reads requests as soon as the
 * answer to a renewal of the lease says that one is open. It first claims a request (marks its row as taken),
 * so that no request runs twice. It writes the outcome when the request is done. A claim whose answer is lost
 * may still be applied at any time. A second claim resolves this, because only one claim can succeed.
 */
#include "daemon/requests/requests.h"

#include <stdio.h>
#include <string.h>

#include "daemon/address/floating_ips.h"
#include "daemon/controller/force_stop.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/files/sync_child.h"
#include "daemon/history.h"
#include "daemon/members.h"
#include "database/sql/request_outcome.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define SLOW_POLL_FACTOR 4 /* poll less often while renewals announce the requests */

static void poll_requests(void *userdata);
static void claim_next(const struct client_answer *a, void *userdata);
static void execute_if_claimed(const struct client_answer *a, void *userdata);

/* ------------------------------------------------------------------ reading, claiming and answering */

size_t requests_decode(const struct client_answer *a, struct rows_request ret[REQUESTS_MAX])
{
    const struct table *table = client_rows(a);
    size_t count = 0;

    for (size_t i = 0; table && i < table->rows && count < REQUESTS_MAX; i++)
        count += rows_request_decode(table, i, &ret[count]);
    return count;
}

static void queue_read(struct requests *r, bool causal)
{
    const struct client_statement s = {claim_next, r, .reads = true, .causal = causal};

    CLIENT_QUEUE(r->ctx->client, &s, statement_read_requests, r->ctx->config->name, "", REQUESTS_MAX);
}

static int queue_claim(struct requests *r, uint64_t id)
{
    const struct client_statement s = {execute_if_claimed, r, .tag = id};

    return CLIENT_QUEUE(r->ctx->client, &s, statement_claim_request, r->ctx->config->name, id,
                        r->ctx->config->member);
}

static void queue_outcome(struct requests *r, const char *outcome)
{
    const struct client_statement s = {history_log_if_refused, r->ctx, .must_be_stored = true};

    CLIENT_QUEUE(r->ctx->client, &s, statement_finish_request, r->ctx->config->name, r->id,
                 r->ctx->config->member, outcome);
}

static bool accepts_requests(const struct requests *r)
{
    bool runs = r->ctx->lease->role == LEASE_LEADER || r->ctx->lease->role == LEASE_PROMOTING;

    return (runs && !r->ctx->lease->handover.active) || lease_awaits_package(r->ctx->lease);
}

bool requests_delay_start(const struct requests *r)
{
    return r->ctx->lease->role == LEASE_PROMOTING && clocks_boot_ns() < r->start_waits_until_ns;
}

/*
 * R12.2: delays the promote hook until the requests are read, because one may ask for a hold. The delay is
 * limited, so that an unreadable request table does not prevent a failover.
 */
static void delay_start_until_read(struct requests *r)
{
    r->start_waits_until_ns = clocks_boot_ns() + r->ctx->config->timing.ttl_ns / 4;
}

static bool has_start_hold(const struct rows_request *list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (list[i].origin == ORIGIN_START)
            return true;
    return false;
}

/*
 * Returns the first request that can run now. A leader accepts all. A handover is also accepted during a
 * promote, because a hanging promote hook would keep the lease until its time limit. A hold or a restart
 * waits until the controller runs, with two exceptions. The hold of `galera-lease start --hold` runs before
 * the promote hook (R12.2). A restart ends the wait for a package upgrade (R25).
 */
static const struct rows_request *next_request(const struct requests *r, const struct rows_request *list,
                                               size_t count)
{
    for (size_t i = 0; i < count; i++) {
        bool hands_over = action_specs[list[i].action].hands_over;

        if (hands_over || r->ctx->lease->role == LEASE_LEADER ||
            (list[i].origin == ORIGIN_START && r->ctx->lease->role == LEASE_PROMOTING) ||
            (list[i].action == ACTION_RESTART && lease_awaits_package(r->ctx->lease)))
            return &list[i];
    }
    return NULL;
}

static void finish_request(struct requests *r, const char *outcome)
{
    char text[ROWS_TEXT_MAX + 1] = "";

    if (r->stopped && stops_last_force(r->uses.stops)[0]) {
        strbuf_append_or_cut(text, sizeof text, "%.190s" OUTCOME_FORCED_TEXT "%s", outcome,
                             stops_last_force(r->uses.stops));
        utf8_sanitise(text); /* a character may have been cut */
    }
    queue_outcome(r, text[0] ? text : outcome);
    r->id = 0;
    if (!requests_delay_start(r))
        return;
    /*
     * The promote hook waits for this read, which is queued behind the outcome. So the outcome is stored
     * before the controller starts. Otherwise the controller's schema migration could stall that write, and
     * the operator's command would get no answer.
     */
    queue_read(r, true);
    if (r->current.origin == ORIGIN_START)
        delay_start_until_read(r);
}

/*
 * The core sends no note for a hold that ended before the database confirmed it. Finish the request here,
 * because an open request blocks all others.
 */
static void finish_unconfirmed_hold(struct requests *r)
{
    bool hold = r->current.action == ACTION_HOLD || r->current.action == ACTION_UNHOLD;

    if (r->state != REQUEST_EXECUTED || !hold || r->ctx->lease->hold.confirmed ||
        lease_hold_left_ns(r->ctx->lease) != 0)
        return;
    finish_request(r, r->current.action == ACTION_HOLD
                          ? "refused: the hold was over before the database confirmed it"
                          : "done: the hold is over, the database had never confirmed it");
}

/*
 * Gives up on an unhold request after two ttls. An unhold waits until the shorter lease is saved on disk
 * (R1). That may never happen, and the open request would block all others.
 */
static void finish_overdue_unhold(struct requests *r)
{
    if (r->state == REQUEST_EXECUTED && r->current.action == ACTION_UNHOLD &&
        clocks_boot_ns() - r->executed_ns > 2 * r->ctx->config->timing.ttl_ns)
        finish_request(
            r,
            "refused: not confirmed in time, because the state file or the database cannot be written; the "
            "hold ends as soon as they can");
}

static void query_requests(struct requests *r)
{
    if (r->id == 0 && accepts_requests(r))
        queue_read(r, requests_delay_start(r));
}

void requests_query_if_announced(struct requests *r, const struct client_answer *a)
{
    if (a->outcome == LEASE_RESULT_OK)
        r->none_open = a->requests_known && !a->requests_open;
    if (!a->requests_known)
        return;
    r->announced_ns = clocks_boot_ns();
    if (a->requests_open)
        query_requests(r);
}

/* Do renewals announce requests at least as often as we would poll? */
static bool renewals_announce_requests(const struct requests *r)
{
    const struct lease_timing *t = &r->ctx->config->timing;

    return t->renew_ns <= t->poll_ns && clocks_boot_ns() - r->announced_ns < 2 * t->poll_ns;
}

static void schedule_poll(struct requests *r, unsigned polls)
{
    loop_set_inexact_timer(r->ctx->loop, TIMER_REQUESTS, polls * r->ctx->config->timing.poll_ns,
                           poll_requests, r);
}

static void poll_requests(void *userdata)
{
    struct requests *r = userdata;

    if (r->id != 0 && r->state == REQUEST_CLAIM_UNKNOWN && !r->claim_under_way)
        r->claim_under_way = queue_claim(r, r->id) == 0;
    if (r->id != 0)
        finish_unconfirmed_hold(r);
    if (r->id != 0)
        finish_overdue_unhold(r);
    requests_continue_move(r);
    if (!renewals_announce_requests(r) || requests_delay_start(r))
        query_requests(r);
    if (r->id != 0 || accepts_requests(r)) /* else requests_apply_note() restarts the polling */
        schedule_poll(r, r->id == 0 && renewals_announce_requests(r) ? SLOW_POLL_FACTOR : 1);
}

static void claim_next(const struct client_answer *a, void *userdata)
{
    struct requests *r = userdata;
    struct rows_request list[REQUESTS_MAX];
    size_t count = requests_decode(a, list);

    if (a->outcome != LEASE_RESULT_OK)
        return;
    const struct rows_request *q = r->id == 0 && accepts_requests(r) ? next_request(r, list, count) : NULL;

    if (r->id == 0 && requests_delay_start(r))
        r->start_waits_until_ns = has_start_hold(list, count) ? UINT64_MAX : 0;
    if (q && action_specs[q->action].hands_over)
        members_read(r->uses.members); /* before the claim, so that the successor is judged by current rows */
    if (!q || queue_claim(r, q->id) < 0)
        return;
    r->id = q->id;
    r->lease_released = r->stopped = false;
    r->current = *q;
    r->state = REQUEST_CLAIMING;
    r->claim_under_way = true;
    schedule_poll(r, 1);
    /* These texts are user input. Without quotes they could look like log fields. */
    log_info("request", "An operator made a request", NULL,
             "lease=%s id=%llu action=%s who=%s why=%s for_epoch=%llu origin=%s", r->ctx->config->name,
             (unsigned long long)q->id, action_specs[q->action].verb, LOG_QUOTE(q->who), LOG_QUOTE(q->reason),
             (unsigned long long)q->epoch, action_origin_names[q->origin]);
}

/* ------------------------------------------------------------------ checks that can refuse a request */

/* The members to which a switchover would work now: "m2, m3". */
static void list_candidates(const struct requests *r, char *buf, size_t size)
{
    size_t count;
    const struct rows_member *members = client_members(r->ctx->client, &count);

    buf[0] = '\0';
    for (const struct rows_member *m = members; m < members + count; m++)
        if (takeover_peer_is_alive(r->ctx->lease, m) &&
            takeover_judge_peer(r->ctx->lease, m, OCCASION_SWITCHOVER, false) == TAKEOVER_READY)
            strbuf_append_item(buf, size, m->member.name);
}

/*
 * Refuses a switchover to a silent member: the controller would stop here and could not start there. The SQL
 * procedure refuses only the certain cases. Only a sidecar can tell whether a heartbeat still changes,
 * because the nodes' clocks may differ.
 */
static bool refuse_if_silent(struct requests *r, const char *target)
{
    const struct rows_member *m = client_member_info(r->ctx->client, target);
    enum takeover answer =
        m ? takeover_judge_peer(r->ctx->lease, m, OCCASION_SWITCHOVER, true) : TAKEOVER_READY;
    char others[ROWS_TEXT_MAX / 2], outcome[ROWS_TEXT_MAX + 1];

    if (answer != TAKEOVER_SILENT && answer != TAKEOVER_ENDED)
        return false;
    list_candidates(r, others, sizeof others);
    snprintf(outcome, sizeof outcome,
             "refused: %s is not alive: last seen at %s (UTC). Alive and able to lead: %s", target,
             m->seen_at, others[0] ? others : "none");
    finish_request(r, outcome);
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
static bool await_target(struct requests *r, const char *target)
{
    const struct rows_member *m = client_member_info(r->ctx->client, target);
    const struct lease_timing *t = &r->ctx->config->timing;
    uint64_t limit_ns = lease_timing_watch_ns(t->ttl_ns) + 2 * lease_timing_heartbeat_ns(t);

    if (!m || (m->reason != ROWS_REASON_WATCHES && !is_booting(m)))
        return false;
    if (r->state != REQUEST_AWAITS_TARGET) {
        r->state = REQUEST_AWAITS_TARGET;
        r->executed_ns = clocks_boot_ns();
        log_info("request", "The switchover waits until its target may take the lease", NULL,
                 "lease=%s target=%s", r->ctx->config->name, target);
    }
    if (clocks_boot_ns() - r->executed_ns < limit_ns)
        members_read(r->uses.members);
    else
        finish_request(
            r, FORMAT(ROWS_TEXT_MAX + 1, "refused: %s cannot take the lease yet, so nothing was stopped. %s",
                      target,
                      is_booting(m)
                          ? advise("Run {check} there")
                          : "Its database node was restarted or cut off. End any hold, and ask again"));
    return true;
}

/*
 * R36.7: may this request run although the successor has failed its rehearsal of a takeover? It may if the
 * operator says so, or if it comes from `galera-lease stop`, which needs no successor.
 */
static bool ignores_rehearsals(const struct rows_request *q)
{
    return q->origin == ORIGIN_STOP || starts_with(q->reason, ACTION_IGNORE_REHEARSAL_PREFIX) ||
           starts_with(q->reason, ACTION_FORCE_PREFIX ACTION_IGNORE_REHEARSAL_PREFIX);
}

/* R11: a member that might take the lease after a step-down; NULL: there is none. */
static const struct rows_member *find_successor(const struct requests *r, bool ignores_rehearsal)
{
    size_t count;
    const struct rows_member *members = client_members(r->ctx->client, &count);

    for (const struct rows_member *m = members; m < members + count; m++)
        if (takeover_judge_peer(r->ctx->lease, m, OCCASION_STEP_DOWN, ignores_rehearsal) == TAKEOVER_READY)
            return m;
    return NULL;
}

static bool has_successor(const struct requests *r)
{
    return find_successor(r, ignores_rehearsals(&r->current)) != NULL;
}

/*
 * R36.7: refuses the request if @member has failed its rehearsal of a takeover. The controller would stop,
 * and @member could not claim the lease to start it again.
 */
static bool refuse_if_cannot_claim(struct requests *r, const char *member)
{
    const struct condition *own = conditions_first(&r->ctx->conditions, EFFECT_RANKS_LAST);
    const struct rows_member *m = client_member_info(r->ctx->client, member);
    char text[TAKEOVER_TEXT_SIZE], outcome[ROWS_TEXT_MAX + 1];
    const char *failure;

    if (strcmp(member, r->ctx->config->member) == 0)
        failure = own ? condition_sentence(own, text, sizeof text) : NULL;
    else
        failure = m ? rows_member_claim_failure(m, text, sizeof text) : NULL;
    if (!failure || ignores_rehearsals(&r->current))
        return false;
    /* An outcome has no room for the list of database nodes. */
    const char *error = condition_claim_error(failure);

    utf8_copy(outcome, sizeof outcome,
              FORMAT(2 * sizeof outcome,
                     "refused: nothing was stopped, because %s " OUTCOME_UNREHEARSED_TEXT "%s%s", member,
                     error[0] ? ": " : "", error));
    finish_request(r, outcome);
    return true;
}

/*
 * Refuses a step-down if all members that could lead next have failed their rehearsal. That includes this
 * member if it is eligible: without another candidate, the controller starts here again.
 */
static bool refuse_if_none_can_claim(struct requests *r)
{
    const struct lease *l = r->ctx->lease;
    bool eligible = lease_effective_priority(l) != 0;

    if (has_successor(r) || (eligible && !l->election.cannot_claim))
        return false;
    const struct rows_member *failed = find_successor(r, true);

    if (failed)
        return refuse_if_cannot_claim(r, failed->member.name);
    return eligible && refuse_if_cannot_claim(r, r->ctx->config->member);
}

/* R38.3. */
#define ONCE_REFUSAL "refused: the leader runs a command once, and would not start it again"

/* Refuses a restart if the controller could not start here again after its stop. */
static bool refuse_if_unfit(struct requests *r)
{
    const struct condition *cause = conditions_first(&r->ctx->conditions, EFFECT_UNFIT);
    char reason[ROWS_TEXT_MAX + 1], outcome[ROWS_TEXT_MAX + 1] = "";

    if (config_driver(r->ctx->config)->starts_once) {
        finish_request(r, ONCE_REFUSAL);
        return true;
    }
    if (!cause)
        return refuse_if_cannot_claim(r, r->ctx->config->member);
    strbuf_append_or_cut(outcome, sizeof outcome,
                         "refused: this member may not start the controller now, so nothing was stopped. %s",
                         condition_sentence(cause, reason, sizeof reason));
    utf8_sanitise(outcome); /* a character may have been cut */
    finish_request(r, outcome);
    return true;
}

/*
 * R20, R25, R37.6: refuses a failback or a drill during a hold, a package upgrade or a job. The sender has
 * checked that, too, but they may have begun since.
 */
static bool refuse_in_maintenance(struct requests *r)
{
    enum action_origin origin = r->current.origin;
    bool held = lease_hold_left_ns(r->ctx->lease) != 0;

    if (origin != ORIGIN_FAILBACK && origin != ORIGIN_DRILL)
        return false;
    if (held || lease_awaits_package(r->ctx->lease))
        finish_request(r, FORMAT(64, "refused: there is no %s during a %s", action_origin_names[origin],
                                 held ? "hold" : "package upgrade"));
    else if (timers_job_runs(r->uses.timers))
        finish_request(r, OUTCOME_JOB_REFUSAL);
    else if (config_driver(r->ctx->config)->starts_once)
        finish_request(r, ONCE_REFUSAL);
    return r->id == 0;
}

/*
 * Was --force given? `galera-lease stop` counts as forced, so that a failure to store the synced files cannot
 * prevent it (R18).
 */
static bool is_forced(const struct rows_request *q)
{
    return q->origin == ORIGIN_STOP || starts_with(q->reason, ACTION_FORCE_PREFIX);
}

/* Finishes the request with @text, followed by the reason why the synced files are not stored. */
static void finish_with_unstored_files(struct requests *r, const char *text)
{
    const char *reason = sync_child_status(r->uses.sync)->problem.text;
    char outcome[ROWS_TEXT_MAX + 1] = "";

    strbuf_append_or_cut(outcome, sizeof outcome, "%s. %s", text, reason[0] ? reason : "The time ran out");
    utf8_sanitise(outcome); /* a character may have been cut */
    finish_request(r, outcome);
}

/*
 * Refuses a handover if storing the synced files fails: the controller would stop, only to start here again
 * (R18.13). A slow database or a rate limit is no reason to refuse, because it may end.
 */
static bool refuse_if_unstored(struct requests *r)
{
    if (!sync_child_status(r->uses.sync)->push_fails || is_forced(&r->current))
        return false;
    finish_with_unstored_files(r, "refused: " OUTCOME_UNSTORED_TEXT " (--force hands over without them)");
    return true;
}

/*
 * R19: refuses a handover if this host would keep an address that the successor adds as a floating IP. The
 * thread in address/ip_keeper.c finds that out, so the request may have to wait. True: do not hand over now.
 */
static bool may_keep_address(struct requests *r)
{
    if (r->state != REQUEST_SEEKS_ADDRESS) {
        if (is_forced(&r->current) || !floating_ips_seek_kept(r->uses.floating_ips, r->current.target))
            return false;
        r->state = REQUEST_SEEKS_ADDRESS;
        r->executed_ns = clocks_boot_ns();
    }
    const struct problem *kept = floating_ips_kept(r->uses.floating_ips);

    if (kept && !kept->text[0])
        return false;
    if (kept)
        finish_request(r, FORMAT(ROWS_TEXT_MAX + 1, "refused: %s. %s", kept->text, kept->remedy));
    else if (clocks_boot_ns() - r->executed_ns > r->ctx->config->timing.ttl_ns)
        finish_request(r, "refused: the leader cannot read its addresses, and may keep a floating IP of its "
                          "successor (--force hands over anyway)");
    return true;
}

/* ------------------------------------------------------------------ executing a request */

static void begin_force_stop(struct requests *r)
{
    if (refuse_in_maintenance(r) || refuse_if_unfit(r))
        return;
    r->state = REQUEST_FORCE_STOP;
    force_stop_begin(r->uses.force_stop, &r->current);
}

void requests_advance_force_stop(struct requests *r)
{
    char outcome[ROWS_TEXT_MAX + 1];

    if (force_stop_advance(r->uses.force_stop, outcome))
        finish_request(r, outcome);
}

static void execute_request(struct requests *r)
{
    const struct rows_request *q = &r->current;
    struct lease_event e = {.type = LEASE_EVENT_REQUEST, .request = {.id = q->id, .forced = is_forced(q)}};

    if (action_specs[q->action].hands_over && refuse_if_unstored(r))
        return;
    switch (q->action) {
    case ACTION_STEP_DOWN:
        if (refuse_if_none_can_claim(r))
            return;
        e.request.reason = LEASE_REASON_STEP_DOWN;
        break;
    case ACTION_SWITCHOVER:
        if (refuse_if_silent(r, q->target) || refuse_in_maintenance(r) || await_target(r, q->target))
            return;
        if (refuse_if_cannot_claim(r, q->target))
            return;
        e.request.reason = LEASE_REASON_SWITCHOVER;
        break;
    case ACTION_HOLD:
        e.request.kind = LEASE_REQUEST_HOLD;
        e.request.hold_ns = q->hold_ms * LEASE_NS_PER_MS;
        e.request.reason = q->origin == ORIGIN_START ? LEASE_REASON_START : LEASE_REASON_NONE;
        r->hold_id = q->id;
        snprintf(r->hold_reason, sizeof r->hold_reason, "%s: %s", q->who, q->reason);
        utf8_sanitise(r->hold_reason); /* a character may have been cut */
        break;
    case ACTION_UNHOLD:
        if (lease_hold_left_ns(r->ctx->lease) == 0) {
            finish_request(r, "refused: there is no hold to end");
            return;
        }
        e.request.kind = LEASE_REQUEST_UNHOLD;
        break;
    case ACTION_RESTART:
        if (refuse_if_unfit(r))
            return;
        packages_end_wait(r->uses.packages);
        e.request.kind = LEASE_REQUEST_RESTART;
        break;
    case ACTION_ACK:
    case ACTION_RELEASE: finish_request(r, "refused: no sidecar does this"); return;
    }
    if (action_specs[q->action].hands_over && may_keep_address(r))
        return;
    memcpy(e.request.target, q->target, sizeof e.request.target);
    if (q->action == ACTION_STEP_DOWN && !has_successor(r))
        memcpy(e.request.target, r->ctx->config->member, sizeof e.request.target);
    r->state = REQUEST_EXECUTED;
    r->executed_ns = clocks_boot_ns();
    event_queue_push(&r->ctx->events, &e);
}

static void execute_if_current(struct requests *r)
{
    if (!accepts_requests(r))
        finish_request(r, "refused: this member does not lead any more");
    else if (r->current.epoch != 0 && r->current.epoch != r->ctx->lease->own.epoch)
        /* The verbs of 0.7.0 would take the second text, for a restart, as a sign of an old sidecar. */
        finish_request(r, r->current.action == ACTION_RESTART
                              ? "refused: the controller was started again after this was asked"
                              : "refused: it was meant for another epoch");
    else if (r->current.action == ACTION_RESTART && r->current.origin == ORIGIN_DRILL)
        begin_force_stop(r);
    else
        execute_request(r);
}

static void execute_if_claimed(const struct client_answer *a, void *userdata)
{
    struct requests *r = userdata;
    bool claim_unknown = r->state == REQUEST_CLAIM_UNKNOWN;
    bool conclusive = a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH;

    if (a->statement.tag != r->id)
        return;
    r->claim_under_way = false;
    if (a->outcome == LEASE_RESULT_UNKNOWN || (claim_unknown && !conclusive))
        r->state = REQUEST_CLAIM_UNKNOWN; /* claimed once more by poll_requests() */
    else if (claim_unknown && r->current.origin == ORIGIN_START)
        execute_if_current(r); /* a refusal would start the controller without its hold */
    else if (a->outcome == LEASE_RESULT_MISMATCH && claim_unknown)
        finish_request(r, "refused: the database did not say in time that it was claimed: ask again");
    else if (a->outcome != LEASE_RESULT_OK)
        r->id = 0; /* already claimed, or the claim was not sent: read again */
    else
        execute_if_current(r);
}

void requests_continue_move(struct requests *r)
{
    if (r->id != 0 && (r->state == REQUEST_SEEKS_ADDRESS || r->state == REQUEST_AWAITS_TARGET))
        execute_if_current(r);
}

/*
 * A restart request is finished before the promote hook ends: an open request would keep a step-down waiting.
 */
static void finish_restart(struct requests *r, const struct lease_command *c)
{
    char outcome[ROWS_TEXT_MAX + 1];

    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING) {
        snprintf(outcome, sizeof outcome,
                 "done: the controller was stopped, and starts again with epoch %llu",
                 (unsigned long long)c->note.epoch);
        finish_request(r, outcome);
    } else if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FOLLOWER) {
        finish_request(r, "refused: the controller is stopped, but this member gave up the lease before it "
                          "could start it again; the history says why");
    }
}

/* A note of the core may complete the open request. */
void requests_apply_note(struct requests *r, const struct lease_command *c)
{
    bool hold = r->current.action == ACTION_HOLD || r->current.action == ACTION_UNHOLD;
    bool now_follower = c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FOLLOWER;
    char outcome[ROWS_TEXT_MAX + 1];

    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING) {
        r->start_waits_until_ns = 0;
        /*
         * R12.2: an open request may ask for a hold that covers the controller's schema changes. A standalone
         * server needs no such hold, because DDL does not block renewals there.
         */
        if (!r->none_open && !r->ctx->config->standalone)
            delay_start_until_read(r);
    }
    if ((c->note.note == LEASE_NOTE_ROLE || c->note.note == LEASE_NOTE_STOPPED) && accepts_requests(r))
        poll_requests(r);
    if (r->id == 0 || r->state != REQUEST_EXECUTED)
        return;
    r->lease_released = r->lease_released || c->note.note == LEASE_NOTE_RELEASED;
    r->stopped = r->stopped || (!hold && c->note.note == LEASE_NOTE_STOPPED);
    if (r->current.action == ACTION_RESTART) {
        finish_restart(r, c);
    } else if (now_follower && hold) {
        finish_request(r, "refused: the lease was given up before the database confirmed it");
    } else if (!hold && c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_ACQUIRING &&
               c->note.reason == LEASE_REASON_SYNC) {
        finish_with_unstored_files(r,
                                   "refused: " OUTCOME_UNSTORED_TEXT ", so the controller starts here again "
                                   "(--force hands over without them)");
    } else if (now_follower && sync_child_missed_flush(r->uses.sync)) {
        finish_with_unstored_files(r, "done: the controller is stopped, but " OUTCOME_UNSTORED_TEXT);
    } else if (now_follower && !r->lease_released) {
        finish_request(
            r, "done: the controller is stopped; the lease was not given back: it ran out or was lost");
    } else if (now_follower) {
        finish_request(r, "done: the controller is stopped and the lease is given back");
    } else if (c->note.note == LEASE_NOTE_HOLD && r->current.action == ACTION_HOLD) {
        snprintf(outcome, sizeof outcome, "done: the lease lasts for %llu s at least",
                 (unsigned long long)(lease_hold_left_ns(r->ctx->lease) / LEASE_NS_PER_S));
        finish_request(r, outcome);
    } else if (c->note.note == LEASE_NOTE_UNHOLD && r->current.action == ACTION_UNHOLD) {
        finish_request(r, "done: the hold is over, the lease is as long as configured");
    }
}

/*
 * The reason to write with the hold in @wanted. NULL without a hold, or if a previous sidecar began the hold:
 * the lease row then has the reason already.
 */
const char *requests_hold_reason(const struct requests *r, const struct lease_row *wanted)
{
    return wanted->hold_request != 0 && wanted->hold_request == r->hold_id ? r->hold_reason : NULL;
}
