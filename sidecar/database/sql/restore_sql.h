#pragma once
/* The statements that find the load of a dump or another restore, and that reopen a lease after it (R8). */
#include <inttypes.h>

#include "database/sql/pulse.h"

/* Of the refusals of require_access, in sql/25_access.sql. */
#define RESTORE_SQLSTATE_LOADING  "55006"
#define RESTORE_SQLSTATE_RESTORED "55000"

/* No row: a load has replaced this view by a stand-in. */
#define RESTORE_GATE_OPEN_SQL "SELECT 1 FROM galera_lease.access_gate WHERE is_closed = 0"

#define RESTORE_MARKED_SQL                                                                                   \
    "SELECT name, retired_at IS NOT NULL, stopped_at IS NOT NULL FROM galera_lease.lease "                   \
    "WHERE dump_mark + 0 = 1"

/*
 * Has a dump dropped the row of this lease? Either other leases still have its mark. Or they were reopened,
 * and the load has left this lease's pulse table, which it does not know.
 */
#define RESTORE_HAS_DROPPED_SQL                                                                              \
    "SELECT EXISTS (" RESTORE_MARKED_SQL " AND retired_at IS NULL) OR (" PULSE_READ_SQL " IS NOT NULL AND "  \
    "EXISTS (SELECT 1 FROM galera_lease.lease l JOIN galera_lease.event e ON e.lease = l.name "              \
    "AND e.what = 'reopened'))"

/* A load fills the table epoch before the table lease. */
#define RESTORE_ROWLESS_SQL                                                                                  \
    "SELECT DISTINCT name, 0, 0 FROM galera_lease.epoch WHERE name NOT IN (SELECT name FROM "                \
    "galera_lease.lease)"

#define RESTORE_MARK_ALL_SQL "UPDATE galera_lease.lease SET dump_mark = 1"

/*
 * Signs that a load goes on. The first column is a connection to this node that waits in our database, or
 * runs a statement as a dump has them. A sidecar is in that database, too, but only during a CALL. The second
 * column changes with each table that a load makes or fills, on any node.
 */
#define RESTORE_PROGRESS_SQL                                                                                 \
    "SELECT (SELECT MIN(id) FROM information_schema.processlist WHERE id <> CONNECTION_ID() "                \
    "AND user <> 'system user' AND (info LIKE 'LOCK TABLES `%' OR info LIKE '/*!40000 ALTER TABLE `%' "      \
    "OR (db = 'galera_lease' AND (command = 'Sleep' OR info LIKE 'INSERT INTO `%')))), "                     \
    "(SELECT CONCAT_WS(' ', COUNT(*), MAX(create_time), MAX(update_time)) FROM information_schema.tables "   \
    "WHERE table_schema = 'galera_lease')"

/*
 * For a backup that leaves no mark. The fourth column guesses whether the lease was restored, so that its
 * epoch must be raised. A restore creates the tables again, so they are newer than the last renewal. A state
 * transfer, DDL on all three tables, or a wrong clock can look the same. An idle lease then gets a needless
 * new epoch and an alarm. A lease with retired_at set never counts as restored: its controller still runs,
 * without the lease. That controller's transactions check their epoch with the procedure guard(), and would
 * fail after a new one.
 */
#define RESTORE_LEASE_SQL                                                                                    \
    "SELECT COALESCE(e.epoch, l.epoch), l.counter, l.state <> 'free', "                                      \
    "(l.retired_at IS NULL AND e.epoch <= l.epoch AND l.renewed_at < "                                       \
    "CONVERT_TZ((SELECT MIN(create_time) FROM information_schema.tables WHERE table_schema = "               \
    "'galera_lease' AND table_name IN ('lease', 'epoch', 'guard')), @@time_zone, '+00:00')) IS TRUE, "       \
    "l.hold_until IS NOT NULL "                                                                              \
    "FROM galera_lease.lease l LEFT JOIN galera_lease.epoch e ON e.name = l.name WHERE l.name = '%s' "       \
    "ORDER BY e.epoch DESC LIMIT 1"

#define RESTORE_MARK_SQL RESTORE_MARK_ALL_SQL " WHERE name = '%s' AND counter = %" PRIu64

#define RESTORE_RAISE_SQL "CALL galera_lease.raise_epoch('%s', NULL)"
#define RESTORE_EPOCH_SQL "SELECT MAX(epoch) FROM galera_lease.epoch WHERE name = '%s'"
