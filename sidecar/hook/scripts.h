#pragma once
/* The options for the user's own start and stop scripts. hooks/scripts gets them in its environment (R32). */

#define HOOK_COMMAND_SIZE 1024

/* Empty: not given. The commands are lines for /bin/sh. */
struct hook_scripts {
    char promote_command[HOOK_COMMAND_SIZE], demote_command[HOOK_COMMAND_SIZE];
    char check_command[HOOK_COMMAND_SIZE], fence_command[HOOK_COMMAND_SIZE];
    char pid_file[256];
    char run_as[64]; /* also for hooks/process */
};
