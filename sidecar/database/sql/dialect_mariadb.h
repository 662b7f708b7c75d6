#pragma once
/* Parts of MariaDB's statements for accounts, which init --print-sql needs, too. */
#include "database/sql/dialect.h"

/*
 * True if the server refuses a hash in place of a password. Check this before sending one, because only the
 * connected node would refuse it. The others would apply the statement, and then evict that node.
 */
#define MARIADB_HASH_REFUSED_SQL                                                                             \
    "@@strict_password_validation AND EXISTS (SELECT 1 FROM information_schema.plugins\n"                    \
    "    WHERE plugin_type = 'PASSWORD VALIDATION' AND plugin_status = 'ACTIVE')"

/*
 * Is the account g one for sidecars? It has the mark, or the role of an earlier release. MariaDB also gives a
 * role to its creator: Admin_option = 'N' leaves out that grant.
 */
#define MARIADB_IS_SIDECAR_SQL                                                                               \
    "(" DIALECT_IS_MARKED_SQL(                                                                               \
        "g") "\n    OR EXISTS (SELECT 1 FROM mysql.roles_mapping r WHERE r.User = g.User AND r.Host = "      \
             "g.Host\n    AND r.Role = 'galera_lease_sidecar' AND r.Admin_option = 'N'))"

/* Those of one user name. */
#define MARIADB_SIDECAR_ACCOUNTS "FROM mysql.global_priv g WHERE g.User = '%s' AND " MARIADB_IS_SIDECAR_SQL

/*
 * The account's login plugin, or 'several plugins'. init leaves an account with several unchanged, because
 * ALTER USER would remove all but one.
 */
#define MARIADB_PLUGIN_SQL                                                                                   \
    "IF(JSON_LENGTH(Priv, '$.auth_or') > 1, 'several plugins',\n"                                            \
    "    COALESCE(JSON_VALUE(Priv, '$.plugin'), 'mysql_native_password'))"
