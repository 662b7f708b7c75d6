#pragma once
/* A pidref is a process's pid and start time in one word. Unlike a pid, it is never reused. 0: no process. */
#include <stdint.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

struct pidref_stat {
    pid_t parent;
    uint64_t start_ticks; /* in ticks since boot */
    bool is_zombie;       /* all its threads have ended, but it is not reaped yet */
};

/* 0 or a negative errno. */
int pidref_read_stat(pid_t pid, struct pidref_stat *ret);

uint64_t pidref_from_pid(pid_t pid);

#define PIDREF_PID_BITS 22 /* the kernel's PID_MAX_LIMIT is 4 million */

static inline uint64_t pidref_make(pid_t pid, uint64_t start)
{
    return start << PIDREF_PID_BITS | (uint64_t)pid;
}

static inline pid_t pidref_pid(uint64_t pidref)
{
    return (pid_t)(pidref & ((UINT64_C(1) << PIDREF_PID_BITS) - 1));
}

static inline uint64_t pidref_start_ticks(uint64_t pidref)
{
    return pidref >> PIDREF_PID_BITS;
}

uint64_t pidref_age_ms(uint64_t pidref);

/* Is the process alive? A zombie counts as dead. */
bool pidref_alive(uint64_t pidref);

/*
 * Sends @signal to the process @pidref, never to a later process with the same pid. False: the process is
 * gone, or we may not signal it.
 */
bool pidref_kill(uint64_t pidref, int signal);

/* pidfd_open(2), which older versions of glibc lack. For a pid that cannot have been reused. */
static inline int pidref_open_pid(pid_t pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

/* A pidfd of the process, which may be a zombie. -1: it is gone, or no descriptor is left. */
int pidref_open(uint64_t pidref);
