#include "daemon/command/turn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/command/key.h"
#include "daemon/command/once.h"
#include "daemon/members.h"
#include "daemon/status/condition.h"
#include "daemon/status/errors.h"
#include "daemon/status/why_not.h"
#include "database/link/remedy.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"

#define FIRST_TICKET    2000000000
#define FIRST_ANSWER_NS (10 * NS_PER_S)
#define LEAST_WAIT_NS   NS_PER_S         /* for the first answer, and for the holder to take our key */
#define LASTING_NS      (3 * NS_PER_S)   /* a local failure that lasts so long ends the wait */
#define DRAINED_NS      (10 * NS_PER_S)  /* ... but another host may take the key that we must leave */
#define NODE_LASTING_NS (120 * NS_PER_S) /* ... but the host's own database node may be restarting */

[[gnu::format(printf, 2, 3)]] static void fail(struct turn *t, const char *message, ...)
{
    struct once_outcome outcome = {};
    va_list args;

    va_start(args, message);
    problem_vset(&outcome.cause, message, args);
    va_end(args);
    once_refuse(t->uses.once, &outcome);
}

static void refuse_controller(struct turn *t, const char *host)
{
    fail(t, "the lease %s belongs to a controller on %s\ngive the command a lease of its own",
         t->ctx->config->name, host);
}

/* ---------------------------------------------------------------- the queue */

static bool is_waiting(const struct turn *t, const struct rows_member *m)
{
    const struct lease *l = t->ctx->lease;

    return m->member.priority != 0 && strcmp(m->member.name, l->config.member) != 0 &&
           (rows_member_has_role(m, "follower") || rows_member_has_role(m, "acquiring")) &&
           !rows_member_silent(m, l->config.timing.ttl_ns / NS_PER_MS, &l->row);
}

/* The last holder has had its turn, although its row may not say so yet. */
static bool is_ahead(const struct turn *t, const struct rows_member *m)
{
    uint32_t ticket = m->member.priority;

    return is_waiting(t, m) && strcmp(m->member.name, t->ctx->lease->row.holder) != 0 &&
           (ticket != t->ticket ? ticket > t->ticket : strcmp(m->member.name, t->ctx->config->member) < 0);
}

static void count_ahead(struct turn *t)
{
    size_t count;
    const struct rows_member *members = client_members(t->ctx->client, &count);
    uint32_t ahead = 0;

    for (size_t i = 0; i < count; i++)
        ahead += is_ahead(t, &members[i]);
    if (ahead != t->ahead)
        event_queue_push(&t->ctx->events,
                         &(struct lease_event){.type = LEASE_EVENT_QUEUE, .queue.ahead = ahead});
    t->ahead = ahead;
}

bool turn_take_members(struct turn *t)
{
    size_t count;
    const struct rows_member *members = client_members(t->ctx->client, &count);

    if (!t->ctx->job)
        return true;
    for (const struct rows_member *m = members; m < members + count; m++)
        if (!rows_member_runs_command(m) && t->ctx->job->launcher.pid != 0) {
            refuse_controller(t, m->member.name);
            return false;
        }
    count_ahead(t);
    return true;
}

void turn_take_ticket(struct turn *t)
{
    const struct client_statement prune = {};
    size_t count;
    const struct rows_member *members = client_members(t->ctx->client, &count);
    bool has_leftovers = false;

    t->ticket = FIRST_TICKET;
    for (const struct rows_member *m = members; m < members + count; m++) {
        if (is_waiting(t, m) && m->member.priority <= t->ticket)
            t->ticket = (uint32_t)max_u64(m->member.priority - 1, 1);
        has_leftovers = has_leftovers || rows_member_silent(m, 0, &t->ctx->lease->row);
    }
    if (has_leftovers && client_schema_age(t->ctx->client) == SCHEMA_AGE_CURRENT)
        CLIENT_QUEUE(t->ctx->client, &prune, statement_format, STATEMENT_PRUNE_MEMBERS_SQL,
                     t->ctx->config->name);
}

