#pragma once
/*
 * Each option of enable takes effect, or is refused. These return CLI_OK, or an exit code after a line on
 * stderr.
 */
#include "cli/session.h"
#include "cli/setup/plan.h"
#include "cli/setup/units.h"

/* Was the flag of the option @name given? */
bool enable_options_has(const struct cli_options *options, const char *name);

/* Refuses options that contradict each other. */
int enable_options_verify_usage(const struct cli_options *options);

/* Refuses the flags with RULE_REFUSE that differ from an existing configuration. */
int enable_options_match_config(const struct cli_options *options, const struct config *config,
                                const struct units *units);

/*
 * With an existing configuration: checks the options of init, and plans init if they ask for a change. Only
 * then @admin stays connected, because the sidecar's login may not work yet.
 */
int enable_options_plan_init(struct plan *plan, struct session *admin);

/* Plans the step that runs init, which verb_init_preview() must allow. */
void enable_options_plan_schema(struct plan *plan, struct session *session);

/* ---------------------------------------------------------------- additions to the configuration */

/* Brings the flags with RULE_APPEND and RULE_REPLACE into an existing configuration. */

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

/* Also sets the text option @name, for which there is no flag. Does nothing if the file cannot be edited. */
void enable_config_try_set(struct enable_config *edit, const char *name, const char *value);

/* Logs in to each new endpoint as the sidecar. It must be in the cluster of @reader. */
int enable_config_verify_endpoints(const struct enable_config *edit, struct session *reader);

void enable_config_plan(struct plan *plan, struct enable_config *edit);
