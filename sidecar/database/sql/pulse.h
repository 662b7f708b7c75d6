#pragma once
/*
 * The pulse in SQL (R15): the AUTO_INCREMENT of an empty InnoDB table, one for each lease. An INSERT that is
 * rolled back raises it. That is not replicated, so it does not wait in a write stall.
 *
 * Measured: FLUSH TABLES, OPTIMIZE and a rebuild keep the counter. A table that is loaded again may lose a
 * part of the last increment, but no pulse. TRUNCATE resets it. read_only and FLUSH TABLES WITH READ LOCK
 * refuse the INSERT.
 *
 * A pulse raises the counter to at least the node's wall time, in microseconds since 1970. That is for
 * display: only a change of the counter decides anything.
 *
 * Pure. Thread: any.
 */
#include <stdbool.h>
#include <stddef.h>

#include "database/sql/table.h"
#include "lease/core/lease.h"

/* The table's name, in SQL, for the lease %s. A lease's name may be too long, or differ only in case. */
#define PULSE_TABLE_SQL "CONCAT('pulse_', MD5('%s'))"

/* The pulse of the lease %s; NULL without the table, or the privilege to see it. */
#define PULSE_READ_SQL                                                                                       \
    "(SELECT auto_increment FROM information_schema.tables WHERE table_schema = 'galera_lease' AND "         \
    "table_name = " PULSE_TABLE_SQL ")"

/* What a node answers to a probe; see the event in lease/core/message.h. */
struct pulse_answer {
    bool ok;
    uint64_t instance, view;
    uint32_t size;
};

/* Pulses if the column `mark` is @nonce. NULL: only tests that a pulse is allowed. The length, or -errno. */
int pulse_statement(char *buffer, size_t size, const char *lease, const struct lease_nonce *nonce);

/* Decodes the answer to pulse_statement(). @table may be NULL. */
struct pulse_answer pulse_decode(const struct table *table);
