#include "cli/inspect/hook_lint.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "config/options.h"
#include "controller/hook/backup.h"
#include "controller/hook/hook.h"
#include "controller/hook/program.h"
#include "controller/hook/shell_line.h"
#include "controller/systemd/command_line.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/run_dir.h"
#include "util/strbuf.h"
#include "util/subprocess.h"
#include "util/unreadable.h"
#include "util/utf8.h"
#include "util/wordlist.h"

#define SCRIPT_SIZE       65536
#define SYNTAX_TIMEOUT_MS 5000

#define CHECK_CONFIG_LINE "\n# galera-lease: check-config\n" /* the hook supports this GALERA_LEASE_HOOK */
#define HEAD_SIZE         8192                               /* bytes searched for that line */
#define BUDGET_NS         (5 * LEASE_NS_PER_S)

/* ---------------------------------------------------------------- the files of a hook */

static void list_programs(const struct config *c, enum script_option hook, struct shell_line *ret)
{
    const char *const paths[SCRIPT_COMMANDS] = {[SCRIPT_PROMOTE] = c->promote,
                                                [SCRIPT_DEMOTE] = c->demote,
                                                [SCRIPT_CHECK] = c->check,
                                                [SCRIPT_FENCE] = c->fence};
    _cleanup_(globfree) glob_t parts = {};
    char original[NAME_MAX + 1];
    const struct hook_scripts commands = config_user_commands(c);
    struct stat st;

    shell_line_parse(scripts_value(&commands, hook), ret);
    if (c->is_shipped[hook] || stat(paths[hook], &st) < 0 ||
        fsio_glob(paths[hook], S_ISDIR(st.st_mode) ? "/*" : "", 0, &parts) != 0)
        return;
    for (size_t i = 0; i < parts.gl_pathc && ret->count < SHELL_LINE_PROGRAMS_MAX; i++)
        if (!S_ISDIR(st.st_mode) || !backup_parse_name(basename(parts.gl_pathv[i]), original))
            snprintf(ret->programs[ret->count++].path, SHELL_LINE_WORD_SIZE, "%s", parts.gl_pathv[i]);
}

static bool first_line_names(const char *text, const char *programs)
{
    const char *line = FORMAT(256, "%.*s", (int)strcspn(text, "\n"), text);

    WORDLIST_FOREACH (word, starts_with(line, "#!") ? line : "")
        if (wordlist_has(programs, basename(word.word)))
            return true;
    return false;
}

/* Reads a shell script. False for any other file, also for a script with binary data appended. */
static bool read_shell_script(const char *path, char ret[SCRIPT_SIZE])
{
    struct stat st;
    size_t length;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && fsio_read(path, ret, SCRIPT_SIZE, &length) == 0 &&
           strlen(ret) == length && first_line_names(ret, "sh dash bash");
}

bool hook_lint_search(const struct config *c, enum script_option hook, hook_lint_text_fn fn, void *userdata)
{
    const struct hook_scripts commands = config_user_commands(c);
    const char *command = scripts_value(&commands, hook);
    struct shell_line line;
    char text[SCRIPT_SIZE];

    if (command[0] && fn(command, NULL, userdata))
        return true;
    list_programs(c, hook, &line);
    SHELL_LINE_FOREACH (p, &line)
        if (read_shell_script(p->path, text) && fn(text, p->path, userdata))
            return true;
    return false;
}

/* ---------------------------------------------------------------- errors */

/* Skips duplicates, because one script often serves as all hooks. */
static void add_error(struct hook_lint *lint, const struct problem *problem)
{
    HEAP_FOREACH (known, lint->errors.list, lint->errors.count)
        if (strstr(known->text, problem->text))
            return;
    *HEAP_ADD(lint->errors.list, lint->errors.count) = *problem;
}

struct syntax_check {
    const char *option;
    struct problem problem;
};

/*
 * Lets the shell parse the script without running it. Ignores errors in a script that passes "$0" to another
 * program: a Tcl script, for example, begins as a shell script, and goes on in another language.
 */
