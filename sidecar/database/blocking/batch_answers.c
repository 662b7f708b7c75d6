#include "database/blocking/batch_answers.h"

#include <stdlib.h>
#include <string.h>

#include "util/clocks.h"
#include "util/heap.h"

const struct batch_answer *batch_answers_find(const struct batch_answers *answers, const char *sql)
{
    HEAP_FOREACH (answer, answers->list, answers->count)
        if (strcmp(answer->sql, sql) == 0)
            return answer;
    return NULL;
}

const struct batch_answer *batch_answers_add(struct batch_answers *answers, const char *sql,
                                             struct table *table)
{
    struct batch_answer *added = HEAP_ADD(answers->list, answers->count);

    if (table && table->rows == TABLE_ROWS_MAX)
        table = table_free(table);
    *added = (struct batch_answer){heap_format("%s", sql), table, clocks_boot_ns() / NS_PER_MS};
    return added;
}

struct table *batch_answer_rows(const struct batch_answer *answer, const char *lease)
{
    const struct table *all = answer->table;
    struct table *rows = all ? table_new(all->columns - 1) : NULL;

    for (size_t i = 0; rows && i < all->rows; i++)
        if (table_equals(all, i, 0, lease) && !table_copy_row(rows, all, i, 1))
            rows = table_free(rows);
    return rows;
}

void batch_answers_deinit(struct batch_answers *answers)
{
    HEAP_FOREACH (answer, answers->list, answers->count) {
        free(answer->sql);
        table_free(answer->table);
    }
    free(answers->list);
    *answers = (struct batch_answers){};
}
