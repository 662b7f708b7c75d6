#include "database/client/background_queue.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "database/client/route_slow.h"
#include "database/client/route_stall.h"
#include "util/clocks.h"

/* How often we retry an event or a request's outcome that a working server refuses; about once a second. */
#define RETRIES_MAX 60
/* The shortest timeout. We read the clock only once a second, so a silence can seem 1 s too long. */
#define SILENCE_MIN_NS (1500 * LEASE_NS_PER_MS)
#define RESERVED_SLOTS 8 /* slots that low-priority entries may not use */

void background_queue_init(struct background_queue *queue, struct route *route, client_callback callback,
                           void *userdata)
{
    queue->route = route;
    queue->config = route->config;
    queue->callback = callback;
    queue->userdata = userdata;
}

/* ------------------------------------------------------------------ the queue */

static struct background_queue_entry take_first(struct background_queue *queue)
{
    struct background_queue_entry first = queue->entries[0];

    memmove(queue->entries, queue->entries + 1, --queue->count * sizeof(first));
    queue->entries[queue->count] = (struct background_queue_entry){};
    queue->first_sent = false;
    return first;
}

/*
 * Inserts a normal entry before all low-priority ones, and a low-priority entry at the end. With @again, a
 * retried entry also goes before all low-priority ones. A running entry stays first. The caller ensures that
 * there is room.
 */
static void insert(struct background_queue *queue, const struct background_queue_entry *entry, bool again)
{
    size_t at = queue->first_sent ? 1 : 0;

    while (at < queue->count && (!queue->entries[at].low_priority || (entry->low_priority && !again)))
        at++;
    memmove(queue->entries + at + 1, queue->entries + at, (queue->count++ - at) * sizeof(*entry));
    queue->entries[at] = *entry;
}

static int replace_sql(struct background_queue_entry *entry, const char *sql)
{
    char *copy = strdup(sql);

    if (!copy)
        return -ENOMEM;
    free(entry->sql);
    entry->sql = copy;
    return 0;
}

int background_queue_push(struct background_queue *queue, const struct client_statement *s, const char *sql)
{
    struct background_queue_entry entry = {
        .statement = *s, .deferred = queue->deferred, .low_priority = s->low_priority};

    for (size_t i = 0; (s->reads || s->if_queued != CLIENT_ADD) && i < queue->count; i++) {
        const struct client_statement *queued = &queue->entries[i].statement;

        if (queued->on_answer != s->on_answer || queued->userdata != s->userdata)
            continue;
        if (s->reads || s->if_queued == CLIENT_REFUSE)
            return -EALREADY;
        if (i > 0 || !queue->first_sent)
            return replace_sql(&queue->entries[i], sql);
    }
    if (queue->count >= CLIENT_QUEUE_MAX - (entry.low_priority ? RESERVED_SLOTS : 0)) {
        queue->dropped++;
        return -ENOBUFS;
    }
    /*
     * A command such as `switchover` reads the history as soon as its request has an outcome. So events that
     * are queued while we hold the queue back (client_defer_background()) get normal priority, and are stored
     * before that outcome.
     */
    if (queue->deferred && s->precedes_outcomes && !queue->low_priority_paused)
        entry.low_priority = false;
    entry.sql = strdup(sql);
    if (!entry.sql)
        return -ENOMEM;
    insert(queue, &entry, false);
    return 0;
}

void background_queue_defer(struct background_queue *queue, bool defer)
{
    queue->deferred = defer;
    for (size_t i = 0; defer && !queue->low_priority_paused && i < queue->count; i++)
        queue->entries[i].low_priority = false; /* queued entries stay ahead of deferred ones */
}

void background_queue_deinit(struct background_queue *queue)
{
    while (queue->count)
        free(take_first(queue).sql);
}

void background_queue_send(struct background_queue *queue)
{
    struct background_queue_entry *first = &queue->entries[0];

    if (queue->count == 0 || queue->first_sent || queue->paused || (queue->deferred && first->deferred) ||
        (first->low_priority && queue->low_priority_paused))
        return;
    int r =
        route_submit(queue->route, CLIENT_BACKGROUND, 0, first->statement.reads ? WORKER_READ : WORKER_WRITE,
                     first->statement.causal, first->sql);
    queue->first_sent = r == 0;
    queue->sent_ms = clocks_boot_ns() / LEASE_NS_PER_MS;
    if (r < 0 && r != -EBUSY)
        queue->paused = true; /* no thread or descriptor left: retry later */
}

/* ------------------------------------------------------------------ answers and time */

static void decode_members(struct background_queue *queue, const struct table *table,
                           struct client_answer *answer)
{
    uint64_t now_ms = clocks_boot_ns() / LEASE_NS_PER_MS;
    size_t count = rows_members_decode(table, queue->member_rows, LEASE_MEMBERS_MAX);

