#pragma once
/*
 * The sidecar's writes on revision 23 of the schema (R31), which lacks most procedures of sql/33_sidecar.sql.
 * There the account writes the tables itself. All other code builds only the calls. Pure. Thread: any.
 */
#include <stddef.h>

#include "database/sql/dialect.h"

/*
 * Copies @sql, with the statement that does the same on revision 23 in place of its first CALL. A query gets
 * a stand-in for a part that came later. Returns the length, or -errno. 0: that schema takes @sql as it is.
 */
int previous_statement(char *buffer, size_t size, enum server server, const char *sql);
