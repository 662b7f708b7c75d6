#include "controller/hook/scripts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/hook/hook.h"
#include "controller/hook/program.h"
#include "controller/hook/shell_line.h"
#include "controller/proc/user.h"
#include "util/executable.h"
#include "util/macro.h"

#define FIELD(field) offsetof(struct hook_scripts, field), sizeof(((struct hook_scripts *)0)->field)

const struct script_option_row script_options[SCRIPT_OPTIONS] = {
    [SCRIPT_PROMOTE] = {"promote_command", "GALERA_LEASE_PROMOTE_COMMAND", FIELD(promote_command)},
    [SCRIPT_DEMOTE] = {"demote_command", "GALERA_LEASE_DEMOTE_COMMAND", FIELD(demote_command)},
    [SCRIPT_CHECK] = {"check_command", "GALERA_LEASE_CHECK_COMMAND", FIELD(check_command)},
    [SCRIPT_FENCE] = {"fence_command", "GALERA_LEASE_FENCE_COMMAND", FIELD(fence_command)},
    [SCRIPT_PID_FILE] = {"pid_file", "GALERA_LEASE_PID_FILE", FIELD(pid_file)},
    [SCRIPT_RUN_AS] = {"run_as", "GALERA_LEASE_RUN_AS", FIELD(run_as)},
    [SCRIPT_PID_DIR_OWNER] = {"pid_dir_owner", "GALERA_LEASE_PID_DIR_OWNER", FIELD(pid_dir_owner)},
};

void scripts_take_from_environment(struct hook_scripts *ret)
{
    ret->is_command = false;
    for (const struct script_option_row *o = script_options; o < script_options + SCRIPT_OPTIONS; o++) {
        snprintf((char *)ret + o->offset, o->size, "%s", getenv_or_empty(o->variable));
        unsetenv(o->variable);
    }
}

bool scripts_command_is_unsafe(const struct hook_scripts *s, enum script_option command, struct problem *ret)
{
    char reason[PROBLEM_TEXT_SIZE];
    struct shell_line line;

    shell_line_parse(scripts_value(s, command), &line);
    SHELL_LINE_FOREACH (p, &line)
        if (p->path[0] == '/' && access(p->path, F_OK) == 0 &&
            hook_verify_owner(p->path, reason, sizeof reason) != HOOK_VERDICT_GOOD)
            return problem_set(
                ret, "root does not run %s, because another user can change it: %s\n" SCRIPTS_UNSAFE_REMEDY,
                scripts_name(s, command), reason);
    return false;
}

/* Only the first program must exist: it may install the others, or the line may test for them. */
static bool command_cannot_start(const struct hook_scripts *s, enum script_option command,
                                 struct problem *ret)
{
    const char *name = scripts_name(s, command);
    char reason[PROBLEM_TEXT_SIZE];
    struct shell_line line;

    shell_line_parse(scripts_value(s, command), &line);
    if (line.count == 0 || !line.programs[0].always_runs)
        return false;
    const char *path = line.programs[0].path, *fault = executable_find_problem(path);

    if (fault)
        return problem_set(ret,
                           "%s runs %s, which %s\n"
                           "give the program's whole path, install it on this host, and make it executable",
                           name, path, fault);
    return program_check_interpreter(path, reason, sizeof reason) != 0 &&
           problem_set(ret, "%s: %s\ncorrect that file", name, reason);
}

bool scripts_run_as_root(const struct hook_scripts *s, uid_t sidecar)
{
    struct user user;

    return s->run_as[0] ? user_find(s->run_as, &user) == 0 && user.uid == 0 : sidecar == 0;
}

bool scripts_find_problem(const struct hook_scripts *s, struct problem *ret)
{
    struct user user = {.uid = geteuid()};
    int r = s->run_as[0] ? user_find(s->run_as, &user) : 0;

    if (r < 0)
        return r == -ESRCH &&
               problem_set(ret, "run_as: this host has no user %s\nadd that user, or correct the name",
                           s->run_as);
    for (enum script_option command = 0; command < SCRIPT_COMMANDS; command++)
        if (command_cannot_start(s, command, ret) ||
            (user.uid == 0 && !s->is_command && scripts_command_is_unsafe(s, command, ret)))
            return true;
    return false;
}
