#pragma once
/* --json of enable and disable. Their ordinary output, and that of their children, goes to stderr. */
#include "cli/cli.h"

/* @lines is for struct plan. @ret_config has no name if the verb could not load it. */
typedef int (*plan_verb_fn)(const struct cli_options *options, json_t *lines,
                            const struct config **ret_config);

/* Runs @verb, with or without --json. Returns its exit code. */
int plan_json_run_verb(const struct cli_options *options, plan_verb_fn verb);
