#pragma once
/*
 * The one test of how old the schema is (R31), for the sidecar and the verbs. Its result is
 * worker_facts.schema_age. A connection with require_lease_support refuses an unusable schema, with
 * WORKER_ERROR_OLD_SCHEMA. Its owner logs in again and again, and so goes on by itself after init.
 *
 * Only a proof makes a schema unusable. A missing grant, or a dump that is being loaded, leaves its age
 * unknown, and the connection usable. Thread: the worker's, except for schema_age_describe().
 */
#include "database/link/link.h"

/* For the login. False: the connection broke, or is refused; @result says why. */
bool schema_age_test(struct link *link, struct worker_result *result);

/*
 * Repeats the test before a statement if that is due: before a claim while the age is unknown, and now and
 * then until init has run. False: do not send the statement; @result says why.
 */
bool schema_age_test_if_due(struct link *link, bool claims, struct worker_result *result);

/* Reads the age now, and refuses nothing. */
enum schema_age schema_age_read_again(struct link *link);

/* If the statement has missed a part of the schema because that is unusable now, says so in @result. */
void schema_age_explain_error(struct link *link, struct worker_result *result);

/* Why the schema is unusable, as a clause. Returns @ret. */
const char *schema_age_describe(const struct worker_facts *facts, char ret[WORKER_TEXT_MAX + 1]);
