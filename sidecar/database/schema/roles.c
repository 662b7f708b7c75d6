/*
 * Keeps our roles the same on all nodes (R29.9).
 *
 * MariaDB replicates the GRANT of a role before it checks the sender's right. If it then refuses the
 * statement, the other nodes still apply it.
 *
 * An old Percona XtraDB Cluster (PXC) with validate_password can run CREATE ROLE without replicating it
 * (PXC-4887). The next GRANT would fail on all other nodes, and they would probably evict this one.
 */
#include <string.h>

#include "database/schema/internal.h"
#include "util/cleanup.h"
#include "util/macro.h"

/* Finds validate_password, both as a component and as a plugin. */
#define VALIDATOR_SQL                                                                                        \
    "SELECT COUNT(*) FROM performance_schema.global_variables WHERE variable_name LIKE 'validate_password%'"

#define GRANTABLE_SQL "SELECT role_name FROM information_schema.applicable_roles WHERE is_grantable = 'YES'"

int schema_roles_refuse(struct sink *sink, const char *role)
{
    _cleanup_(table_freep) struct table *admins = NULL;

    if (sink->server == SERVER_MARIADB)
        admins = blocking_query_or_null(
            sink->db, "SELECT COUNT(*) FROM mysql.roles_mapping WHERE Role = '%s' AND Admin_option = 'Y'",
            role);
    snprintf(sink->step, SCHEMA_STEP_SIZE, "%s", role);
    return table_equals(admins, 0, 0, "0") ? SCHEMA_ROLE_ORPHANED : SCHEMA_ROLE_DENIED;
}

int schema_roles_check_grant(struct sink *sink, const char *sql)
{
    char role[64];

    if (sink->server != SERVER_MARIADB || sscanf(sql, "GRANT %63s", role) != 1 ||
        !starts_with(role, "galera_lease_"))
        return 0;
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(sink->db, GRANTABLE_SQL " AND role_name = '%s'", role);

    return t && t->rows > 0 ? 0 : schema_roles_refuse(sink, role);
}

void schema_roles_print_grant_check(FILE *file)
{
    fputs("-- This statement fails if our roles belong to another account. Do not run the rest then.\n"
          "DELIMITER $$\n"
          "IF EXISTS (SELECT 1 FROM mysql.global_priv WHERE LENGTH(Host) = 0\n"
          "    AND User IN ('galera_lease_reader', 'galera_lease_operator', 'galera_lease_sidecar')\n"
          "    AND User NOT IN (" GRANTABLE_SQL "))\n"
          "THEN\n"
          "    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'You may not grant our roles: see dba.md';\n"
          "END IF$$\n"
          "DELIMITER ;\n\n",
          file);
}

static bool is_role(const struct schema_part *part)
{
    return part->kind == SCHEMA_PART_ACCOUNT && starts_with(part->name, "ROLE ");
}

static bool would_create_role(struct blocking *db)
{
    _cleanup_(table_freep) struct table *accounts =
        blocking_query_or_null(db, "%s", blocking_dialect(db)->schema->accounts);

    if (!accounts) { /* without access to the accounts, init leaves an installed schema alone */
        _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, SCHEMA_VERSION_SQL);
        uint64_t version;

        return !table_u64(t, 0, 0, &version) || version != SCHEMA_VERSION;
    }
    SCHEMA_FOREACH_PART (part, SERVER_PXC)
        if (is_role(part) && !table_find_value(accounts, part->name))
            return true;
    return false;
}

bool schema_roles_are_unsafe(struct blocking *db)
{
    if (blocking_facts(db)->server != SERVER_PXC || version_pxc_replicates_roles(blocking_facts(db)->version))
        return false;
    _cleanup_(table_freep) struct table *validator = blocking_query_or_null(db, "%s", VALIDATOR_SQL);

    return !table_equals(validator, 0, 0, "0") && would_create_role(db);
}

/*
 * MySQL has no conditional SIGNAL in a script. So the check fails by setting sql_mode to our message, which
 * the server quotes in its error. The message must have no comma, because the quote ends there.
 */
void schema_roles_print_check(FILE *file)
{
    fprintf(file,
            "-- This statement fails if a new role could stay on this node. Do not run the rest then.\n"
            "SET SESSION sql_mode = IF(\n"
            "    CAST(REGEXP_SUBSTR(VERSION(), '[0-9]+', 1, 3) AS UNSIGNED) < %d\n"
            "    AND (%s) > 0\n"
            "    AND NOT (TRUE",
            VERSION_PXC_ROLES_PATCH, VALIDATOR_SQL);
    SCHEMA_FOREACH_PART (part, SERVER_PXC)
        if (is_role(part))
            fprintf(file, "\n        AND EXISTS (SELECT 1 FROM mysql.user WHERE User = '%s' AND Host = '%%')",
                    part->name + strlen("ROLE "));
    fprintf(file,
            "),\n    'A new role could stay on this node. Upgrade to PXC 8.4.%d or uninstall "
            "validate_password first',\n"
            "    @@SESSION.sql_mode);\n\n",
            VERSION_PXC_ROLES_PATCH);
}
