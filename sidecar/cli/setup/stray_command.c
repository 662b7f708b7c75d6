#include "cli/setup/stray_command.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/inspect/hook_lint.h"
#include "controller/hook/shell_line.h"
#include "util/cleanup.h"
#include "util/executable.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/unreadable.h"

#define CMDLINE_MAX 4096
#define SCRIPT_SIZE 65536

struct stray {
    char program[SHELL_LINE_WORD_SIZE];
    int pid;
};

static bool names_program(const char *pid, const char *argument, bool is_script, const char *program)
{
    char path[PATH_MAX], real[PATH_MAX], real_program[PATH_MAX];

    if (strcmp(basename(argument), basename(program)) != 0)
        return false;
    if (shell_line_is_tool(program))
        return strcmp(argument, program) == 0;
    snprintf(path, sizeof path, "/proc/%.20s/cwd/%s", pid, argument);
    if (strcmp(argument, program) == 0 || (!strchr(argument, '/') && !(is_script && access(path, F_OK) == 0)))
        return true;
    return realpath(argument[0] == '/' ? argument : path, real) && realpath(program, real_program) &&
           strcmp(real, real_program) == 0;
}

/* Is @program what process @pid runs, by itself or by an interpreter? */
static bool process_runs_program(const char *pid, const char *program)
{
    char path[64], arguments[CMDLINE_MAX] = "";
    size_t size = 0;

    snprintf(path, sizeof path, "/proc/%.20s/cmdline", pid);
    int r = fsio_read(path, arguments, sizeof arguments - 1, &size);

    if (r == -EFBIG)
        size = sizeof arguments - 2; /* the beginning was read */
    else
        unreadable_note(path, -r);
    const char *second = arguments + strlen(arguments) + 1, *end = arguments + size;

    if (second < end && strcmp(second, program) == 0)
        return true;
    while (second < end && second[0] == '-')
        second += strlen(second) + 1;
    if (second < end && shell_line_is_wrapper(arguments))
        return names_program(pid, second, true, program);
    if (!strpbrk(program, ": "))
        arguments[strcspn(arguments, ": ")] = '\0'; /* a title: "nginx: master process" */
    return size > 0 && names_program(pid, arguments, false, program);
}

static bool find_process(const char *program, struct stray *ret)
{
    _cleanup_(closedirp) DIR *processes = opendir("/proc");

    if (!processes)
        unreadable_note("/proc", errno);
    for (const struct dirent *e; processes && (e = readdir(processes));) {
        ret->pid = atoi(e->d_name);
        if (ret->pid > 1 && ret->pid != getpid() && process_runs_program(e->d_name, program)) {
            snprintf(ret->program, sizeof ret->program, "%s", program);
            return true;
        }
    }
    return false;
}

/* Returns the script's last exec line, or NULL. After an exec, the process has the name of that program. */
static const char *read_exec_line(const char *path, char text[SCRIPT_SIZE])
{
    const char *found = NULL;

    if (executable_find_problem(path) || !fsio_read_beginning(path, text, SCRIPT_SIZE) ||
        !starts_with(text, "#!"))
        return NULL;
    for (const char *line; (line = strsep(&text, "\n"));) {
        line += strspn(line, " \t");
        if (starts_with(line, "exec ") && !strchr("<>0123456789", line[strlen("exec ")]))
            found = line;
    }
    return found;
}

/* Returns the number of programs that it has searched for, or -1 if one runs. */
static int search_line(const struct shell_line *line, struct stray *ret)
{
    int searched = 0;

    SHELL_LINE_FOREACH (p, line) {
        if (p->is_wrapper || (!p->always_runs && shell_line_is_tool(p->path)))
            continue;
        if (find_process(p->path, ret))
            return -1;
        searched++;
    }
    return searched;
}

int stray_command_refuse(const char *command, bool *ret_unknown)
{
    struct shell_line line, inner;
    char text[SCRIPT_SIZE];
    struct stray stray;

    shell_line_parse(command, &line);
    int searched = search_line(&line, &stray);

    SHELL_LINE_FOREACH (p, &line) {
        const char *exec = searched > 0 ? read_exec_line(p->path, text) : NULL;

        if (exec) {
            shell_line_parse(exec, &inner);
            searched = search_line(&inner, &stray);
        }
    }
    *ret_unknown = searched == 0;
    if (searched >= 0)
        return CLI_OK;
    return output_fail(
        CLI_FAILED,
        "%s runs already, as process %d. If another host is enabled, two controllers may run now. Stop "
        "it, and disable its automatic start: from now on only galera-lease starts it. Then enable again",
        stray.program, stray.pid);
}

static bool names_running_program(const char *text, const char *path, void *userdata)
{
    struct shell_line line;

    if (!path) {
        shell_line_parse(text, &line);
        return search_line(&line, userdata) < 0;
    }
    struct shell_token t = {.rest = text, .splits_quoted = true};

    for (const char *program; (program = shell_line_next_named_program(&t));)
        if (find_process(program, userdata))
            return true;
    return false;
}

int stray_command_refuse_for_scripts(const struct config *c)
{
    struct stray stray;

    if (c->controller_accept_risk || !hook_lint_search(c, SCRIPT_PROMOTE, names_running_program, &stray))
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "%s runs as process %d, but %s %s. A second copy would start. Nothing was changed\n"
                       "correct %s. If that process is not this controller, add --accept-risk",
                       stray.program, stray.pid, c->scripts.pid_file[0] ? c->scripts.pid_file : "the check",
                       c->scripts.pid_file[0] ? "does not name it" : "says that nothing runs",
                       c->scripts.pid_file[0] ? "--pid-file" : "--check");
}

pid_t stray_command_guess_daemon(const struct config *c)
{
    struct stray stray;

    return hook_lint_search(c, SCRIPT_PROMOTE, names_running_program, &stray) ? stray.pid : 0;
}