/* ---------------------------------------------------------------- the lease row */

/* The variables may be left from a run that has ended. So the row must still have that run's nonce. */
static bool is_inside_holder(const struct lease_row *row)
{
    char nonce[2 * LEASE_NONCE_SIZE + 1];

    format_hex(row->version.nonce.bytes, LEASE_NONCE_SIZE, nonce);
    return row->state != LEASE_ROW_FREE && strcmp(getenv_or_empty("GALERA_LEASE_NONCE"), nonce) == 0;
}

static void take_row(struct turn *t, const struct lease_row *row)
{
    bool is_first = t->first_read_ns == 0;
    bool changed_hands =
        !is_first && (row->version.epoch != t->seen.epoch ||
                      memcmp(&row->version.nonce, &t->seen.nonce, sizeof t->seen.nonce) != 0);

    if (row->retired)
        refuse_controller(t, row->retired_by);
    if (is_inside_holder(row))
        fail(t, ONCE_NESTED_MESSAGE, t->ctx->config->name);
    if (is_first)
        t->first_read_ns = clocks_boot_ns();
    else if (row->state != LEASE_ROW_FREE && row->version.counter != t->seen.counter)
        t->holder_lives = true;
    t->seen = row->version;
    count_ahead(t);
    if (changed_hands && (t->ahead > 0 || t->ticket != 0))
        members_read(t->uses.members);
    if (changed_hands || is_first)
        key_read(t->uses.key);
}

static bool all_endpoints_have_failed(const struct turn *t)
{
    struct client_status status;

    client_get_status(t->ctx->client, &status);
    for (size_t i = 0; i < status.endpoint_count; i++)
        if (status.endpoints[i].error == 0)
            return false;
    return true;
}

static void fail_without_database(struct turn *t)
{
    const char *error = errors_last(t->uses.errors);

    fail(t, "no database node could be used for the lease %s: %s\n%s", t->ctx->config->name,
         error[0] ? error : "none has answered in time", errors_database_remedy(t->uses.errors) ?: "");
}

void turn_take_answer(struct turn *t, const struct client_answer *a)
{
    if (!t->ctx->job)
        return;
    if (a->kind == CLIENT_READ && a->outcome == LEASE_RESULT_NO_ROW)
        fail(t, advise("the database has no lease %s\n{init} creates it"), t->ctx->config->name);
    else if (a->kind == CLIENT_READ && a->outcome == LEASE_RESULT_OK && !t->ctx->lease->holding)
        take_row(t, &a->row);
    else if ((a->kind == CLIENT_READ && t->first_read_ns == 0 && all_endpoints_have_failed(t)) ||
             (a->kind != CLIENT_OTHER && a->kind != CLIENT_PROBE && answer_permanent(a->error) &&
              all_endpoints_have_failed(t)))
        fail_without_database(t);
}

/* ---------------------------------------------------------------- giving up */

void turn_take_save_error(struct turn *t, int error)
{
    if (t->ctx->job)
        fail(t, "cannot write to %s: %s\nfree some space there, or set state_dir", t->ctx->config->state_dir,
             strerror(-error));
}

static bool is_unable(const struct lease *l)
{
    enum lease_status status = lease_status(l);

    return status == LEASE_STATUS_BOOTING || status == LEASE_STATUS_PRIORITY_ZERO ||
           status == LEASE_STATUS_DRIFTED || status == LEASE_STATUS_NO_GUARDIAN ||
           status == LEASE_STATUS_NO_SYNC || status == LEASE_STATUS_UNFIT ||
           status == LEASE_STATUS_CANNOT_CLAIM || l->guardian.deaths > 1;
}

static bool is_held_by_live_run(const struct turn *t)
{
    const struct lease *l = t->ctx->lease;

    return l->row.state != LEASE_ROW_FREE && l->now.slow_ns - l->watch.since_slow_ns < l->watch.ttl_ns;
}

