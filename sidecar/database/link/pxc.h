#pragma once
/*
 * Checks a node of Percona XtraDB Cluster (PXC) before we use it (R21).
 *
 * According to its source code, PXC gives a transaction a GTID even if a binary log filter has removed its
 * rows. Its appliers also obey the replicate-* filters. So a GTID does not prove that the other nodes have a
 * write, and we refuse a node with any filter.
 *
 * On other servers the checks do nothing. False: the node must not be used, and @result says why.
 * Thread: the worker's.
 */
#include "database/link/link.h"

#define PXC_FILTER_TEXT                                                                                      \
    "this node has a replication filter (replicate-*): it may miss writes of the cluster, so no member "     \
    "leads through it. Remove the filter"

/* Reads the answer to SHOW BINARY LOG STATUS. NULL: no problem. Pure. */
const char *pxc_binary_log_problem(const struct table *status);

bool pxc_check_at_connect(struct link *link, struct worker_result *result);

/*
 * Checks what can change while a server runs: the replicate-* filters and sql_log_bin. Also reads whether
 * `galera-lease selftest` has passed, into facts.lacks_selftest.
 */
bool pxc_check_again(struct link *link, struct worker_result *result);
