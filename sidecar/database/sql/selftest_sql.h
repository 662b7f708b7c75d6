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

/* ---- the test rows. Row N belongs to node N, and all nodes write the shared row. ---- */

#define SELFTEST_SHARED_ROW 100U
#define SELFTEST_SPARE_ROW  101U /* never committed */

#define SELFTEST_ROWS           "galera_lease.selftest_row"
#define SELFTEST_ONE_ROW        " WHERE run = %" PRIu64 " AND id = %u"
#define SELFTEST_INSERT_SQL     "INSERT INTO " SELFTEST_ROWS " VALUES (%" PRIu64 ", %u, 1)"
#define SELFTEST_READ_SQL       "SELECT value FROM " SELFTEST_ROWS SELFTEST_ONE_ROW
#define SELFTEST_RAISE_SQL      "UPDATE " SELFTEST_ROWS " SET value = value + 1" SELFTEST_ONE_ROW
#define SELFTEST_RAISE_FROM_SQL SELFTEST_RAISE_SQL " AND value = %" PRIu64
#define SELFTEST_DELETE_SQL     "DELETE FROM " SELFTEST_ROWS SELFTEST_ONE_ROW

/* ---- the ballast: 1,000 rows whose update keeps the other nodes busy ---- */

#define SELFTEST_DIGITS                                                                                      \
    "(SELECT 0 AS n UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION "       \
    "SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)"
#define SELFTEST_INSERT_BALLAST_SQL                                                                          \
    "INSERT INTO " SELFTEST_ROWS " SELECT %" PRIu64                                                          \
    ", 1000 + a.n * 100 + b.n * 10 + c.n, 0 FROM " SELFTEST_DIGITS " a, " SELFTEST_DIGITS                    \
    " b, " SELFTEST_DIGITS " c"
#define SELFTEST_RAISE_BALLAST_SQL                                                                           \
    "UPDATE " SELFTEST_ROWS " SET value = value + 1 WHERE run = %" PRIu64 " AND id >= 1000"

/* ---- scratch tables that imitate the tables `epoch` and `guard` ---- */

#define SELFTEST_EPOCHS           "galera_lease.selftest_epoch"
#define SELFTEST_INSERT_EPOCH_SQL "INSERT INTO " SELFTEST_EPOCHS " VALUES ('%" PRIu64 "', 1)"
#define SELFTEST_READ_EPOCH_SQL   "SELECT epoch FROM " SELFTEST_EPOCHS " WHERE name = '%" PRIu64 "'"

#define SELFTEST_RAISE_EPOCH_SQL "UPDATE " SELFTEST_EPOCHS " SET epoch = epoch + 1 WHERE name = '%" PRIu64 "'"
#define SELFTEST_GUARD_SQL                                                                                   \
    "INSERT INTO galera_lease.selftest_guard VALUES (UNHEX(MD5(UUID())), '%" PRIu64 "', %" PRIu64 ")"

/*
 * A transaction that changes an epoch also inserts and deletes a row of the foreign key's child table, as a
 * real claim does. Otherwise concurrent DDL on that table could hang a node (R30).
 */
#define SELFTEST_INSERT_CHILD_SQL                                                                            \
    "INSERT INTO galera_lease.selftest_guard SELECT UNHEX(MD5(name)), name, epoch FROM " SELFTEST_EPOCHS     \
    " WHERE name = '%" PRIu64 "'"
#define SELFTEST_DELETE_CHILD_SQL                                                                            \
    "DELETE FROM galera_lease.selftest_guard WHERE id = UNHEX(MD5('%" PRIu64 "'))"

#define SELFTEST_TRIGGERS_SQL "CALL galera_lease.selftest_triggers()"

/* ---- the end ---- */

#define SELFTEST_OLDEST_RUN_SQL   "SELECT MIN(run) FROM " SELFTEST_ROWS
#define SELFTEST_DELETE_ROWS_SQL  "DELETE FROM " SELFTEST_ROWS " WHERE run = %" PRIu64
#define SELFTEST_DELETE_EPOCH_SQL "DELETE FROM " SELFTEST_EPOCHS " WHERE name = '%" PRIu64 "'"
/* The caller appends the cluster's uuid, a detail text and ")". */
#define SELFTEST_RECORD_PREFIX "CALL galera_lease.selftest_record('%s', "
