#pragma once
/* The statements of the verbs that find their leases in the database, as printf formats. */
#include "database/sql/drain.h"

enum site_column { SITE_LEASE, SITE_TTL_MS, SITE_FOR_COMMANDS, SITE_LISTS, SITE_HAS_RUN };

/* All leases, and whether they know a member. Takes its name three times. A hold lengthens the row's ttl. */
#define SITE_LEASES_SQL                                                                                      \
    "SELECT l.name, IF(l.hold_until IS NULL, l.ttl_ms, LEAST(l.ttl_ms, 60000)), "                            \
    "EXISTS (SELECT 1 FROM galera_lease.command_leases WHERE lease = l.name), "                              \
    "EXISTS (SELECT 1 FROM galera_lease.member WHERE lease = l.name AND name = '%s') OR "                    \
    "EXISTS (SELECT 1 FROM galera_lease.drain WHERE lease = l.name AND member = '%s'), "                     \
    "EXISTS (SELECT 1 FROM galera_lease.run r WHERE r.lease = l.name AND '%s' IN (r.member, " HOST_OF_SQL(   \
        "r.member") ")) "                                                                                    \
                    "FROM galera_lease.lease l ORDER BY l.name"

/* The account that `enable --for-commands` has made for this lease, if it serves no other. */
#define OWN_ACCOUNT_SQL                                                                                      \
    "SELECT CONCAT(QUOTE(u.User), '@', QUOTE(u.Host)) FROM mysql.user u JOIN galera_lease.lease_access a "   \
    "ON BINARY a.account = BINARY u.User WHERE a.lease = '%s' AND LEFT(a.account, 4) = 'run_' AND NOT "      \
    "EXISTS "                                                                                                \
    "(SELECT 1 FROM galera_lease.lease_access o WHERE o.account = a.account AND o.lease <> a.lease)"

#define REQUIRE_UNUSED_SQL "CALL galera_lease.require_unused('%s')"
#define DELETE_LEASE_SQL   "CALL galera_lease.delete_lease('%s')"
