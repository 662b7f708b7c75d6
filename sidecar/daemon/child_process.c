#include "daemon/child_process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "controller/proc/child.h"
#include "util/cleanup.h"
#include "util/compat.h"

#define EXIT_NO_EXEC 127
#define EXIT_WAIT_MS 200
#define FIRST_FD     3
#define FD_END       (FIRST_FD + CHILD_PROCESS_FDS + 2)

/* Runs in the child. Use only system calls: another thread may have held any lock during the fork. */
[[noreturn]] static void exec_self(const char *name, const int *given, char *const envp[])
{
    const int end = given[FD_END - FIRST_FD - 1] == 0 ? FD_END - 1 : FD_END;
    int fds[FD_END];

    fds[0] = fds[1] = fds[2] = open("/dev/null", O_RDWR);
    /* First move all fds above the target numbers, so that dup2() overwrites none of them. */
    for (int i = 0; i < end; i++)
        fds[i] = fcntl(i < FIRST_FD ? fds[i] : given[i - FIRST_FD], F_DUPFD, FD_END);
    for (int i = 0; i < end; i++)
        if (dup2(fds[i], i) < 0)
            _exit(EXIT_NO_EXEC);
    if (close_range((unsigned)end, ~0U, 0) == 0)
        execve("/proc/self/exe", (char *const[]){(char *)name, NULL}, envp);
    _exit(EXIT_NO_EXEC);
}

/* Returns the pid, or a negative errno. */
static pid_t spawn_self(const char *name, const int *fds)
{
    static const char library_path[] = "LD_LIBRARY_PATH=";
    /*
     * The environment must not be empty. The search for the controller's processes (controller/scan.c)
     * assumes that a process without an environment is in the middle of an exec.
     */
    char *envp[] = {(char *)"LANG=C.UTF-8", NULL, NULL};
    sigset_t all, saved_mask;

    for (char **e = environ; *e; e++)
        if (strncmp(*e, library_path, sizeof library_path - 1) == 0)
            envp[1] = *e;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &saved_mask);
    pid_t pid = _Fork();

    if (pid == 0)
        exec_self(name, fds, envp);
    pid = pid < 0 ? -errno : pid;
    pthread_sigmask(SIG_SETMASK, &saved_mask, NULL);
    return pid;
}

static void close_watched(struct loop *loop, int *fd)
{
    if (*fd < 0)
        return;
    loop_unwatch(loop, *fd);
    close(steal_fd(fd));
}

static void forget(struct child_process *c)
{
    close_watched(c->loop, &c->socket_fd);
    close_watched(c->loop, &c->pidfd);
    c->pid = 0;
}

int child_process_start(struct child_process *c, struct loop *loop, const struct child_program *program)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    pid_t pid =
        spawn_self(program->name, (const int[]){program->fds[0], program->fds[1], ends[1], program->last_fd});

    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        return pid;
    }
    *c =
        (struct child_process){.loop = loop, .pid = pid, .pidfd = pidref_open_pid(pid), .socket_fd = ends[0]};
    int r = c->pidfd < 0 ? -errno : loop_watch(loop, c->pidfd, program->on_end, program->userdata);

    if (r >= 0)
        r = loop_watch(loop, c->socket_fd, program->on_readable, program->userdata);
    if (r < 0) {
        child_process_kill(c);
        reap_later(pid);
        forget(c);
    }
    return r;
}

void child_process_kill(const struct child_process *c)
{
    if (c->pid > 0)
        kill(c->pid, SIGKILL);
}

void child_process_close_socket(struct child_process *c)
{
    close_watched(c->loop, &c->socket_fd);
}

void child_process_await_end(const struct child_process *c)
{
    poll(&(struct pollfd){.fd = c->pidfd, .events = POLLIN}, 1, EXIT_WAIT_MS);
}

int child_process_reap(struct child_process *c)
{
    int status = 0;

    waitpid(c->pid, &status, WNOHANG);
    forget(c);
    return status;
}
