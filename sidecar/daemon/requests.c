/*
 * Handles the request table. While the controller starts or runs, the sidecar reads requests as soon as the
 * answer to a renewal of the lease says that one is open. It first claims a request (marks its row as taken),
 * so that no request runs twice. It writes the outcome when the request is done. A claim whose answer is lost
 * may still be applied at any time. A second claim resolves this, because only one claim can succeed.
 *
 * A previous run of this sidecar may have claimed requests and left them without an outcome. No other member
 * answers those, so the next run does at its start.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/address/floating_ips.h"
#include "daemon/controller/force_stop.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/event_queue.h"
#include "daemon/files/sync_child.h"
#include "daemon/members.h"
#include "daemon/sidecar.h"
#include "database/sql/request_outcome.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define UNFINISHED_OUTCOME "unknown: the sidecar that had begun it ended; the history tells what came of it"

#define SLOW_POLL_FACTOR 4 /* poll less often while renewals announce the requests */

static void poll_requests(void *userdata);

/* ------------------------------------------------------------------ reading, claiming and answering */

static bool accepts_requests(const struct sidecar *sc)
{
    bool runs = sc->lease.role == LEASE_LEADER || sc->lease.role == LEASE_PROMOTING;

    return (runs && !sc->lease.handover.active) || lease_awaits_package(&sc->lease);
}

bool requests_delay_start(const struct sidecar *sc)
{
    return sc->lease.role == LEASE_PROMOTING && clocks_boot_ns() < sc->requests.start_waits_until_ns;
}

/*
 * R12.2: delays the promote hook until the requests are read, because one may ask for a hold. The delay is
 * limited, so that an unreadable request table does not prevent a failover.
 */
static void delay_start_until_read(struct sidecar *sc)
{
    sc->requests.start_waits_until_ns = clocks_boot_ns() + sc->config->timing.ttl_ns / 4;
}

static bool has_start_hold(const struct client_answer *a)
{
    for (size_t i = 0; i < a->request_count; i++)
        if (a->requests[i].origin == ORIGIN_START)
            return true;
    return false;
}

/*
 * Returns the first request that can run now. A leader accepts all. A handover is also accepted during a
 * promote, because a hanging promote hook would keep the lease until its time limit. A hold or a restart
 * waits until the controller runs, with two exceptions. The hold of `galera-lease start --hold` runs before
 * the promote hook (R12.2). A restart ends the wait for a package upgrade (R25).
 */
static const struct rows_request *next_request(const struct sidecar *sc, const struct client_answer *a)
{
    for (size_t i = 0; i < a->request_count; i++) {
        bool hands_over = action_specs[a->requests[i].action].hands_over;

        if (hands_over || sc->lease.role == LEASE_LEADER ||
            (a->requests[i].origin == ORIGIN_START && sc->lease.role == LEASE_PROMOTING) ||
            (a->requests[i].action == ACTION_RESTART && lease_awaits_package(&sc->lease)))
            return &a->requests[i];
    }
    return NULL;
}

static void finish_request(struct sidecar *sc, const char *outcome)
{
    char text[ROWS_TEXT_MAX + 1] = "";

    if (sc->requests.stopped && stops_last_force(&sc->stops)[0]) {
        strbuf_append_or_cut(text, sizeof text, "%.190s" OUTCOME_FORCED_TEXT "%s", outcome,
                             stops_last_force(&sc->stops));
        utf8_sanitise(text); /* a character may have been cut */
    }
    client_finish_request(sc->client, sc->requests.id, text[0] ? text : outcome);
    sc->requests.id = 0;
    if (!requests_delay_start(sc))
        return;
    /*
     * The promote hook waits for this read, which is queued behind the outcome. So the outcome is stored
     * before the controller starts. Otherwise the controller's schema migration could stall that write, and
     * the operator's command would get no answer.
     */
    client_read_requests(sc->client, true);
    if (sc->requests.current.origin == ORIGIN_START)
        delay_start_until_read(sc);
}

