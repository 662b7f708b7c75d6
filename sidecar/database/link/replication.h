#pragma once
/*
 * Checks that a write is replicated (R3). Galera also answers OK to a write that it does not replicate. This
 * happens if binlog_ignore_db or binlog_do_db excludes the schema, wsrep_on is OFF, or the table is not
 * InnoDB. Then every member could lead at the same time.
 *
 * WSREP_LAST_WRITTEN_GTID() changes exactly when a write of the session was replicated (measured, with and
 * without a binary log and wsrep_gtid_mode). We read it after every lease write, which costs one round trip.
 * Reading the options at each connect would not work: that needs privileges, and the options can change while
 * the connection is open.
 *
 * Before its first write, a connection also makes a test write that leaves no rows. So no real row is written
 * on a node that does not replicate. Such a row would exist only there, and would force nodes out of the
 * cluster once the option is corrected.
 *
 * Thread: the worker's.
 */

#include "database/link/link.h"
#include "database/link/worker.h"

/* Error texts for operators. */
#define REPLICATION_OFF_TEXT                                                                                 \
    "wsrep_on is OFF for sessions on this node: what is written here does not reach the cluster, so no "     \
    "member leads through it. SET GLOBAL wsrep_on = ON, and check init_connect"
#define REPLICATION_FILTER_TEXT                                                                              \
    "binlog_ignore_db or binlog_do_db of this server leaves out galera_lease: what is written here does "    \
    "not reach the cluster, so no member leads through it. Change the option and restart the server"

/*
 * @write begins a transaction, inserts a row and deletes it: that is replicated. The block returns the last
 * written GTID before and after. Equal values mean that it was not replicated. The handler rolls back on
 * errors, because a session with an open transaction would never commit the lease. The process list shows
 * only the current part of the block, so the COMMIT carries @tag, the SQL comment by which we find our
 * hanging statements there (admission.h).
 *
 * The GTID also stays the same if Galera replays the commit after a conflict, so send it up to three times. A
 * loop in the block could be parsed again after DDL (R30.6).
 */
#define REPLICATION_PROOF_SQL(write, tag)                                                                    \
    "BEGIN NOT ATOMIC DECLARE before_it TEXT DEFAULT WSREP_LAST_WRITTEN_GTID(); "                            \
    "DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END; " write "; COMMIT " tag            \
    "WORK; SELECT before_it, WSREP_LAST_WRITTEN_GTID(); END"
#define REPLICATION_PROOF_TRIES 3

/* @answer is that of REPLICATION_PROOF_SQL. */
bool replication_proof_passed(const struct table *answer);

/*
 * Makes the test write, unless this connection has passed it already. Call it before any write. False: writes
 * are not replicated, or the test failed. Then @result says why, and the write must not be sent. Always true
 * without a cluster.
 */
bool replication_test_before_write(struct link *link, bool is_lease, struct worker_result *result);

/*
 * Checks by the GTID that the lease write that was just answered was replicated. False: the write does not
 * count. Then @result is REFUSED (nothing changed) or UNKNOWN (the row changed on this node, and maybe on
 * others).
 */
bool replication_confirm_write(struct link *link, struct worker_result *result);
