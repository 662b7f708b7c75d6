/* The calls of client.h that use the background queue. */
#include <errno.h>
#include <string.h>

#include "database/client/client_internal.h"
#include "database/sql/failback.h"
#include "database/sql/statement.h"
#include "util/build_version.h"
#include "util/clocks.h"

/* Only queues the statement. client_dispatch() sends it, so no callback can come from this call. */
static int enqueue(struct client *client, enum client_kind kind, uint64_t request, bool causal,
                   const char *sql)
{
    int r = background_queue_push(&client->background, kind, request, causal, sql);
    if (r == 0)
        client_wake(client);
    return r;
}

/* The time on the clock that all members agree on, even if their wall clocks differ. 0: unknown. */
static uint64_t shared_now_ms(const struct client *client)
{
    return shared_time_now_ms(&client->background.shared_time, clocks_boot_ns() / LEASE_NS_PER_MS);
}

int client_send_heartbeat(struct client *client, const struct statement_heartbeat *heartbeat)
{
    char sql[WORKER_SQL_MAX];
    struct statement_heartbeat beat = *heartbeat;

    beat.reads_pulse = client->background.can_read_pulse;
    beat.shared_ms = shared_now_ms(client);
    int r = statement_write_heartbeat(sql, sizeof(sql), client->config.lease, client->config.member,
                                      &client->config.incarnation, &beat);
    return r < 0 ? r : enqueue(client, CLIENT_HEARTBEAT, 0, false, sql);
}

int client_send_detail(struct client *client, const struct member_detail *detail)
{
    char sql[WORKER_SQL_MAX];
    int r = member_detail_statement(sql, sizeof(sql), client->config.lease, client->config.member,
                                    build_version, detail, shared_now_ms(client));
    return r < 0 ? r : enqueue(client, CLIENT_DETAIL, 0, false, sql);
}

int client_report_sync(struct client *client, const struct statement_sync_report *report)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_report_sync(sql, sizeof(sql), client->config.lease, client->config.member, report);
    return r < 0 ? r : enqueue(client, CLIENT_SYNC_REPORT, 0, false, sql);
}

int client_read_members(struct client *client, bool causal)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_read_members(sql, sizeof(sql), client->config.lease, LEASE_MEMBERS_MAX,
                                   client->background.can_read_pulse);
    return r < 0 ? r : enqueue(client, CLIENT_MEMBERS, 0, causal, sql);
}

int client_read_requests(struct client *client, bool causal)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_read_requests(sql, sizeof(sql), client->config.lease, "", CLIENT_REQUESTS_MAX);
    return r < 0 ? r : enqueue(client, CLIENT_REQUESTS, 0, causal, sql);
}

int client_claim_request(struct client *client, uint64_t request)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_claim_request(sql, sizeof(sql), client->config.lease, request, client->config.member);
    return r < 0 ? r : enqueue(client, CLIENT_CLAIM_REQUEST, request, false, sql);
}

int client_finish_request(struct client *client, uint64_t request, const char *outcome)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_finish_request(sql, sizeof(sql), client->config.lease, request, client->config.member,
                                     outcome);
    return r < 0 ? r : enqueue(client, CLIENT_FINISH_REQUEST, request, false, sql);
}

int client_read_unfinished(struct client *client)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_read_requests(sql, sizeof(sql), client->config.lease, client->config.member,
                                    CLIENT_REQUESTS_MAX);
    return r < 0 ? r : enqueue(client, CLIENT_UNFINISHED_REQUESTS, 0, true, sql);
}

int client_abandon_requests(struct client *client, const uint64_t *requests, size_t count,
                            const char *outcome)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_abandon_requests(sql, sizeof(sql), client->config.lease, requests, count,
                                       client->config.member, outcome);
    return r < 0 ? r : enqueue(client, CLIENT_ABANDON_REQUESTS, 0, false, sql);
}

