-- galera-lease, schema version 1: assigns the leases to the cluster in which this file runs.
-- The row is copied with the data. In a restored copy, or on a node that was bootstrapped as a new cluster,
-- it names another cluster. No member leads there until this file has run again.
REPLACE INTO galera_lease.cluster (id, uuid, accepted_at)
-- only: mariadb
    SELECT 1, variable_value, UTC_TIMESTAMP(3) FROM information_schema.global_status
-- only: mysql pxc
    SELECT 1, variable_value, UTC_TIMESTAMP(3) FROM performance_schema.global_status
-- end only
    WHERE variable_name = 'wsrep_cluster_state_uuid'
    AND variable_value NOT IN ('', '00000000-0000-0000-0000-000000000000');
