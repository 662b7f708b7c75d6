#pragma once
/* The queries about a database node itself: its settings, its state and our account. */

/* Reads wsrep_provider_options in two pieces, because it may exceed the size limit of a cell. */
#define NODE_PROVIDER_OPTIONS_SQL                                                                            \
    "SELECT SUBSTRING(@@global.wsrep_provider_options, 1, 4000), "                                           \
    "SUBSTRING(@@global.wsrep_provider_options, 4001, 4000)"

#define NODE_VIEW_SQL                                                                                        \
    "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_cluster_conf_id', "           \
    "'wsrep_cluster_size', 'wsrep_local_state_comment', 'wsrep_local_recv_queue')"

#define NODE_CLOCK_SQL "SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED)"

#define NODE_SETTINGS_SQL                                                                                    \
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'read_only', 'wait_timeout', 'wsrep_on', "     \
    "'wsrep_desync', 'wsrep_reject_queries', 'binlog_format', "                                              \
    "'innodb_flush_log_at_trx_commit', 'wsrep_provider_pc_weight', 'max_allowed_packet', 'socket', "         \
    "'foreign_key_checks', 'wsrep_trx_fragment_size', 'tx_read_only', 'transaction_read_only', 'have_ssl', " \
    "'ssl_cert', 'thread_handling', 'check_constraint_checks')"

#define NODE_INIT_CONNECT_SQL "SELECT LEFT(@@global.init_connect, 1000)"

#define NODE_CLUSTER_SIZE_SQL "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'"

/* The node's position in the list of NODE_ADDRESSES_SQL. */
#define NODE_INDEX_SQL "SHOW GLOBAL STATUS LIKE 'wsrep_local_index'"

/* Sent as a causal read, this waits until the node has applied all earlier commits. It needs no privilege. */
#define NODE_CATCH_UP_SQL "SELECT 1"

#define NODE_STATUS_SQL                                                                                      \
    "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_size', 'wsrep_cluster_state_uuid', "          \
    "'wsrep_local_state_comment', 'wsrep_provider_version', 'wsrep_ready', 'wsrep_cluster_weight', "         \
    "'wsrep_last_committed', 'wsrep_flow_control_active', 'wsrep_flow_control_requested')"

#define NODE_CERTIFICATE_END_SQL "SHOW SESSION STATUS LIKE 'Ssl_server_not_after'"

/* The path of the server's CA file. MySQL may give a relative path, so we prepend its data directory then. */
#define NODE_CA_FILE_SQL                                                                                     \
    "SELECT COALESCE(CONCAT(IF(LEFT(@@global.ssl_ca, 1) IN ('', '/'), '', @@global.datadir), "               \
    "@@global.ssl_ca), '')"

/* Only for MariaDB. */
#define NODE_MAKES_CERTIFICATE_SQL "SELECT @@global.have_ssl = 'YES' AND COALESCE(@@global.ssl_cert, '') = ''"

#define NODE_ADDRESSES_SQL "SHOW GLOBAL STATUS LIKE 'wsrep_incoming_addresses'"

/* With skip_networking the variable is 0. */
#define NODE_PORT_SQL "SELECT IF(@@global.port = 0, 3306, @@global.port)"

/* The last column is the port of Galera's replication. */
#define NODE_LISTENING_SQL                                                                                   \
    "SELECT @@global.bind_address, @@global.skip_networking, @@global.port, "                                \
    "SUBSTRING_INDEX(SUBSTRING_INDEX(@@global.wsrep_provider_options, 'base_port = ', -1), ';', 1)"

#define NODE_DATA_DIRECTORY_SQL "SELECT @@global.datadir"

#define NODE_FLOW_CONTROL_SQL "SHOW GLOBAL STATUS LIKE 'wsrep_flow_control_active'"

#define NODE_ROLE_SQL "SELECT NULLIF(CURRENT_ROLE(), 'NONE')"

#define NODE_GRANTS_SQL "SHOW GRANTS"

/*
 * Both take the lease, and whether to ask as a sidecar or as an operator. They change nothing. The first has
 * no table as its answer, which ends the connection of a read. The second is for a dialect with blocks.
 */
#define NODE_ACCESS_SQL          "CALL galera_lease.require_access('%s', %d)"
#define NODE_ACCESS_IN_BLOCK_SQL "BEGIN NOT ATOMIC " NODE_ACCESS_SQL "; SELECT 1; END"
