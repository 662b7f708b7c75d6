#include "database/schema/rights.h"

#include <stdarg.h>
#include <stdio.h>

#include "util/format.h"

const char *rights_format_query(char ret[static RIGHTS_SQL_SIZE], enum server server, const char *format, ...)
{
    const struct dialect_accounts *d = dialect_of(server)->accounts;
    va_list args;
    int length = snprintf(
        ret, RIGHTS_SQL_SIZE,
        "WITH RECURSIVE accounts AS (%s),\n"
        "  edges AS (%s),\n"
        "  wide AS (SELECT User, Host, may_select, may_write, may_execute, may_reference FROM accounts\n"
        "    UNION ALL SELECT User, Host, Select_priv = 'Y',\n"
        "    'Y' IN (Insert_priv, Update_priv, Delete_priv), Execute_priv = 'Y',\n"
        "    References_priv = 'Y' FROM mysql.db WHERE 'galera_lease' LIKE Db),\n"
        "  held (User, Host, via, writes, writes_all, executes, operates, serves) AS (\n"
        "    SELECT User, Host, CAST('' AS CHAR(128)), may_write, may_write, may_execute,\n"
        "    may_execute OR User = 'galera_lease_operator', User = 'galera_lease_sidecar' FROM wide\n"
        "    UNION SELECT User, Host, '', 1, 0, 0, 0, 0 FROM mysql.tables_priv WHERE Db = 'galera_lease'\n"
        "    AND CONCAT(Table_priv, Column_priv) REGEXP 'Insert|Update|Delete'\n"
        "    UNION SELECT User, Host, '', 0, 0, 0, 1, Routine_name = 'write_lease' FROM mysql.procs_priv\n"
        "    WHERE Db = 'galera_lease' AND Routine_name NOT IN ('guard', 'list_objects', 'show_binary_log',\n"
        "    'count_unacked_tables') AND Routine_type = 'PROCEDURE'\n"
        "    UNION SELECT e.User, e.Host, e.Role, writes, writes_all, executes, operates, serves\n"
        "    FROM edges e JOIN held h ON h.User = e.Role AND h.Host = e.RoleHost),\n"
        "  rights AS (SELECT User, Host, MAX(writes) AS writes, MAX(writes_all) AS writes_all,\n"
        "    MAX(executes) AS executes, MAX(operates) AS operates, MAX(serves) AS serves\n"
        "    FROM held JOIN accounts USING (User, Host) WHERE NOT is_role GROUP BY User, Host)\n  ",
        d->all, d->edges);

    va_start(args, format);
    vsnprintf(ret + length, RIGHTS_SQL_SIZE - (size_t)length, format, args);
    va_end(args);
    return ret;
}

const char *rights_format_revokes(char ret[static RIGHTS_SQL_SIZE], const char *on_tables,
                                  const char *on_routines)
{
    return format_text(
        ret, RIGHTS_SQL_SIZE,
        "SELECT CONCAT('REVOKE ', REPLACE(REPLACE(CONCAT_WS(',', NULLIF(Table_priv, ''),\n"
        "    NULLIF(Column_priv, '')), 'Grant', 'GRANT OPTION'), 'versioning rows', 'HISTORY'),\n"
        "    ' ON galera_lease.', Table_name,\n    ' FROM ', " RIGHTS_GRANTEE_SQL ") AS statement\n"
        "FROM mysql.tables_priv WHERE Db = 'galera_lease'\n    AND %s\n"
        "UNION ALL SELECT CONCAT('REVOKE ', REPLACE(Proc_priv, 'Grant', 'GRANT OPTION'),\n"
        "    ' ON ', Routine_type, ' galera_lease.', Routine_name,\n    ' FROM ', " RIGHTS_GRANTEE_SQL
        ")\nFROM mysql.procs_priv WHERE Db = 'galera_lease' AND %s",
        on_tables, on_routines);
}
