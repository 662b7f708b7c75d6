#pragma once
/* What a connection has read for its batch (database/sql/batch.h), so that no lease asks it again. */
#include "database/sql/table.h"

struct batch_answer {
    char *sql;
    struct table *table; /* NULL: that query has failed, so each lease must send its own */
    uint64_t read_ms;    /* on CLOCK_BOOTTIME */
};

struct batch_answers {
    struct batch_answer *list;
    size_t count;
};

/* NULL: @sql was not sent yet. */
const struct batch_answer *batch_answers_find(const struct batch_answers *answers, const char *sql);

/* Takes @table. One that may have been cut short counts as a failure. */
const struct batch_answer *batch_answers_add(struct batch_answers *answers, const char *sql,
                                             struct table *table);

/* The rows of @lease, as its own query would give them. The caller frees them. NULL: send that query. */
struct table *batch_answer_rows(const struct batch_answer *answer, const char *lease);

/* Leaves an empty list. */
void batch_answers_deinit(struct batch_answers *answers);