/*
 * The core sends no note for a hold that ended before the database confirmed it. Finish the request here,
 * because an open request blocks all others.
 */
static void finish_unconfirmed_hold(struct sidecar *sc)
{
    bool hold = sc->requests.current.action == ACTION_HOLD || sc->requests.current.action == ACTION_UNHOLD;

    if (sc->requests.state != REQUEST_EXECUTED || !hold || sc->lease.hold.confirmed ||
        lease_hold_left_ns(&sc->lease) != 0)
        return;
    finish_request(sc, sc->requests.current.action == ACTION_HOLD
                           ? "refused: the hold was over before the database confirmed it"
                           : "done: the hold is over, the database had never confirmed it");
}

/*
 * Gives up on an unhold request after two ttls. An unhold waits until the shorter lease is saved on disk
 * (R1). That may never happen, and the open request would block all others.
 */
static void finish_overdue_unhold(struct sidecar *sc)
{
    if (sc->requests.state == REQUEST_EXECUTED && sc->requests.current.action == ACTION_UNHOLD &&
        clocks_boot_ns() - sc->requests.executed_ns > 2 * sc->config->timing.ttl_ns)
        finish_request(
            sc,
            "refused: not confirmed in time, because the state file or the database cannot be written; the "
            "hold ends as soon as they can");
}

static void query_requests(struct sidecar *sc)
{
    if (sc->requests.id == 0 && accepts_requests(sc))
        client_read_requests(sc->client, requests_delay_start(sc));
}

void requests_query_if_announced(struct sidecar *sc, const struct client_answer *a)
{
    if (a->outcome == LEASE_RESULT_OK)
        sc->requests.none_open = a->requests_known && !a->requests_open;
    if (!a->requests_known)
        return;
    sc->requests.announced_ns = clocks_boot_ns();
    if (a->requests_open)
        query_requests(sc);
}

/* Do renewals announce requests at least as often as we would poll? */
static bool renewals_announce_requests(const struct sidecar *sc)
{
    const struct lease_timing *t = &sc->config->timing;

    return t->renew_ns <= t->poll_ns && clocks_boot_ns() - sc->requests.announced_ns < 2 * t->poll_ns;
}

static void schedule_poll(struct sidecar *sc, unsigned polls)
{
    loop_set_inexact_timer(sc->loop, TIMER_REQUESTS, polls * sc->config->timing.poll_ns, poll_requests, sc);
}

static void poll_requests(void *userdata)
{
    struct sidecar *sc = userdata;

    if (sc->requests.id != 0 && sc->requests.state == REQUEST_CLAIM_UNKNOWN && !sc->requests.claim_under_way)
        sc->requests.claim_under_way = client_claim_request(sc->client, sc->requests.id) == 0;
    if (sc->requests.id != 0)
        finish_unconfirmed_hold(sc);
    if (sc->requests.id != 0)
        finish_overdue_unhold(sc);
    requests_continue_move(sc);
    if (!renewals_announce_requests(sc) || requests_delay_start(sc))
        query_requests(sc);
    if (sc->requests.id != 0 || accepts_requests(sc)) /* else requests_apply_note() restarts the polling */
        schedule_poll(sc, sc->requests.id == 0 && renewals_announce_requests(sc) ? SLOW_POLL_FACTOR : 1);
}

void requests_claim_next(struct sidecar *sc, const struct client_answer *a)
{
    const struct rows_request *q = sc->requests.id == 0 && accepts_requests(sc) ? next_request(sc, a) : NULL;

    if (sc->requests.id == 0 && requests_delay_start(sc))
        sc->requests.start_waits_until_ns = has_start_hold(a) ? UINT64_MAX : 0;
    if (q && action_specs[q->action].hands_over)
        members_read(sc); /* before the claim, so that the successor is judged by current rows */
    if (!q || client_claim_request(sc->client, q->id) < 0)
        return;
    sc->requests.id = q->id;
    sc->requests.lease_released = sc->requests.stopped = false;
    sc->requests.current = *q;
    sc->requests.state = REQUEST_CLAIMING;
    sc->requests.claim_under_way = true;
    schedule_poll(sc, 1);
    /* These texts are user input. Without quotes they could look like log fields. */
    log_info("request", "An operator made a request", NULL,
             "lease=%s id=%llu action=%s who=%s why=%s for_epoch=%llu origin=%s", sc->config->name,
             (unsigned long long)q->id, action_specs[q->action].verb, LOG_QUOTE(q->who), LOG_QUOTE(q->reason),
             (unsigned long long)q->epoch, action_origin_names[q->origin]);
}

