#include "db/background_queue.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "db/route_stall.h"

#define RETRIES_MAX    60 /* of an event or outcome that a working server refuses, about a second apart */
#define SILENCE_MIN_NS (1500 * LEASE_NS_PER_MS) /* since_ns is up to a tick early */
#define RESERVED       8                        /* slots that late entries may not use */

void background_queue_init(struct background_queue *background, struct route *route, client_callback callback,
                           void *userdata)
{
    background->route = route;
    background->config = route->config;
    background->callback = callback;
    background->userdata = userdata;
}

/* ------------------------------------------------------------------ the queue */

static struct background_queue_entry take_first(struct background_queue *background)
{
    struct background_queue_entry first = background->queue[0];

    memmove(background->queue, background->queue + 1, --background->count * sizeof(first));
    background->queue[background->count] = (struct background_queue_entry){};
    background->sent = false;
    return first;
}

/*
 * Late entries go last; with @again, before the other late entries. A running entry stays first. The caller
 * ensures that there is room.
 */
static void insert(struct background_queue *background, const struct background_queue_entry *entry,
                   bool again)
{
    size_t at = background->sent ? 1 : 0;

    while (at < background->count && (!background->queue[at].low_priority || (entry->low_priority && !again)))
        at++;
    memmove(background->queue + at + 1, background->queue + at, (background->count++ - at) * sizeof(*entry));
    background->queue[at] = *entry;
}

static bool kind_reads(enum client_kind kind)
{
    return kind == CLIENT_MEMBERS || kind == CLIENT_REQUESTS || kind == CLIENT_UNFINISHED ||
           kind == CLIENT_HISTORY || kind == CLIENT_CRASH_LOOP;
}

static bool kind_single(enum client_kind kind)
{
    return kind == CLIENT_HEARTBEAT || kind == CLIENT_ABANDON || kind_reads(kind);
}

/* Updates an unsent heartbeat. The last heartbeat of a sidecar must say that it has ended. */
static int replace_sql(struct background_queue_entry *entry, const char *sql)
{
    char *now = strdup(sql);

    if (!now)
        return -ENOMEM;
    free(entry->sql);
    entry->sql = now;
    return 0;
}

int background_queue_push(struct background_queue *background, enum client_kind kind, uint64_t request,
                          bool causal, const char *sql)
{
    struct background_queue_entry entry = {.kind = kind,
                                           .request = request,
                                           .causal = causal,
                                           .low_priority = kind == CLIENT_EVENT || kind == CLIENT_PRUNE ||
                                                           kind == CLIENT_ABANDON || kind == CLIENT_HISTORY ||
                                                           kind == CLIENT_CRASH_LOOP};

    for (size_t i = 0; kind_single(kind) && i < background->count; i++) {
        if (background->queue[i].kind != kind)
            continue;
        if (kind != CLIENT_HEARTBEAT)
            return -EALREADY;
        if (i > 0 || !background->sent)
            return replace_sql(&background->queue[i], sql);
    }
    if (background->count >= CLIENT_QUEUE_MAX - (entry.low_priority ? RESERVED : 0)) {
        background->dropped++;
        return -ENOBUFS;
    }
    entry.sql = strdup(sql);
    if (!entry.sql)
        return -ENOMEM;
    insert(background, &entry, false);
    return 0;
}

void background_queue_deinit(struct background_queue *background)
{
    while (background->count)
        free(take_first(background).sql);
}

void background_queue_send(struct background_queue *background)
{
    struct background_queue_entry *first = &background->queue[0];

    if (background->count == 0 || background->sent || background->wait ||
        (first->low_priority && background->low_priority_wait))
        return;
    int r = route_submit(background->route, CLIENT_BACKGROUND, 0,
                         kind_reads(first->kind) ? WORKER_READ : WORKER_WRITE, first->causal, first->sql);
    background->sent = r == 0;
    if (r < 0 && r != -EBUSY)
        background->wait = true; /* no thread or descriptor left: retry later */
}

/* ------------------------------------------------------------------ answers and time */

static void store_member_info(struct background_queue *background, size_t index,
                              const struct rows_member *member)
{
    struct client_member_info *info = &background->infos[index];

    memcpy(info->address, member->address, sizeof(info->address));
    info->port = member->port;
    info->seen_ms = member->seen_ms;
    info->leads = strcmp(member->role, "leader") == 0;
    memcpy(info->seen_at, member->seen_at, sizeof(info->seen_at));
}

/* The row with our name. We wrote it, or another sidecar with the same name did. */
static void decode_own(struct background_queue *background, const struct rows_member *own)
{
    background->drift_known =
        memcmp(&own->member.incarnation, &background->config->incarnation, LEASE_NONCE_SIZE) == 0;
    background->foreign_incarnation = !background->drift_known;
    if (background->drift_known)
        memcpy(background->drift, own->drift, sizeof(background->drift));
    else
        memcpy(background->duplicate_address, own->address, sizeof(background->duplicate_address));
}

static size_t decode_members(struct background_queue *background, const struct table *table)
{
    struct rows_member member;
    size_t count = 0;

    for (size_t i = 0; i < table->rows && count < LEASE_MEMBERS_MAX; i++)
        if (rows_member_decode(table, i, &member)) { /* one bad row must not hide the others */
            if (strcmp(member.member.name, background->config->member) == 0)
                decode_own(background, &member);
            background->pulse_column = member.pulse_column;
            store_member_info(background, count, &member);
            background->members[count++] = member.member;
        }
    background->member_count = count;
    return count;
}

