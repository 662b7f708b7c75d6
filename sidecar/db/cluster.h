#pragma once
/*
 * The cluster that the leases belong to, as init accepted it (sql/005_cluster.sql). The row is copied with
 * the data. So its uuid differs from the node's in a restored copy, or on a node that was bootstrapped as a
 * new cluster. An ordinary restart of the whole cluster keeps the uuid.
 */
#include "db/blocking.h"

#define CLUSTER_ACCEPTED_SQL "SELECT uuid FROM galera_lease.cluster WHERE id = 1"

/*
 * During DDL, Galera erases the uuid in grastate.dat. If all nodes crash then, they recover as a cluster
 * without a uuid. They transfer no state, although each has stopped at another commit.
 */
bool cluster_lacks_uuid(const struct worker_facts *facts);

#define CLUSTER_LACKS_UUID_TEXT                                                                              \
    "this cluster has no uuid, as after a crash of all nodes during a schema change. The nodes' data may "   \
    "differ, so no member leads through it"
#define CLUSTER_LACKS_UUID_ADVICE                                                                            \
    "make sure that all nodes are off, also those that this host cannot reach. Remove their grastate.dat. "  \
    "Bootstrap the node with the best data, and start the "                                                  \
    "others. Then: galera-lease init --accept-cluster"

/* The uuid that init accepted last; "": none, or it cannot be read. */
void cluster_read_accepted(struct blocking *db, char ret[static WORKER_CLUSTER_UUID_SIZE]);

/* True if the server is in the accepted cluster, or in no cluster. Then init has nothing to do. */
bool cluster_is_accepted(struct blocking *db);

/* True if the leases belong to another cluster. Reads once: another init may write the row at any time. */
bool cluster_is_other(struct blocking *db, char ret_accepted[static WORKER_CLUSTER_UUID_SIZE]);
