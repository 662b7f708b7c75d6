/*
 * hooks/scripts: the user's scripts start and stop the controller (R32).
 *
 * The processes that the start script leaves are tracked, probed and killed like those of controller_command.
 * The pid file names the main process, and reveals a copy of the daemon. Such a copy is followed like a
 * process that has left its unit (controller/escaped.h).
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "controller/controller.h"
#include "controller/escaped.h"
#include "controller/hook/hook.h"
#include "controller/hook/shell_line.h"
#include "controller/hook/pid_directory.h"
#include "controller/libexec/process_hook.h"
#include "controller/pid_file.h"
#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "controller/record.h"
#include "util/cleanup.h"
#include "util/executable.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define POLL_MAX_MS 250
/*
 * How long to wait for the daemon if the start script leaves no process: it may have asked another daemon to
 * start it.
 */
#define LATE_COPY_NS  (2 * NS_PER_S)
#define OTHER_RUN_NS  (15 * NS_PER_S)
#define LEFTOVERS_MS  200 /* workers often end just after their main process */
#define FOLLOW_MAX_NS (50 * NS_PER_MS)

#define notice(format, ...) printf(SCRIPTS_NOTICE format "\n", ##__VA_ARGS__)

struct scripts {
    const struct command *command;
    const struct hook_scripts *options;
    uint64_t end_ns; /* a little before the end of the budget */
    int pause_ms;
};

/*
 * Sleeps between two polls, a little longer each time, or until @process ends. False: @end_ns or the end of
 * the budget has passed.
 */
static bool pause_until(struct scripts *s, uint64_t end_ns, uint64_t process)
{
    _cleanup_(closep) int fd = pidref_open(process);
    uint64_t left_ms = clocks_until_ns(min_u64(end_ns, s->end_ns)) / NS_PER_MS;

    if (s->pause_ms < POLL_MAX_MS)
        s->pause_ms += 1 + s->pause_ms / 8;
    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)min_u64(left_ms, (uint64_t)s->pause_ms));
    return left_ms > 0;
}

/* ---------------------------------------------------------------- the user's commands */

/* Returns as fork() does. The child has the controller's user, and dies with us unless it @starts_daemon. */
static pid_t fork_as_user(const struct scripts *s, bool starts_daemon)
{
    pid_t parent = getpid(), pid = fork();

    if (pid != 0)
        return pid;
    process_hook_become_user(s->command, s->options->run_as);
    if (chdir("/") < 0 || (!starts_daemon && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)))
        _exit(CHILD_EXIT_SETUP);
    return 0;
}

