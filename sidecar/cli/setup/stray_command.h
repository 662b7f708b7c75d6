#pragma once
/* hooks/process knows only what it has started itself. So enable refuses a command that runs already. */

/* CLI_OK, or CLI_FAILED after a line on stderr. */
int stray_command_refuse(const char *command);
