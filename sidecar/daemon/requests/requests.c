/*
 * Handles the request table. While the controller starts or runs, the sidecar reads requests as soon as the
 * answer to a renewal of the lease says that one is open. It first claims a request (marks its row as taken),
 * so that no request runs twice. It writes the outcome when the request is done. A claim whose answer is lost
 * may still be applied at any time. A second claim resolves this, because only one claim can succeed.
 */
#include "daemon/requests/requests.h"

#include "daemon/history.h"
#include "daemon/members.h"
#include "daemon/requests/execution.h"
#include "util/log.h"

#define SLOW_POLL_FACTOR 4 /* poll less often while renewals announce the requests */

static void poll_requests(void *userdata);
static void claim_next(const struct client_answer *a, void *userdata);
static void execute_if_claimed(const struct client_answer *a, void *userdata);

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
    const struct client_statement s = {history_log_if_refused, r->ctx, .must_be_stored = true};

    CLIENT_QUEUE(r->ctx->client, &s, statement_finish_request, r->ctx->config->name, r->id,
                 r->ctx->config->member, outcome);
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

static void finish_if_done(struct requests *r)
{
    const char *outcome = execution_take_outcome(r->uses.execution);

    if (outcome)
        finish_request(r, outcome);
}

static void query_requests(struct requests *r)
{
    if (r->id == 0 && execution_is_possible(r->ctx->lease))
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

    if (r->id != 0 && r->claim_unknown && !r->claim_under_way)
        r->claim_under_way = queue_claim(r, r->id) == 0;
    execution_poll(r->uses.execution);
    finish_if_done(r);
    if ((!renewals_announce_requests(r) && !r->ctx->is_unlisted) || requests_delay_start(r))
        query_requests(r);
    /* Otherwise requests_apply_note() restarts the polling. */
    if (r->id != 0 || execution_is_possible(r->ctx->lease))
        schedule_poll(r, r->id == 0 && renewals_announce_requests(r) ? SLOW_POLL_FACTOR : 1);
}

static void claim_next(const struct client_answer *a, void *userdata)
{
    struct requests *r = userdata;
    struct rows_request list[REQUESTS_MAX];
    size_t count = requests_decode(a, list);

    if (a->outcome != LEASE_RESULT_OK)
        return;
    const struct rows_request *q =
        r->id == 0 && execution_is_possible(r->ctx->lease) ? next_request(r, list, count) : NULL;

    if (r->id == 0 && requests_delay_start(r))
        r->start_waits_until_ns = has_start_hold(list, count) ? UINT64_MAX : 0;
    if (q && action_specs[q->action].hands_over)
        members_read(r->uses.members); /* before the claim, so that the successor is judged by current rows */
    if (!q || queue_claim(r, q->id) < 0)
        return;
    r->id = q->id;
    r->current = *q;
    r->claim_unknown = false;
    r->claim_under_way = true;
    schedule_poll(r, 1);
    /* These texts are user input. Without quotes they could look like log fields. */
    log_info("request", "An operator made a request", NULL,
             "lease=%s id=%llu action=%s who=%s why=%s for_epoch=%llu origin=%s", r->ctx->config->name,
             (unsigned long long)q->id, action_specs[q->action].verb, LOG_QUOTE(q->who), LOG_QUOTE(q->reason),
             (unsigned long long)q->epoch, action_origin_names[q->origin]);
}

static void execute_if_claimed(const struct client_answer *a, void *userdata)
{
    struct requests *r = userdata;
    bool claim_unknown = r->claim_unknown;
    bool conclusive = a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH;

    if (a->statement.tag != r->id)
        return;
    r->claim_under_way = false;
    r->claim_unknown = a->outcome == LEASE_RESULT_UNKNOWN || (claim_unknown && !conclusive);
    if (r->claim_unknown)
        return; /* claimed once more by poll_requests() */
    /* To refuse the hold of a start would start the controller without it. */
    if (claim_unknown && r->current.origin == ORIGIN_START)
        execution_begin(r->uses.execution, &r->current);
    else if (a->outcome == LEASE_RESULT_MISMATCH && claim_unknown)
        finish_request(r, "refused: the database did not say in time that it was claimed: ask again");
    else if (a->outcome != LEASE_RESULT_OK)
        r->id = 0; /* already claimed, or the claim was not sent: read again */
    else
        execution_begin(r->uses.execution, &r->current);
    finish_if_done(r);
}

void requests_continue_move(struct requests *r)
{
    execution_continue_move(r->uses.execution);
    finish_if_done(r);
}

void requests_advance_force_stop(struct requests *r)
{
    execution_advance_force_stop(r->uses.execution);
    finish_if_done(r);
}

void requests_apply_note(struct requests *r, const struct lease_command *c)
{
    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING) {
        r->start_waits_until_ns = 0;
        /*
         * R12.2: an open request may ask for a hold that covers the controller's schema changes. A standalone
         * server needs no such hold, because DDL does not block renewals there.
         */
        if (!r->none_open && !r->ctx->config->standalone)
            delay_start_until_read(r);
    }
    if ((c->note.note == LEASE_NOTE_ROLE || c->note.note == LEASE_NOTE_STOPPED) &&
        execution_is_possible(r->ctx->lease))
        poll_requests(r);
    execution_apply_note(r->uses.execution, c);
    finish_if_done(r);
}
