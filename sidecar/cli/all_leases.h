#pragma once
/* --all: runs list or check for each lease of this host, side by side. So --timeout holds for the whole. */
#include "cli/arguments.h"

/* Returns the worst exit code. */
int all_leases_run(const struct cli_verb *verb, struct cli_options *options);
