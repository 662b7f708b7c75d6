#include "controller/guardian/runner.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/once.h"
#include "controller/proc/child.h"
#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "util/macro.h"

#define GROUP_WAIT_NS  (20 * NS_PER_MS) /* timeout(1) signals its child first, and then the group */
#define SAME_SIGNAL_NS (200 * NS_PER_MS)

struct runner {
    const struct parked_order *order;
    pid_t command; /* 0: it has ended */
    int signals;
    uint64_t signalled_ns[NSIG]; /* when we have last got each signal ourselves */
};

static void send_report(const struct runner *r, struct once_report report)
{
    send(r->order->socket, &report, sizeof report, MSG_NOSIGNAL);
}

/* ---------------------------------------------------------------- the start */

/* Closes @failed by the exec, or writes to it. */
[[noreturn]] static void exec_command(const struct parked_order *order, pid_t runner, int failed)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == runner &&
        setenv("GALERA_LEASE_CONTROLLER", "1", 1) == 0 && sigprocmask(SIG_SETMASK, &order->mask, NULL) == 0)
        /* NOLINTNEXTLINE(clang-analyzer-optin.taint.GenericTaint): it is the user's own command */
        execvp(order->command[0], order->command);
    int error = errno;

    if (write(failed, "", 1) == 1)
        fprintf(stderr, "galera-lease: cannot run %s: %s\n", order->command[0], strerror(error));
    _exit(error == ENOENT ? CHILD_EXIT_EXEC : CHILD_EXIT_SETUP); /* as a shell does */
}

static void start_command(struct runner *r)
{
    int failed[2], status = W_EXITCODE(CHILD_EXIT_SETUP, 0);
    pid_t self = getpid();
    char byte;

    /* R38.6: a sidecar that has not got this report may free the key. */
    if (send(r->order->socket, &(struct once_report){ONCE_BEGINS}, sizeof(struct once_report), MSG_NOSIGNAL) <
        0)
        _exit(CHILD_EXIT_SETUP);
    pid_t pid = pipe2(failed, O_CLOEXEC) < 0 ? -1 : fork();

    if (pid == 0)
        exec_command(r->order, self, failed[1]);
    if (pid < 0) {
        perror("galera-lease: cannot start the command");
    } else if (close(failed[1]) < 0 || read(failed[0], &byte, 1) != 1) {
        r->command = pid;
        send_report(r, (struct once_report){ONCE_RUNS});
        return;
    } else {
        waitpid(pid, &status, 0);
    }
    send_report(r, (struct once_report){ONCE_CANNOT_RUN, status});
}

/* ---------------------------------------------------------------- beside the command */

static void take_signals(struct runner *r)
{
    struct signalfd_siginfo info;

    while (read(r->signals, &info, sizeof info) == sizeof info)
        r->signalled_ns[info.ssi_signo] = clocks_boot_ns();
}

/*
 * A signal to the whole process group has reached us, and so the command, too. Many programs exit at once on
 * a second SIGTERM, so we pass on only what the command has missed. False: the front has ended.
 */
static bool forward_signal(struct runner *r)
{
    struct once_signal s;

    if (read(r->order->signal_pipe, &s, sizeof s) != sizeof s)
        return false;
    clocks_sleep(clocks_until_ns(s.at_ns + GROUP_WAIT_NS));
    take_signals(r);
    if (r->command == 0)
        return true;
    if (r->signalled_ns[s.number] + SAME_SIGNAL_NS < s.at_ns)
        kill(r->command, s.number);
    else if (getpgid(r->command) == r->command) /* it has made a group of its own */
        kill(-r->command, s.number);
    return true;
}

/* True: a child is left. */
static bool reap_children(struct runner *r)
{
    struct once_report report = {ONCE_RUNS};
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG | __WALL)) > 0)
        if (pid == r->command)
            report = (struct once_report){ONCE_ENDS, status};
    report.has_leftovers = pid == 0;
    if (report.kind == ONCE_ENDS) {
        r->command = 0;
        send_report(r, report);
    }
    return pid == 0;
}

/*
 * If both supervisors are killed, only a search finds the processes, and it misses those that have cleared
 * their environment. So we are a subreaper, too, and kill them then.
 */
[[noreturn]] static void run(struct runner *r, int supervisor)
{
    enum { SIGNALS, FRONT, SIDECAR, SUPERVISOR };
    struct pollfd fds[] = {{r->signals, POLLIN},
                           {r->order->signal_pipe, POLLIN},
                           {r->order->socket, POLLIN},
                           {supervisor, POLLIN}};

    prctl(PR_SET_NAME, "lease-runner"); /* `pkill galera-lease` must not seem to have reached the command */
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    start_command(r);
    while (reap_children(r) || fds[SIDECAR].fd >= 0) {
        poll(fds, ARRAY_SIZE(fds), -1);
        take_signals(r);
        if (fds[FRONT].revents && !forward_signal(r))
            fds[FRONT].fd = -1;
        if (fds[SIDECAR].revents)
            fds[SIDECAR].fd = -1;
        if (fds[SUPERVISOR].revents) {
            tree_kill_descendants();
            break;
        }
    }
    _exit(0);
}

int runner_start(const struct parked_order *order)
{
    const struct command c = command_from_environment();
    int supervisor = pidref_open_pid(getppid()), part = tree_find_part(c.run_dir, getpid());
    sigset_t all;

    sigfillset(&all);
    struct runner r = {.order = order, .signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK)};
    pid_t pid = supervisor < 0 || r.signals < 0 ? -1 : fork();

    if (pid == 0)
        run(&r, supervisor);
    if (pid < 0) {
        perror("galera-lease: cannot start the command");
        return CHILD_EXIT_SETUP;
    }
    /* Without these records the hooks search for the processes. */
    uint64_t runner = pidref_from_pid(pid);

    command_record_start(c.run_dir, runner, part, "");
    process_write_record(c.run_dir, c.cgroup, runner);
    return EXIT_SUCCESS;
}
