#pragma once
/*
 * --all: runs a verb for all leases of this host. `list` and `check` run in parallel, so that all end within
 * --timeout. `step-down` moves one lease after the other.
 */
#include "cli/arguments.h"

/* Returns the worst exit code. */
int all_leases_run(const struct cli_verb *verb, struct cli_options *options);
