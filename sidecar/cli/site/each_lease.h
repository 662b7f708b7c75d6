#pragma once
/* --all of the verbs that change something: a child runs the verb for each lease of the site. */
#include "cli/arguments.h"
#include "cli/site/site.h"

/* Returns the exit code. */
int each_lease_run(const struct cli_verb *verb, const struct cli_options *options);

/*
 * step-down --all: moves each lease that --member holds, or else this host, but no command. With --json,
 * *@ret_results is a new list. Returns the exit code.
 */
int each_lease_move(const struct site *site, json_t **ret_results);
