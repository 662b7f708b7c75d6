#pragma once
/*
 * The statements of the verbs, as printf formats. Each %s is a validated name of a lease or member, unless a
 * comment says otherwise.
 */
#include <inttypes.h>

#include "database/sql/action.h"
#include "database/sql/pulse.h"
#include "database/sql/shared_time.h"

/* ---- list, history and check ---- */

#define OPEN_ALARMS_SQL                                                                                      \
    "SELECT at, member, what, reason, epoch FROM galera_lease.event WHERE lease = '%s' AND alarm = 1 AND "   \
    "acked_at IS NULL ORDER BY at LIMIT %d"

#define NTH_EVENT_TIME_SQL                                                                                   \
    "SELECT at FROM galera_lease.event WHERE lease = '%s' ORDER BY at DESC LIMIT 1 OFFSET %d"

#define HISTORY_FROM_SQL " AND at >= '%s'"

/* The second %s is empty, or HISTORY_FROM_SQL. */
#define HISTORY_SQL                                                                                          \
    "SELECT * FROM (SELECT * FROM galera_lease.history WHERE lease = "                                       \
    "'%s' AND at >= UTC_TIMESTAMP(3) - INTERVAL %" PRIu64                                                    \
    " SECOND%s ORDER BY at DESC, number DESC LIMIT %d) AS newest ORDER BY at, number"

/*
 * With a constant schema name, the server opens no table of other databases for this query. The tables
 * pulse_* are left out, because there is one for each lease.
 */
#define WHERE_OUR_TABLES "WHERE table_schema = 'galera_lease' AND table_name NOT LIKE 'pulse\\_%%'"

#define TABLES_SQL                                                                                           \
    "SELECT table_name, engine, table_name IN (SELECT table_name FROM "                                      \
    "information_schema.statistics " WHERE_OUR_TABLES                                                        \
    " AND index_name = 'PRIMARY') FROM information_schema.tables " WHERE_OUR_TABLES                          \
    " AND table_type = 'BASE TABLE'"

#define RENEWED_AT_SQL                                                                                       \
    "COALESCE((SELECT " SHARED_TIME_OF(                                                                      \
        "l.renewed_at") " FROM galera_lease.member "                                                         \
                        "WHERE lease = l.name AND name = l.holder), l.renewed_at, l.created_at)"

/* Reads the milliseconds since the last renewal, and the end and reason of the hold. */
#define RENEWAL_SQL                                                                                          \
    "SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, " RENEWED_AT_SQL                                          \
    ", " SHARED_TIME_NOW_OF("l.name") ") DIV 1000), hold_until, hold_reason FROM "                           \
                                      "galera_lease.lease_and_epoch l WHERE l.name = '%s'"

#define PULSE_SQL "SELECT " PULSE_READ_SQL

/* ---- stop, release and init ---- */

#define STOP_OUTCOME_SQL                                                                                     \
    "SELECT r.outcome FROM galera_lease.request r JOIN galera_lease.lease l ON l.name = r.lease WHERE "      \
    "l.name = '%s' AND r.epoch = l.epoch AND r.claimed_by <> '' AND " ACTION_ORIGIN_SQL                      \
    " = 'stop' ORDER BY r.id DESC LIMIT 1"

/* Arguments: the lease, and the first epoch. */
#define FORCED_STOPS_SQL                                                                                     \
    "SELECT member, reason FROM galera_lease.event WHERE lease = '%s' AND what = 'forced-stop' "             \
    "AND epoch >= %llu ORDER BY epoch LIMIT 256"

#define DAMAGED_LEASE_SQL                                                                                    \
    "SELECT l.epoch, l.counter, COALESCE((SELECT m.name FROM galera_lease.member m WHERE m.lease = l.name "  \
    "AND m.role IN ('leader', 'promoting') ORDER BY m.seen_at DESC LIMIT 1), l.holder) "                     \
    "FROM galera_lease.lease l JOIN galera_lease.damaged_leases d ON d.lease = l.name WHERE l.name = '%s'"

/* ---- enable and disable ---- */

#define LEASE_EXISTS_SQL "SELECT 1 FROM galera_lease.lease WHERE name = '%s'"

#define HOLDER_AND_STOP_SQL                                                                                  \
    "SELECT state <> 'free' OR nonce <> UNHEX(REPEAT('0', 32)), holder, stopped_at IS NOT NULL, "            \
    "retired_at IS NOT NULL, retired_by FROM galera_lease.lease WHERE name = '%s'"

#define RETIRE_SQL "CALL galera_lease.retire('%s', '%s')"

#define REVIVE_FOR_ALL_SQL "CALL galera_lease.revive('%s', NULL)"

#define REVIVE_FOR_MEMBER_SQL "CALL galera_lease.revive('%s', '%s')"

#define NEWEST_MEMBER_ADDRESS_SQL                                                                            \
    "SELECT IF(address = '', name, address) FROM galera_lease.member ORDER BY seen_at DESC LIMIT 1"

/* A DBA's script or an interrupted enable leaves a row that no sidecar has used. */
#define LEASE_IS_USED_SQL                                                                                    \
    "SELECT EXISTS (SELECT 1 FROM galera_lease.lease WHERE name = '%s' AND epoch > 0) OR "                   \
    "EXISTS (SELECT 1 FROM galera_lease.member WHERE lease = '%s')"
