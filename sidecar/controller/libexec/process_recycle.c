/*
 * The *recycler*: the main process of a command with controller_recycles (R9.4). It starts the command again
 * after each clean exit. After any other end it ends in the same way, so the sidecar sees a crash.
 */
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/controller.h"
#include "controller/libexec/process_hook.h"
#include "controller/proc/child.h"
#include "util/macro.h"

/* A stop lists the processes, and then signals them. So it may have missed one that is this young. */
#define MISSED_NS NS_PER_S

struct recycler {
    sigset_t signals;
    bool stops; /* SIGTERM has come */
};

/* Returns the status of @pid, and reaps all orphans until then. */
static int await_command(struct recycler *r, pid_t pid, uint64_t began_ns)
{
    for (int status;;) {
        for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG | __WALL)) > 0;)
            if (ended == pid)
                return status;
        if (sigwaitinfo(&r->signals, NULL) != SIGTERM)
            continue;
        if (!r->stops && clocks_boot_ns() - began_ns < MISSED_NS)
            kill(pid, SIGTERM);
        r->stops = true;
    }
}

static bool is_told_to_stop(const struct recycler *r)
{
    sigset_t pending;

    return r->stops || (sigpending(&pending) == 0 && sigismember(&pending, SIGTERM));
}

static int end_alike(int status)
{
    sigset_t none;

    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    setrlimit(RLIMIT_CORE, &(struct rlimit){});
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    raise(WTERMSIG(status));
    return 128 + WTERMSIG(status);
}

int process_hook_recycle(const struct command *c, const char *line, const char *user)
{
    struct recycler r = {};
    sigset_t before;
    int status = 0;

    sigemptyset(&r.signals);
    sigaddset(&r.signals, SIGCHLD);
    sigaddset(&r.signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &r.signals, &before);
    prctl(PR_SET_NAME, "galera-lease-recycle");
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    while (!is_told_to_stop(&r)) {
        uint64_t began_ns = clocks_boot_ns();
        pid_t pid = fork();

        if (pid == 0) {
            sigprocmask(SIG_SETMASK, &before, NULL);
            process_hook_exec(c, line, user);
        }
        if (pid < 0) {
            perror("galera-lease-process: cannot fork");
            return CHILD_EXIT_SETUP;
        }
        status = await_command(&r, pid, began_ns);
        if (status != 0 || clocks_boot_ns() - began_ns < CONTROLLER_RECYCLE_MIN_S * NS_PER_S ||
            is_told_to_stop(&r))
            break;
        tree_kill_descendants(); /* what the last run has left would be a second worker */
    }
    return end_alike(status);
}
