#pragma once
/*
 * enable and disable for a lease of commands (R38.10). It has no service: a host takes part once the user of
 * command_user owns the password file.
 */
#include "cli/setup/enable_options.h"
#include "cli/setup/setup.h"

/* @first: NULL unless its steps are in @plan. Adds the others, and runs them all. */
int enable_commands(struct plan *plan, struct session *session, struct first_host *first,
                    struct enable_config *edit);

int disable_commands(struct session *session, json_t *lines);

/* Call before the first step is planned. CLI_OK, or CLI_USAGE after a line on stderr. */
int enable_commands_verify_user(const char *name);
