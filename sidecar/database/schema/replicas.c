#include "database/schema/replicas.h"

#include "database/schema/part.h"
#include "util/cleanup.h"
#include "util/utf8.h"

/* %s is the status table. MariaDB has counters that need no privilege; MySQL has only the process list. */
#define CONNECTED_SQL                                                                                        \
    "EXISTS (SELECT 1 FROM %s\n"                                                                             \
    "        WHERE variable_name IN ('Slaves_connected', 'Slave_connections') AND variable_value > 0)\n"     \
    "    OR EXISTS (SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%%')"

#define IS_LOCAL_SQL "Host IN ('localhost', '127.0.0.1', '::1')"

/*
 * The accounts and roles with REPLICATION SLAVE. Two kinds have that without being made for a replica: an
 * administrator, who has CREATE USER, and a local account with RELOAD, which serves backups or state
 * transfers. On MariaDB we read the bits, because the view mysql.user can be broken after an upgrade.
 */
static const char *accounts_sql(enum server server)
{
    if (server != SERVER_MARIADB)
        return "SELECT User, Host FROM mysql.user WHERE Repl_slave_priv = 'Y' AND Create_user_priv = 'N'\n"
               "        AND NOT (Reload_priv = 'Y' AND " IS_LOCAL_SQL ")";
    return "SELECT User, Host FROM (SELECT User, Host,\n"
           "        CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) AS bits FROM mysql.global_priv) a\n"
           "        WHERE bits & 1 << 19 /* REPLICATION SLAVE */ AND NOT bits & 1 << 25 /* CREATE USER */\n"
           "        AND NOT (bits & 1 << 6 /* RELOAD */ AND " IS_LOCAL_SQL ")";
}

struct replica_source replicas_read_source(struct blocking *db)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(
        db, "SELECT " CONNECTED_SQL ", @@GLOBAL.log_bin + 0", blocking_dialect(db)->status_table);

    return (struct replica_source){.has_replica = table_equals(t, 0, 0, "1"),
                                   .has_binary_log = !table_equals(t, 0, 1, "0")};
}

bool replicas_find_account(struct blocking *db, char ret[static REPLICAS_ACCOUNT_SIZE])
{
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(db, "%s ORDER BY 1, 2 LIMIT 1", accounts_sql(blocking_facts(db)->server));
    const char *host = table_text(t, 0, 1);

    snprintf(ret, REPLICAS_ACCOUNT_SIZE, "%s%s%s", table_text(t, 0, 0), host[0] ? "@" : "", host);
    utf8_sanitise(ret);
    return t != NULL;
}

void replicas_print_test(FILE *file, enum server server)
{
    const char *status = dialect_of(server)->status_table;

    fprintf(file,
            CONNECTED_SQL "\n"
                          "    OR EXISTS (%s)\n"
                          "    AND (@@GLOBAL.log_bin OR EXISTS (SELECT 1 FROM %s\n"
                          "        WHERE variable_name = 'wsrep_cluster_size' AND variable_value > 1))",
            status, accounts_sql(server), status);
}

void replicas_print_step(FILE *file, enum server server, const char *prefix)
{
    /* Keep the statement out of the replica's binary log: a GTID of its own could stop replication. */
    fprintf(file, "%sSET SESSION sql_log_bin = 0;\n", prefix);
    SCHEMA_FOREACH_PART (part, server)
        if (part->kind == SCHEMA_PART_DATABASE)
            fprintf(file, "%s%s;\n", prefix, part->sql[0]);
}
