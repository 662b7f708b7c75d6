#include "daemon/controller/start_check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/hook/hook.h"
#include "lease/state/state.h"
#include "util/executable.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"
#include "util/write_probe.h"

#define SHELL_SAFE_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._+-"

/* ---------------------------------------------------------------- directories */

static_assert(STATE_TEXT_MAX <= WRITE_PROBE_SIZE, "the state fits where the probe does");

static bool test_write_fails(const char *option, const char *directory, struct problem *ret)
{
    int r = write_probe(directory, "probe");

    if (write_probe_means_full(r))
        return problem_set(ret, "%s %s is full\nfree some space in %s", option, directory, directory);
    switch (-r) {
    case EROFS:
        return problem_set(ret, "%s %s is read-only\nfind the cause in the kernel log, then remount it",
                           option, directory);
    case EACCES:
    case EPERM:
    case ENOENT:
    case EIO:
        return problem_set(ret, "%s %s cannot be written: %s\nrepair that directory", option, directory,
                           strerror(-r));
    default: return false;
    }
}

/*
 * A start needs state_dir to save its epoch (R8). Only a write shows a quota or a broken disk. So
 * after a failed save, this repeats the test write until one succeeds.
 */
static bool state_dir_broken(struct start_check *s, const struct config *c, struct problem *ret)
{
    if (!atomic_exchange(&s->save_failed, false) && write_probe_is_needless(c->state_dir))
        return false;
    if (!test_write_fails("state_dir", c->state_dir, ret))
        return false;
    atomic_store(&s->save_failed, true);
    return true;
}

static bool run_dir_broken(const struct config *c, struct problem *ret)
{
    return !write_probe_is_needless(c->run_dir) && test_write_fails("run_dir", c->run_dir, ret);
}

/*
 * Does the file exist in which our hook hooks/process records the controller's pid? That hook overwrites it
 * in place, so a start then works even if run_dir is full.
 */
static bool has_process_record(const struct config *c)
{
    const char *path = FSIO_PATH(c->run_dir, RUN_PROCESS_STARTED);
    struct stat st;

    return stat(path, &st) == 0 && st.st_size > 0 && access(path, W_OK) == 0;
}

/* ---------------------------------------------------------------- programs */

/*
 * Checks the program of controller_command. It skips what it cannot judge: our hook
 * hooks/process ignores the command if process.conf exists, and needs a shell for a name with special
 * characters.
 */
static bool command_would_fail(const struct config *c, struct problem *ret)
{
    const char *line = c->controller_command + strspn(c->controller_command, " \t");
    size_t length = strspn(line, SHELL_SAFE_CHARS);
    const char *conf = FSIO_PATH(c->state_dir, "process.conf");
    char program[sizeof c->controller_command];

    if (access(conf, F_OK) == 0)
        return false;
    if (length == 0 || !strchr(" \t", line[length]))
        return false;
    snprintf(program, sizeof program, "%.*s", (int)length, line);
    const char *fault = executable_find_problem(program);

    return fault && problem_set(ret,
                                "controller_command runs %s, which %s\n"
                                "install %s on this host, and make it executable",
                                program, fault, program);
}

/* Our hooks only call a program. They also look for it in the usual directories. */
static bool own_program_is_missing(const struct config *c, struct problem *ret)
{
    const char *const directories[] = {config_libexec_dir(c), "/usr/local/libexec/galera-lease",
                                       "/usr/libexec/galera-lease"};
    const char *program = config_driver(c)->program;

    if (!program || !c->is_shipped[SCRIPT_PROMOTE])
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
        if (!executable_find_problem(FSIO_PATH(directories[i], program)))
            return false;
    return problem_set(ret,
                       "%s/%s is missing, or not executable\ninstall galera-lease again, or fix libexec_dir",
                       directories[0], program);
}

/* A user's hook may mount, install or unmask what it starts. So only our own hooks get further checks. */
bool start_check_fails(struct start_check *s, const struct config *c, struct problem *ret)
{
    if (state_dir_broken(s, c, ret) || hook_promote_would_fail(c->promote, s->extra_hooks, ret) ||
        own_program_is_missing(c, ret))
        return true;
    if (c->driver == DRIVER_UNIT)
        return run_dir_broken(c, ret) ||
               start_watch_find_problem(&s->units, c->controller_unit, c->run_dir, ret);
    if (scripts_find_problem(&c->scripts, ret))
        return true;
    if (c->driver == DRIVER_COMMAND)
        return (!has_process_record(c) && run_dir_broken(c, ret)) || command_would_fail(c, ret);
    return c->driver != DRIVER_HOOKS && run_dir_broken(c, ret);
}

void start_check_deinit(struct start_check *s)
{
    start_watch_deinit(&s->units);
}