    for (size_t i = 0; i < count; i++) {
        const struct rows_member *row = &queue->member_rows[i];

        if (strcmp(row->member.name, queue->config->member) == 0) {
            /* We wrote this row, or another sidecar with the same name did. */
            bool ours = memcmp(&row->member.incarnation, &queue->config->incarnation, LEASE_NONCE_SIZE) == 0;

            answer->foreign_incarnation = !ours;
            answer->duplicate_address = !ours && row->address[0] ? row->address : NULL;
            answer->drift = ours ? row->drift : NULL;
        }
        queue->can_read_pulse = row->can_read_pulse;
        queue->members[i] = row->member;
    }
    shared_time_update(&queue->shared_time, table, ROWS_MEMBER_COLUMNS, queue->sent_ms, now_ms);
    sightings_record_members(&queue->sightings, queue->member_rows, count, now_ms);
    for (size_t i = 0; i < count; i++)
        sightings_correct_member(&queue->sightings, &queue->member_rows[i]);
    answer->members = queue->members;
    answer->member_count = queue->member_count = count;
}

static bool should_retry(struct background_queue_entry *entry, const struct worker_result *result)
{
    if (!entry->statement.must_be_stored)
        return false;
    if (worker_result_suspects_node(result))
        return true;
    if (result->outcome == LEASE_RESULT_OK || result->outcome == LEASE_RESULT_MISMATCH ||
        answer_permanent(result->error))
        return false;
    if (result->error == WORKER_ERROR_STALLED || result->error == ER_LOCK_WAIT_TIMEOUT ||
        answer_closed_by_load(result->error))
        return true; /* a stall, a backup or a restore may last for hours */
    return answer_must_close(result->error) || entry->tries++ < RETRIES_MAX;
}

static void complete_first(struct background_queue *queue, size_t endpoint, struct worker_result *result)
{
    struct background_queue_entry entry = take_first(queue);
    struct client_answer answer = {.kind = entry.statement.userdata == queue ? CLIENT_MEMBERS : CLIENT_OTHER,
                                   .statement = entry.statement};

    if (should_retry(&entry, result)) {
        entry.low_priority = true;
        queue->low_priority_paused = true;
        insert(queue, &entry, true);
        return;
    }
    free(entry.sql);
    route_fill_answer(queue->route, endpoint, result, &answer);
    answer.table = &result->table;
    if (result->table && answer.kind == CLIENT_MEMBERS)
        decode_members(queue, result->table, &answer);
    queue->callback(&answer, queue->userdata);
}

void background_queue_on_result(struct background_queue *queue, struct worker_result *result)
{
    size_t endpoint = queue->route->connections[CLIENT_BACKGROUND].endpoint;
    bool moves =
        answer_must_close(result->error) && worker_error_scope(result->error) == WORKER_SCOPE_ENDPOINT;

    route_record_result(queue->route, endpoint, result);
    if (worker_result_suspects_node(result) || moves) {
        route_close_role(queue->route, CLIENT_BACKGROUND);
        queue->route->connections[CLIENT_BACKGROUND].endpoint = route_next_endpoint(queue->route, endpoint);
        queue->paused = true; /* all endpoints may be down: avoid a reconnect loop */
    } else if (result->error == WORKER_ERROR_STALLED) {
        route_stall_move_away(queue->route, CLIENT_BACKGROUND);
    } else if (result->error == ER_LOCK_WAIT_TIMEOUT && queue->first_sent &&
               queue->entries[0].statement.is_heartbeat) {
        /* A state transfer or a backup locks the whole node. Move: without heartbeats we would seem dead. */
        route_stall_set_suspect(queue->route, endpoint);
        route_stall_move_away(queue->route, CLIENT_BACKGROUND);
    }
    if (queue->first_sent)
        complete_first(queue, endpoint, result);
}

void background_queue_end_if_cut_off(struct background_queue *queue)
{
    const struct route_connection *c = &queue->route->connections[CLIENT_BACKGROUND];
    struct worker_result result = worker_cut_off_result(!queue->entries[0].statement.reads);

    if (queue->first_sent && !c->worker)
        complete_first(queue, c->endpoint, &result);
}

size_t background_queue_unstored_count(const struct background_queue *queue)
{
    size_t count = 0;

    for (size_t i = 0; i < queue->count; i++)
        count += queue->entries[i].statement.must_be_stored;
    return count;
}

void background_queue_tick(struct background_queue *queue)
{
    struct route_connection *c = &queue->route->connections[CLIENT_BACKGROUND];
    uint64_t silent_ns = route_slow_silence_ns(queue->route, c);

    queue->paused = queue->low_priority_paused = false;
    /* An open connection that we could not replace is left to the connector's longer time-out. */
    bool irreplaceable =
        worker_stage(c->worker) != ANSWER_STAGE_CONNECT && queue->route->servers[c->endpoint].refuses_logins;

    if (queue->first_sent && silent_ns > route_slow_timeout_ns(queue->route) && silent_ns > SILENCE_MIN_NS &&
        !irreplaceable) {
        struct worker_result result = worker_timeout_result(c->worker, !queue->entries[0].statement.reads);

        queue->dropped++;
        if (result.outcome == LEASE_RESULT_UNKNOWN)
            route_slow_set_write_hangs(queue->route, true);
        route_stall_set_suspect(queue->route, c->endpoint);
        background_queue_on_result(queue, &result);
        queue->paused = false;
    }
    background_queue_send(queue);
}
