#include "controller/proc/priority.h"

#include <linux/sched.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "util/fsio.h"

#define OOM_SCORE_FILE "/proc/self/oom_score_adj"

static int nice_before;
static bool raised;

/*
 * If services have no CPU cgroup of their own, the kernel divides CPU time among sessions (autogroup). A nice
 * value then counts only within its session. So we give the session the same nice value.
 */
static void raise_session(void)
{
    char text[8];

    snprintf(text, sizeof text, "%d", PRIORITY_NICE);
    fsio_write_kernel_file("/proc/self/autogroup",
                           text); /* if this fails, only the process's nice value applies */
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
    if (raised)
        sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &(struct sched_param){});
}

bool priority_raised(int *ret_nice)
{
    *ret_nice = nice_before;
    return raised;
}

/* Sets the score to @to only if it is @from now. Both must end with a newline. */
static void change_oom_score(const char *from, const char *to)
{
    char score[16];

    if (fsio_read(OOM_SCORE_FILE, score, sizeof score, NULL) == 0 && strcmp(score, from) == 0)
        fsio_write_kernel_file(OOM_SCORE_FILE, to); /* lowering it needs a permission, raising it does not */
}

void priority_oom_protect(void)
{
    change_oom_score("0\n", PRIORITY_OOM_SCORE "\n");
}

void priority_oom_unprotect(void)
{
    change_oom_score(PRIORITY_OOM_SCORE "\n", "0\n");
}
