#pragma once
/*
 * Does a write leave its node (R3)? Galera answers OK also to a write that it does not replicate: where
 * binlog_ignore_db or binlog_do_db leave the schema out, where wsrep_on is OFF, and for a table that is not
 * InnoDB. Every member would lead on such a row.
 *
 * What Galera says of a session's last write, WSREP_LAST_WRITTEN_GTID(), moves exactly when a write was
 * replicated (measured, with and without a binary log and wsrep_gtid_mode). Two designs were weighed: to read
 * the options at each connect, which an account without rights cannot, and which change under a standing
 * connection; and to ask that function after every write of the lease, one more round trip. The second is
 * built. Before its first write a connection also proves itself with a write that leaves nothing behind: rows
 * that one node alone has would throw nodes out of the cluster once the option is gone.
 *
 * Thread: the worker's.
 */
#include <stdbool.h>

#include "db/link.h"
#include "db/worker.h"

/* For operators. */
#define REPLICATION_OFF                                                                                      \
    "wsrep_on is OFF for sessions on this node: what is written here does not reach the cluster, so no "     \
    "member leads through it. SET GLOBAL wsrep_on = ON, and check init_connect"
#define REPLICATION_FILTERED                                                                                 \
    "binlog_ignore_db or binlog_do_db of this server leaves out galera_lease: what is written here does "    \
    "not reach the cluster, so no member leads through it. Change the option and restart the server"

/*
 * One transaction that makes a row and removes it: it is replicated, and leaves nothing. It answers with what
 * Galera says of the last write before it, and after it: the same means that it stayed here. The handler is
 * there because a session that stayed in a transaction would never commit the lease.
 */
#define REPLICATION_PROOF(insert, remove)                                                                    \
    "BEGIN NOT ATOMIC DECLARE before_it TEXT DEFAULT WSREP_LAST_WRITTEN_GTID(); "                            \
    "DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END; START TRANSACTION; " insert        \
    "; " remove "; COMMIT; SELECT before_it, WSREP_LAST_WRITTEN_GTID(); END"

/* What a lease write must also find true, to be added to its WHERE: the table is locked then, so it cannot
 * change meanwhile. A raised epoch moves a second row, in another table, and that row may replicate alone. */
#define REPLICATION_ENGINE                                                                                   \
    " AND (SELECT engine FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name " \
    "= 'lease') = 'InnoDB'"

/* Before a write, @of_lease or another; asks once for each connection. False: writes stay on this node, or it
 * could not be asked;
 * @result says why, and the write must not be sent. True at once where there is no cluster. */
bool replication_prove(struct link *link, bool of_lease, struct worker_result *result);

/* After a write of the lease that was answered. False: it does not count, and @result says why: REFUSED,
 * nothing was changed; UNKNOWN, it was changed here, and nobody knows where else. */
bool replication_confirm(struct link *link, struct worker_result *result);
