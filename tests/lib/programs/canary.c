/*
 * canary FILE: imitates a sidecar's loop. It sleeps briefly, replaces FILE, and starts a child without
 * waiting. When its standard input ends, it prints its longest round in seconds. Like the sidecar, it does
 * not count the time that it waited for a CPU.
 */
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PAUSE_MS 20
/*
 * Fork more often than the longest allowed stall. Then anything that blocks all forks for longer, such as
 * the kernel's cgroup lock, also hits the canary. It misses at most the time between two forks.
 */
#define FORK_EVERY 2

/* A clock that stands still while this process waits for a CPU. */
static double own_time_s(int schedstat)
{
    char text[96] = "";
    struct timespec now;

    if (pread(schedstat, text, sizeof text - 1, 0) <= 0)
        err(1, "schedstat");
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + ((double)now.tv_nsec - strtod(text + strcspn(text, " "), NULL)) / 1e9;
}

static void replace_file(const char *path)
{
    char next[PATH_MAX];

    snprintf(next, sizeof next, "%s.new", path);
    int fd = open(next, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

    if (fd < 0 || write(fd, "alive\n", 6) != 6 || close(fd) < 0 || rename(next, path) < 0)
        err(1, "%s", next);
}

int main(int argc, char *argv[])
{
    if (argc != 2)
        return 2;
    int schedstat = open("/proc/self/schedstat", O_RDONLY | O_CLOEXEC);
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    double longest_s = 0;

    for (unsigned round = 1; !input.revents; round++) {
        double started_s = own_time_s(schedstat);

        poll(&input, 1, PAUSE_MS);
        replace_file(argv[1]);
        if (round % FORK_EVERY == 0 && fork() == 0)
            _exit(0);
        double took_s = own_time_s(schedstat) - started_s - PAUSE_MS / 1e3;

        if (took_s > longest_s)
            longest_s = took_s;
        wait(NULL);
    }
    printf("%f\n", longest_s);
    return 0;
}
