/*
 * Starts and stops the command of hooks/process. At a start, the launcher has put us below the supervisors
 * and into the controller's cgroup.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/controller_log.h"
#include "controller/libexec/process_hook.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/child.h"
#include "controller/proc/pidref.h"
#include "controller/proc/pids.h"
#include "controller/proc/user.h"
#include "controller/process.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/run_dir.h"

static bool scan_is_empty(const struct scan *scan)
{
    char pids[4096];
    int r = scan_format_pids(scan, pids, sizeof pids);

    if (pids[0])
        printf("a process of the controller runs already, so it is not started: pid %s\n", pids);
    else if (r < 0)
        printf("cannot search /proc for a running controller: %s. Nothing is started\n", strerror(-r));
    return r == 0 && !pids[0];
}

static bool may_start(const struct command *c, bool supervised)
{
    struct command_start last = command_read_start(c->run_dir);
    struct command_env_tags tags;
    struct scan tagged = command_make_scan(c, &tags);

    if (supervised && last.supervised)
        return true; /* our supervisor has made sure that the last tree has ended */
    return scan_is_empty(&tagged) && scan_is_empty(&(struct scan){.session = command_session(&last)});
}

static bool record_start(const struct command *c, uint64_t first, int part, const char *log)
{
    int r = command_record_start(c->run_dir, first, part, log);

    if (r < 0)
        printf("%s/" RUN_PROCESS_STARTED " cannot be written: %s\n", c->run_dir, strerror(-r));
    return r == 0;
}

bool process_hook_begin_start(const struct command *c)
{
    int part = tree_find_part(c->run_dir, getpid());

    if (part < 0)
        printf(SCRIPTS_NOTICE "%s has no record of the supervisors, so nothing is started\n", c->run_dir);
    return part >= 0 && may_start(c, true) && record_start(c, 0, part, "");
}

void process_hook_become_user(const struct command *c, const char *name)
{
    struct user user;
    int r = name[0] ? user_load(c->run_dir, name, &user) ?: user_become(&user) : 0;

    if (r == 0)
        return;
    printf(SCRIPTS_NOTICE "cannot run as %s: %s\n", name,
           r == -ESRCH ? "there is no such user" : strerror(-r));
    _exit(CHILD_EXIT_SETUP);
}

void process_hook_exec(const struct command *c, const char *line, const char *user)
{
    char *script;

    process_hook_become_user(c, user);
    unsetenv(PROCESS_HOOK_LINE_VARIABLE);
    if (asprintf(&script, "exec %s", line) >= 0)
        execl("/bin/sh", "sh", "-c", script, (char *)NULL);
    perror("galera-lease-process: cannot run /bin/sh");
    _exit(CHILD_EXIT_EXEC);
}

/*
 * The recycler is a new run of this program, so that it has the command's tags. It gets the line in a
 * variable, so that a pkill -f for the command spares it.
 */
[[noreturn]] static void exec_command(const struct command *c, const char *line, const char *user, int log_fd)
{
    if (dup2(log_fd, STDOUT_FILENO) < 0 || dup2(log_fd, STDERR_FILENO) < 0 ||
        !freopen("/dev/null", "r", stdin) || setenv("GALERA_LEASE_CONTROLLER", "1", 1) < 0)
        _exit(CHILD_EXIT_SETUP);
    if (!getenv("GALERA_LEASE_RECYCLES"))
        process_hook_exec(c, line, user);
    if (setenv(PROCESS_HOOK_LINE_VARIABLE, line, 1) == 0 &&
        setenv(script_options[SCRIPT_RUN_AS].variable, user, 1) == 0)
        execl("/proc/self/exe", PROCESS_PROGRAM, "recycle", (char *)NULL);
    perror("galera-lease-process: cannot run itself");
    _exit(CHILD_EXIT_EXEC);
}

static int open_log(const struct command *c, const char *log)
{
    int part = tree_find_part(c->run_dir, getpid());
    struct tree tree = {};

    if (strcmp(log, FSIO_PATH(c->run_dir, RUN_CONTROLLER_LOG)) != 0)
        return open(log, O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY | O_CLOEXEC, 0666);
    if (part >= 0)
        tree_probe(c->run_dir, (unsigned)part, &tree);
    return controller_log_open(c->run_dir, &tree);
}

int process_hook_promote(const struct command *c, const char *line, const char *log, const char *user)
{
    _cleanup_(closep) int log_fd = open_log(c, log);
    int part = tree_find_part(c->run_dir, getpid()); /* -1 in a run by hand */

    if (log_fd < 0) {
        printf("LOG: %s cannot be written\n", log);
        return EXIT_FAILURE;
    }
    if (!may_start(c, part >= 0))
        return EXIT_FAILURE;
    pid_t pid = fork();

    if (pid == 0) {
        setsid();
        exec_command(c, line, user, log_fd);
    }
    if (pid < 0) {
        printf("cannot fork: %s. Nothing is started. Check the limit on processes\n", strerror(errno));
        return EXIT_FAILURE;
    }
    /* We never reap the child. So the supervisor sees its end only after these records are written. */
    uint64_t first = pidref_from_pid(pid);

    if (!record_start(c, first, part, log))
        return EXIT_FAILURE;
    int r = process_write_record(c->run_dir, c->cgroup, first);

    if (r < 0)
        printf("%s/" RUN_PROCESS_RECORD
               " cannot be written: %s. The controller counts as running while any of its processes lives\n",
               c->run_dir, strerror(-r));
    return EXIT_SUCCESS;
}

