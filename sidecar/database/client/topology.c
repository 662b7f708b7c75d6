/* Which database nodes this member depends on (R22.8), and which ones its endpoints lack (R15.16). */
#include "database/client/client_internal.h"

static const struct route_node *node_of(const struct client *client, size_t endpoint)
{
    return &client->route.servers[endpoint].node;
}

/* 0: unknown. That includes a proxy, which may choose another node the next time. */
static uint64_t fixed_instance(const struct route_node *node)
{
    return node->proxied ? 0 : node->instance;
}

static uint64_t find_own_node(const struct client *client)
{
    for (size_t i = 0; i < client->config.endpoint_count; i++)
        if (node_of(client, i)->on_this_host)
            return node_of(client, i)->instance;
    return 0;
}

static uint64_t find_only_node(const struct client *client)
{
    uint64_t only = 0;

    for (size_t i = 0; i < client->config.endpoint_count; i++) {
        uint64_t instance = fixed_instance(node_of(client, i));

        if (rehearsal_rules_out(&client->rehearsal, i))
            continue;
        if (instance == 0 || (only != 0 && instance != only))
            return 0;
        only = instance;
    }
    return only;
}

static size_t list_views(const struct client *client, struct cluster_view_endpoint ret[CLIENT_ENDPOINTS_MAX])
{
    for (size_t i = 0; i < client->config.endpoint_count; i++)
        ret[i] =
            (struct cluster_view_endpoint){client->config.endpoints[i].text, &client->pulse_sender.views[i]};
    return client->config.endpoint_count;
}

void client_describe_nodes(const struct client *client, struct member_nodes *ret)
{
    struct cluster_view_endpoint views[CLIENT_ENDPOINTS_MAX] = {};
    size_t count = list_views(client, views);
    const struct cluster_view *newest = cluster_view_newest(views, count);

    *ret = (struct member_nodes){};
    if (client->config.standalone)
        return;
    ret->own = find_own_node(client);
    ret->only = find_only_node(client);
    ret->could_pulse = client->pulse_mark.ever_marked;
    if (client->config.controller != CLIENT_ANY_ENDPOINT)
        ret->controller = fixed_instance(node_of(client, client->config.controller));
    for (size_t i = 0; newest && i < count; i++)
        if (views[i].view->known && views[i].view->instance == ret->own) {
            ret->own_weight = views[i].view->weight;
            ret->total_weight = newest->total_weight;
        }
}

size_t client_find_unlisted_nodes(const struct client *client, char *buf, size_t size)
{
    struct cluster_view_endpoint views[CLIENT_ENDPOINTS_MAX] = {};

    for (size_t i = 0; i < client->config.endpoint_count; i++)
        if (node_of(client, i)->proxied)
            return 0;
    return cluster_view_find_unlisted(views, list_views(client, views), buf, size);
}
