#include "database/schema/replicas.h"

#include <string.h>

#include "database/schema/part.h"
#include "util/cleanup.h"

/*
 * Is a replica connected, and is the binary log on? %s is the status table. MariaDB has a counter that needs
 * no privilege; MySQL has only the process list.
 */
#define SERVER_SQL                                                                                           \
    "SELECT EXISTS (SELECT 1 FROM %s WHERE variable_name = 'Slaves_connected' AND variable_value > 0) OR "   \
    "EXISTS (SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%%'), "             \
    "@@GLOBAL.log_bin + 0"

/*
 * Is there an account for replication, and can we see other accounts at all? Those with SUPER do not count:
 * administrators have REPLICATION SLAVE, too.
 */
#define ACCOUNTS_SQL                                                                                         \
    "SELECT MAX(replicates), COUNT(*) > 1 FROM (SELECT MAX(privilege_type = 'REPLICATION SLAVE') AND NOT "   \
    "MAX(privilege_type = 'SUPER') AS replicates FROM information_schema.user_privileges GROUP BY grantee) " \
    "a"

enum replica_sign replicas_read_sign(struct blocking *db)
{
    _cleanup_(table_freep) struct table *server =
        blocking_query_or_null(db, SERVER_SQL, blocking_dialect(db)->status_table);
    _cleanup_(table_freep) struct table *accounts = blocking_query_or_null(db, ACCOUNTS_SQL);
    bool cluster = blocking_facts(db)->galera;

    if (table_equals(server, 0, 0, "1"))
        return REPLICA_CONNECTED;
    if (cluster && table_equals(accounts, 0, 0, "1"))
        return REPLICA_ACCOUNT;
    if (table_equals(server, 0, 1, "1"))
        return REPLICA_BINARY_LOG;
    return server && (!cluster || table_equals(accounts, 0, 1, "1")) ? REPLICA_NO_SIGN : REPLICA_UNKNOWN;
}

/*
 * Must @part be run by hand on a filtered replica? A filter by table skips our CREATE DATABASE, but not our
 * routines. A filter of mysql.% skips the account galera_lease_owner, but not the views that it defines, and
 * a dump of the replica then fails. These are init's own statements, so they do no harm on any other replica.
 */
static bool is_needed_on_replica(const struct schema_part *part)
{
    return part->kind == SCHEMA_PART_DATABASE ||
           strcmp(part->name, "USER galera_lease_owner@localhost") == 0 ||
           strstr(part->name, " ON galera_lease.* TO galera_lease_owner@localhost");
}

void replicas_print_step(FILE *file, enum server server, const char *prefix)
{
    /* Keep these statements out of the replica's binary log: a GTID of its own could stop replication. */
    fprintf(file, "%sSET SESSION sql_log_bin = 0;\n", prefix);
    SCHEMA_FOREACH_PART (part, server) {
        if (!is_needed_on_replica(part))
            continue;
        fputs(prefix, file);
        for (const char *c = part->sql[0]; *c; c++)
            fprintf(file, "%c%s", *c, *c == '\n' ? prefix : "");
        fputs(";\n", file);
    }
}
