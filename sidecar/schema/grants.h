#pragma once
/* Reads the output of SHOW GRANTS, which is in the first column of @lines. Pure. Thread: any. */
#include <stdbool.h>

#include "db/table.h"

/* Does one line grant all that the GRANT statement @sql grants? */
bool schema_grants_cover_statement(const char *sql, const struct table *lines);

/* Does one line grant @privilege on all of @schema (NULL: on *.*)? @privilege may be "GRANT OPTION". */
bool schema_grants_have_privilege(const char *privilege, const char *schema, const struct table *lines);
