#pragma once
/*
 * The way in without an administrator's login. A DBA runs the SQL of init --print-sql. Then enable logs in as
 * the sidecars' account, and runs no init. An int is CLI_OK, or an exit code after a line on stderr.
 */
#include "cli/session.h"
#include "cli/setup/plan.h"
#include "database/schema/schema.h"

/* Does enable log in as the sidecars' account? */
bool dba_has_prepared(const struct cli_options *options);

/* Checks that the DBA's SQL has run, and plans to store the password that @session has logged in with. */
int dba_plan(struct plan *plan, struct session *session, const char *lease);

/*
 * For init --print-sql. Sets @plan->scope if its lease is new in a current schema. To see that, it logs in as
 * the sidecars do: by its configuration if that was loaded from a file, or else by another configuration of
 * this host.
 */
void dba_narrow_script(const struct session *session, struct schema_plan *plan);
