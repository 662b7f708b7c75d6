#include "controller/proc/child.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "controller/proc/priority.h"
#include "util/cleanup.h"
#include "util/compat.h"
#include "util/macro.h"

/* Descriptor numbers in the child. */
#define PAGE_FD   3
#define REPORT_FD 4

struct pipe_ends {
    int out, report; /* the child's ends; report -1: none */
};

/* dup2 to the same number would not clear close-on-exec. */
static void inherit_fd(int fd, int as)
{
    if (fd == as)
        fcntl(fd, F_SETFD, 0);
    else
        dup2(fd, as);
}

/*
 * Runs in the child. Use only system calls: another thread may have held any lock during the fork. All
 * signals stay blocked until the launcher resets them.
 */
[[noreturn]] static void exec_launcher(const struct child_request *request, const struct pipe_ends *ends,
                                       char *const argv[])
{
    static const char message[] = "the launcher cannot be executed: see libexec_dir\n";

    close(0);
    open("/dev/null", O_RDONLY); /* becomes stdin, the lowest free descriptor */
    inherit_fd(ends->out, 1);
    inherit_fd(ends->out, 2);
    /* Move the report pipe out of the way first: it may have the number PAGE_FD. */
    int report = request->record ? fcntl(ends->report, F_DUPFD_CLOEXEC, REPORT_FD + 1) : -1;

    if (request->page_fd >= 0)
        inherit_fd(request->page_fd, PAGE_FD);
    if (request->record)
        inherit_fd(report, REPORT_FD);
    execve(request->launcher, argv, request->envp);
    if (write(2, message, sizeof message - 1) < 0)
        _exit(CHILD_EXIT_SETUP);
    _exit(CHILD_EXIT_EXEC);
}

/*
 * posix_spawn() would wait for the child's exec. That blocks the loop if no CPU is free, or if the launcher's
 * file system is unreachable.
 */
static pid_t fork_launcher(const struct child_request *request, const struct pipe_ends *ends,
                           char *const argv[])
{
    sigset_t all, before;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t pid = _Fork();
    pid_t r = pid < 0 ? -errno : pid;

    if (pid == 0)
        exec_launcher(request, ends, argv);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return r;
}

static int open_pidfd_or_kill(pid_t pid)
{
    int fd = pidref_open_pid(pid);
    int r = -errno;

    if (fd >= 0)
        return fd;
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    return r;
}

/* Forks and execs; the pid, or a negative errno. */
static pid_t start_launcher(const struct child_request *request, const struct pipe_ends *ends)
{
    char epoch[24], parent[24], page[4], report[4], nice_text[8];
    char *argv[22] = {(char *)"galera-lease-launch"};
    unsigned n = 1;
    int nice;
    bool raised = priority_raised(&nice);

    snprintf(nice_text, sizeof nice_text, "%d", nice);
    snprintf(epoch, sizeof epoch, "%" PRIu64, request->epoch);
    snprintf(parent, sizeof parent, "%d", (int)getpid());
    snprintf(page, sizeof page, "%d", PAGE_FD);
    snprintf(report, sizeof report, "%d", REPORT_FD);
    const char *const options[][2] = {{"--cgroup", request->cgroup},
                                      {"--with-parent", parent},
                                      {"--record", request->record},
                                      {"--report-fd", request->record ? report : NULL},
                                      {"--page-fd", request->page_fd >= 0 ? page : NULL},
                                      {"--epoch", request->page_fd >= 0 ? epoch : NULL},
                                      {"--urgent", request->urgent ? "yes" : NULL},
                                      {"--seek-marked", request->scan_env_tags ? "yes" : NULL},
                                      {"--nice", raised && !request->urgent ? nice_text : NULL}};

    for (unsigned i = 0; i < ARRAY_SIZE(options); i++)
        if (options[i][1]) {
            argv[n++] = (char *)options[i][0];
            argv[n++] = (char *)options[i][1];
        }
    argv[n++] = (char *)"--";
    argv[n] = (char *)request->path;
    if (request->parked)
        return parked_send_order(request->parked, argv, request->envp,
                                 (int[]){ends->out, request->page_fd, ends->report});
    return fork_launcher(request, ends, argv);
}

/* Only our end of the pipe is non-blocking. The hook expects its end to block. */
static int open_pipe(int *ret_parent_end, int *ret_child_end)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    *ret_parent_end = ends[0];
    *ret_child_end = ends[1];
    return fcntl(ends[0], F_SETFL, O_NONBLOCK) < 0 ? -errno : 0;
}

int child_start(const struct child_request *request, struct child *ret_child)
{
    _cleanup_(closep) int out = -1;
    _cleanup_(closep) int child_out = -1;
    _cleanup_(closep) int report = -1;
    _cleanup_(closep) int child_report_fd = -1;
    int r = open_pipe(&out, &child_out);

    if (r == 0 && request->record)
        r = open_pipe(&report, &child_report_fd);
    if (r < 0)
        return r;
    pid_t pid = start_launcher(request, &(struct pipe_ends){.out = child_out, .report = child_report_fd});
    int pidfd = pid < 0 ? pid : open_pidfd_or_kill(pid);

    if (pidfd < 0)
        return pidfd;
    *ret_child =
        (struct child){.pid = pid, .pidfd = pidfd, .out_fd = steal_fd(&out), .report_fd = steal_fd(&report)};
    return 0;
}

int child_exit_fd(const struct child *c)
{
    return c->report_fd >= 0 ? c->report_fd : c->pidfd;
}

static bool read_reports(struct child *c, int *ret_status)
{
    struct child_report report;
    ssize_t n;

    while ((n = read(c->report_fd, &report, sizeof report)) == (ssize_t)sizeof report) {
        c->supervisor = report.supervisor;
        c->has_descendants = report.state == CHILD_ENDED_WITH_DESCENDANTS;
        *ret_status = report.status;
        if (report.state != CHILD_RUNNING)
            return true;
    }
    *ret_status = SIGKILL;
    return n == 0; /* both supervisors are gone */
}

bool child_poll_exit(struct child *c, int *ret_status)
{
    if (c->report_fd >= 0)
        return read_reports(c, ret_status);
    if (c->pid <= 0 || waitpid(c->pid, ret_status, WNOHANG) != c->pid)
        return false;
    c->pid = 0;
    return true;
}

/* ------------------------------------------------------------------ children that do not end */

/* Global, because children belong to the whole process. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pid_t unreaped[REAP_MAX];
static unsigned unreaped_count;

void reap_later(pid_t pid)
{
    pthread_mutex_lock(&lock);
    if (unreaped_count < REAP_MAX)
        unreaped[unreaped_count++] = pid;
    pthread_mutex_unlock(&lock);
}

unsigned reap_and_count_left(void)
{
    unsigned left = 0;

    pthread_mutex_lock(&lock);
    for (unsigned i = 0; i < unreaped_count; i++)
        if (waitpid(unreaped[i], NULL, WNOHANG) == 0)
            unreaped[left++] = unreaped[i];
    unreaped_count = left;
    pthread_mutex_unlock(&lock);
    return left;
}
