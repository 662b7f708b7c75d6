#pragma once
/*
 * `galera-lease init` stores the uuid of the Galera cluster in a row (sql/90_cluster.sql). The leases belong
 * to this *accepted* cluster. The row is copied with the data. So the stored uuid differs from the node's in
 * a restored copy, or on a node that was bootstrapped as a new cluster. An ordinary restart of the whole
 * cluster keeps the uuid.
 */
#include "database/blocking/blocking.h"
#include "database/link/cluster_uuid.h"

/* The uuid that init accepted last; "": none, or the read failed (blocking_has_failed()). */
void cluster_read_accepted(struct blocking *db, char ret[static WORKER_CLUSTER_UUID_SIZE]);

/* True if the server is in the accepted cluster, or in no cluster. Then init need not store a uuid. */
bool cluster_is_accepted(struct blocking *db);

/*
 * True if the leases belong to another cluster. Also returns the stored uuid, because a second read could
 * give another one: another init may write the row at any time.
 */
bool cluster_is_other(struct blocking *db, char ret_accepted[static WORKER_CLUSTER_UUID_SIZE]);