int client_send_event(struct client *client, const struct statement_event *event)
{
    char sql[WORKER_SQL_MAX];
    struct statement_event stamped = *event;
    uint64_t shared_ms = shared_now_ms(client);

    stamped.clock_offset_ms = shared_ms == 0 ? 0 : (int64_t)shared_ms - (int64_t)clocks_wall_ms();
    int r = statement_insert_event(sql, sizeof(sql), client->config.lease,
                                   event->member ? event->member : client->config.member,
                                   &client->config.incarnation, &stamped);
    return r < 0 ? r : enqueue(client, CLIENT_EVENT, 0, false, sql);
}

int client_prune_events(struct client *client, uint32_t days)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_prune_events(sql, sizeof(sql), client->config.lease, days);
    return r < 0 ? r : enqueue(client, CLIENT_PRUNE, 0, false, sql);
}

int client_read_crash_loop(struct client *client, struct crash_loop_window window)
{
    char sql[WORKER_SQL_MAX];
    int r = crash_loop_statement(sql, sizeof(sql), client->config.lease, window);
    return r < 0 ? r : enqueue(client, CLIENT_CRASH_LOOP, 0, false, sql);
}

int client_read_alarms(struct client *client)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_format(sql, sizeof(sql), OPEN_ALARM_KINDS_SQL, client->config.lease);
    return r < 0 ? r : enqueue(client, CLIENT_ALARMS, 0, false, sql);
}

int client_read_failback_facts(struct client *client)
{
    char sql[WORKER_SQL_MAX];
    int r = failback_read_statement(sql, sizeof(sql), client->config.lease, client->config.member);
    return r < 0 ? r : enqueue(client, CLIENT_FAILBACK_FACTS, 0, true, sql);
}

int client_request_failback(struct client *client)
{
    char sql[WORKER_SQL_MAX];
    int r = failback_request_statement(sql, sizeof(sql), client->config.lease, client->config.member);
    return r < 0 ? r : enqueue(client, CLIENT_FAILBACK_REQUEST, 0, false, sql);
}

int client_read_timers(struct client *client)
{
    char sql[WORKER_SQL_MAX];
    int r = statement_format(sql, sizeof(sql), TIMER_READ_SQL, client->config.lease);
    return r < 0 ? r : enqueue(client, CLIENT_TIMERS, 0, true, sql);
}

int client_write_timer(struct client *client, uint64_t tag, const struct timer_row *row)
{
    char sql[WORKER_SQL_MAX];
    int r = timer_write_statement(sql, sizeof(sql), client->config.lease, row);
    return r < 0 ? r : enqueue(client, CLIENT_WRITE_TIMER, tag, false, sql);
}

int client_delete_timer(struct client *client, uint64_t tag, const char *name)
{
    char sql[WORKER_SQL_MAX];
    int r = timer_delete_statement(sql, sizeof(sql), client->config.lease, name);
    return r < 0 ? r : enqueue(client, CLIENT_WRITE_TIMER, tag, false, sql);
}

const struct rows_member *client_member_info(const struct client *client, const char *member)
{
    for (size_t i = 0; i < client->background.member_count; i++)
        if (strcmp(client->background.members[i].name, member) == 0)
            return &client->background.member_rows[i];
    return NULL;
}

const struct rows_member *client_members(const struct client *client, size_t *ret_count)
{
    *ret_count = client->background.member_count;
    return client->background.member_rows;
}

struct sightings *client_sightings(struct client *client)
{
    return &client->background.sightings;
}

bool client_queue_is_empty(const struct client *client)
{
    return client->background.count == 0;
}

void client_defer_background(struct client *client, bool defer)
{
    background_queue_defer(&client->background, defer);
    client_wake(client);
}

void client_retry_now(struct client *client)
{
    client->background.deferred = false;
    client->background.paused = client->background.low_priority_paused = false;
    background_queue_send(&client->background);
}
