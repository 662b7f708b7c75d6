#pragma once
/* Searches all processes for a controller's program. Only enable does that, and it signals none. */
#include "config/config.h"

/*
 * hooks/process knows only what it has started itself. So enable refuses a command that runs already.
 * CLI_OK, or CLI_FAILED after a line on stderr. *@ret_unknown: its program could not be told.
 */
int stray_command_refuse(const char *command, bool *ret_unknown);

/* The same for scripts whose check says "stopped". With a wrong pid file, a second copy would start. */
int stray_command_refuse_for_scripts(const struct config *config);

/* A process whose program the start script names, or 0. It may be a bystander. */
pid_t stray_command_guess_daemon(const struct config *config);