static bool has_syntax_error(const char *text, const char *path, void *userdata)
{
    struct syntax_check *check = userdata;
    const char *const sh[] = {"/bin/sh", path ? "-n" : "-nc", path ? path : text, check->option, NULL};
    const char *const bash[] = {"/bin/bash", "-O", "extglob", "-n", path, NULL};
    char output[PROBLEM_TEXT_SIZE];
    const struct subprocess_output errors = {output, sizeof output, SYNTAX_TIMEOUT_MS, .of_stderr = true};
    int status = subprocess_run(path && first_line_names(text, "bash") ? bash : sh, &errors);

    output[strcspn(output, "\n")] = '\0';
    utf8_sanitise(output);
    return status > 0 && WIFEXITED(status) && !strstr(text, " \"$0\" ") &&
           problem_set(&check->problem, "%s\ncorrect that line: the shell stops there", output);
}

static void lint_hook(const struct config *c, enum script_option hook, struct hook_lint *lint)
{
    const struct hook_scripts commands = config_user_commands(c);
    struct syntax_check check = {scripts_name(&commands, hook)};
    char reason[PROBLEM_TEXT_SIZE];
    struct shell_line line;

    if (hook_lint_search(c, hook, has_syntax_error, &check))
        add_error(lint, &check.problem);
    list_programs(c, hook, &line);
    SHELL_LINE_FOREACH (p, &line)
        if (!commands.promote_command[0] && program_check(p->path, reason, sizeof reason) == 0 &&
            program_check_interpreter(p->path, reason, sizeof reason) != 0 &&
            problem_set(&check.problem, "%s\ninstall that program, or correct the line", reason))
            add_error(lint, &check.problem);
}

/*
 * Reports a check command that cannot exit with 3 for "stopped", so that no stop would be confirmed. It goes
 * by the program's name, because a trial run cannot show this while the daemon runs.
 */
static void lint_exit_code(const char *command, struct hook_lint *lint)
{
    struct wordlist_cursor first = {.rest = command};
    struct problem problem = {};

    if (wordlist_next(&first) && !strstr(command, "exit") &&
        wordlist_has("[ curl kill killall nc pgrep pidof pkill ps ss test true wget", basename(first.word)) &&
        problem_set(&problem,
                    "check_command must exit with 3 for a stopped controller, and %s does not\n"
                    "use --pid-file instead, or translate the code: "
                    "pgrep -x NAME; case $? in 0) ;; 1) exit 3 ;; *) exit 1 ;; esac",
                    first.word))
        add_error(lint, &problem);
}

static void lint_pid_directory(const struct hook_scripts *s, struct hook_lint *lint)
{
    const char *directory = FORMAT(PATH_MAX, "%.*s", (int)(basename(s->pid_file) - s->pid_file), s->pid_file);
    struct problem problem = {};

    if (s->run_as[0] && strcmp(s->run_as, "root") != 0 && !strstr(s->promote_command, "sudo") &&
        wordlist_has("/run/ /var/run/", directory) &&
        problem_set(&problem,
                    "%s cannot make %s after a boot\n"
                    "put the pid file into a directory of its own in /run. A start makes that directory",
                    s->run_as, s->pid_file))
        add_error(lint, &problem);
}

/* ---------------------------------------------------------------- programs that root runs */

/* Runs the hook @path as check-config. Without a launcher: HOOK_NOT_RUN. */
static enum hook_outcome run_check_config(const struct config *c, const char *path, const char *reason,
                                          hook_line_fn line_fn, void *userdata)
{
    char launcher[CONFIG_PATH_MAX + 32];
    struct hook_facts facts = config_hook_facts(c);
    struct hook_spec spec = {
        .kind = HOOK_CHECK_CONFIG, .path = path, .launcher = launcher, .page_fd = -1, .budget_ns = BUDGET_NS};

    facts.reason = reason;
    facts.command = c->controller_command;
    snprintf(launcher, sizeof launcher, "%s/galera-lease-launch", config_libexec_dir(c));
    if (!fsio_exists(launcher) || access(launcher, X_OK) < 0)
        return HOOK_NOT_RUN;
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, line_fn, userdata);

    if (outcome == HOOK_TIMED_OUT)
        unreadable_note(FORMAT(PATH_MAX, "the configuration of %s", path), ETIME);
    return outcome;
}

/* A long command comes in several lines. */
static void take_command_line(void *command, const char *line)
{
    if (starts_with(line, "COMMAND="))
        snprintf(command, HOOK_COMMAND_SIZE, "%s", line + strlen("COMMAND="));
    else
        strbuf_append_or_cut(command, HOOK_COMMAND_SIZE, "%s", line);
}

