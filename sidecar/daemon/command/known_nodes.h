#pragma once
/*
 * Passes the node list (R15.5) from one command on this host to the next, in a file of run_dir (R38.9). A
 * command may stall the cluster at once, so its start needs the list. But a survey logs in on every node, and
 * takes longer than all else that a short command needs.
 *
 * All functions do nothing for a sidecar that has a controller.
 */
#include "daemon/context.h"

struct known_nodes {
    struct context *ctx;

    bool is_loaded;
    struct lease_node_list saved;
};

/* Call before the core gets a read. The first one shows whether the cluster still has the same view. */
void known_nodes_load(struct known_nodes *nodes, const struct client_answer *read);

/* Call after each answer to a probe. */
void known_nodes_save(struct known_nodes *nodes);
