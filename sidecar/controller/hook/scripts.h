#pragma once
/* The options for the user's own start and stop scripts. hooks/scripts gets them in its environment (R32). */
#include <stddef.h>
#include <sys/types.h>

#include "util/problem.h"

#define HOOK_COMMAND_SIZE 1024

/*
 * Prefixes of the lines that hooks/scripts itself prints. Only such lines go into the database, because the
 * user's scripts may print secrets.
 */
#define SCRIPTS_NOTICE        "galera-lease: "
#define SCRIPTS_ROGUE_NOTICE  SCRIPTS_NOTICE "rogue: "
#define SCRIPTS_LOST_PID_FILE "the pid file does not name the daemon" /* follows SCRIPTS_NOTICE */

/* The prefix of its own lines that explain no failure, and stay on this host. */
#define SCRIPTS_REMARK "galera-lease note: "

#define SCRIPTS_UNSAFE_REMEDY                                                                                \
    "name the controller's user with --run-as (the option run_as), or let only root write there"

/* Empty: not given. The commands are lines for /bin/sh. */
struct hook_scripts {
    char promote_command[HOOK_COMMAND_SIZE], demote_command[HOOK_COMMAND_SIZE];
    char check_command[HOOK_COMMAND_SIZE], fence_command[HOOK_COMMAND_SIZE];
    char pid_file[256];
    char run_as[64]; /* also for hooks/process */
    char pid_dir_owner[64];
    bool is_command; /* promote_command is a copy of the option controller_command */
};

enum script_option {
    SCRIPT_PROMOTE,
    SCRIPT_DEMOTE,
    SCRIPT_CHECK,
    SCRIPT_FENCE,
    SCRIPT_COMMANDS,
    SCRIPT_PID_FILE = SCRIPT_COMMANDS,
    SCRIPT_RUN_AS,
    SCRIPT_PID_DIR_OWNER,
    SCRIPT_OPTIONS
};

extern const struct script_option_row {
    const char *name, *variable;
    size_t offset, size;
} script_options[SCRIPT_OPTIONS];

static inline const char *scripts_value(const struct hook_scripts *scripts, enum script_option option)
{
    return (const char *)scripts + script_options[option].offset;
}

/* The name of @option in the configuration. */
static inline const char *scripts_name(const struct hook_scripts *scripts, enum script_option option)
{
    return scripts->is_command && option == SCRIPT_PROMOTE ? "controller_command"
                                                           : script_options[option].name;
}

/* Removes the variables, so that the controller does not inherit them. */
void scripts_take_from_environment(struct hook_scripts *ret);

/* Does root run the commands, if the sidecar has the user @sidecar? Can block. */
bool scripts_run_as_root(const struct hook_scripts *scripts, uid_t sidecar);

/*
 * For a @command that root runs: can another user change one of its programs? Checks only the programs in the
 * command line itself, not those that they call.
 */
bool scripts_command_is_unsafe(const struct hook_scripts *scripts, enum script_option command,
                               struct problem *ret);

/* The same for all but controller_command. It also finds a missing program or user. Can block. */
bool scripts_find_problem(const struct hook_scripts *scripts, struct problem *ret);
