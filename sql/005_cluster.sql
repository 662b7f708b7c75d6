-- galera-lease, schema version 1, part 5: the cluster that the leases belong to, which is the one that this file is run in.
-- This row is copied with the data. In a restored copy, or on a node that was bootstrapped as a new cluster, it names another
-- cluster than the one that the node is in: there no member leads until this part has run again.
REPLACE INTO galera_lease.cluster (id, uuid, accepted_at)
    SELECT 1, variable_value, UTC_TIMESTAMP(3) FROM information_schema.global_status
    WHERE variable_name = 'wsrep_cluster_state_uuid'
    AND variable_value NOT IN ('', '00000000-0000-0000-0000-000000000000');
