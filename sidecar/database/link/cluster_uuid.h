#pragma once
/* For comparing a node's cluster uuid with the one that `galera-lease init` has stored. */
#include <string.h>

#include "database/link/worker.h"

#define CLUSTER_ACCEPTED_SQL "SELECT uuid FROM galera_lease.cluster WHERE id = 1"

/*
 * True if the cluster runs with a uuid of all zeros. During DDL, Galera erases the uuid in grastate.dat. If
 * all nodes crash then, they recover as a cluster without a uuid. They then skip the state transfer, although
 * they stopped at different commits. So their data may differ.
 */
static inline bool cluster_lacks_uuid(const struct worker_facts *facts)
{
    /* A node that has not joined yet has no uuid either, so only a Primary node counts. */
    return facts->primary && strcmp(facts->cluster, "00000000-0000-0000-0000-000000000000") == 0;
}

#define CLUSTER_LACKS_UUID_TEXT                                                                              \
    "this cluster has no uuid, as after a crash of all nodes during a schema change. The nodes' data may "   \
    "differ, so no member leads through it"
#define CLUSTER_LACKS_UUID_REMEDY                                                                            \
    "make sure that all nodes are off, also those that this host cannot reach. Remove their grastate.dat. "  \
    "Bootstrap the node with the best data, and start the others. Then: {init --accept-cluster}"
