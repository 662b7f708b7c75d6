#pragma once
/* The cluster as one node sees it. A survey asks each endpoint for that (pulse.h). Pure. Thread: any. */
#include <stddef.h>
#include <stdint.h>

#define CLUSTER_VIEW_ADDRESSES_SIZE 1024

struct cluster_view {
    bool known;
    uint64_t id;                   /* wsrep_cluster_conf_id: it rises with each change of the membership */
    uint64_t instance;             /* of the node that has answered */
    uint64_t index;                /* its place in @addresses */
    uint64_t weight, total_weight; /* its pc.weight, and the sum; 0: unknown */
    uint64_t port;
    char addresses[CLUSTER_VIEW_ADDRESSES_SIZE]; /* wsrep_incoming_addresses; an arbitrator's is empty */
};

struct cluster_view_endpoint {
    const char *text;
    const struct cluster_view *view; /* its last answer */
};

/* NULL: none is known. */
const struct cluster_view *cluster_view_newest(const struct cluster_view_endpoint *endpoints, size_t count);

/*
 * Writes " --endpoint ADDRESS" for each database node that no endpoint leads to, quoted for the shell.
 * Returns their number. It is 0 while the endpoints that have not answered may lead to all of them.
 */
size_t cluster_view_find_unlisted(const struct cluster_view_endpoint *endpoints, size_t count, char *buf,
                                  size_t size);
