#pragma once
/*
 * Each option of enable takes effect, or is refused. These return CLI_OK, or an exit code after a line on
 * stderr.
 */
#include "cli/setup/units.h"

/* Refuses options that contradict each other. */
int enable_options_verify_usage(const struct cli_options *options);

/* Refuses options that differ from an existing configuration. enable adds only those of file sync. */
int enable_options_match_config(const struct cli_options *options, const struct config *config,
                                const struct units *units);

/*
 * With an existing configuration: checks the options of init, and plans init if they ask for a change. Only
 * then *@ret_admin is the administrator's connection, because the sidecar's login may not work yet.
 */
int enable_options_plan_init(struct plan *plan, struct cli_options *options, const struct config *config,
                             struct blocking **ret_admin);
