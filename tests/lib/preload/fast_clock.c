/* Preloaded: the wall clock of a process runs twice as fast, and so do the timers that wait on it. */
#include <pthread.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_S INT64_C(1000000000)

static int64_t start_ns;

static int64_t to_ns(const struct timespec *t)
{
    return t->tv_sec * NS_PER_S + t->tv_nsec;
}

static struct timespec from_ns(int64_t ns)
{
    return (struct timespec){ns / NS_PER_S, ns % NS_PER_S};
}

int clock_gettime(clockid_t clock, struct timespec *t)
{
    int r = (int)syscall(SYS_clock_gettime, clock, t);

    if (r == 0 && clock == CLOCK_REALTIME) {
        start_ns = start_ns ?: to_ns(t);
        *t = from_ns(start_ns + 2 * (to_ns(t) - start_ns));
    }
    return r;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until)
{
    struct timespec real =
        until->tv_sec < INT32_MAX ? from_ns(start_ns + (to_ns(until) - start_ns) / 2) : *until;

    return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &real);
}
