#include "database/sql/cluster_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"
#include "util/strbuf.h"

#define ADDRESS_SIZE 280

const struct cluster_view *cluster_view_newest(const struct cluster_view_endpoint *endpoints, size_t count)
{
    const struct cluster_view *newest = NULL;

    for (const struct cluster_view_endpoint *e = endpoints; e < endpoints + count; e++)
        if (e->view->known && (!newest || e->view->id > newest->id))
            newest = e->view;
    return newest;
}

static bool has_answered(const struct cluster_view_endpoint *e, const struct cluster_view *newest)
{
    return e->view->known && e->view->id == newest->id;
}

/* With wsrep_node_incoming_address = AUTO, a node publishes no port. It then probably has that of @view. */
static void format_address(const char *published, const struct cluster_view *view, char ret[ADDRESS_SIZE])
{
    const char *port = strrchr(published, ':');

    if (port && strcmp(port, ":0") == 0)
        snprintf(ret, ADDRESS_SIZE, "%.*s:%" PRIu64, (int)(port - published), published, view->port);
    else
        snprintf(ret, ADDRESS_SIZE, "%s", strcmp(published, "AUTO") == 0 ? "HOST:PORT" : published);
}

size_t cluster_view_find_unlisted(const struct cluster_view_endpoint *endpoints, size_t count, char *buf,
                                  size_t size)
{
    const struct cluster_view *newest = cluster_view_newest(endpoints, count);
    char list[CLUSTER_VIEW_ADDRESSES_SIZE], address[ADDRESS_SIZE], *rest = list;
    size_t silent = 0, unreached = 0, unlisted = 0;

    buf[0] = '\0';
    if (!newest)
        return 0;
    strcpy(list, newest->addresses);
    for (size_t i = 0; i < count; i++)
        silent += !has_answered(&endpoints[i], newest);
    for (uint64_t index = 0; rest; index++) {
        bool reached = false, listed = false;

        format_address(strsep(&rest, ","), newest, address);
        for (const struct cluster_view_endpoint *e = endpoints; e < endpoints + count; e++) {
            reached = reached || (has_answered(e, newest) && e->view->index == index);
            listed = listed || strcmp(e->text, address) == 0;
        }
        if (reached || !address[0])
            continue;
        unreached++;
        if (!listed && ++unlisted)
            strbuf_append_or_cut(buf, size, " --endpoint %s", SHELL_PATH(address));
    }
    return unreached > silent ? unlisted : 0;
}
