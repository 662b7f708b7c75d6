#pragma once
/*
 * Each option of enable takes effect, or is refused. These return CLI_OK, or an exit code after a line on
 * stderr.
 */
#include "cli/cli.h"
#include "cli/setup/plan.h"
#include "cli/setup/units.h"

/* Refuses options that contradict each other. */
int enable_options_verify_usage(const struct cli_options *options);

/* Refuses options that differ from an existing configuration. But see enable_config_edit(). */
int enable_options_match_config(const struct cli_options *options, const struct config *config,
                                const struct units *units);

/*
 * With an existing configuration: checks the options of init, and plans init if they ask for a change. Only
 * then *@ret_admin is the administrator's connection, because the sidecar's login may not work yet.
 */
int enable_options_plan_init(struct plan *plan, struct cli_options *options, const struct config *config,
                             struct blocking **ret_admin);

/* ---------------------------------------------------------------- additions to the configuration */

/* Adds the flags of enable that may extend an existing configuration to that file. */

/* The caller sets the first block. The rest begins as zero. */
struct enable_config {
    const struct cli_options *options;
    struct config *config;

    char *text;                  /* the edited file; the caller frees it */
    char added[CONFIG_TEXT_MAX]; /* the names of the options that grow (util/wordlist.h) */
    struct config_list new_endpoints;
};

/* Changes the configuration, so far only in memory. CLI_OK, or an exit code after a message on stderr. */
int enable_config_edit(struct enable_config *edit);

/* Logs in to each new endpoint as the sidecar. It must be in the cluster of @db. */
int enable_config_verify_endpoints(const struct enable_config *edit, struct blocking *db);

void enable_config_plan(struct plan *plan, struct enable_config *edit);
