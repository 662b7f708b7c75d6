#pragma once
/* What store.c and store_write.c share. */

#include "sync/store.h"

#define STORE_ROW_BYTES 128 /* the quota counts this much more for each chunk */

/* Runs a statement. @ret_table NULL: it writes. */
enum sync_result store_run(struct store *store, bool causal, const char *sql, struct table **ret_table,
                           struct problem *ret_problem);

enum sync_result store_new_token(uint64_t *ret, struct problem *ret_problem);
