#pragma once
/* Internal helpers of store.c and store_write.c, which keep the synced files in the database. */

#include "optional/files/store.h"

#define STORE_ROW_BYTES 128 /* the overhead of a chunk's row, counted towards the tables' size limit */

/* Runs a statement. Pass NULL as @ret_table for a write. */
enum sync_result store_run(struct store *store, bool causal, const char *sql, struct table **ret_table,
                           struct problem *ret_problem);

enum sync_result store_new_token(uint64_t *ret, struct problem *ret_problem);
