#include "controller/proc/pidref.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"

int pidref_read_stat(pid_t pid, struct pidref_stat *ret)
{
    char path[64], text[1024], state;
    int threads;

    if (pid <= 0)
        return -ESRCH;
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    int r = fsio_read(path, text, sizeof text, NULL);

    if (r < 0)
        return r;
    const char *after = strrchr(text, ')'); /* the last one: the name of the process may contain ')' */

    if (!after || sscanf(after + 1,
                         " %c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %d %*d %" SCNu64,
                         &state, &ret->parent, &threads, &ret->start_ticks) != 4)
        return -EBADMSG;
    /* The state is that of the first thread, which may end before the others. */
    ret->is_zombie = (state == 'Z' || state == 'X') && threads <= 1;
    return 0;
}

uint64_t pidref_from_pid(pid_t pid)
{
    struct pidref_stat stat;

    return pidref_read_stat(pid, &stat) == 0 ? pidref_make(pid, stat.start_ticks) : 0;
}

uint64_t pidref_age_ms(uint64_t pidref)
{
    return sub_u64(clocks_boot_ns() / NS_PER_MS,
                   pidref_start_ticks(pidref) * 1000 / (uint64_t)sysconf(_SC_CLK_TCK));
}

bool pidref_alive(uint64_t pidref)
{
    struct pidref_stat stat;

    return pidref_read_stat(pidref_pid(pidref), &stat) == 0 &&
           stat.start_ticks == pidref_start_ticks(pidref) && !stat.is_zombie;
}

int pidref_open(uint64_t pidref)
{
    _cleanup_(closep) int fd = pidref_pid(pidref) > 1 ? pidref_open_pid(pidref_pid(pidref)) : -1;

    /* Check the start time after opening the pidfd. That proves that the pidfd refers to this process. */
    return fd >= 0 && pidref_from_pid(pidref_pid(pidref)) == pidref ? steal_fd(&fd) : -1;
}

bool pidref_kill(uint64_t pidref, int signal)
{
    _cleanup_(closep) int fd = pidref_open(pidref);

    return fd >= 0 && syscall(SYS_pidfd_send_signal, fd, signal, NULL, 0) == 0;
}
