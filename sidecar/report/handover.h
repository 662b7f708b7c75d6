#pragma once
/* Puts a row of the SQL view `handovers` into words, for `history --handovers` and the dashboard. Pure. */
#include <jansson.h>

#include "database/sql/handover_sql.h"
#include "database/sql/rows.h"
#include "database/sql/table.h"

#define HANDOVER_TEXT_SIZE 2048

/* All texts are sanitised. An estimate begins with "about". */
struct handover_text {
    char at[sizeof "2026-01-31 12:00:00"];
    char from[LEASE_NAME_MAX + 1], to[LEASE_NAME_MAX + 1]; /* from is "-" for the first leader */
    char downtime[48];
    char why[HANDOVER_TEXT_SIZE];
    char asked_by[HANDOVER_TEXT_SIZE]; /* empty: there was no request */
    char stop[HANDOVER_TEXT_SIZE];     /* empty unless the stop was late, or a planned stop needed force */
    char files[HANDOVER_TEXT_SIZE];    /* empty: none were synced */
};

/* @table is an answer to HANDOVERS_SQL. */
void handover_describe(const struct table *table, size_t row, struct handover_text *ret);

/* From, to, the downtime and why, for a notice. */
void handover_sentence(const struct table *table, size_t row, char *buf, size_t size);

/* Has a leader been replaced although nobody had asked for it? */
bool handover_is_failover(const struct table *table, size_t row);

/* The columns and the texts. Returns a new reference. */
json_t *handover_json(const struct table *table, size_t row);

#define HANDOVER_SPAN_SIZE 32

/* A downtime or an age, as all verbs print it: "0.06 s", "about 12 s". */
const char *handover_format_span(uint64_t ms, bool estimated, char ret[HANDOVER_SPAN_SIZE]);
