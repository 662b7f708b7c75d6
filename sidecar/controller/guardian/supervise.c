#include "controller/guardian/supervise.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/controller_log.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/child.h"
#include "controller/proc/pidref.h"
#include "controller/proc/priority.h"
#include "controller/proc/tree.h"
#include "controller/process.h"
#include "util/cleanup.h"
#include "util/compat.h"
#include "util/format.h"
#include "util/macro.h"

#define FAILURE_COUNTS_NS (10 * NS_PER_S)
#define READ_SIZE         4096
#define PIPE_SIZE         65536 /* unless the controller has changed it */
#define HOOK_ENDED_SIGNAL SIGIO /* tells the outer supervisor to take the output over */

struct supervisor {
    const char *run_dir;
    pid_t hook_pid, outer;
    uint64_t main_pidref; /* controller/process.h; 0: none */
    bool main_died;
    struct {
        uint64_t pidref, until_ns;
        int status;
    } failure; /* of the oldest child that has failed lately */
    int record_fd, report_fd, outer_fd, signal_fd;
    int output_fd; /* what the hook and all below it print, until the hook has ended */
    struct child_report report;
    bool exit_reported;
    char pending[READ_SIZE]; /* output that is read, but not yet written to stdout */
    size_t pending_length;
    size_t unread_bytes; /* bytes that were in the pipe when the hook ended, and are not read yet */
};

/* The supervisors must not keep a directory busy, or wait for a disk when they have to kill. */
static void pin_in_memory(void)
{
    if (chdir("/") < 0)
        errno = 0;
    mlockall(MCL_CURRENT);
}

/* Signals to the group of the sidecar, or of the user, must not reach the supervisors. */
static void leave_session(void)
{
    setsid();
    priority_raise();
}

/* Negative entries of @kept are ignored. */
static void close_others(const int *kept, size_t count)
{
    for (unsigned first = 0;;) {
        unsigned next = ~0U;

        for (size_t i = 0; i < count; i++)
            if (kept[i] >= (int)first && (unsigned)kept[i] < next)
                next = (unsigned)kept[i];
        if (next > first)
            close_range(first, next - 1, 0);
        if (next == ~0U)
            return;
        first = next + 1;
    }
}

/* ---------------------------------------------------------------- the outer supervisor */

/* It writes the controller's log. The supervisor does not, because no file may delay its kill. */

struct outer {
    pid_t supervisor;
    int record_fd, signal_fd;
    int output[2]; /* the pipe for the hook's stdout and stderr */
    int log_fd;    /* CONTROLLER_LOG_FD; -1: the hook keeps the caller's descriptors */
    struct controller_log log;
};

/* Copies once, so that continuous output cannot delay a kill. False: no process has the pipe any more. */
static bool copy_to_log(struct outer *o, int fd)
{
    char text[PIPE_SIZE];
    ssize_t n = read(fd, text, sizeof text);

    if (n > 0)
        controller_log_write(&o->log, text, (size_t)n);
    return n != 0;
}

static void log_until_supervisor_ends(struct outer *o)
{
    struct pollfd fds[] = {{.fd = o->signal_fd, .events = POLLIN},
                           {.fd = -1, .events = POLLIN}, /* the hook's pipe */
                           {.fd = o->log_fd, .events = POLLIN}};
    struct signalfd_siginfo si;

    while (waitpid(o->supervisor, NULL, WNOHANG | __WALL) == 0) {
        poll(fds, ARRAY_SIZE(fds), -1);
        if (fds[0].revents && read(o->signal_fd, &si, sizeof si) > 0 && (pid_t)si.ssi_pid == o->supervisor &&
            si.ssi_signo == HOOK_ENDED_SIGNAL)
            fds[1].fd = o->output[0];
        for (size_t i = 1; i < ARRAY_SIZE(fds); i++)
            if (fds[i].revents && !copy_to_log(o, fds[i].fd))
                fds[i].fd = -1;
    }
}

