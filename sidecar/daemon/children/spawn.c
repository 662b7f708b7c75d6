#include "daemon/children/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "util/compat.h"

#define EXIT_NO_EXEC 127
#define FIRST_FD     3

/* Runs in the child. Use only system calls: another thread may have held any lock during the fork. */
static _Noreturn void exec_self(const char *name, const int *given, int count, char *const envp[])
{
    int fds[FIRST_FD + SPAWN_FDS_MAX], end = FIRST_FD + count;

    fds[0] = fds[1] = fds[2] = open("/dev/null", O_RDWR);
    for (int i = 0; i < end; i++) /* first move them above the target numbers */
        fds[i] = fcntl(i < FIRST_FD ? fds[i] : given[i - FIRST_FD], F_DUPFD, end);
    for (int i = 0; i < end; i++)
        if (dup2(fds[i], i) < 0)
            _exit(EXIT_NO_EXEC);
    if (close_range((unsigned)end, ~0U, 0) == 0)
        execve("/proc/self/exe", (char *const[]){(char *)name, NULL}, envp);
    _exit(EXIT_NO_EXEC);
}

pid_t spawn_self(const char *name, const int *fds, int count)
{
    static const char library_path[] = "LD_LIBRARY_PATH=";
    /* Not empty: a search for the controller would take that for a process in the middle of its exec. */
    char *envp[] = {(char *)"LANG=C.UTF-8", NULL, NULL};
    sigset_t all, saved_mask;

    for (char **e = environ; *e; e++)
        if (strncmp(*e, library_path, sizeof library_path - 1) == 0)
            envp[1] = *e;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &saved_mask);
    pid_t pid = _Fork();

    if (pid == 0)
        exec_self(name, fds, count, envp);
    pid = pid < 0 ? -errno : pid;
    pthread_sigmask(SIG_SETMASK, &saved_mask, NULL);
    return pid;
}
