#pragma once
/*
 * A *batch* is a set of leases that a verb reads through one connection. It sends each query once, for all of
 * them. Pure. Thread: any.
 */
#include <stddef.h>

/*
 * Turns a query for @lease into the same query for all @names, which is a list such as "'a', 'b'". The first
 * column of its answer is the lease, and it has up to TABLE_ROWS_MAX rows.
 *
 * @sql must begin with SELECT, and name the lease once, as in "l.name = 'a'". The outermost query must see
 * that column. It may also have one PULSE_READ_SQL. Returns the length, or -errno for any other query.
 */
int batch_statement(char *buffer, size_t size, const char *sql, const char *lease, const char *names);
