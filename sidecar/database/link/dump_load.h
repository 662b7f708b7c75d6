#pragma once
/*
 * The load of a dump closes all leases, until their epochs are raised (R8.7). Statements then fail in many
 * ways: an entry refuses, a table is missing, a view is a stand-in. This gives all of them one of two errors,
 * WORKER_ERROR_LOADING and WORKER_ERROR_RESTORED.
 *
 * A read of a restored lease fails, too. So a member keeps what it knew of the live lease, and never waits
 * for a hold that only the dump has. Thread: the worker's, except for dump_load_describe().
 */
#include "database/link/link.h"

/* The error for a refusal of require_access with this SQLSTATE. 0: a load is not its cause. */
unsigned dump_load_error_of(const char *sqlstate);

/* What has happened and what follows, as a clause, for one of the two errors. */
const char *dump_load_describe(unsigned error);

/*
 * Call after @sql has run. If it has missed a part of the schema or the lease, finds out whether a load is
 * the cause. True: @result now has that error, or the one that has kept us from finding out.
 */
bool dump_load_explain(struct link *link, const char *sql, struct worker_result *result);
