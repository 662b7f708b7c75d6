#pragma once
/* Parts of MariaDB's statements for accounts, which init --print-sql needs, too. */

/*
 * True if the server refuses a hash in place of a password. Check this before sending one, because only the
 * connected node would refuse it. The others would apply the statement, and then evict that node.
 */
#define MARIADB_HASH_REFUSED_SQL                                                                             \
    "@@strict_password_validation AND EXISTS (SELECT 1 FROM information_schema.plugins\n"                    \
    "    WHERE plugin_type = 'PASSWORD VALIDATION' AND plugin_status = 'ACTIVE')"

/* The accounts of one user name that were granted the sidecars' role, except as the role's creator. */
#define MARIADB_SIDECAR_ACCOUNTS                                                                             \
    "FROM mysql.global_priv g JOIN mysql.roles_mapping r USING (User, Host)\n"                               \
    "    WHERE g.User = '%s' AND r.Role = 'galera_lease_sidecar' AND r.Admin_option = 'N'"

/*
 * The account's login plugin, or 'several plugins'. init leaves an account with several unchanged, because
 * ALTER USER would remove all but one.
 */
#define MARIADB_PLUGIN_SQL                                                                                   \
    "IF(JSON_LENGTH(Priv, '$.auth_or') > 1, 'several plugins',\n"                                            \
    "    COALESCE(JSON_VALUE(Priv, '$.plugin'), 'mysql_native_password'))"