/* Of a missing program the directory counts: its owner could put one there. */
static bool others_can_change(const char *program, char reason[PROBLEM_TEXT_SIZE])
{
    char path[SHELL_LINE_WORD_SIZE];

    if (program[0] != '/')
        return false;
    snprintf(path, sizeof path, "%s", program);
    while (access(path, F_OK) < 0) {
        char *slash = strrchr(path, '/');

        if (errno != ENOENT)
            return false;
        slash[slash == path] = '\0';
    }
    return hook_verify_owner(path, reason, PROBLEM_TEXT_SIZE) != HOOK_VERDICT_GOOD;
}

/* Also follows the "#!" line of each script, which may name an interpreter in a user's directory. */
static bool others_can_change_any(const struct shell_line *line, char reason[PROBLEM_TEXT_SIZE])
{
    char first[PROGRAM_LINE_SIZE];
    struct shell_line interpreters;

    SHELL_LINE_FOREACH (p, line) {
        if (others_can_change(p->path, reason))
            return true;
        shell_line_parse(program_read_first_line(p->path, first) ? first + strlen("#!") : "", &interpreters);
        SHELL_LINE_FOREACH (interpreter, &interpreters)
            if (others_can_change(interpreter->path, reason))
                return true;
    }
    return false;
}

/* Without run_as that is the sidecar's user, who need not be the caller. */
static bool runs_as_root(const struct config *c)
{
    struct stat st;

    return scripts_run_as_root(&c->scripts,
                               stat(FSIO_PATH(c->run_dir, RUN_STATUS), &st) == 0 ? st.st_uid : geteuid());
}

static bool explain_unsafe(const char *name, const char *reason, struct problem *ret)
{
    return problem_set(ret, "root runs %s, although another user can change it: %s\n" SCRIPTS_UNSAFE_REMEDY,
                       name, reason);
}

/* Only hooks/process can tell the command of its file, which is in shell syntax. */
static bool process_conf_is_unsafe(const struct config *c, struct problem *ret)
{
    const char *conf = FSIO_PATH(c->state_dir, "process.conf");
    char command[HOOK_COMMAND_SIZE] = "", reason[PROBLEM_TEXT_SIZE];
    struct shell_line line;

    if (c->driver != DRIVER_COMMAND || access(conf, R_OK) < 0 ||
        run_check_config(c, FSIO_PATH(config_libexec_dir(c), "hooks/process"), "print-command",
                         take_command_line, command) != HOOK_OK)
        return false;
    shell_line_parse(command, &line);
    return others_can_change_any(&line, reason) &&
           explain_unsafe(FORMAT(PATH_MAX, "the command of %s", conf), reason, ret);
}

/* R32.13. A script that root refuses to run is an error instead. */
static void find_unsafe(const struct config *c, struct problem *ret)
{
    const struct hook_scripts commands = config_user_commands(c);
    char reason[PROBLEM_TEXT_SIZE];
    struct shell_line line;

    if (!runs_as_root(c) || process_conf_is_unsafe(c, ret))
        return;
    for (enum script_option hook = 0; hook < SCRIPT_COMMANDS && !ret->text[0]; hook++) {
        shell_line_parse(scripts_value(&commands, hook), &line);
        if (others_can_change_any(&line, reason) &&
            !scripts_command_is_unsafe(&c->scripts, hook, &(struct problem){}))
            explain_unsafe(scripts_name(&commands, hook), reason, ret);
    }
}

/* ---------------------------------------------------------------- escapes */

struct escape_check {
    const char *hook;
    struct problem *problem;
    bool has_units, starts;
};

static bool hands_work_over(const char *text, const char *path, void *userdata)
{
    const struct escape_check *check = userdata;
    char unit[WORDLIST_WORD_SIZE];
    const char *tool = NULL;

    if (check->has_units && strstr(text, "GALERA_LEASE_UNIT")) /* a copy of our early hooks/systemd */
        return false;
    if (access("/run/systemd/system", F_OK) == 0)
        tool = command_line_find_unit(text, check->starts, unit);
    if (tool)
        return problem_set(check->problem,
                           "%s calls %s, which hands the work to systemd. galera-lease cannot follow or kill "
                           "such a controller, and that stop can outlast the lease\n"
                           "use the unit, which needs no hooks: galera-lease enable --unit %s",
                           path ? path : check->hook, tool, unit);
    tool = check->starts ? command_line_find_delegator(text) : NULL;
    return tool &&
           problem_set(check->problem,
                       "%s calls %s, which has another daemon do the work. galera-lease cannot follow "
                       "or kill such a controller\n"
                       "start it directly, or give a fence that kills it (--fence and --untracked)",
                       path ? path : check->hook, tool);
}

