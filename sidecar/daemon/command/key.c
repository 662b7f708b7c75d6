#include "daemon/command/key.h"

#include <string.h>
#include <sys/wait.h>

#include "database/link/answer.h"
#include "util/advice.h"
#include "util/macro.h"

/* After a change, the pauses between two reads double from the first to the last. */
#define FIRST_PAUSE_NS (5 * NS_PER_MS)
#define LAST_PAUSE_NS  (1500 * NS_PER_MS)
#define GRACE_NS       NS_PER_S

static bool has_key(const struct key *k)
{
    return k->ctx->job && k->ctx->job->key.name[0];
}

static struct run_key_id id_of(const struct key *k)
{
    return (struct run_key_id){k->ctx->config->name, k->ctx->job->key.name, k->ctx->job->key.period};
}

static bool is_open(const struct key *k)
{
    return has_key(k) && !k->is_ours && !key_verdict(k) && !k->ctx->exiting;
}

static void refuse_if_permanent(struct key *k, const struct client_answer *a)
{
    if (answer_absent(a->error))
        problem_set(
            &k->verdict.cause,
            advise("the database cannot store keys: %s\nif the schema is that of 0.7.0, upgrade it: {init}"),
            a->text);
    else if (answer_permanent(a->error))
        problem_set(&k->verdict.cause, "the database refuses the key: %s", a->text);
}

/* ---------------------------------------------------------------- writes */

static void on_written(const struct client_answer *a, void *userdata)
{
    struct key *k = userdata;

    k->writes--;
    if (is_open(k))
        refuse_if_permanent(k, a);
    key_read(k);
}

static void queue_write(struct key *k, enum run_key_state state, unsigned status)
{
    const struct client_statement s = {on_written, k, .must_be_stored = true};
    const struct run_key_id id = id_of(k);
    struct run_key row = {state, k->ctx->lease->config.incarnation, .epoch = k->taken_epoch,
                          .status = status};

    strcpy(row.member, k->ctx->config->member);
    k->writes +=
        CLIENT_QUEUE(k->ctx->client, &s, run_key_write_statement, &id, &row, k->ctx->job->key.keep_s) == 0;
}

void key_take(struct key *k)
{
    if (!is_open(k) || k->writes > 0)
        return;
    k->may_be_ours = true;
    k->taken_epoch = k->ctx->lease->own.epoch;
    queue_write(k, RUN_KEY_TAKEN, 0);
}

void key_store(struct key *k, enum run_key_state state, unsigned status)
{
    if (k->may_be_ours)
        queue_write(k, state, status);
}

/* ---------------------------------------------------------------- reads */

/*
 * A holder stores its result before it releases the lease. So a key of an epoch that has ended gets none.
 * Only a holder that is stopped just before its start may still free the key.
 */
static bool is_abandoned(struct key *k, const struct run_key *row)
{
    if (row->epoch > k->ended_epoch)
        k->abandoned_ns = 0;
    else if (k->abandoned_ns == 0)
        k->abandoned_ns = clocks_boot_ns();
    return k->abandoned_ns != 0 && clocks_boot_ns() - k->abandoned_ns >= GRACE_NS;
}

static void judge_other_run(struct key *k, const struct run_key *row)
{
    bool is_final = row->state >= RUN_KEY_ENDED || is_abandoned(k, row);

    if (k->ctx->job->key.period != 0 && (is_final || row->state == RUN_KEY_RUNNING)) {
        k->verdict.end = ONCE_END_ELSEWHERE;
    } else if (row->state == RUN_KEY_ENDED) {
        k->verdict.end = ONCE_END_ELSEWHERE;
        k->verdict.status = W_EXITCODE((int)row->status, 0);
        if (row->status != 0)
            problem_set(&k->verdict.cause,
                        "the run of this key on %s has ended with the exit status %u. It is not repeated",
                        row->member, row->status);
    } else if (is_final) {
        k->verdict.end = ONCE_END_UNKNOWN;
        problem_set(&k->verdict.cause,
                    advise("the run of this key on %s %s. It is not repeated\n"
                           "{history} shows why. To run the command again, give it another key"),
                    row->member,
                    row->state == RUN_KEY_KILLED ? "was stopped before its end" : "has left no result");
    }
}

static void take_row(struct key *k, const struct run_key *row)
{
    if (row->state == RUN_KEY_FREE && k->ctx->lease->role == LEASE_PROMOTING)
        key_take(k); /* its last owner has freed it since our try */
    else if (row->state == RUN_KEY_TAKEN &&
             memcmp(&row->owner, &k->ctx->lease->config.incarnation, sizeof row->owner) == 0)
        k->is_ours = true;
    else if (row->state != RUN_KEY_FREE)
        judge_other_run(k, row);
}

static void queue_read(void *userdata);

static void on_read(const struct client_answer *a, void *userdata)
{
    struct key *k = userdata;
    struct run_key row;
    bool is_valid = run_key_decode(client_rows(a), &row);

    k->is_reading = false;
    if (!is_open(k))
        return;
    if (is_valid)
        take_row(k, &row);
    else
        refuse_if_permanent(k, a);
    if (k->read_again)
        queue_read(k);
    else if (k->pause_ns < LAST_PAUSE_NS || !is_valid || k->ctx->lease->role == LEASE_PROMOTING)
        loop_set_timer(k->ctx->loop, TIMER_KEY, k->pause_ns, queue_read, k);
    k->pause_ns = min_u64(2 * k->pause_ns, LAST_PAUSE_NS);
}

static void queue_read(void *userdata)
{
    struct key *k = userdata;
    const struct lease *l = k->ctx->lease;
    const struct client_statement s = {on_read, k, .reads = true, .causal = true};
    const struct run_key_id id = id_of(k);

    k->read_again = k->is_reading;
    if (k->is_reading || !is_open(k))
        return;
    k->ended_epoch = sub_u64(l->row.version.epoch, l->row.state != LEASE_ROW_FREE);
    k->is_reading = CLIENT_QUEUE(k->ctx->client, &s, run_key_read_statement, &id) == 0;
}

void key_read(struct key *k)
{
    if (!is_open(k))
        return;
    k->pause_ns = FIRST_PAUSE_NS;
    queue_read(k);
}

bool key_delays_start(const struct key *k)
{
    return has_key(k) && !k->is_ours;
}

const struct once_outcome *key_verdict(const struct key *k)
{
    return k->verdict.end != ONCE_END_NOT_STARTED || k->verdict.cause.text[0] ? &k->verdict : NULL;
}
