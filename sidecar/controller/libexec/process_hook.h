#pragma once
/* The parts of galera-lease-process. They print their messages to stdout, which the sidecar logs. */
#include "controller/command.h"
#include "controller/hook/scripts.h"

/* Starts the shell command @line, with its output appended to @log. Returns the hook's exit code. */
int process_hook_promote(const struct command *command, const char *line, const char *log, const char *user);

#define PROCESS_HOOK_LINE_VARIABLE "GALERA_LEASE_LINE"

/* Runs the shell command @line as @user, in this process. */
[[noreturn]] void process_hook_exec(const struct command *command, const char *line, const char *user);

/* Runs @line again and again, until it fails or we get SIGTERM. Returns the exit code. */
int process_hook_recycle(const struct command *command, const char *line, const char *user);

/* For a start script: records our tree as the command's. False: nothing may start. */
bool process_hook_begin_start(const struct command *command);

/* Switches a forked child to the user @name, or exits. An empty @name changes nothing. */
void process_hook_become_user(const struct command *command, const char *name);

/* Is anything of the command left? Searches the host only if no supervisor can tell. */
enum controller_state process_hook_probe(const struct command *command);

/* Sends SIGTERM once to each process, and waits for at most @timeout_ms. True: nothing is left. */
bool process_hook_terminate(const struct command *command, uint64_t timeout_ms);

/* Kills for at most @timeout_ms. True: nothing is left. */
bool process_hook_fence(const struct command *command, uint64_t timeout_ms);

/* Serves as @hook for the user's own scripts. Returns the exit code. */
int process_hook_scripts(const struct command *command, const struct hook_scripts *options, const char *hook,
                         uint64_t budget_ms);