struct hook_lint hook_lint_run(const struct config *c)
{
    const struct hook_scripts commands = config_user_commands(c);
    struct problem problem = {};
    struct hook_lint lint = {.only_warns =
                                 commands.is_command && !scripts_find_problem(&c->scripts, &problem)};
    bool has_units = c->controller_unit[0] != '\0';
    struct escape_check start = {commands.is_command ? "controller_command" : "promote", &lint.escape,
                                 has_units, .starts = true};
    struct escape_check fence = {"the fence", &lint.escape, has_units};

    if (scripts_find_problem(&commands, &problem))
        add_error(&lint, &problem);
    for (enum script_option hook = 0; hook < SCRIPT_COMMANDS; hook++)
        lint_hook(c, hook, &lint);
    find_unsafe(c, &lint.unsafe);
    lint_exit_code(c->scripts.check_command, &lint);
    lint_pid_directory(&c->scripts, &lint);
    if (!hook_lint_search(c, SCRIPT_PROMOTE, hands_work_over, &start))
        hook_lint_search(c, SCRIPT_FENCE, hands_work_over, &fence);
    return lint;
}

void hook_lint_deinit(struct hook_lint *lint)
{
    problems_deinit(&lint->errors);
}

/* ---------------------------------------------------------------- the hooks' own configuration files */

struct hook_check {
    const struct config *config;
    struct problems found;
    char last_line[PROBLEM_TEXT_SIZE]; /* the last line of output: the error */
};

static bool supports_config_test(const char *path)
{
    char head[HEAD_SIZE + 1];
    struct stat st;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && fsio_read_beginning(path, head, sizeof head) &&
           strstr(head, CHECK_CONFIG_LINE) != NULL;
}

static void keep_last_line(void *userdata, const char *line)
{
    struct hook_check *check = userdata;

    snprintf(check->last_line, sizeof check->last_line, "%s", line);
}

/* A hook may be the user's, and reports only a line. That may end with the C library's words for an errno. */
static enum hook_config_fault classify(const char *line)
{
    const char *cause = strrchr(line, ':') ?: "";

    if (strcmp(cause, ": No such file or directory") == 0)
        return HOOK_CONFIG_MISSING;
    return strstr(line, "Permission denied") ? HOOK_CONFIG_FORBIDDEN : HOOK_CONFIG_WRONG;
}

static void run_hook(struct hook_check *check, const char *path)
{
    check->last_line[0] = '\0';
    enum hook_outcome outcome = run_check_config(check->config, path, "check-config", keep_last_line, check);

    if (outcome != HOOK_FAILED)
        return;
    struct problem *problem = HEAP_ADD(check->found.list, check->found.count);

    if (check->last_line[0])
        problem_set(problem, "%s", check->last_line);
    else
        problem_set(problem, "%s has rejected its configuration, and printed no reason", path);
    problem->code = classify(check->last_line);
}

/* A hook, or a directory of them. */
static void verify_path(struct hook_check *check, const char *path)
{
    char original[NAME_MAX + 1];
    struct stat st;
    glob_t parts = {};

    if (stat(path, &st) < 0)
        return;
    if (fsio_glob(path, S_ISDIR(st.st_mode) ? "/*" : "", 0, &parts) == 0)
        for (size_t i = 0; i < parts.gl_pathc; i++)
            if (!backup_parse_name(strrchr(parts.gl_pathv[i], '/') + 1, original) &&
                supports_config_test(parts.gl_pathv[i]))
                run_hook(check, parts.gl_pathv[i]);
    globfree(&parts);
}

/* The path in the option @row; empty if that is no hook. */
static const char *hook_path(const struct config *c, size_t row)
{
    return option_rows[row].flags & OPTION_HOOK ? (const char *)c + option_rows[row].offset : "";
}

struct problems hook_lint_test_configs(const struct config *c)
{
    struct hook_check check = {.config = c};

    for (size_t i = 0; i < option_row_count; i++) {
        const char *path = hook_path(c, i);
        bool seen = path[0] == '\0';

        for (size_t j = 0; j < i; j++)
            seen = seen || strcmp(path, hook_path(c, j)) == 0;
        if (!seen)
            verify_path(&check, path);
    }
    return check.found;
}