static int await_exit(pid_t pid)
{
    int status;

    if (pid < 0 || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0) {
        notice("cannot start a process: %s", strerror(errno));
        return CHILD_EXIT_SETUP;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/*
 * Runs one of the user's commands, and returns its exit code. The shell gets the line in the variable _L. If
 * it were an argument, a pgrep -f or pkill -f in the script could match that shell.
 */
static int run(const struct scripts *s, enum script_option command)
{
    const char *line = scripts_value(s->options, command);
    bool is_one_program = line[0] == '/' && !strpbrk(line, ";&|");
    struct problem problem = {};
    pid_t pid = fork_as_user(s, command == SCRIPT_PROMOTE);

    if (pid != 0)
        return await_exit(pid);
    if (geteuid() == 0 && scripts_command_is_unsafe(s->options, command, &problem)) {
        notice("%s", problem.text);
        _exit(CHILD_EXIT_SETUP);
    }
    if (setenv("_L", line, 1) == 0 &&
        (command != SCRIPT_PROMOTE || setenv("GALERA_LEASE_CONTROLLER", "1", 1) == 0))
        execl("/bin/sh", "sh", "-c",
              is_one_program ? "eval \"unset _L; exec $_L\"" : "eval \"unset _L; $_L\"", (char *)NULL);
    _exit(CHILD_EXIT_EXEC);
}

/* ---------------------------------------------------------------- the pid file */

static struct pid_file probe(const struct scripts *s)
{
    return pid_file_probe(s->options->pid_file, s->options->run_as, s->command->run_dir, "");
}

static bool is_copy(const struct pid_file *f)
{
    return f->owner == PID_COPY || f->owner == PID_PROBABLE;
}

static bool is_stale(const struct pid_file *f)
{
    return f->owner == PID_NONE || f->owner == PID_FOREIGN;
}

static void report_copy(const struct scripts *s, const struct pid_file *f)
{
    char text[PROBLEM_TEXT_SIZE];

    /* Without the record, the sidecar's search may raise a second alarm for this process. */
    record_write(s->command->run_dir, RUN_ROGUE_RECORD,
                 &(struct record_entry){.name = "rogue", .main = f->process}, 1);
    printf(SCRIPTS_ROGUE_NOTICE "%s\n", pid_file_describe(f, text));
}

static int report_unproved(const struct scripts *s, const struct pid_file *f)
{
    struct problem problem = {};

    pid_file_explain(f, s->options->pid_file, &problem);
    notice("%s: %s", problem.text, problem.remedy);
    return EXIT_FAILURE;
}

/*
 * Removes a stale pid file, because many scripts trust it. They would refuse to start, or signal the
 * unrelated process that has the pid now.
 */
static void remove_if_stale(const struct scripts *s)
{
    const struct pid_file f = probe(s);

    if (!is_stale(&f) || !f.removable)
        return;
    pid_t pid = fork_as_user(s, false);

    if (pid == 0)
        _exit(pid_file_remove(s->options->pid_file) < 0);
    if (await_exit(pid) == 0)
        printf(SCRIPTS_REMARK "%s is stale, and was removed\n", s->options->pid_file);
    else
        printf("%s is stale, but stays\n", s->options->pid_file);
}

/*
 * Records a PID_COPY and its descendants, so that each later probe and kill of the controller covers them.
 * Then sends @signal, unless it is 0, to all recorded processes.
 */
static void follow_copy(const struct scripts *s, const struct pid_file *f, int signal)
{
    _cleanup_(pids_deinit) struct pids pids = {};

    if (f->owner == PID_COPY && pidref_alive(f->process))
        pids_add(&pids, pidref_pid(f->process));
    escaped_update(s->command->run_dir, clocks_boot_ns() + FOLLOW_MAX_NS, ESCAPED_PROCESSES, &pids);
    if (signal != 0)
        pids_signal(&pids, signal);
}

/*
 * Returns the pid of a live process that record_probable_copy() has listed, 0 if none is left, or a negative
 * errno.
 */
static pid_t find_probable_copy(const struct scripts *s)
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry entry;
    int r = record_open(s->command->run_dir, RUN_COPY_RECORD, &record);

    if (r < 0)
        return r == -ENOENT ? 0 : r;
    while ((r = record_next(record, &entry)) > 0)
        if (pidref_alive(entry.main))
            return pidref_pid(entry.main);
    if (r == 0)
        unlink(FSIO_PATH(s->command->run_dir, RUN_COPY_RECORD));
    return r;
}

/*
 * Lists a PID_PROBABLE process and its descendants in run_dir. We may not signal them, but must see when they
 * end, even if the stop script removes the pid file first.
 */
static void record_probable_copy(const struct scripts *s, uint64_t process)
{
    _cleanup_(pids_deinit) struct pids pids = {};

    pids_add(&pids, pidref_pid(process));
    for (size_t i = 0; i < pids.count; i++)
        pids_add_children(&pids, pids.list[i]);
    struct record_entry *entries = calloc(pids.count + 1, sizeof *entries);

    for (size_t i = 0; entries && i < pids.count; i++)
        entries[i] = (struct record_entry){.name = "copy", .main = pidref_from_pid(pids.list[i])};
    if (entries && find_probable_copy(s) <= 0)
        record_write(s->command->run_dir, RUN_COPY_RECORD, entries, pids.count);
    free(entries);
}

/*
 * R32: if the stop script has ended a probable copy, that process really was the daemon. So its remaining
 * descendants are recorded as the controller's, and we may signal them.
 */
static void follow_descendants(const struct scripts *s, const struct pid_file *f)
{
    _cleanup_(pids_deinit) struct pids pids = {};
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry entry;

    if (f->owner != PID_PROBABLE || !f->evidence.user_fits || !f->evidence.file_fits ||
        record_open(s->command->run_dir, RUN_COPY_RECORD, &record) < 0 || record_next(record, &entry) <= 0 ||
        entry.main != f->process)
        return;
    while (record_next(record, &entry) > 0)
        if (pidref_alive(entry.main))
            pids_add(&pids, pidref_pid(entry.main));
    escaped_update(s->command->run_dir, clocks_boot_ns() + FOLLOW_MAX_NS, ESCAPED_PROCESSES, &pids);
}

/* ---------------------------------------------------------------- promote */

/*
 * Has our supervisor another child than us? It adopts the processes that the start script leaves. The
 * kernel's list of children can miss one while it changes, so the caller asks repeatedly.
 */
static bool script_left_process(void)
{
    _cleanup_(pids_deinit) struct pids others = {.excluded_pid = getpid()};

    pids_add_children(&others, getppid());
    return others.count > 0;
}

static int accept_tracked(const struct scripts *s, const struct pid_file *f)
{
    identity_record(s->command->run_dir, f->process, pidref_age_ms(f->process), f->writer);
    process_set_main(s->command->run_dir, f->process);
    return EXIT_SUCCESS;
}

/*
 * R32: the exit code of a start that has left no daemon below our supervisors. Our fence could not stop such
 * a daemon, so the start fails. With a fence_command it may succeed, and the sidecar reports the daemon as
 * untracked.
 */
static int untracked_exit_code(const struct scripts *s, const struct pid_file *f)
{
    char text[PROBLEM_TEXT_SIZE];

    if (s->options->fence_command[0] && (is_copy(f) || !s->options->pid_file[0]))
        return EXIT_SUCCESS;
    if (is_copy(f))
        notice("our fence cannot follow %s. Use --unit, or --fence", pid_file_describe(f, text));
    else
        notice("promote_command left no process: the controller ended at once, or another daemon runs it, "
               "which needs --unit or --fence");
    return EXIT_FAILURE;
}

static int await_daemon(struct scripts *s)
{
    const struct hook_scripts *o = s->options;
    uint64_t until_ns = o->fence_command[0] && !o->pid_file[0] ? 0 : clocks_boot_ns() + LATE_COPY_NS;

    for (;;) {
        const struct pid_file f = probe(s);
        bool tracked = script_left_process();

        if (f.owner == PID_TRACKED || (tracked && !o->pid_file[0]))
            return accept_tracked(s, &f);
        if (tracked || (o->fence_command[0] && o->pid_file[0]))
            until_ns = clocks_boot_ns() + LATE_COPY_NS;
        if (!is_copy(&f) && pause_until(s, until_ns, 0))
            continue;
        if (is_copy(&f) || (!tracked && !(o->fence_command[0] && o->pid_file[0])))
            return untracked_exit_code(s, &f);
        notice("the controller has not written its pid to %s. Correct pid_file, or raise promote_budget, "
               "or let the controller's user write there",
               o->pid_file);
        return EXIT_FAILURE;
    }
}

/*
 * Waits while another process runs the start script. What looked like a crash may be an administrator's
 * restart with that script. If both starts ran at once, ours could overwrite the pid file, which is the only
 * trace of the other daemon.
 */
static void await_other_run(struct scripts *s)
{
    uint64_t until_ns = clocks_boot_ns() + min_u64(OTHER_RUN_NS, clocks_until_ns(s->end_ns) / 4);
    struct shell_line line;
    char head[3];

    shell_line_parse(s->options->promote_command, &line);
    SHELL_LINE_FOREACH (p, &line)
        if (!executable_find_problem(p->path) && fsio_read_beginning(p->path, head, sizeof head) &&
            starts_with(head, "#!"))
            while (scan_each(&(struct scan){.name = basename(p->path)}, NULL, NULL) > 0 &&
                   pause_until(s, until_ns, 0))
                ;
}

static int promote(struct scripts *s)
{
    if (strcmp(getenv_or_empty("GALERA_LEASE_REASON"), "unhealthy") == 0)
        await_other_run(s);
    const struct pid_file f = probe(s);

    if (is_copy(&f)) {
        report_copy(s, &f);
        return EXIT_FAILURE;
    }
    if (f.owner == PID_UNKNOWN)
        return report_unproved(s, &f);
    if (!process_hook_begin_start(s->command))
        return EXIT_FAILURE;
    pid_directory_provide(s->options, s->command->state_dir, true);
    remove_if_stale(s);
    int code = run(s, SCRIPT_PROMOTE);

    return code == 0 ? await_daemon(s) : code;
}

/* ---------------------------------------------------------------- check */

/*
 * The check's exit code, judged by processes alone: "stopped" only if our tree and all recorded copies have
 * ended.
 */
static int check_what_is_left(const struct scripts *s)
{
    pid_t probable = find_probable_copy(s);

    if (probable > 0 || escaped_any_alive(s->command->run_dir))
        return EXIT_SUCCESS;
    enum controller_state state = probable < 0 ? CONTROLLER_UNKNOWN : process_hook_probe(s->command);

    if (state == CONTROLLER_UNKNOWN)
        notice("cannot read /proc or run_dir, so the controller may still run");
    return state == CONTROLLER_STOPPED ? HOOK_EXIT_STOPPED : state == CONTROLLER_RUNNING ? 0 : EXIT_FAILURE;
}

/*
 * Runs check_command. The status verb of an init script exits with 1, not 3, if a dead daemon has left its
 * pid file. In that case this removes the stale file, and asks again.
 */
static int ask_own_check(const struct scripts *s, const struct pid_file *f)
{
    int code = run(s, SCRIPT_CHECK);

    if (code != 1 || !f->removable)
        return code;
    /* `galera-lease check` must not remove the file. Assuming a stop is safe here: no start depends on it. */
    if (strcmp(getenv_or_empty("GALERA_LEASE_REASON"), "doctor") == 0)
        return HOOK_EXIT_STOPPED;
    remove_if_stale(s);
    return run(s, SCRIPT_CHECK);
}

/* Without a pid file, the daemon is the process that the start script has left, if there is only one. */
static void refresh_identity(const struct scripts *s, const struct pid_file *f)
{
    _cleanup_(pids_deinit) struct pids left = {};
    const char *run_dir = s->command->run_dir;
    uint64_t supervisor = command_read_start(run_dir).tree.supervisor;

    if (!s->options->pid_file[0] && pidref_alive(supervisor))
        pids_add_children(&left, pidref_pid(supervisor));
    uint64_t daemon = left.count == 1 ? pidref_from_pid(left.list[0]) : f->process;

    if (left.count == 1 || f->owner == PID_TRACKED)
        identity_record(run_dir, daemon, pidref_age_ms(daemon), f->writer);
}

static int check_leader(const struct scripts *s, const struct pid_file *f)
{
    const char *run_dir = s->command->run_dir;
    bool tree_runs = command_read_start(run_dir).state == TREE_RUNNING;

    refresh_identity(s, f);
    if (is_copy(f) && (!s->options->fence_command[0] || process_read_main(run_dir) != 0)) {
        report_copy(s, f);
        return EXIT_FAILURE;
    }
    if (!tree_runs && !s->options->fence_command[0])
        return HOOK_EXIT_STOPPED;
    /* Track a daemon outside our tree: it was adopted, or another daemon has started it for us. */
    follow_copy(s, f, 0);
    if (s->options->check_command[0]) {
        int code = run(s, SCRIPT_CHECK);

        /*
         * While our tree runs, turn "stopped" into "unhealthy". The daemon may still be starting, and then
         * gets start_timeout. After "stopped" the sidecar would kill it at once.
         */
        return code == HOOK_EXIT_STOPPED && tree_runs ? EXIT_FAILURE : code;
    }
    if (f->owner == PID_TRACKED || is_copy(f))
        return EXIT_SUCCESS;
    if (pidref_alive(process_read_main(run_dir))) {
        notice(SCRIPTS_LOST_PID_FILE);
        return EXIT_SUCCESS;
    }
    if (f->owner == PID_UNKNOWN)
        return report_unproved(s, f);
    notice("the process of %s has ended", s->options->pid_file);
    return tree_runs ? EXIT_FAILURE : HOOK_EXIT_STOPPED;
}

static int check(const struct scripts *s)
{
    const struct pid_file f = probe(s);

    if (strcmp(getenv_or_empty("GALERA_LEASE_ROLE"), "leader") == 0)
        return check_leader(s, &f);
    if (is_copy(&f))
        report_copy(s, &f);
    if (f.owner == PID_PROBABLE || f.owner == PID_UNKNOWN)
        report_unproved(s, &f);
    if (!is_stale(&f))
        return f.owner == PID_UNKNOWN ? EXIT_FAILURE : EXIT_SUCCESS;
    int code = check_what_is_left(s);
    pid_t probable = find_probable_copy(s);

    if (probable > 0)
        notice("process %d may be the controller, and has outlived its stop script: stop it", (int)probable);
    return code == HOOK_EXIT_STOPPED && s->options->check_command[0] ? ask_own_check(s, &f) : code;
}

/* ---------------------------------------------------------------- demote and fence */

static bool await_end(struct scripts *s, uint64_t until_ns)
{
    for (s->pause_ms = 0; check_what_is_left(s) != HOOK_EXIT_STOPPED;) {
        uint64_t outer = command_read_start(s->command->run_dir).tree.outer;

        if (!pause_until(s, until_ns, pidref_alive(outer) ? outer : 0))
            return false;
    }
    return true;
}

/*
 * Waits until the daemon has ended, because many stop scripts return at once, and the extra hooks must not
 * run yet. Watches @process itself, because some scripts remove the pid file early.
 */
static bool await_daemon_end(struct scripts *s, uint64_t process)
{
    while (s->options->pid_file[0] ? pidref_alive(process) : run(s, SCRIPT_CHECK) == 0)
        if (!pause_until(s, s->end_ns, process))
            return false;
    return true;
}

/*
 * False if the pid file names a foreign or unknown process, because many stop scripts would signal it. Also
 * records a copy, so that its end can be seen.
 */
static bool may_run_stop_script(const struct scripts *s, struct pid_file *ret)
{
    if (probe(s).owner == PID_FOREIGN)
        remove_if_stale(s);
    *ret = probe(s);
    follow_copy(s, ret, 0);
    if (ret->owner == PID_PROBABLE)
        record_probable_copy(s, ret->process);
    return ret->owner != PID_FOREIGN && ret->owner != PID_UNKNOWN;
}

/*
 * May there be a daemon to stop? If not, the stop script is skipped: all it could do is remove the pid file
 * of a copy that starts meanwhile.
 */
static bool has_daemon(const struct scripts *s, const struct pid_file *f)
{
    const char *run_dir = s->command->run_dir;
    bool half_started = strcmp(getenv_or_empty("GALERA_LEASE_REASON"), "promote-failed") == 0;

    return f->owner != PID_NONE || s->options->check_command[0] || s->options->fence_command[0] ||
           half_started || pidref_alive(process_read_main(run_dir));
}

/*
 * True if the copy runs as root, but the scripts do not, and so cannot signal it. demote() then skips the
 * stop script, and sends SIGTERM itself.
 */
static bool is_beyond_scripts(const struct scripts *s, const struct pid_file *f)
{
    return f->owner == PID_COPY && !f->evidence.user_fits && s->options->run_as[0] &&
           strcmp(s->options->run_as, "root") != 0;
}

/*
 * R5.11: reports a stop script that could not run, and so has probably signalled nothing. True: we know of
 * processes, and the caller sends them SIGTERM instead. False: only the user's fence can reach the daemon.
 */
static bool replace_stop_script(const struct scripts *s, int code)
{
    const char *why =
        FORMAT(PROBLEM_TEXT_SIZE, "demote_command exited with %d: it cannot run a program", code);

    notice("%s", why);
    controller_record_force(s->command->run_dir, why);
    return check_what_is_left(s) != HOOK_EXIT_STOPPED;
}

static int demote(struct scripts *s)
{
    struct pid_file f;

    if (may_run_stop_script(s, &f) && has_daemon(s, &f) && !is_beyond_scripts(s, &f)) {
        int code = run(s, SCRIPT_DEMOTE);

        if (code == CHILD_EXIT_SETUP || code == CHILD_EXIT_EXEC) {
            if (!replace_stop_script(s, code))
                return CHILD_EXIT_EXEC;
        } else if (!await_daemon_end(s, f.process)) {
            notice("the controller has not stopped. demote_command exited with %d", code);
            return EXIT_FAILURE;
        }
        follow_descendants(s, &f);
    }
    if (!await_end(s, clocks_boot_ns() + LEFTOVERS_MS * NS_PER_MS)) {
        puts("the remaining processes get SIGTERM");
        follow_copy(s, &f, SIGTERM);
        process_hook_terminate(s->command, 0);
        if (!await_end(s, s->end_ns))
            return EXIT_FAILURE;
    }
    return f.owner == PID_UNKNOWN ? report_unproved(s, &f) : EXIT_SUCCESS;
}

static int fence(struct scripts *s)
{
    struct pid_file f = probe(s);

    if (s->options->fence_command[0] && may_run_stop_script(s, &f))
        return run(s, SCRIPT_FENCE);
    follow_copy(s, &f, SIGSTOP); /* so that it forks no worker that we miss */
    follow_copy(s, &f, SIGKILL);
    process_hook_fence(s->command, 0);
    if (f.owner == PID_PROBABLE || f.owner == PID_UNKNOWN)
        return report_unproved(s, &f);
    return await_end(s, s->end_ns) ? EXIT_SUCCESS : EXIT_FAILURE;
}

int process_hook_scripts(const struct command *command, const struct hook_scripts *options, const char *hook,
                         uint64_t budget_ms)
{
    uint64_t reserve_ms = min_u64(budget_ms / 10, 200);
    struct scripts s = {command, options, .end_ns = clocks_boot_ns() + (budget_ms - reserve_ms) * NS_PER_MS};

    if (!options->promote_command[0]) {
        puts("this hook needs the option promote_command: see galera-lease.conf(5)");
        return EXIT_FAILURE;
    }
    if (strcmp(hook, "promote") == 0)
        return promote(&s);
    if (strcmp(hook, "demote") == 0)
        return demote(&s);
    return strcmp(hook, "fence") == 0 ? fence(&s) : check(&s);
}