/* ------------------------------------------------------------------ the stop */

/*
 * Finds and stops the command's processes.
 *
 * The supervisor's record decides where there is one. It is missing if the supervisors were killed, run_dir
 * was emptied, or the sidecar is older. Then we search the cgroup, the session that promote began, and the
 * tags in the environment. Each search alone can miss processes.
 */

#define POLL_MS 20

static void add_pid(pid_t pid, void *userdata)
{
    pids_add(userdata, pid);
}

static void add_matches(struct pids *set, struct scan scan)
{
    if (scan_each(&scan, add_pid, set) < 0)
        set->incomplete = true;
}

/*
 * Sends @signal, unless it is 0, once to each process: many programs exit at once on a second SIGTERM. The
 * tags come last, because that search can hang.
 */
static enum controller_state find_and_signal(const struct command *c, const struct command_start *start,
                                             int signal)
{
    _cleanup_(pids_deinit) struct pids found = {.signal_on_add = signal, .excluded_pid = getpid()};
    struct command_env_tags tags;

    if (c->cgroup[0])
        pids_add_cgroup(&found, c->cgroup);
    if (pidref_alive(start->first_pidref))
        pids_add(&found, pidref_pid(start->first_pidref)); /* it may not have begun its session yet */
    if (start->state != TREE_STOPPED)
        add_matches(&found, (struct scan){.session = command_session(start)});
    add_matches(&found, command_make_scan(c, &tags));
    return found.count > 0 ? CONTROLLER_RUNNING : found.incomplete ? CONTROLLER_UNKNOWN : CONTROLLER_STOPPED;
}

static bool needs_search(const struct command *c, const struct command_start *start)
{
    return start->state != TREE_STOPPED || c->scan_rogue || pidref_alive(start->first_pidref);
}

enum controller_state process_hook_probe(const struct command *c)
{
    struct command_start start = command_read_start(c->run_dir);

    if (start.state == TREE_RUNNING || pidref_alive(start.first_pidref))
        return CONTROLLER_RUNNING;
    enum controller_state state =
        needs_search(c, &start) ? find_and_signal(c, &start, 0) : CONTROLLER_STOPPED;

    if (state == CONTROLLER_STOPPED && start.state != TREE_STOPPED)
        command_record_stop(c->run_dir);
    return state;
}

/* Lists first and signals then: the children of an ending process move, and the walk would miss them. */
static void terminate_tree(const struct tree *tree)
{
    _cleanup_(pids_deinit) struct pids descendants = {.excluded_pid = getpid()};

    if (pidref_alive(tree->supervisor)) /* else the outer supervisor is killing the tree */
        pids_add_children(&descendants, pidref_pid(tree->supervisor));
    for (size_t i = 0; i < descendants.count; i++)
        pids_add_children(&descendants, descendants.list[i]);
    pids_signal(&descendants, SIGTERM);
}

static void signal_all(const struct command *c, int signal)
{
    if (signal == SIGKILL && c->cgroup[0])
        cgroup_kill(c->cgroup);
    struct command_start start = command_read_start(c->run_dir);

    if (start.state == TREE_RUNNING && signal == SIGKILL)
        tree_kill(&start.tree);
    else if (start.state == TREE_RUNNING)
        terminate_tree(&start.tree);
    else if (needs_search(c, &start))
        find_and_signal(c, &start, signal);
}

/*
 * True: all processes have ended in time. Between probes it waits on the outer supervisor's pidfd. That
 * process ends last in a tree, so we see the stop at once.
 */
static bool signal_and_wait(const struct command *c, int signal, uint64_t timeout_ms)
{
    uint64_t end = clocks_boot_ns() + timeout_ms * NS_PER_MS;
    _cleanup_(closep) int outer = pidref_open(command_read_start(c->run_dir).tree.outer);
    struct pollfd ended = {.fd = outer, .events = POLLIN};

    signal_all(c, signal);
    while (process_hook_probe(c) != CONTROLLER_STOPPED) {
        if (clocks_boot_ns() >= end)
            return false;
        if (poll(&ended, 1, POLL_MS) > 0)
            ended.fd = -1;
        else if (signal == SIGKILL)
            signal_all(c, signal); /* a process may have forked meanwhile */
    }
    return true;
}

bool process_hook_terminate(const struct command *c, uint64_t timeout_ms)
{
    return signal_and_wait(c, SIGTERM, timeout_ms);
}

bool process_hook_fence(const struct command *c, uint64_t timeout_ms)
{
    return signal_and_wait(c, SIGKILL, timeout_ms);
}
