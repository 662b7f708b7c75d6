#pragma once
/* The selftest's statements, as printf formats. Each run has its own rows; its id is the first argument. */
#include <inttypes.h>

#define SELFTEST_BEGIN_SQL     "START TRANSACTION"
#define SELFTEST_COMMIT_SQL    "COMMIT"
#define SELFTEST_ROLLBACK_SQL  "ROLLBACK"
#define SELFTEST_SAVEPOINT_SQL "SAVEPOINT before_conflict"
#define SELFTEST_UNDO_SQL      "ROLLBACK TO SAVEPOINT before_conflict"
#define SELFTEST_NOTHING_SQL   "DO 0"
#define SELFTEST_GTID_SQL      "SELECT CRC32(WSREP_LAST_WRITTEN_GTID())"

#define SELFTEST_STATUS_SQL                                                                                  \
    "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_last_committed', 'wsrep_flow_control_active', "       \
    "'wsrep_incoming_addresses', 'wsrep_provider_version', 'Innodb_master_thread_active_loops', "            \
    "'Innodb_master_thread_idle_loops', 'Bytes_sent', 'wsrep_cluster_size')"
#define SELFTEST_APPLIERS_SQL                                                                                \
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_slave_threads', 'wsrep_applier_threads')"

/* A step of the procedure selftest_write (sql/60_selftest.sql). @rest has its last two arguments. */
#define SELFTEST_WRITE(step, rest) "CALL galera_lease.selftest_write('" step "', %" PRIu64 ", " rest ")"

/* ---- the test rows. Row N belongs to node N, and all nodes write the shared row. ---- */

#define SELFTEST_SHARED_ROW 100U
#define SELFTEST_SPARE_ROW  101U /* never committed */

#define SELFTEST_ROWS           "galera_lease.selftest_row"
#define SELFTEST_READ_SQL       "SELECT value FROM " SELFTEST_ROWS " WHERE run = %" PRIu64 " AND id = %u"
#define SELFTEST_INSERT_SQL     SELFTEST_WRITE("insert_row", "%u, NULL")
#define SELFTEST_RAISE_SQL      SELFTEST_WRITE("raise_row", "%u, NULL")
#define SELFTEST_RAISE_FROM_SQL SELFTEST_WRITE("raise_row_from", "%u, %" PRIu64)
#define SELFTEST_DELETE_SQL     SELFTEST_WRITE("delete_row", "%u, NULL")

/* ---- the ballast: 1,000 rows whose update keeps the other nodes busy ---- */

#define SELFTEST_INSERT_BALLAST_SQL SELFTEST_WRITE("insert_ballast", "NULL, NULL")
#define SELFTEST_RAISE_BALLAST_SQL  SELFTEST_WRITE("raise_ballast", "NULL, NULL")

/* ---- scratch tables that imitate the tables `epoch` and `guard` ---- */

#define SELFTEST_READ_EPOCH_SQL   "SELECT epoch FROM galera_lease.selftest_epoch WHERE name = '%" PRIu64 "'"
#define SELFTEST_INSERT_EPOCH_SQL SELFTEST_WRITE("insert_epoch", "NULL, NULL")
#define SELFTEST_RAISE_EPOCH_SQL  SELFTEST_WRITE("raise_epoch", "NULL, NULL")
#define SELFTEST_GUARD_SQL        SELFTEST_WRITE("guard", "NULL, %" PRIu64)

/*
 * A transaction that changes an epoch also inserts and deletes a row of the foreign key's child table, as a
 * real claim does. Otherwise concurrent DDL on that table could hang a node (R30).
 */
#define SELFTEST_INSERT_CHILD_SQL SELFTEST_WRITE("insert_child", "NULL, NULL")
#define SELFTEST_DELETE_CHILD_SQL SELFTEST_WRITE("delete_child", "NULL, NULL")

#define SELFTEST_TRIGGERS_SQL "CALL galera_lease.selftest_triggers()"

/* ---- the end ---- */

#define SELFTEST_OLDEST_RUN_SQL   "SELECT MIN(run) FROM " SELFTEST_ROWS
#define SELFTEST_DELETE_ROWS_SQL  SELFTEST_WRITE("delete_rows", "NULL, NULL")
#define SELFTEST_DELETE_EPOCH_SQL SELFTEST_WRITE("delete_epoch", "NULL, NULL")
/* The caller appends the cluster's uuid, a detail text and ")". */
#define SELFTEST_RECORD_PREFIX "CALL galera_lease.selftest_record('%s', "
