#pragma once
/*
 * Limits the server threads that a member leaves behind in a write stall.
 *
 * A write waits for the cluster, and so does a causal read. In a stall, the statement's server thread stays
 * when we close the connection, and KILL does not end it. So each such statement carries a *tag*, an SQL
 * comment that identifies the member and the *lane*, which is a group of its connections. The statement is
 * sent only when SHOW PROCESSLIST shows no statement with that tag. The server keeps that list, so the limit
 * also holds across restarts, commands, and endpoints that lead to one node.
 *
 * A write skips SHOW PROCESSLIST if the previous write of its connection has just succeeded. So the limit
 * costs no extra query in normal operation. In a stall, a member has at most these waiting threads on a node:
 *
 *   1  in the lease lane, which has one statement at a time;
 *   2  in the other lane: one that checked the list first, and one background write that skipped the check;
 *   1  in the lane of file sync, if that is on.
 *
 * The list shows no tag for a statement inside a procedure. A procedure that takes the lease keeps its row
 * locked while the commit waits. So at most one such untagged statement per node adds to these numbers.
 *
 * The check and the statement are not atomic: commands that check within the same round trip can all pass. If
 * the server refuses the list, the statement is sent. The lease never depends on this file for its safety.
 *
 * GET_LOCK() would be atomic. But any account could take that lock, and a dead connection could keep it.
 *
 * Thread: the worker's. Any thread may call admission_format_tag().
 */

#include "database/link/worker.h"

struct link;

enum admission_lane {
    ADMISSION_LEASE, /* the lease connection: nothing else may delay it */
    ADMISSION_OTHER, /* heartbeats and events, reads on the controller's node, and commands */
    ADMISSION_SYNC,  /* file sync: no heartbeat waits for it */
};

void admission_format_tag(char ret_tag[WORKER_TAG_SIZE], const char *lease, const char *member,
                          enum admission_lane lane);

/*
 * Call before a write or a causal read. Waits until the lane is free. False: the statement must not be sent,
 * and @result says why. After WORKER_ERROR_STALLED the connection is still usable.
 */
bool admission_wait(struct link *link, bool writes, struct worker_result *result);

/* Records a write's result. After a success, writes skip admission_wait()'s query for admission_valid_ns. */
void admission_record_write(struct link *link, bool succeeded);
