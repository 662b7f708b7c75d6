#include "database/sql/dialect_mariadb.h"

#include "database/sql/dialect.h"

static const struct dialect_schema schema = {
    .digests =
        "SELECT CONCAT('VIEW ', table_name) AS object, MD5(CONCAT_WS(' ', definer, security_type, "
        "view_definition, " DIALECT_VIEW_GRANT_SQL ")) AS shown FROM information_schema.views v "
        "WHERE table_schema = 'galera_lease' UNION "
        "ALL SELECT CONCAT('TRIGGER ', trigger_name), MD5(CONCAT_WS(' ', definer, sql_mode, action_timing, "
        "event_manipulation, event_object_table, action_statement)) FROM information_schema.triggers WHERE "
        "trigger_schema = 'galera_lease' UNION ALL SELECT CONCAT(type, ' ', name), MD5(CONCAT_WS(' ', "
        "definer, "
        "sql_mode, security_type, sql_data_access, is_deterministic, param_list, returns, comment, body)) "
        "FROM "
        "mysql.proc WHERE db = 'galera_lease'",
    .accounts = "SELECT CONCAT('USER ', User, '@', Host), '' FROM mysql.global_priv WHERE User = "
                "'galera_lease_owner'",
    .add_column = "ALTER TABLE galera_lease.%s ADD COLUMN IF NOT EXISTS %s",
    /* DDL on triggers and functions needs SUPER, even in Galera without a binary log (measured). */
    .privilege_facts = "SELECT VERSION() < '11', (@@GLOBAL.log_bin OR @@wsrep_on) AND NOT "
                       "@@GLOBAL.log_bin_trust_function_creators, " DIALECT_LEASE_TABLE_EXISTS,
    .definer_privilege = "SET USER",
};

/* The bits of `access` are SELECT 0, the writes 1 to 3, REFERENCES 11, EXECUTE 18, and CREATE USER 25. */
static const struct dialect_accounts accounts = {
    .hosts = "SELECT Host FROM mysql.global_priv WHERE User = '%s'",
    .login = "SELECT Priv FROM mysql.global_priv WHERE User = '%s' AND Host = %s",
    .sidecar_logins = "SELECT g.Host, " MARIADB_PLUGIN_SQL ", Priv " MARIADB_SIDECAR_ACCOUNTS,
    .count_foreign =
        "SELECT COUNT(*) FROM mysql.global_priv g WHERE g.User = '%s' AND g.Host = '%s' "
        "AND NOT " MARIADB_IS_SIDECAR_SQL " "
        "AND (COALESCE(JSON_VALUE(g.Priv, '$.access'), 0) <> 0 "
        "OR EXISTS (SELECT 1 FROM mysql.db d WHERE d.User = g.User AND d.Host = g.Host) "
        "OR EXISTS (SELECT 1 FROM mysql.tables_priv p WHERE p.User = g.User AND p.Host = g.Host) "
        "OR EXISTS (SELECT 1 FROM mysql.roles_mapping o WHERE o.User = g.User AND o.Host = g.Host))",
    .all = "SELECT User, Host, Host = '' AS is_role, bits & 1 AS may_select,\n"
           "    bits & 14 > 0 AS may_write, bits >> 18 & 1 AS may_execute, bits >> 11 & 1 AS may_reference\n"
           "    FROM (SELECT User, Host, COALESCE(JSON_VALUE(Priv, '$.access') | 0, 0) AS bits\n"
           "    FROM mysql.global_priv) g",
    .edges =
        "SELECT User, Host, Role, '' AS RoleHost,\n"
        "    Role <=> JSON_VALUE(Priv, '$.default_role') AS is_default\n"
        "    FROM mysql.roles_mapping JOIN mysql.global_priv USING (User, Host) WHERE Admin_option = 'N'\n"
        "    OR Role = JSON_VALUE(Priv, '$.default_role') OR JSON_VALUE(Priv, '$.access') >> 25 & 1 = 0",
    .password_plugin = "mysql_native_password",
    .socket_plugin = "unix_socket",
    .hash_refused = "SELECT " MARIADB_HASH_REFUSED_SQL,
    .identified_by_hash = " IDENTIFIED BY PASSWORD '%s'",
    .identified_by_socket = " IDENTIFIED VIA unix_socket",
};

const struct dialect dialect_mariadb = {
    .name = "mariadb",
    .has_wsrep = true,
    .has_pulses = true,
    .has_log_less = true,
    /* With the query cache, a node without a quorum would answer reads (R4). */
    .settings = DIALECT_COMMON_SETTINGS DIALECT_WSREP_SETTINGS
    ", max_statement_time = 0, check_constraint_checks = 1, query_cache_type = OFF"
    /*
     * Keep the frequent scans of our small tables out of the slow query log. Slow statements are still logged
     * (R29.8).
     */
    ", log_queries_not_using_indexes = 0",
    .identity = DIALECT_WSREP_IDENTITY ", @@max_password_errors",
    .causal_prefix = "SET STATEMENT wsrep_sync_wait = 1 FOR ",
    .no_wait_prefix = "SET STATEMENT lock_wait_timeout = 0 FOR ",
    .sending_state = "Writing to net",
    .block_begin = "BEGIN NOT ATOMIC ",
    .block_end = "; END",
    .status_table = "information_schema.global_status",
    .schema = &schema,
    .accounts = &accounts,
};
