#pragma once
/*
 * A small result set, independent of its connection. Its contents are untrusted: cell sizes are limited here,
 * and the decoders check the values.
 *
 * Thread: no locking; it belongs to one thread at a time.
 */
#include <stddef.h>
#include <stdint.h>

#define TABLE_ROWS_MAX       1024
#define TABLE_COLUMNS_MAX    64
#define TABLE_BULK_BYTES_MAX (4096 * 1024UL)
#define TABLE_CELL_MAX       4096 /* longer cells make the result malformed */

struct table_cell {
    const char *data; /* NUL-terminated; NULL: SQL NULL */
    size_t size;      /* bytes, without the NUL */
};

struct table {
    size_t rows, columns;
    struct table_cell *cells; /* rows * columns */
    size_t bytes;             /* the size of all cells together */
    bool bulk;                /* only TABLE_BULK_BYTES_MAX limits the cells */
};

/* Returns the cell, or NULL if it is out of range or SQL NULL. A NULL @table counts as empty. */
const struct table_cell *table_cell(const struct table *table, size_t row, size_t column);

/* Text of a cell; "" when there is none. Not sanitised. */
const char *table_text(const struct table *table, size_t row, size_t column);
bool table_equals(const struct table *table, size_t row, size_t column, const char *text);

/* Text of a cell; NULL when there is none, or when it contains a NUL. */
const char *table_text_or_null(const struct table *table, size_t row, size_t column);

/* For SHOW VARIABLES and SHOW STATUS: the value of @name; NULL: it is not listed. */
const char *table_find_value(const struct table *table, const char *name);

/* Parses a cell as a decimal number. False: the cell is missing, or is no number that fits. */
bool table_u64(const struct table *table, size_t row, size_t column, uint64_t *ret_value);

/* Creates an empty table. NULL: @columns is 0 or too large, or memory ran out. */
struct table *table_new(size_t columns);

/* Copies a row. False: a limit is exceeded, or memory ran out. The table must then be freed. */
bool table_add_row(struct table *table, char *const *values, const unsigned long *sizes);

/* The same for a row of @from, whose cells begin at @first_column. */
bool table_copy_row(struct table *table, const struct table *from, size_t row, size_t first_column);

struct table *table_free(struct table *table);
static inline void table_freep(struct table **table)
{
    *table = table_free(*table);
}