[[noreturn]] static void run_outer(struct outer *o)
{
    const int kept[] = {o->record_fd, o->signal_fd, o->output[0], o->log_fd};

    if (o->log_fd < 0)
        leave_session();
    close_others(kept, ARRAY_SIZE(kept));
    pin_in_memory();
    log_until_supervisor_ends(o);
    tree_kill_descendants();
    tree_record_stopped(o->record_fd);
    copy_to_log(o, o->output[0]);
    copy_to_log(o, o->log_fd);
    _exit(0);
}

/* Opens the pipe for reading and writing, so that it has no end before a command opens it. */
static int open_command_pipe(void)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    int fd = open(FORMAT(32, "/proc/self/fd/%d", ends[0]), O_RDWR | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    close(ends[0]);
    close(ends[1]);
    if (fd == CONTROLLER_LOG_FD)
        return 0;
    int r = dup3(fd, CONTROLLER_LOG_FD, O_CLOEXEC) < 0 ? -errno : 0;

    close(fd);
    return r;
}

/* SIGCHLD and @other. */
static int open_signals(int other)
{
    sigset_t mask;

    sigemptyset(&mask);
    sigaddset(&mask, SIGCHLD);
    sigaddset(&mask, other);
    return signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int outer_init(struct outer *o, const char *record, bool has_log)
{
    int r = has_log ? open_command_pipe() : 0; /* first, because it needs a fixed descriptor */

    *o = (struct outer){.log = {.run_dir = getenv_or_empty("GALERA_LEASE_RUNDIR"),
                                .lease = getenv_or_empty("GALERA_LEASE_NAME"),
                                .journal_socket = getenv(CONTROLLER_LOG_JOURNAL_VARIABLE),
                                .journal_fd = -1},
                        .log_fd = has_log ? CONTROLLER_LOG_FD : -1,
                        .signal_fd = open_signals(HOOK_ENDED_SIGNAL)};
    if (r < 0)
        return r;
    if (o->signal_fd < 0 || pipe2(o->output, O_CLOEXEC) < 0 || fcntl(o->output[0], F_SETFL, O_NONBLOCK) < 0)
        return -errno;
    o->record_fd = tree_record_open(record);
    return 0;
}

/* ---------------------------------------------------------------- the supervisor */

static void send_report(const struct supervisor *s)
{
    if (s->report_fd >= 0 && write(s->report_fd, &s->report, sizeof s->report) < 0)
        errno = 0; /* the reader is gone: the next poll() notices */
}

static void drop_pending(struct supervisor *s, size_t count)
{
    s->pending_length -= count;
    memmove(s->pending, s->pending + count, s->pending_length);
}

/* Reads output into s->pending, which must be empty. Returns the number of bytes. */
static size_t read_output(struct supervisor *s)
{
    ssize_t n = s->output_fd < 0 ? 0 : read(s->output_fd, s->pending, sizeof s->pending);

    if (n == 0)
        closep(&s->output_fd);
    s->pending_length = n > 0 ? (size_t)n : 0;
    s->unread_bytes = sub_u64(s->unread_bytes, s->pending_length);
    return s->pending_length;
}

/*
 * No output of the hook is lost: it waits for the reader, as with a plain pipe. Returns after @limit bytes,
 * so that continuous output cannot delay a kill.
 */
static void forward_output(struct supervisor *s, size_t limit)
{
    size_t taken = 0;

    for (;;) {
        ssize_t n = s->pending_length > 0 ? write(STDOUT_FILENO, s->pending, s->pending_length) : 0;

        if (n >= 0 || errno != EAGAIN)
            drop_pending(s, n < 0 ? s->pending_length : (size_t)n);
        if (taken >= limit || s->pending_length > 0)
            return;
        size_t count = read_output(s);

        if (count == 0)
            return;
        taken += count;
    }
}

[[noreturn]] static void record_stop_and_exit(struct supervisor *s)
{
    tree_record_stopped(s->record_fd);
    _exit(0);
}

[[noreturn]] static void kill_tree_and_exit(struct supervisor *s)
{
    tree_kill_descendants();
    record_stop_and_exit(s);
}

static void handle_signals(struct supervisor *s)
{
    struct signalfd_siginfo si;

    while (read(s->signal_fd, &si, sizeof si) == (ssize_t)sizeof si)
        if (si.ssi_signo == TREE_KILL_SIGNAL)
            kill_tree_and_exit(s);
}

static void on_main_exit(struct supervisor *s, pid_t pid, int status)
{
    pid_t successor = tree_find_only_child(pid, s->hook_pid);

    s->main_pidref = 0;
    if (successor == 0 && s->hook_pid == 0)
        return; /* no process is left: reap_children() records this exit */
    if (status != 0) {
        s->main_died = true;
        tree_record_exit(s->record_fd, TREE_EXIT_MAIN, status);
        return;
    }
    s->main_pidref = pidref_from_pid(successor);
    process_set_main(s->run_dir, s->main_pidref);
}

/*
 * Remembers the status of the oldest child that has failed lately, to report it when the tree ends. The last
 * exit would mislead: the workers of a killed daemon outlive it, and then exit with 0.
 */
static void note_failure(struct supervisor *s, pid_t pid, int status)
{
    uint64_t pidref = pidref_from_pid(pid), now_ns = clocks_boot_ns(); /* pidrefs sort by start time */

    if (now_ns < s->failure.until_ns && s->failure.pidref < pidref)
        return;
    s->failure.pidref = pidref;
    s->failure.until_ns = now_ns + FAILURE_COUNTS_NS;
    s->failure.status = status;
}

/* Call before the child is reaped. */
static void on_child_exit(struct supervisor *s, pid_t pid, int status)
{
    int bytes;

    /* The running hook may have recorded the main process by now. */
    if (s->hook_pid != 0 && s->run_dir)
        s->main_pidref = process_read_main(s->run_dir);
    if (pid == s->hook_pid) {
        s->report.status = status;
        s->hook_pid = 0;
        s->unread_bytes = ioctl(s->output_fd, FIONREAD, &bytes) == 0 ? (size_t)bytes : 0;
    } else if (pid == pidref_pid(s->main_pidref) && pidref_from_pid(pid) == s->main_pidref) {
        s->failure.until_ns = 0;
        on_main_exit(s, pid, status);
    } else if (status != 0 && s->main_pidref == 0) {
        note_failure(s, pid, status);
    }
}

/* True if a child is left. The hook's orphans are already our children when we see the hook's end. */
static bool reap_children(struct supervisor *s)
{
    int last = -1; /* the status of the last child that is not the hook */
    siginfo_t si = {};

    while (waitid(P_ALL, 0, &si, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0) {
        if (si.si_pid == 0)
            return true;
        int status = si.si_code == CLD_EXITED ? W_EXITCODE(si.si_status, 0) : si.si_status;

        if (si.si_pid != s->hook_pid)
            last = status;
        on_child_exit(s, si.si_pid, status);
        waitpid(si.si_pid, NULL, WNOHANG | __WALL);
        handle_signals(s); /* a stream of orphans must not delay a kill */
    }
    if (last >= 0 && !s->main_died)
        tree_record_exit(s->record_fd, TREE_EXIT_LAST,
                         clocks_boot_ns() < s->failure.until_ns ? s->failure.status : last);
    return false;
}

static void wait_for_event(struct supervisor *s)
{
    bool output_pending = s->pending_length > 0; /* output waits for the reader */
    struct pollfd fds[] = {{.fd = s->signal_fd, .events = POLLIN},
                           {.fd = s->outer_fd, .events = POLLIN},
                           {.fd = s->exit_reported ? -1 : s->report_fd}, /* POLLERR: its reader is gone */
                           {.fd = output_pending ? -1 : s->output_fd, .events = POLLIN},
                           {.fd = output_pending ? STDOUT_FILENO : -1, .events = POLLOUT}};

    poll(fds, ARRAY_SIZE(fds), -1);
    if (fds[1].revents || fds[2].revents)
        kill_tree_and_exit(s);
}

/* Forwards all output of the hook before reporting its end. Later output is the controller's. */
static void report_hook_exit(struct supervisor *s, bool has_children)
{
    forward_output(s, s->unread_bytes);
    if (s->pending_length > 0)
        return;
    if (!has_children)
        tree_record_stopped(s->record_fd); /* first: the next start may follow the report at once */
    s->report.state = has_children ? CHILD_ENDED_WITH_DESCENDANTS : CHILD_ENDED;
    send_report(s);
    s->exit_reported = true;
    closep(&s->output_fd);
    kill(s->outer, HOOK_ENDED_SIGNAL);
}

[[noreturn]] static void run_supervisor(struct supervisor *s)
{
    pin_in_memory();
    fcntl(STDOUT_FILENO, F_SETFL, fcntl(STDOUT_FILENO, F_GETFL) | O_NONBLOCK);
    send_report(s);
    for (;;) {
        wait_for_event(s);
        handle_signals(s);
        if (s->hook_pid != 0)
            forward_output(s, READ_SIZE);
        bool has_children = reap_children(s);

        if (s->hook_pid == 0 && !s->exit_reported)
            report_hook_exit(s, has_children);
        if (!has_children && s->exit_reported)
            record_stop_and_exit(s);
    }
}

/* Returns 0 in the hook. In the supervisor, returns the hook's pid or a negative errno. */
static pid_t start_hook(struct supervisor *s, const struct outer *o, const char **cgroup)
{
    const int *out = o->output;

    s->output_fd = out[0];
    unsetenv(CONTROLLER_LOG_JOURNAL_VARIABLE);
    pid_t pid = *cgroup ? cgroup_fork(*cgroup) : -1;

    if (pid < 0)
        pid = fork();
    else
        *cgroup = NULL;
    if (pid == 0 && o->log_fd >= 0 && (dup2(out[1], 1) < 0 || dup2(out[1], 2) < 0))
        _exit(1);
    close(out[1]);
    return pid < 0 ? -errno : pid;
}

static void leave_caller(const struct supervisor *s, int output_fd)
{
    const int kept[] = {STDOUT_FILENO, s->record_fd, s->report_fd, s->outer_fd, s->signal_fd, s->output_fd};

    leave_session();
    dup2(output_fd, STDOUT_FILENO);
    close_others(kept, ARRAY_SIZE(kept));
}

static int become_supervisor(const char *record, const struct outer *o, int report_fd, int output_fd,
                             pid_t outer, const char **cgroup)
{
    struct supervisor s = {.run_dir = getenv("GALERA_LEASE_RUNDIR"),
                           .outer = outer,
                           .record_fd = o->record_fd,
                           .report_fd = report_fd,
                           .report.supervisor = pidref_from_pid(getpid()),
                           .outer_fd = pidref_open_pid(outer),
                           .signal_fd = open_signals(TREE_KILL_SIGNAL)};
    const struct tree tree = {.supervisor = s.report.supervisor, .outer = pidref_from_pid(outer)};

    if (s.outer_fd < 0 || s.signal_fd < 0 || getppid() != outer || prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
        return -errno;
    /* A failure is ignored: the guardian also learns of this supervisor through its page. */
    tree_record_commit(o->record_fd, record, &tree);
    s.hook_pid = start_hook(&s, o, cgroup);
    if (s.hook_pid > 0 && output_fd >= 0)
        leave_caller(&s, output_fd);
    if (s.hook_pid > 0)
        run_supervisor(&s);
    return (int)s.hook_pid;
}

int supervise_fork(const char *record, int report_fd, int output_fd, const char **cgroup)
{
    pid_t outer = getpid();
    struct outer o;
    struct tree last;
    sigset_t all;

    /* Only SIGKILL may end the supervisors. */
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    prctl(PR_SET_NAME, "lease-supervise"); /* `pkill galera-lease` must not match it */
    if (output_fd < 0)
        leave_session();
    if (tree_probe_path(record, &last) == TREE_RUNNING)
        return -EBUSY;
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
        return -errno;
    int r = outer_init(&o, record, output_fd < 0);

    if (r < 0)
        return r;
    o.supervisor = fork();
    if (o.supervisor == 0)
        return become_supervisor(record, &o, report_fd, output_fd, outer, cgroup);
    if (o.supervisor < 0)
        return -errno;
    run_outer(&o);
}
