#pragma once
/*
 * Sends a statement of database/sql/ in the form that this server and its schema need.
 *
 * A call that ends with STATEMENT_COMMIT goes in one packet with its COMMIT, so no lock waits for this host.
 * The COMMIT carries the connection's tag (admission.h). On the previous schema, a call becomes its text in
 * database/sql/previous.h. Thread: the worker's.
 */
#include "database/link/link.h"

/* As link_run_submitted(). @prefix goes before the statement. */
bool send_statement(struct link *link, enum answer_stage stage, const char *prefix, const char *sql,
                    struct worker_result *result, struct table **ret_table);

/* After an @error of @sql: may its transaction be open? The next statement would commit that. */
bool send_left_transaction(const struct link *link, const char *sql, unsigned error);
