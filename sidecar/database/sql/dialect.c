#include "database/sql/dialect.h"

#include <stdio.h>
#include <string.h>

#include "util/macro.h"

const struct dialect *dialect_of(enum server server)
{
    static const struct dialect *const dialects[SERVER_KINDS] = {&dialect_mariadb, &dialect_mysql,
                                                                 &dialect_pxc};

    return dialects[server];
}

static const char *why_refused(const struct table *variables, struct dialect_allowed allowed,
                               enum server server, const char *version)
{
    const char *group = table_find_value(variables, "group_replication_group_name");

    if (group && group[0])
        return " with Group Replication, which is not supported";
    if (server == SERVER_MYSQL && table_find_value(variables, "wsrep_provider"))
        return " with a Galera other than Percona's, which is not supported";
    if (!starts_with(version, DIALECT_MYSQL_SERIES "."))
        return ", which is not supported: only the series " DIALECT_MYSQL_SERIES " is";
    if (server == SERVER_MYSQL)
        return allowed.standalone ? NULL : " without Galera, which needs standalone = true";
    if (allowed.standalone) /* R21 requires a selftest and no filters; standalone would skip both */
        return ", which is not supported with standalone = true";
    return allowed.pxc ? NULL : ", which needs experimental_pxc = true (" DIALECT_PXC_LABEL ")";
}

bool dialect_detect(const struct table *variables, struct dialect_allowed allowed, enum server *ret,
                    char ret_refusal[static DIALECT_REFUSAL_SIZE])
{
    const char *version = table_find_value(variables, "version") ?: "";

    *ret = SERVER_MARIADB;
    if (table_find_value(variables, "max_statement_time"))
        return true;
    *ret = table_find_value(variables, "pxc_strict_mode") ? SERVER_PXC : SERVER_MYSQL;
    const char *why = why_refused(variables, allowed, *ret, version);

    if (why)
        snprintf(ret_refusal, DIALECT_REFUSAL_SIZE, "the server is %s %.40s%s",
                 *ret == SERVER_PXC ? "Percona XtraDB Cluster" : "MySQL", version, why);
    return !why;
}
