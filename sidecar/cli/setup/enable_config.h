#pragma once
/* Adds the flags of enable that may extend an existing configuration to that file. */
#include "cli/cli.h"
#include "cli/setup/plan.h"

/* The caller sets the first block. The rest begins as zero. */
struct enable_config {
    const struct cli_options *options;
    struct config *config;

    char *text;                  /* the edited file; the caller frees it */
    char added[CONFIG_TEXT_MAX]; /* the names of the options that grow (util/wordlist.h) */
};

/* Changes the configuration, so far only in memory. CLI_OK, or an exit code after a message on stderr. */
int enable_config_edit(struct enable_config *edit);

void enable_config_plan(struct plan *plan, struct enable_config *edit);