/* ------------------------------------------------------------------ checks that can refuse a request */

/* The members to which a switchover would work now: "m2, m3". */
static void list_candidates(const struct sidecar *sc, char *buf, size_t size)
{
    size_t count;
    const struct rows_member *members = client_members(sc->client, &count);

    buf[0] = '\0';
    for (const struct rows_member *m = members; m < members + count; m++)
        if (takeover_peer_is_alive(&sc->lease, m) &&
            takeover_judge_peer(&sc->lease, m, OCCASION_SWITCHOVER, false) == TAKEOVER_READY)
            strbuf_append_item(buf, size, m->member.name);
}

/*
 * Refuses a switchover to a silent member: the controller would stop here and could not start there. The SQL
 * procedure refuses only the certain cases. Only a sidecar can tell whether a heartbeat still changes,
 * because the nodes' clocks may differ.
 */
static bool refuse_if_silent(struct sidecar *sc, const char *target)
{
    const struct rows_member *m = client_member_info(sc->client, target);
    enum takeover answer = m ? takeover_judge_peer(&sc->lease, m, OCCASION_SWITCHOVER, true) : TAKEOVER_READY;
    char others[ROWS_TEXT_MAX / 2], outcome[ROWS_TEXT_MAX + 1];

    if (answer != TAKEOVER_SILENT && answer != TAKEOVER_ENDED)
        return false;
    list_candidates(sc, others, sizeof others);
    snprintf(outcome, sizeof outcome,
             "refused: %s is not alive: last seen at %s (UTC). Alive and able to lead: %s", target,
             m->seen_at, others[0] ? others : "none");
    finish_request(sc, outcome);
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
static bool await_target(struct sidecar *sc, const char *target)
{
    const struct rows_member *m = client_member_info(sc->client, target);
    const struct lease_timing *t = &sc->config->timing;
    uint64_t limit_ns = lease_timing_watch_ns(t->ttl_ns) + 2 * lease_timing_heartbeat_ns(t);

    if (!m || (m->reason != ROWS_REASON_WATCHES && !is_booting(m)))
        return false;
    if (sc->requests.state != REQUEST_AWAITS_TARGET) {
        sc->requests.state = REQUEST_AWAITS_TARGET;
        sc->requests.executed_ns = clocks_boot_ns();
        log_info("request", "The switchover waits until its target may take the lease", NULL,
                 "lease=%s target=%s", sc->config->name, target);
    }
    if (clocks_boot_ns() - sc->requests.executed_ns < limit_ns)
        members_read(sc);
    else
        finish_request(
            sc, FORMAT(ROWS_TEXT_MAX + 1, "refused: %s cannot take the lease yet, so nothing was stopped. %s",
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
static const struct rows_member *find_successor(const struct sidecar *sc, bool ignores_rehearsal)
{
    size_t count;
    const struct rows_member *members = client_members(sc->client, &count);

    for (const struct rows_member *m = members; m < members + count; m++)
        if (takeover_judge_peer(&sc->lease, m, OCCASION_STEP_DOWN, ignores_rehearsal) == TAKEOVER_READY)
            return m;
    return NULL;
}

static bool has_successor(const struct sidecar *sc)
{
    return find_successor(sc, ignores_rehearsals(&sc->requests.current)) != NULL;
}

/*
 * R36.7: refuses the request if @member has failed its rehearsal of a takeover. The controller would stop,
 * and @member could not claim the lease to start it again.
 */
static bool refuse_if_cannot_claim(struct sidecar *sc, const char *member)
{
    const struct condition *own = conditions_first(&sc->conditions, EFFECT_RANKS_LAST);
    const struct rows_member *m = client_member_info(sc->client, member);
    char text[TAKEOVER_TEXT_SIZE], outcome[ROWS_TEXT_MAX + 1];
    const char *failure;

    if (strcmp(member, sc->config->member) == 0)
        failure = own ? condition_sentence(own, text, sizeof text) : NULL;
    else
        failure = m ? rows_member_claim_failure(m, text, sizeof text) : NULL;
    if (!failure || ignores_rehearsals(&sc->requests.current))
        return false;
    /* An outcome has no room for the list of database nodes. */
    const char *error = condition_claim_error(failure);

    utf8_copy(outcome, sizeof outcome,
              FORMAT(2 * sizeof outcome,
                     "refused: nothing was stopped, because %s " OUTCOME_UNREHEARSED_TEXT "%s%s", member,
                     error[0] ? ": " : "", error));
    finish_request(sc, outcome);
    return true;
}

/*
 * Refuses a step-down if all members that could lead next have failed their rehearsal. That includes this
 * member if it is eligible: without another candidate, the controller starts here again.
 */
static bool refuse_if_none_can_claim(struct sidecar *sc)
{
    const struct lease *l = &sc->lease;
    bool eligible = lease_effective_priority(l) != 0;

    if (has_successor(sc) || (eligible && !l->election.cannot_claim))
        return false;
    const struct rows_member *failed = find_successor(sc, true);

    if (failed)
        return refuse_if_cannot_claim(sc, failed->member.name);
    return eligible && refuse_if_cannot_claim(sc, sc->config->member);
}

/* R38.3. */
#define ONCE_REFUSAL "refused: the leader runs a command once, and would not start it again"

/* Refuses a restart if the controller could not start here again after its stop. */
static bool refuse_if_unfit(struct sidecar *sc)
{
    const struct condition *cause = conditions_first(&sc->conditions, EFFECT_UNFIT);
    char reason[ROWS_TEXT_MAX + 1], outcome[ROWS_TEXT_MAX + 1] = "";

    if (config_driver(sc->config)->starts_once) {
        finish_request(sc, ONCE_REFUSAL);
        return true;
    }
    if (!cause)
        return refuse_if_cannot_claim(sc, sc->config->member);
    strbuf_append_or_cut(outcome, sizeof outcome,
                         "refused: this member may not start the controller now, so nothing was stopped. %s",
                         condition_sentence(cause, reason, sizeof reason));
    utf8_sanitise(outcome); /* a character may have been cut */
    finish_request(sc, outcome);
    return true;
}

/*
 * R20, R25, R37.6: refuses a failback or a drill during a hold, a package upgrade or a job. The sender has
 * checked that, too, but they may have begun since.
 */
static bool refuse_in_maintenance(struct sidecar *sc)
{
    enum action_origin origin = sc->requests.current.origin;
    bool held = lease_hold_left_ns(&sc->lease) != 0;

    if (origin != ORIGIN_FAILBACK && origin != ORIGIN_DRILL)
        return false;
    if (held || lease_awaits_package(&sc->lease))
        finish_request(sc, FORMAT(64, "refused: there is no %s during a %s", action_origin_names[origin],
                                  held ? "hold" : "package upgrade"));
    else if (timers_job_runs(sc))
        finish_request(sc, OUTCOME_JOB_REFUSAL);
    else if (config_driver(sc->config)->starts_once)
        finish_request(sc, ONCE_REFUSAL);
    return sc->requests.id == 0;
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
static void finish_with_unstored_files(struct sidecar *sc, const char *text)
{
    const char *reason = sync_child_status(&sc->sync)->problem.text;
    char outcome[ROWS_TEXT_MAX + 1] = "";

    strbuf_append_or_cut(outcome, sizeof outcome, "%s. %s", text, reason[0] ? reason : "The time ran out");
    utf8_sanitise(outcome); /* a character may have been cut */
    finish_request(sc, outcome);
}

/*
 * Refuses a handover if storing the synced files fails: the controller would stop, only to start here again
 * (R18.13). A slow database or a rate limit is no reason to refuse, because it may end.
 */
static bool refuse_if_unstored(struct sidecar *sc)
{
    if (!sync_child_status(&sc->sync)->push_fails || is_forced(&sc->requests.current))
        return false;
    finish_with_unstored_files(sc, "refused: " OUTCOME_UNSTORED_TEXT " (--force hands over without them)");
    return true;
}

/*
 * R19: refuses a handover if this host would keep an address that the successor adds as a floating IP. The
 * thread in address/ip_keeper.c finds that out, so the request may have to wait. True: do not hand over now.
 */
static bool may_keep_address(struct sidecar *sc)
{
    if (sc->requests.state != REQUEST_SEEKS_ADDRESS) {
        if (is_forced(&sc->requests.current) || !floating_ips_seek_kept(sc, sc->requests.current.target))
            return false;
        sc->requests.state = REQUEST_SEEKS_ADDRESS;
        sc->requests.executed_ns = clocks_boot_ns();
    }
    const struct problem *kept = floating_ips_kept(&sc->floating_ips);

    if (kept && !kept->text[0])
        return false;
    if (kept)
        finish_request(sc, FORMAT(ROWS_TEXT_MAX + 1, "refused: %s. %s", kept->text, kept->remedy));
    else if (clocks_boot_ns() - sc->requests.executed_ns > sc->config->timing.ttl_ns)
        finish_request(sc, "refused: the leader cannot read its addresses, and may keep a floating IP of its "
                           "successor (--force hands over anyway)");
    return true;
}

/* ------------------------------------------------------------------ executing a request */

static void begin_force_stop(struct sidecar *sc)
{
    if (refuse_in_maintenance(sc) || refuse_if_unfit(sc))
        return;
    sc->requests.state = REQUEST_FORCE_STOP;
    force_stop_begin(sc);
}

void requests_advance_force_stop(struct sidecar *sc)
{
    char outcome[ROWS_TEXT_MAX + 1];

    if (force_stop_advance(sc, outcome))
        finish_request(sc, outcome);
}

static void execute_request(struct sidecar *sc)
{
    const struct rows_request *q = &sc->requests.current;
    struct lease_event e = {.type = LEASE_EVENT_REQUEST, .request = {.id = q->id, .forced = is_forced(q)}};

    if (action_specs[q->action].hands_over && refuse_if_unstored(sc))
        return;
    switch (q->action) {
    case ACTION_STEP_DOWN:
        if (refuse_if_none_can_claim(sc))
            return;
        e.request.reason = LEASE_REASON_STEP_DOWN;
        break;
    case ACTION_SWITCHOVER:
        if (refuse_if_silent(sc, q->target) || refuse_in_maintenance(sc) || await_target(sc, q->target))
            return;
        if (refuse_if_cannot_claim(sc, q->target))
            return;
        e.request.reason = LEASE_REASON_SWITCHOVER;
        break;
    case ACTION_HOLD:
        e.request.kind = LEASE_REQUEST_HOLD;
        e.request.hold_ns = q->hold_ms * LEASE_NS_PER_MS;
        e.request.reason = q->origin == ORIGIN_START ? LEASE_REASON_START : LEASE_REASON_NONE;
        sc->requests.hold_id = q->id;
        snprintf(sc->requests.hold_reason, sizeof sc->requests.hold_reason, "%s: %s", q->who, q->reason);
        utf8_sanitise(sc->requests.hold_reason); /* a character may have been cut */
        break;
    case ACTION_UNHOLD:
        if (lease_hold_left_ns(&sc->lease) == 0) {
            finish_request(sc, "refused: there is no hold to end");
            return;
        }
        e.request.kind = LEASE_REQUEST_UNHOLD;
        break;
    case ACTION_RESTART:
        if (refuse_if_unfit(sc))
            return;
        packages_end_wait(sc);
        e.request.kind = LEASE_REQUEST_RESTART;
        break;
    case ACTION_ACK:
    case ACTION_RELEASE: finish_request(sc, "refused: no sidecar does this"); return;
    }
    if (action_specs[q->action].hands_over && may_keep_address(sc))
        return;
    memcpy(e.request.target, q->target, sizeof e.request.target);
    if (q->action == ACTION_STEP_DOWN && !has_successor(sc))
        memcpy(e.request.target, sc->config->member, sizeof e.request.target);
    sc->requests.state = REQUEST_EXECUTED;
    sc->requests.executed_ns = clocks_boot_ns();
    event_queue_push(&sc->events, &e);
}

static void execute_if_current(struct sidecar *sc)
{
    if (!accepts_requests(sc))
        finish_request(sc, "refused: this member does not lead any more");
    else if (sc->requests.current.epoch != 0 && sc->requests.current.epoch != sc->lease.own.epoch)
        /* The verbs of 0.7.0 would take the second text, for a restart, as a sign of an old sidecar. */
        finish_request(sc, sc->requests.current.action == ACTION_RESTART
                               ? "refused: the controller was started again after this was asked"
                               : "refused: it was meant for another epoch");
    else if (sc->requests.current.action == ACTION_RESTART && sc->requests.current.origin == ORIGIN_DRILL)
        begin_force_stop(sc);
    else
        execute_request(sc);
}

void requests_execute_if_claimed(struct sidecar *sc, const struct client_answer *a)
{
    bool claim_unknown = sc->requests.state == REQUEST_CLAIM_UNKNOWN;
    bool conclusive = a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH;

    if (a->request != sc->requests.id)
        return;
    sc->requests.claim_under_way = false;
    if (a->outcome == LEASE_RESULT_UNKNOWN || (claim_unknown && !conclusive))
        sc->requests.state = REQUEST_CLAIM_UNKNOWN; /* claimed once more by poll_requests() */
    else if (claim_unknown && sc->requests.current.origin == ORIGIN_START)
        execute_if_current(sc); /* a refusal would start the controller without its hold */
    else if (a->outcome == LEASE_RESULT_MISMATCH && claim_unknown)
        finish_request(sc, "refused: the database did not say in time that it was claimed: ask again");
    else if (a->outcome != LEASE_RESULT_OK)
        sc->requests.id = 0; /* already claimed, or the claim was not sent: read again */
    else
        execute_if_current(sc);
}

void requests_continue_move(struct sidecar *sc)
{
    if (sc->requests.id != 0 &&
        (sc->requests.state == REQUEST_SEEKS_ADDRESS || sc->requests.state == REQUEST_AWAITS_TARGET))
        execute_if_current(sc);
}

/*
 * A restart request is finished before the promote hook ends: an open request would keep a step-down waiting.
 */
static void finish_restart(struct sidecar *sc, const struct lease_command *c)
{
    char outcome[ROWS_TEXT_MAX + 1];

    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING) {
        snprintf(outcome, sizeof outcome,
                 "done: the controller was stopped, and starts again with epoch %llu",
                 (unsigned long long)c->note.epoch);
        finish_request(sc, outcome);
    } else if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FOLLOWER) {
        finish_request(sc, "refused: the controller is stopped, but this member gave up the lease before it "
                           "could start it again; the history says why");
    }
}

/* A note of the core may complete the open request. */
void requests_apply_note(struct sidecar *sc, const struct lease_command *c)
{
    bool hold = sc->requests.current.action == ACTION_HOLD || sc->requests.current.action == ACTION_UNHOLD;
    bool now_follower = c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FOLLOWER;
    char outcome[ROWS_TEXT_MAX + 1];

    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING) {
        sc->requests.start_waits_until_ns = 0;
        /*
         * R12.2: an open request may ask for a hold that covers the controller's schema changes. A standalone
         * server needs no such hold, because DDL does not block renewals there.
         */
        if (!sc->requests.none_open && !sc->config->standalone)
            delay_start_until_read(sc);
    }
    if ((c->note.note == LEASE_NOTE_ROLE || c->note.note == LEASE_NOTE_STOPPED) && accepts_requests(sc))
        poll_requests(sc);
    if (sc->requests.id == 0 || sc->requests.state != REQUEST_EXECUTED)
        return;
    sc->requests.lease_released = sc->requests.lease_released || c->note.note == LEASE_NOTE_RELEASED;
    sc->requests.stopped = sc->requests.stopped || (!hold && c->note.note == LEASE_NOTE_STOPPED);
    if (sc->requests.current.action == ACTION_RESTART) {
        finish_restart(sc, c);
    } else if (now_follower && hold) {
        finish_request(sc, "refused: the lease was given up before the database confirmed it");
    } else if (!hold && c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_ACQUIRING &&
               c->note.reason == LEASE_REASON_SYNC) {
        finish_with_unstored_files(sc,
                                   "refused: " OUTCOME_UNSTORED_TEXT ", so the controller starts here again "
                                   "(--force hands over without them)");
    } else if (now_follower && sync_child_missed_flush(&sc->sync)) {
        finish_with_unstored_files(sc, "done: the controller is stopped, but " OUTCOME_UNSTORED_TEXT);
    } else if (now_follower && !sc->requests.lease_released) {
        finish_request(
            sc, "done: the controller is stopped; the lease was not given back: it ran out or was lost");
    } else if (now_follower) {
        finish_request(sc, "done: the controller is stopped and the lease is given back");
    } else if (c->note.note == LEASE_NOTE_HOLD && sc->requests.current.action == ACTION_HOLD) {
        snprintf(outcome, sizeof outcome, "done: the lease lasts for %llu s at least",
                 (unsigned long long)(lease_hold_left_ns(&sc->lease) / LEASE_NS_PER_S));
        finish_request(sc, outcome);
    } else if (c->note.note == LEASE_NOTE_UNHOLD && sc->requests.current.action == ACTION_UNHOLD) {
        finish_request(sc, "done: the hold is over, the lease is as long as configured");
    }
}

/* ------------------------------------------------------------------ requests of a previous run */

/*
 * Looks for unfinished requests only after our heartbeat is in our member row. Until then, a live sidecar
 * with the same name may have claimed them (R10).
 */
void requests_query_unfinished(struct sidecar *sc)
{
    if (!sc->requests.none_unfinished && lease_heartbeat_mode(&sc->lease) == LEASE_HEARTBEAT_IF_OURS)
        client_read_unfinished(sc->client);
}

/*
 * Gives the outcome "unknown" to the requests that a previous sidecar left open. Skips the current request.
 * Requests that we have finished keep their outcomes, because those are earlier in the database client's
 * queue. A failed write needs no handling: the next read shows which requests remain.
 */
void requests_abandon_unfinished(struct sidecar *sc, const struct client_answer *a)
{
    uint64_t ids[CLIENT_REQUESTS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < a->request_count; i++)
        if (a->requests[i].id != sc->requests.id)
            ids[count++] = a->requests[i].id;
    sc->requests.none_unfinished = count == 0;
    if (count == 0 || client_abandon_requests(sc->client, ids, count, UNFINISHED_OUTCOME) < 0)
        return;
    log_info("request", "Closing the requests that the previous sidecar left open", NULL,
             "lease=%s count=%zu first=%llu outcome=\"%s\"", sc->config->name, count,
             (unsigned long long)ids[0], UNFINISHED_OUTCOME);
}

/*
 * The reason to write with the hold in @wanted. NULL without a hold, or if a previous sidecar began the hold:
 * the lease row then has the reason already.
 */
const char *requests_hold_reason(const struct sidecar *sc, const struct lease_row *wanted)
{
    return wanted->hold_request != 0 && wanted->hold_request == sc->requests.hold_id
               ? sc->requests.hold_reason
               : NULL;
}
