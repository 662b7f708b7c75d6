#pragma once
/*
 * Finds out what a statement in sql/ creates, and whether that already exists. It parses only the statement
 * forms that sql/ uses. Pure. Thread: any.
 */
#include <stdbool.h>
#include <stddef.h>

#include "db/table.h"

#define SCHEMA_PART_MAX   128
#define SCHEMA_DIGEST_MAX 33 /* with the NUL */

/* Numbers of the files that are run by themselves, too. */
#define SCHEMA_FILE_LOCK    0
#define SCHEMA_FILE_TABLES  1
#define SCHEMA_FILE_CLUSTER 7
#define SCHEMA_FILE_LOG     8 /* ... the last one, which is optional */

/* Calls @each for every statement of the file, in order, until it returns non-zero. */
typedef int (*schema_each_fn)(void *context, const char *step, const char *sql);
int schema_file_each(unsigned index, schema_each_fn each, void *context);

enum schema_part_kind {
    SCHEMA_PART_SESSION, /* a setting of the connection */
    SCHEMA_PART_DATABASE,
    SCHEMA_PART_TABLE,
    SCHEMA_PART_COLUMNS, /* for a run by hand: init takes missing columns from CREATE TABLE */
    SCHEMA_PART_CODE,    /* a view, procedure, function or trigger: it is replaced as a whole */
    SCHEMA_PART_INDEX,
    SCHEMA_PART_ACCOUNT,
    SCHEMA_PART_GRANT,
    SCHEMA_PART_ROWS,
};

struct schema_part {
    enum schema_part_kind kind;
    char name[SCHEMA_PART_MAX]; /* like "TABLE lease", "VIEW leader", "ROLE galera_lease_reader" */
};

/* Returns false for an unknown form of statement. */
bool schema_part_read(const char *sql, struct schema_part *ret);

/*
 * Finds the next column of a CREATE TABLE after *@at. At first, *@at points to the statement. @ret_text is
 * the column's definition, @ret_length bytes long. False: no more columns.
 */
bool schema_part_column(const char **at, char *ret_name, size_t name_size, const char **ret_text,
                        size_t *ret_length);

/* Does a line of SHOW GRANTS (first column of @lines) give all that the GRANT statement @sql gives? */
bool schema_grants_include(const char *sql, const struct table *lines);

/* Does a line of SHOW GRANTS give @right on all of @schema (NULL: on *.*)? @right may be "GRANT OPTION". */
bool schema_grants_allow(const char *right, const char *schema, const struct table *lines);

/* A digest of the statement that makes a part. false: no memory. */
bool schema_part_digest(const char *sql, char ret[static SCHEMA_DIGEST_MAX]);
