#include "controller/guardian/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"

int guardian_process_init(struct guardian_process *p, const char *path, int page_fd, int lock_fd)
{
    *p = (struct guardian_process){.path = path, .page_fd = page_fd, .lock_fd = lock_fd, .pidfd = -1};
    p->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    p->notify_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    p->self_fd = pidref_open_pid(getpid());
    return p->wake_fd < 0 || p->notify_fd < 0 || p->self_fd < 0 ? -errno : 0;
}

void guardian_process_deinit(struct guardian_process *p)
{
    closep(&p->wake_fd);
    closep(&p->notify_fd);
    closep(&p->self_fd);
    closep(&p->pidfd);
}

/* Our descriptors are close-on-exec. dup2 to a higher number gives the child a copy that stays open. */
#define CHILD_FD_BASE 100

int guardian_process_start(struct guardian_process *p)
{
    int fds[] = {p->page_fd, p->lock_fd, p->wake_fd, p->notify_fd, p->self_fd};
    char text[5][12];
    char *argv[7] = {(char *)"galera-lease-guardian"};
    char stream[64];
    char *envp[] = {(char *)"PATH=/usr/sbin:/usr/bin:/sbin:/bin", (char *)"LANG=C.UTF-8", NULL, NULL};
    const char *journal = getenv("JOURNAL_STREAM"); /* the guardian logs to the same place */
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attr;
    sigset_t blocked, all_signals;
    pid_t pid;

    snprintf(stream, sizeof stream, "JOURNAL_STREAM=%s", journal ? journal : "");
    if (journal)
        envp[2] = stream;
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&attr);
    /*
     * An early signal must stay pending, not kill the guardian. The guardian must also not inherit our
     * ignored signals.
     */
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigaddset(&blocked, SIGINT);
    sigaddset(&blocked, SIGHUP);
    sigfillset(&all_signals);
    posix_spawnattr_setsigmask(&attr, &blocked);
    posix_spawnattr_setsigdefault(&attr, &all_signals);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    for (int i = 0; i < 5; i++) {
        posix_spawn_file_actions_adddup2(&actions, fds[i], CHILD_FD_BASE + i);
        snprintf(text[i], sizeof text[i], "%d", CHILD_FD_BASE + i);
        argv[1 + i] = text[i];
    }
    if (fcntl(LAUNCHER_PROGRAM_FD, F_GETFD) >= 0)
        posix_spawn_file_actions_adddup2(&actions, LAUNCHER_PROGRAM_FD, LAUNCHER_PROGRAM_FD); /* stays open */
    int r = posix_spawn(&pid, p->path, &actions, &attr, argv, envp);

    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attr);
    if (r != 0)
        return -r;
    p->pid = pid;
    p->pidfd = pidref_open_pid(pid);
    if (p->pidfd < 0) {
        r = errno;
        guardian_process_kill(p);
    }
    return -r;
}

void guardian_process_wake(struct guardian_process *p)
{
    eventfd_write(p->wake_fd, 1);
}

void guardian_process_kill(struct guardian_process *p)
{
    if (p->pid > 0)
        kill(p->pid, SIGKILL);
    guardian_process_reap(p);
}

int guardian_process_reap(struct guardian_process *p)
{
    int status = 0;

    if (p->pid > 0)
        waitpid(p->pid, &status, 0);
    closep(&p->pidfd);
    p->pid = 0;
    return status;
}
