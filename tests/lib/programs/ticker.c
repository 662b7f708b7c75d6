/*
 * A stand-in controller: every 10 ms it appends "BOOTTIME_NS PID EPOCH" to its file. An observer outside the
 * sidecars reads which controller ran when.
 *
 *     ticker FILE [--late MS] [--daemonize] [--exit-after MS] [--ends-after MS]
 *
 * --late: waits MS before its first tick.
 * --daemonize: forks twice, calls setsid and ignores TERM. Only killing all remaining processes ends it.
 * --ends-after: keeps acting for MS after TERM, then exits.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static uint64_t now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_BOOTTIME, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static volatile sig_atomic_t got_sigterm;

static void on_term(int number)
{
    (void)number;
    got_sigterm = 1;
}

static void daemonize(void)
{
    signal(SIGTERM, SIG_IGN);
    for (int i = 0; i < 2; i++) {
        pid_t pid = fork();

        if (pid < 0)
            exit(1);
        if (pid > 0)
            _exit(0);
        setsid();
    }
}

static void wait_ms(uint64_t ms)
{
    nanosleep(&(struct timespec){.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000},
              NULL);
}

int main(int argc, char *argv[])
{
    const char *epoch = getenv("GALERA_LEASE_EPOCH");
    uint64_t end = UINT64_MAX, late_ms = 0, more_ms = 0;

    if (argc < 2 || !epoch)
        return 2;
    for (int i = 2; i < argc; i++) {
        if (strcmp(argv[i], "--daemonize") == 0)
            daemonize();
        else if (strcmp(argv[i], "--exit-after") == 0 && i + 1 < argc)
            end = now_ns() + strtoull(argv[++i], NULL, 10) * 1000000u;
        else if (strcmp(argv[i], "--late") == 0 && i + 1 < argc)
            late_ms = strtoull(argv[++i], NULL, 10);
        else if (strcmp(argv[i], "--ends-after") == 0 && i + 1 < argc)
            more_ms = strtoull(argv[++i], NULL, 10);
    }
    if (more_ms != 0)
        signal(SIGTERM, on_term);
    int fd = open(argv[1], O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);

    wait_ms(late_ms);
    while (fd >= 0 && now_ns() < end) {
        char line[96];
        int n = snprintf(line, sizeof line, "%" PRIu64 " %d %s\n", now_ns(), (int)getpid(), epoch);

        if (write(fd, line, (size_t)n) != n)
            return 1;
        wait_ms(10);
        if (got_sigterm && end == UINT64_MAX)
            end = now_ns() + more_ms * 1000000u;
    }
    return 1;
}
