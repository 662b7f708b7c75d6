#include "database/sql/table.h"

#include <stdlib.h>
#include <string.h>

#include "util/parse.h"

#define U64_DIGITS_MAX 20
#define BYTES_MAX      (512 * 1024UL) /* the limit for all cells together */

const struct table_cell *table_cell(const struct table *table, size_t row, size_t column)
{
    if (!table || row >= table->rows || column >= table->columns)
        return NULL;
    const struct table_cell *cell = &table->cells[row * table->columns + column];
    return cell->data ? cell : NULL;
}

const char *table_text(const struct table *table, size_t row, size_t column)
{
    const struct table_cell *cell = table_cell(table, row, column);
    return cell ? cell->data : "";
}

bool table_equals(const struct table *table, size_t row, size_t column, const char *text)
{
    return strcmp(table_text(table, row, column), text) == 0;
}

const char *table_text_or_null(const struct table *table, size_t row, size_t column)
{
    const struct table_cell *cell = table_cell(table, row, column);

    return cell && cell->size == strlen(cell->data) ? cell->data : NULL;
}

const char *table_find_value(const struct table *table, const char *name)
{
    for (size_t i = 0; table && i < table->rows; i++)
        if (strcasecmp(table_text(table, i, 0), name) == 0)
            return table_text(table, i, 1);
    return NULL;
}

bool table_u64(const struct table *table, size_t row, size_t column, uint64_t *ret_value)
{
    const char *text = table_text_or_null(table, row, column);

    return text && strlen(text) <= U64_DIGITS_MAX && parse_u64(text, ret_value) == 0;
}

struct table *table_new(size_t columns)
{
    struct table *table = columns > 0 && columns <= TABLE_COLUMNS_MAX ? calloc(1, sizeof *table) : NULL;

    if (table)
        table->columns = columns;
    return table;
}

bool table_add_row(struct table *table, char *const *values, const unsigned long *sizes)
{
    if (table->rows >= TABLE_ROWS_MAX)
        return false;
    struct table_cell *cells = reallocarray(table->cells, (table->rows + 1) * table->columns, sizeof *cells);

    if (!cells)
        return false;
    table->cells = cells;
    cells += table->rows++ * table->columns;
    memset(cells, 0, table->columns * sizeof *cells);
    for (size_t i = 0; i < table->columns; i++) {
        if (!values[i])
            continue;
        table->bytes += sizes[i] + 1;
        bool fits = table->bulk ? table->bytes <= TABLE_BULK_BYTES_MAX
                                : sizes[i] <= TABLE_CELL_MAX && table->bytes <= BYTES_MAX;
        char *data = fits ? calloc(1, sizes[i] + 1) : NULL;

        if (!data)
            return false;
        cells[i] = (struct table_cell){.data = memcpy(data, values[i], sizes[i]), .size = sizes[i]};
    }
    return true;
}

bool table_copy_row(struct table *table, const struct table *from, size_t row, size_t first_column)
{
    char *values[TABLE_COLUMNS_MAX] = {};
    unsigned long sizes[TABLE_COLUMNS_MAX] = {};

    for (size_t i = 0; i < table->columns; i++) {
        const struct table_cell *cell = table_cell(from, row, first_column + i);

        values[i] = cell ? (char *)cell->data : NULL;
        sizes[i] = cell ? cell->size : 0;
    }
    return table_add_row(table, values, sizes);
}

struct table *table_free(struct table *table)
{
    if (!table)
        return NULL;
    for (size_t i = 0; i < table->rows * table->columns; i++)
        free((char *)table->cells[i].data);
    free(table->cells);
    free(table);
    return NULL;
}
