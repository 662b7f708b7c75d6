#pragma once
/*
 * Lets init and enable read from each node before they change anything. They have the administrator's
 * connection to one node. The other endpoints get the sidecars' login if that account exists, and else the
 * administrator's. Often neither works: on a new cluster, root may log in only through the local socket.
 */
#include <stdio.h>

#include "cli/session.h"

struct node_visit {
    uint64_t nodes, unseen; /* of the cluster's present members */
    char addresses[512];    /* of the unseen ones that announce an address */
    bool is_complete;       /* also no endpoint is down, or outside the cluster */
};

/* Where the notes about unseen nodes go. */
static inline FILE *node_visit_notes(const struct cli_options *options)
{
    return options->json ? stderr : stdout;
}

/* May call blocking_query_or_null(). If that fails on another node than @admin's, the node is unseen. */
typedef void node_visit_fn(struct blocking *db, void *context);

/* Calls @read for @admin, and once for each other node. Afterwards, call session_require_reads(@admin). */
struct node_visit node_visit_all(struct session *admin, node_visit_fn *read, void *context);
