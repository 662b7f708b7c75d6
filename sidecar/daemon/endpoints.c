#include "daemon/endpoints.h"

#include <stdio.h>
#include <string.h>

void endpoints_fill_config(const struct context *ctx, const struct config *c, struct client_config *ret)
{
    *ret = (struct client_config){.incarnation = ctx->lease->config.incarnation,
                                  .endpoint_count = c->endpoint_count,
                                  .standalone = c->standalone,
                                  .experimental_pxc = c->experimental_pxc,
                                  .has_quick_ttl = c->timing.quick_ttl_ns != 0,
                                  .hedge_ns = c->timing.poll_ns,
                                  .probe_idle_ns = 2 * c->timing.ttl_ns,
                                  .silence_ns = lease_timing_endpoint_timeout_ns(&c->timing)};
    strcpy(ret->lease, c->name);
    strcpy(ret->member, c->member);
    snprintf(ret->user, sizeof ret->user, "%s", c->user);
    for (size_t i = 0; i < c->endpoint_count; i++) {
        endpoint_parse(c->endpoints[i], &ret->endpoints[i]); /* config_load() has checked it */
        if (strcmp(c->endpoints[i], c->controller_endpoint) == 0)
            ret->controller = i;
    }
    if (c->needs_no_node)
        ret->controller = CLIENT_ANY_ENDPOINT;
    strcpy(ret->password_file, c->password_file);
    strcpy(ret->run_dir, c->run_dir);
    config_get_tls(c, &ret->tls);
}

/*
 * A reload must keep one of the current endpoints. Otherwise a typo could cost the lease, or move the sidecar
 * to another cluster.
 */
const char *endpoints_why_fixed(const struct context *ctx, const struct config *loaded)
{
    const struct config *c = ctx->config;
    struct client_config wanted;

    if (c->standalone != loaded->standalone || strcmp(c->user, loaded->user) != 0 ||
        strcmp(c->password_file, loaded->password_file) != 0)
        return "standalone, user or password_file has changed, too";
    endpoints_fill_config(ctx, loaded, &wanted);
    for (size_t i = 0; i < c->endpoint_count; i++)
        if (client_find_endpoint(ctx->client, i, &wanted) != CLIENT_ENDPOINT_GONE)
            return NULL;
    return "a reload must keep one endpoint, with its TLS options";
}

void endpoints_reload(struct context *ctx)
{
    const struct config *c = ctx->config;
    struct lease_event e = {.type = LEASE_EVENT_ENDPOINTS,
                            .endpoints = {.count = c->standalone ? 0 : (uint32_t)c->endpoint_count}};
    struct client_config wanted;

    endpoints_fill_config(ctx, c, &wanted);
    for (size_t i = 0; i < CLIENT_ENDPOINTS_MAX; i++) {
        size_t index = client_find_endpoint(ctx->client, i, &wanted);

        if (index == CLIENT_ENDPOINT_GONE)
            continue;
        e.endpoints.kept |= 1u << i;
        e.endpoints.indexes |= (uint64_t)index << i * LEASE_INDEX_BITS;
    }
    /* The core must learn the new indexes before it gets an answer that uses one. */
    event_queue_push(&ctx->events, &e);
    client_set_endpoints(ctx->client, &wanted);
}
