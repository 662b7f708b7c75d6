#pragma once
/* --all: runs `list` or `check` for all leases of this host in parallel, so that all end within --timeout. */
#include "cli/arguments.h"

/* Returns the worst exit code. */
int all_leases_run(const struct cli_verb *verb, struct cli_options *options);