static void fail_if_unable(struct turn *t, uint64_t now_ns, bool gives_up)
{
    bool is_silent = condition_holds(t->ctx, CONDITION_NODE_SILENT);
    bool leaves_key = t->ctx->job->key.name[0] && condition_holds(t->ctx, CONDITION_DRAINED);
    uint64_t lasting_ns = leaves_key ? DRAINED_NS : is_silent ? NODE_LASTING_NS : LASTING_NS;

    if (t->node_was_silent && !is_silent) /* the core has yet to learn that */
        t->unable_since_ns = 0;
    t->node_was_silent = is_silent;
    if (!is_unable(t->ctx->lease) || (leaves_key && is_held_by_live_run(t))) {
        t->unable_since_ns = 0;
    } else if (t->unable_since_ns == 0) {
        t->unable_since_ns = now_ns;
    } else if (now_ns - t->unable_since_ns >= (gives_up ? LASTING_NS : lasting_ns)) {
        const struct problem why = why_not_explain(t->uses.why_not);

        fail(t, "this host cannot take the lease %s: %s\n%s", t->ctx->config->name, why.text, why.remedy);
    }
}

/*
 * A lease whose holder is lost stays held until a member has watched it for a ttl (R4). If all callers gave
 * up before that, the command would never run again. So we give up in time only to a holder that lives.
 */
static uint64_t give_up_ns(const struct turn *t)
{
    const struct lease *l = t->ctx->lease;
    bool is_taken = t->holder_lives || lease_stalled(l) || l->row.stopped;
    uint64_t wait_ns = !is_taken                  ? lease_timing_failover_ns(&l->config.timing)
                       : t->ctx->job->key.name[0] ? LEAST_WAIT_NS
                                                  : 0;

    return max_u64(t->ctx->job->give_up_ns, t->first_read_ns + wait_ns);
}

static void tell_user(struct turn *t)
{
    const struct lease_row *row = &t->ctx->lease->row;

    if (!t->ctx->job->is_watched || t->has_told_user || t->ctx->is_unlisted)
        return;
    t->has_told_user = true;
    if (row->stopped)
        fprintf(stderr, advise("galera-lease: waiting: the lease %s is stopped until {start}\n"),
                t->ctx->config->name);
    else if (row->state != LEASE_ROW_FREE)
        fprintf(stderr, "galera-lease: waiting for the lease %s, which %s holds\n", t->ctx->config->name,
                row->holder);
}

static void wake(void *)
{
}

void turn_update(struct turn *t)
{
    const struct once_job *job = t->ctx->job;
    enum lease_role role = t->ctx->lease->role;

    if (!job || t->ctx->exiting || (role != LEASE_BOOT && role != LEASE_FOLLOWER))
        return;
    uint64_t now_ns = clocks_boot_ns(), end_ns = t->began_ns + FIRST_ANSWER_NS;

    if (t->first_read_ns != 0)
        end_ns = give_up_ns(t);
    else if (job->has_timeout)
        end_ns = min_u64(end_ns, max_u64(job->give_up_ns, t->began_ns + LEAST_WAIT_NS));
    if (t->first_read_ns != 0) {
        fail_if_unable(t, now_ns, now_ns >= end_ns);
        tell_user(t);
    }
    if (now_ns >= end_ns && t->first_read_ns == 0)
        fail_without_database(t);
    else if (now_ns >= end_ns)
        once_refuse(t->uses.once, &(struct once_outcome){ONCE_END_GAVE_UP});
    else if (end_ns != UINT64_MAX)
        loop_set_timer(t->ctx->loop, TIMER_TURN, end_ns - now_ns, wake, t);
}

void turn_init(struct turn *t)
{
    if (!t->ctx->job)
        return;
    t->began_ns = clocks_boot_ns();
    key_read(t->uses.key); /* first, so that a key that has had its run causes no claim */
    members_read(t->uses.members);
    client_retry_now(t->ctx->client); /* this login runs beside the rest of the start */
}
