#include "proc/priority.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "util/cleanup.h"

static int nice_before;
static bool raised;

/*
 * If services have no CPU cgroup of their own, the kernel divides CPU time among sessions (autogroup). A nice
 * value then counts only within its session. So we give the session the same nice value.
 */
static void raise_session(void)
{
    char text[8];
    int length = snprintf(text, sizeof text, "%d", PRIORITY_NICE);
    _cleanup_(closep) int fd = open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC);

    if (fd >= 0 && write(fd, text, (size_t)length) < 0)
        errno = 0; /* only the process's nice value applies */
}

void priority_raise(void)
{
    int nice = getpriority(PRIO_PROCESS, 0);

    if (sched_getscheduler(0) != SCHED_OTHER || (nice != 0 && nice != PRIORITY_NICE) ||
        setpriority(PRIO_PROCESS, 0, PRIORITY_NICE) < 0)
        return;
    nice_before = nice;
    raised = true;
    raise_session();
}

void priority_raise_uninherited(void)
{
    priority_raise();
    if (raised && sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &(struct sched_param){0}) < 0)
        errno = 0;
}

bool priority_raised(int *ret_nice)
{
    *ret_nice = nice_before;
    return raised;
}

/* Both scores end with a newline. */
static void change_oom_score(const char *from, const char *to)
{
    char score[16] = "";
    _cleanup_(closep) int fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC);

    if (fd >= 0 && read(fd, score, sizeof score - 1) > 0 && strcmp(score, from) == 0 &&
        write(fd, to, strlen(to)) < 0)
        errno = 0; /* no permission to lower it; raising it needs none */
}

void priority_oom_protect(void)
{
    change_oom_score("0\n", PRIORITY_OOM_SCORE "\n");
}

void priority_oom_unprotect(void)
{
    change_oom_score(PRIORITY_OOM_SCORE "\n", "0\n");
}
