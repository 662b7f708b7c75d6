/* Starts the command. The launcher has put us below the supervisors and into the controller's cgroup. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/libexec/process_hook.h"
#include "controller/proc/child.h"
#include "controller/proc/pidref.h"
#include "controller/proc/user.h"
#include "controller/process.h"
#include "util/cleanup.h"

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
        printf("%s/" COMMAND_STARTED_FILE " cannot be written: %s\n", c->run_dir, strerror(-r));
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

static _Noreturn void exec_command(const struct command *c, const char *line, int log_fd, const char *user)
{
    char *script;

    setsid();
    process_hook_become_user(c, user);
    if (dup2(log_fd, STDOUT_FILENO) >= 0 && dup2(log_fd, STDERR_FILENO) >= 0 &&
        freopen("/dev/null", "r", stdin) && setenv("GALERA_LEASE_CONTROLLER", "1", 1) == 0 &&
        asprintf(&script, "exec %s", line) >= 0)
        execl("/bin/sh", "sh", "-c", script, (char *)NULL);
    perror("galera-lease-process: cannot run /bin/sh");
    _exit(CHILD_EXIT_EXEC);
}

int process_hook_promote(const struct command *c, const char *line, const char *log, const char *user)
{
    int part = tree_find_part(c->run_dir, getpid()); /* -1 in a run by hand */
    _cleanup_(closep) int log_fd = open(log, O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY | O_CLOEXEC, 0666);

    if (log_fd < 0) {
        printf("LOG: %s cannot be written\n", log);
        return EXIT_FAILURE;
    }
    if (!may_start(c, part >= 0))
        return EXIT_FAILURE;
    pid_t pid = fork();

    if (pid == 0)
        exec_command(c, line, log_fd, user);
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
        printf("%s/" PROCESS_RECORD
               " cannot be written: %s. The controller counts as running while any of its processes lives\n",
               c->run_dir, strerror(-r));
    return EXIT_SUCCESS;
}
