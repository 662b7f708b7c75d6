/* The calls of client.h that use the background queue. */
#include <string.h>

#include "database/client/client_internal.h"
#include "database/sql/statement.h"
#include "util/clocks.h"

/* Only queues the statement. client_dispatch() sends it, so no callback can come from this call. */
int client_queue(struct client *client, const struct client_statement *statement, const char *sql)
{
    int r = background_queue_push(&client->background, statement, sql);

    if (r == 0)
        client_wake(client);
    return r;
}

int client_read_members(struct client *client, bool causal)
{
    const struct client_statement s = {.userdata = &client->background, .reads = true, .causal = causal};

    return CLIENT_QUEUE(client, &s, statement_read_members, client->config.lease, LEASE_MEMBERS_MAX,
                        client->background.can_read_pulse);
}

uint64_t client_shared_now_ms(const struct client *client)
{
    return shared_time_now_ms(&client->background.shared_time, clocks_boot_ns() / LEASE_NS_PER_MS);
}

bool client_can_read_pulse(const struct client *client)
{
    return client->background.can_read_pulse;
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
