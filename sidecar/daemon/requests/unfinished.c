#include "daemon/requests/unfinished.h"

#include <inttypes.h>

#include "daemon/requests/requests.h"
#include "util/log.h"

#define UNFINISHED_OUTCOME "unknown: the sidecar that had begun it ended; the history tells what came of it"

/*
 * Gives the outcome "unknown" to the requests that a previous sidecar left open. Skips the current request.
 * Requests that we have finished keep their outcomes, because those are earlier in the database client's
 * queue. A failed write needs no handling: the next read shows which requests remain.
 */
static void abandon(const struct client_answer *a, void *userdata)
{
    struct unfinished *u = userdata;
    const struct config *c = u->ctx->config;
    const struct client_statement s = {.userdata = u, .if_queued = CLIENT_REFUSE, .low_priority = true};
    struct rows_request list[REQUESTS_MAX];
    uint64_t ids[REQUESTS_MAX];
    size_t found = requests_decode(a, list), count = 0;

    if (a->outcome != LEASE_RESULT_OK)
        return;
    for (size_t i = 0; i < found; i++)
        if (list[i].id != requests_current_id(u->uses.requests))
            ids[count++] = list[i].id;
    u->none_left = count == 0;
    if (count == 0 || CLIENT_QUEUE(u->ctx->client, &s, statement_abandon_requests, c->name, ids, count,
                                   c->member, UNFINISHED_OUTCOME) < 0)
        return;
    log_info("request", "Closing the requests that the previous sidecar left open", NULL,
             "lease=%s count=%zu first=%" PRIu64 " outcome=\"%s\"", c->name, count, ids[0],
             UNFINISHED_OUTCOME);
}

/*
 * Looks only after our heartbeat is in our member row. Until then, a live sidecar with the same name may have
 * claimed the requests (R10). The read is causal, because the claim may have gone through another node.
 */
void unfinished_query(struct unfinished *u)
{
    const struct config *c = u->ctx->config;
    const struct client_statement s = {abandon, u, .reads = true, .causal = true};

    if (!u->none_left && lease_heartbeat_mode(u->ctx->lease) == LEASE_HEARTBEAT_IF_OURS)
        CLIENT_QUEUE(u->ctx->client, &s, statement_read_requests, c->name, c->member, REQUESTS_MAX);
}
