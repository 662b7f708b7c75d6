#pragma once
/*
 * SQL that finds out what accounts may do in our database, by their own grants and through any roles. It is
 * SQL and not C, because the printed script needs it, too. Pure. Thread: any.
 */
#include "database/sql/dialect.h"

#define RIGHTS_SQL_SIZE 4096

/*
 * Returns @ret: a WITH clause, and then the query. That may read:
 * - `accounts` and `edges`, as in struct dialect_accounts;
 * - `wide`: like `accounts`, with a row for each own grant that covers our whole database;
 * - `held`: a row for each grant that an account or role has. `via` is the role by which it has that, or '';
 * - `rights`: the sum of `held` for each account.
 *
 * `held` and `rights` have User, Host, and these flags:
 * - writes: it may change one of our tables. writes_all: by a grant on the database, or on all databases;
 * - executes: it may call every routine;
 * - operates: it may call a procedure for operators;
 * - serves: it has the role for sidecars of an earlier release, or that role's grant on write_lease.
 */
[[gnu::format(printf, 3, 4)]] const char *rights_format_query(char ret[static RIGHTS_SQL_SIZE],
                                                              enum server server, const char *format, ...);

/* The same, in memory that lasts until the end of the enclosing block. */
#define RIGHTS_QUERY(server, ...) rights_format_query((char[RIGHTS_SQL_SIZE]){""}, server, __VA_ARGS__)

/* A row's account as GRANT wants it. A role of MariaDB has no host. */
#define RIGHTS_GRANTEE_SQL "CONCAT(QUOTE(User), IF(Host = '', '', CONCAT('@', QUOTE(Host))))"

/* The user names that have the mark of a sidecars' account. */
#define RIGHTS_MARKED_NAMES_SQL "SELECT User FROM mysql.db d WHERE " DIALECT_MARK_SQL

/*
 * Returns @ret: a query for the REVOKE of each grant on a single object of ours. @on_tables selects among the
 * rows of mysql.tables_priv, and @on_routines among those of mysql.procs_priv.
 */
const char *rights_format_revokes(char ret[static RIGHTS_SQL_SIZE], const char *on_tables,
                                  const char *on_routines);
