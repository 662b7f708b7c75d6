#pragma once
/* Reads the output of SHOW GRANTS, which is in the first column of @lines. Pure. Thread: any. */

#include "database/sql/table.h"

/* Does one line grant all that the GRANT statement @sql grants? */
bool schema_grants_cover_statement(const char *sql, const struct table *lines);

/* Does one line grant @privilege on all of @schema (NULL: on *.*)? @privilege may be "GRANT OPTION". */
bool schema_grants_have_privilege(const char *privilege, const char *schema, const struct table *lines);

enum grant_scope { GRANT_ELSEWHERE, GRANT_ON_TABLE, GRANT_ON_ROUTINE, GRANT_ON_SCHEMA, GRANT_ON_ALL };

#define GRANT_OBJECT_SIZE 72

/* What one line covers of the schema galera_lease. @ret_object is the table or routine, or "". */
enum grant_scope schema_grant_scope(const char *line, char ret_object[static GRANT_OBJECT_SIZE]);

/* Does the line list @privilege for @column? NULL: for all columns. */
bool schema_grant_includes(const char *line, const char *privilege, const char *column);
