#include "proc/kill.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/fsio.h"

int process_stat_read(pid_t pid, struct process_stat *ret)
{
    char path[64], text[1024], state;
    int threads;

    if (pid <= 0)
        return -ESRCH;
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    int r = fsio_read(path, text, sizeof text, NULL);

    if (r < 0)
        return r;
    const char *after = strrchr(text, ')'); /* the name may hold anything */

    if (!after || sscanf(after + 1,
                         " %c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %d %*d %" SCNu64,
                         &state, &ret->parent, &threads, &ret->start) != 4)
        return -EBADMSG;
    /* The state is that of the first thread, which may end before the others. */
    ret->dead = (state == 'Z' || state == 'X') && threads <= 1;
    return 0;
}

uint64_t kill_identity(pid_t pid)
{
    struct process_stat stat;

    return process_stat_read(pid, &stat) == 0 ? kill_identity_of(pid, stat.start) : 0;
}

bool kill_alive(uint64_t identity)
{
    struct process_stat stat;

    return process_stat_read(kill_pid(identity), &stat) == 0 && stat.start == kill_start(identity) &&
           !stat.dead;
}

int kill_open(uint64_t identity)
{
    _cleanup_(closep) int fd =
        kill_pid(identity) > 1 ? (int)syscall(SYS_pidfd_open, kill_pid(identity), 0) : -1;

    /* Check the identity after opening the pidfd. That proves that the pidfd refers to this process. */
    return fd >= 0 && kill_identity(kill_pid(identity)) == identity ? steal_fd(&fd) : -1;
}

bool kill_exactly(uint64_t identity, int signal)
{
    _cleanup_(closep) int fd = kill_open(identity);

    return fd >= 0 && syscall(SYS_pidfd_send_signal, fd, signal, NULL, 0) == 0;
}
