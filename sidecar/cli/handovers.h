#pragma once
/* history --handovers: prints the view handovers. */
#include "cli/cli.h"

/* CLI_OK, or an exit code after a line on stderr. */
int handovers_print(const struct cli_options *options, struct blocking *db, const char *lease);
