#pragma once
/*
 * A leader whose renewals hang shows that it is alive by raising a counter on each node: the *pulse* (R15).
 * That counter is the AUTO_INCREMENT of an empty InnoDB table, one for each lease. An INSERT that is rolled
 * back raises the counter. Galera does not replicate such an INSERT, so it works while writes are stalled.
 *
 * Measured: FLUSH TABLES, OPTIMIZE and a rebuild keep the counter. When the server reloads the table, the
 * counter may fall back a little, but not to its value before the last pulse. TRUNCATE resets it. read_only
 * and FLUSH TABLES WITH READ LOCK refuse the INSERT.
 *
 * A pulse raises the counter to at least the node's wall time, in microseconds since 1970. That is for
 * display: only a change of the counter decides anything.
 *
 * Pure. Thread: any.
 */
#include <stddef.h>

#include "database/sql/cluster_view.h"
#include "database/sql/table.h"
#include "lease/core/lease.h"

/*
 * The table's name, in SQL, for the lease %s. It uses a hash, because lease names may be too long for a table
 * name, or differ only in case.
 */
#define PULSE_TABLE_SQL "CONCAT('pulse_', MD5('%s'))"

/* The pulse of the lease %s; NULL without the table, or the privilege to see it. */
#define PULSE_READ_SQL                                                                                       \
    "(SELECT auto_increment FROM information_schema.tables WHERE table_schema = 'galera_lease' AND "         \
    "table_name = " PULSE_TABLE_SQL ")"

/*
 * A node's answer to pulse_statement(). `instance` identifies this start of the server. `view` and `size` are
 * the node's wsrep_cluster_conf_id and wsrep_cluster_size.
 */
struct pulse_answer {
    bool ok;
    uint64_t instance, view;
    uint32_t size;
    /* From a survey with a quick ttl. 0: the pulse is unreadable, or the node cannot serve an offer. */
    uint64_t pulse;
    struct lease_version version;
};

/*
 * Builds a statement that raises the pulse if the lease row's column `mark` equals @nonce. If @nonce is NULL,
 * the statement only tests that a pulse would be allowed. Returns its length, or -errno.
 */
int pulse_statement(char *buffer, size_t size, const char *lease, const struct lease_nonce *nonce,
                    bool has_quick_ttl);

/* Decodes the answer to pulse_statement(). @table may be NULL. */
struct pulse_answer pulse_decode(const struct table *table);

/* Decodes the rest of the answer to a statement without a nonce. */
void pulse_decode_view(const struct table *table, struct cluster_view *ret);
