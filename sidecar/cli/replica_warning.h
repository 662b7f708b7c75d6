#pragma once
/* Names the step that filtered replicas need, before init sends its first DDL. */
#include "cli/cli.h"

/*
 * Warns if the database may have a replica. A first installation on a terminal also asks, if a replica is
 * likely. The answer uses up none of @db's time limit. CLI_OK, or an exit code after a line on stderr.
 */
int replica_warning_give(const struct cli_options *options, struct blocking *db, bool first_installation);
