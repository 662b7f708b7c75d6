/* MySQL 8.4, and Percona XtraDB Cluster 8.4, which is built from it. */
#include "database/sql/dialect.h"

/*
 * The columns of the data dictionary have several collations, so we concatenate them as bytes. A view that
 * was loaded while its definer was missing stays marked as invalid, and makes each dump fail. The hash of
 * such a view leaves out its definition. So the hash differs from the recorded one, and init replaces the
 * view.
 */
static const struct dialect_schema schema = {
    .digests = "SELECT CONCAT('VIEW ', CAST(table_name AS BINARY)) AS object, MD5(JSON_ARRAY(definer, "
               "security_type, IF(table_comment = 'VIEW', view_definition, NULL), " DIALECT_VIEW_GRANT_SQL
               ")) AS shown FROM information_schema.views v JOIN information_schema.tables USING "
               "(table_schema, table_name) "
               "WHERE table_schema = 'galera_lease' "
               "UNION ALL SELECT CONCAT('TRIGGER ', trigger_name), MD5(JSON_ARRAY(definer, sql_mode, "
               "action_timing, event_manipulation, event_object_table, action_statement)) FROM "
               "information_schema.triggers WHERE trigger_schema = 'galera_lease' "
               "UNION ALL SELECT CONCAT(routine_type, ' ', routine_name), MD5(JSON_ARRAY(definer, sql_mode, "
               "security_type, sql_data_access, is_deterministic, dtd_identifier, routine_comment, "
               "routine_definition)) FROM information_schema.routines WHERE routine_schema = 'galera_lease'",
    .accounts =
        "SELECT CONCAT('USER ', User, '@', Host), '' FROM mysql.user WHERE User = 'galera_lease_owner'",
    .add_column = "ALTER TABLE galera_lease.%s ADD COLUMN %s",
    .privilege_facts = "SELECT TRUE, @@GLOBAL.log_bin AND NOT "
                       "@@GLOBAL.log_bin_trust_function_creators, " DIALECT_LEASE_TABLE_EXISTS,
    .definer_privilege = "SET_ANY_DEFINER",
    .routine_grants = "SELECT CONCAT('GRANT EXECUTE ON ', Routine_type, ' galera_lease.', Routine_name, ' TO "
                      "', QUOTE(User), '@', QUOTE(Host), IF(FIND_IN_SET('Grant', Proc_priv), ' WITH GRANT "
                      "OPTION', '')) FROM mysql.procs_priv WHERE Db = 'galera_lease' AND Routine_name = '%s' "
                      "AND Routine_type = '%s' AND FIND_IN_SET('Execute', Proc_priv)",
    .has_body = "SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = 'galera_lease' AND "
                "routine_name = '%s' AND definer = 'galera_lease_owner@localhost' AND security_type = "
                "'DEFINER' AND SHA2(routine_definition, 256) = '%s'",
};

#define LOGIN "CONCAT(u.plugin, ' ', HEX(u.authentication_string))"
#define ROLES "mysql.role_edges r WHERE r.TO_USER = u.User AND r.TO_HOST = u.Host"
/* Is the account u one for sidecars? It has the mark, or the role of an earlier release. */
#define IS_SIDECAR                                                                                           \
    "(" DIALECT_IS_MARKED_SQL(                                                                               \
        "u") " OR EXISTS (SELECT 1 FROM " ROLES                                                              \
             " AND r.FROM_USER = 'galera_lease_sidecar' AND r.WITH_ADMIN_OPTION = 'N'))"

static const struct dialect_accounts accounts = {
    .hosts = "SELECT Host FROM mysql.user WHERE User = '%s'",
    .login = "SELECT " LOGIN " FROM mysql.user u WHERE User = '%s' AND Host = %s",
    .sidecar_logins =
        "SELECT u.Host, u.plugin, " LOGIN " FROM mysql.user u WHERE u.User = '%s' AND " IS_SIDECAR,
    .count_foreign =
        "SELECT COUNT(*) FROM mysql.user u WHERE u.User = '%s' AND u.Host = '%s' AND NOT " IS_SIDECAR " "
        "AND (EXISTS (SELECT 1 FROM information_schema.user_privileges g WHERE g.grantee = "
        "CONCAT(QUOTE(u.User), "
        "'@', QUOTE(u.Host)) AND g.privilege_type <> 'USAGE') "
        "OR EXISTS (SELECT 1 FROM mysql.db d WHERE d.User = u.User AND d.Host = u.Host) "
        "OR EXISTS (SELECT 1 FROM mysql.tables_priv p WHERE p.User = u.User AND p.Host = u.Host) "
        "OR EXISTS (SELECT 1 FROM " ROLES "))",
    /* A role is an account as CREATE ROLE leaves it. */
    .all = "SELECT User, Host, account_locked = 'Y' AND password_expired = 'Y'\n"
           "    AND authentication_string = '' AS is_role, Select_priv = 'Y' AS may_select,\n"
           "    'Y' IN (Insert_priv, Update_priv, Delete_priv) AS may_write,\n"
           "    Execute_priv = 'Y' AS may_execute,\n"
           "    References_priv = 'Y' AS may_reference FROM mysql.user",
    .edges = "SELECT TO_USER AS User, TO_HOST AS Host, FROM_USER AS Role, FROM_HOST AS RoleHost,\n"
             "    EXISTS (SELECT 1 FROM mysql.default_roles d WHERE d.USER = TO_USER AND d.HOST = TO_HOST\n"
             "    AND DEFAULT_ROLE_USER = FROM_USER) AS is_default FROM mysql.role_edges",
    .password_plugin = "caching_sha2_password",
    .socket_plugin = "auth_socket",
    .hash_refused = "SELECT FALSE",
    .identified_by_hash = " IDENTIFIED WITH caching_sha2_password AS '%s'",
    .identified_by_socket = " IDENTIFIED WITH auth_socket",
};

/* Turns off the cache of information_schema, whose table counters and times can be a day old. */
#define SETTINGS DIALECT_COMMON_SETTINGS ", max_execution_time = 0, information_schema_stats_expiry = 0"

#define SHARED_FIELDS                                                                                        \
    .causal_prefix = "", .no_wait_prefix = "", .sending_state = "Sending to client", .block_begin = "",      \
    .block_end = "", .status_table = "performance_schema.global_status", .schema = &schema,                  \
    .accounts = &accounts

const struct dialect dialect_mysql = {
    .name = "mysql",
    .settings = SETTINGS,
    .identity = "SELECT VERSION(), 0, '', @@read_only, '', @@max_user_connections",
    .is_durable = "SELECT @@innodb_flush_log_at_trx_commit = 1 AND (@@sync_binlog = 1 OR NOT @@log_bin)",
    SHARED_FIELDS,
};

const struct dialect dialect_pxc = {
    .name = "pxc",
    .has_wsrep = true,
    .needs_proof = true,
    .settings = SETTINGS DIALECT_WSREP_SETTINGS,
    .identity = DIALECT_WSREP_IDENTITY,
    /* A session variable, not the hint SET_VAR: a server that ignores the hint only warns. */
    .causal_switch = "SET SESSION wsrep_sync_wait = %d",
    SHARED_FIELDS,
};