static size_t decode_requests(struct background_queue *background, const struct table *table)
{
    size_t count = 0;
    for (size_t i = 0; i < table->rows && count < CLIENT_REQUESTS_MAX; i++)
        if (rows_request_decode(table, i, &background->requests[count]))
            count++;
    return count;
}

/* Operators will want to read events and outcomes later. */
static bool must_be_stored(enum client_kind kind)
{
    return kind == CLIENT_EVENT || kind == CLIENT_FINISH;
}

/*
 * Events and outcomes are retried until they are stored, because operators need them most after an outage.
 * Both are safe to send twice, so they are also retried after a lost answer.
 */
static bool should_retry(struct background_queue_entry *entry, const struct worker_result *result)
{
    if (!must_be_stored(entry->kind))
        return false;
    if (result->answer == LEASE_RESULT_UNKNOWN)
        return true;
    if (result->answer != LEASE_RESULT_REFUSED || answer_permanent(result->error))
        return false;
    if (result->error == WORKER_ERROR_STALLED || result->error == ER_LOCK_WAIT_TIMEOUT)
        return true; /* a stall or a backup may last for hours */
    return answer_closes(result->error) || entry->tries++ < RETRIES_MAX;
}

static void answer_first(struct background_queue *background, size_t endpoint, struct worker_result *result)
{
    struct background_queue_entry entry = take_first(background);
    struct client_answer answer = {.kind = entry.kind, .request = entry.request, .causal = entry.causal};

    if (should_retry(&entry, result)) {
        entry.low_priority = true;
        background->low_priority_wait = true;
        insert(background, &entry, true);
        return;
    }
    free(entry.sql);
    route_answer_fill(background->route, endpoint, result, &answer);
    answer.table = &result->table;
    if (result->table && entry.kind == CLIENT_MEMBERS) {
        answer.members = background->members;
        background->duplicate_address[0] = '\0';
        background->drift_known = background->foreign_incarnation = false;
        answer.member_count = decode_members(background, result->table);
        answer.foreign_incarnation = background->foreign_incarnation;
        answer.duplicate_address = background->duplicate_address[0] ? background->duplicate_address : NULL;
        answer.drift = background->drift_known ? background->drift : NULL;
    } else if (result->table && (entry.kind == CLIENT_REQUESTS || entry.kind == CLIENT_UNFINISHED)) {
        answer.requests = background->requests;
        answer.request_count = decode_requests(background, result->table);
    }
    background->callback(&answer, background->userdata);
}

void background_queue_on_result(struct background_queue *background, struct worker_result *result)
{
    size_t endpoint = background->route->connections[CLIENT_BACKGROUND].endpoint;

    bool moves = answer_closes(result->error) && worker_error_scope(result->error) == WORKER_SCOPE_ENDPOINT;

    route_record_result(background->route, endpoint, result);
    if (answer_no_column(result->error))
        background->pulse_column = false;
    if (result->answer == LEASE_RESULT_UNKNOWN || moves) {
        route_drop(background->route, CLIENT_BACKGROUND);
        background->route->connections[CLIENT_BACKGROUND].endpoint = route_next(background->route, endpoint);
        background->wait = true; /* all endpoints may be down: avoid a reconnect loop */
    } else if (result->error == WORKER_ERROR_STALLED) {
        route_stall_move(background->route, CLIENT_BACKGROUND);
    } else if (result->error == ER_LOCK_WAIT_TIMEOUT && background->sent &&
               background->queue[0].kind == CLIENT_HEARTBEAT) {
        /* A donor or a backup locks the whole node. If we stayed, this member would seem gone. */
        route_stall_suspect(background->route, endpoint);
        route_stall_move(background->route, CLIENT_BACKGROUND);
    }
    if (background->sent)
        answer_first(background, endpoint, result);
}

const struct client_member_info *background_queue_member_info(const struct background_queue *background,
                                                              const char *member)
{
    for (size_t i = 0; i < background->member_count; i++)
        if (strcmp(background->members[i].name, member) == 0)
            return &background->infos[i];
    return NULL;
}

void background_queue_flush(struct background_queue *background)
{
    background->wait = background->low_priority_wait = false;
    background_queue_send(background);
}

size_t background_queue_pending_count(const struct background_queue *background)
{
    size_t count = 0;

    for (size_t i = 0; i < background->count; i++)
        count += must_be_stored(background->queue[i].kind);
    return count;
}

void background_queue_tick(struct background_queue *background)
{
    struct route_connection *own = &background->route->connections[CLIENT_BACKGROUND];
    struct worker_result result = {.error = CR_SERVER_LOST};
    uint64_t silent_ns = background->route->now_ns - own->since_ns;

    background->wait = background->low_priority_wait = false;
    if (background->sent && silent_ns > background->config->silence_ns && silent_ns > SILENCE_MIN_NS) {
        result.answer = kind_reads(background->queue[0].kind) ? LEASE_RESULT_REFUSED : LEASE_RESULT_UNKNOWN;
        snprintf(result.text, sizeof(result.text), "no answer in time");
        background->dropped++;
        route_stall_suspect(background->route, own->endpoint);
        background_queue_on_result(background, &result);
        background->wait = false;
    }
    background_queue_send(background);
}
