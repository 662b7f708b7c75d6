#pragma once
/* Parts of MariaDB's statements for accounts, which init --print-sql needs, too. */

/*
 * Check this before sending a hash. Only the connected node would refuse it. The others would apply the
 * statement, and then vote that node out of the cluster.
 */
#define MARIADB_HASH_REFUSED_SQL                                                                             \
    "@@strict_password_validation AND EXISTS (SELECT 1 FROM information_schema.plugins\n"                    \
    "    WHERE plugin_type = 'PASSWORD VALIDATION' AND plugin_status = 'ACTIVE')"

/* The accounts of one user name that were given the role. Its creator has the role as an administrator. */
#define MARIADB_SIDECAR_ACCOUNTS                                                                             \
    "FROM mysql.global_priv g JOIN mysql.roles_mapping r USING (User, Host)\n"                               \
    "    WHERE g.User = '%s' AND r.Role = 'galera_lease_sidecar' AND r.Admin_option = 'N'"

/* The account's login plugin. Several plugins are reported as such: ALTER USER would remove the others. */
#define MARIADB_PLUGIN_SQL                                                                                   \
    "IF(JSON_LENGTH(Priv, '$.auth_or') > 1, 'several plugins',\n"                                            \
    "    COALESCE(JSON_VALUE(Priv, '$.plugin'), 'mysql_native_password'))"
