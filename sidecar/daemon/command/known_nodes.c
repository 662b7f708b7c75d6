#include "daemon/command/known_nodes.h"

#include <string.h>

#include "util/fsio.h"
#include "util/hash.h"
#include "util/run_dir.h"

struct record {
    uint64_t digest; /* of the list, and of the endpoints that it counts */
    struct lease_node_list list;
};

static uint64_t digest_of(const struct config *c, const struct lease_node_list *list)
{
    uint64_t digest = hash_bytes(HASH_INIT, list, sizeof *list);

    for (size_t i = 0; i < c->endpoint_count; i++)
        digest = hash_bytes(digest, c->endpoints[i], strlen(c->endpoints[i]) + 1);
    return digest;
}

static bool has_instance(const struct lease_node_list *list, uint64_t instance)
{
    for (size_t i = 0; i < LEASE_ENDPOINTS_MAX; i++)
        if (list->instance[i] == instance)
            return true;
    return false;
}

/* A quick ttl also needs the pulses that a real survey reads. */
void known_nodes_load(struct known_nodes *n, const struct client_answer *a)
{
    const struct config *c = n->ctx->config;
    char text[sizeof(struct record) + 1];
    struct record r;
    size_t length = 0;

    if (!n->ctx->job || n->is_loaded || a->outcome != LEASE_RESULT_OK || c->timing.quick_ttl_ns != 0)
        return;
    n->is_loaded = true;
    if (fsio_read(FSIO_PATH(c->run_dir, RUN_NODES), text, sizeof text, &length) < 0 || length != sizeof r)
        return;
    memcpy(&r, text, sizeof r);
    if (r.digest != digest_of(c, &r.list) || r.list.view != a->view || !has_instance(&r.list, a->instance))
        return;
    n->saved = r.list;
    for (uint32_t i = 0; i < LEASE_ENDPOINTS_MAX; i++) {
        const struct lease_event e = {.type = LEASE_EVENT_PROBE,
                                      .probe = {.endpoint = i,
                                                .ok = true,
                                                .instance = r.list.instance[i],
                                                .view = r.list.view,
                                                .size = (uint32_t)__builtin_popcount(r.list.endpoints),
                                                .remembered = true}};

        if (r.list.endpoints >> i & 1)
            event_queue_push(&n->ctx->events, &e);
    }
}

void known_nodes_save(struct known_nodes *n)
{
    const struct lease_node_list *list = &n->ctx->lease->survey.result;
    const struct config *c = n->ctx->config;

    if (!n->ctx->job || (list->endpoints == n->saved.endpoints && list->view == n->saved.view))
        return;
    n->saved = *list;
    const struct record r = {digest_of(c, &n->saved), n->saved};

    fsio_replace(FSIO_PATH(c->run_dir, RUN_NODES), (const char *)&r, sizeof r, 0600,
                 false); /* else we survey again */
}
