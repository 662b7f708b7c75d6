#pragma once
/* The statements about drained members (R41), as printf formats. */

/* An alias must follow it. database/sql/previous.c looks for this text. */
#define DRAIN_TABLE_SQL "galera_lease.drain AS "

/* The host of a member (R41.5), as in obey_bars. */
#define HOST_OF_SQL(column)                                                                                  \
    "IF(" column " REGEXP '-[1-9][0-9]*$' AND NOT EXISTS (SELECT 1 FROM galera_lease.member hm "             \
    "WHERE hm.name = " column " AND hm.version <> 'run --'), "                                               \
    "LEFT(" column ", LENGTH(" column ") - LENGTH(SUBSTRING_INDEX(" column ", '-', -1)) - 1), " column ")"

/* For rows_drain_decode(). */
#define DRAIN_COLUMNS_SQL "dr.member, dr.drained_at, dr.drained_by, dr.reason"
#define DRAIN_JOIN_SQL                                                                                       \
    "LEFT JOIN " DRAIN_TABLE_SQL "dr ON dr.lease = m.lease AND dr.member = " HOST_OF_SQL("m.name") " "
#define DRAINS_SQL "SELECT " DRAIN_COLUMNS_SQL " FROM " DRAIN_TABLE_SQL "dr WHERE dr.lease = '%s'"

/* The lease and the reason of each drain of a member. */
#define DRAINS_OF_MEMBER_SQL "SELECT dr.lease, dr.reason FROM " DRAIN_TABLE_SQL "dr WHERE dr.member = '%s'"

/* The members that a lease cannot spare. */
#define LAST_CANDIDATES_SQL "SELECT name FROM galera_lease.last_candidates WHERE lease = '%s'"

/* The member that leads, and its host. */
#define LEADING_HOST_SQL                                                                                     \
    "SELECT c.name, " HOST_OF_SQL(                                                                           \
        "c.name") " FROM galera_lease.controllers c WHERE c.lease = '%s' AND c.standing = 'leader'"

#define UNDRAIN_SQL "CALL galera_lease.undrain('%s', '%s')"
