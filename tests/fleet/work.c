/*
 * The work of a controller, in one process:
 *
 *     work NAME [GRACE [DURATION]]
 *
 * Appends a line "MICROSECONDS RUN EPOCH" to /var/log/work/NAME every 25 ms, in the format of vendor.c. It
 * exits GRACE seconds after SIGTERM, or DURATION seconds after its start, or when the test removes the file.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define PAUSE_US 25000
#define US_PER_S 1000000LL

static volatile sig_atomic_t terminated;

static void terminate(int signal)
{
    (void)signal;
    terminated = 1;
}

static long long now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * US_PER_S + now.tv_nsec / 1000;
}

int main(int argc, char *argv[])
{
    const char *epoch = getenv("GALERA_LEASE_EPOCH");
    long long start = now_us();
    long long grace = (argc > 2 ? strtoll(argv[2], NULL, 10) : 0) * US_PER_S;
    long long end = start + (argc > 3 ? strtoll(argv[3], NULL, 10) : 3600) * US_PER_S;

    if (argc < 2 || chdir("/var/log/work") < 0)
        return 2;
    int log = open(argv[1], O_WRONLY | O_APPEND | O_CLOEXEC);

    signal(SIGTERM, terminate);
    for (; access(argv[1], F_OK) == 0; usleep(PAUSE_US)) {
        long long now = now_us();

        if (dprintf(log, "%lld %lld %s\n", now, start, epoch ? epoch : "-") < 0)
            return 1;
        if (terminated && now + grace < end)
            end = now + grace;
        if (now >= end)
            return 0;
    }
    return 1;
}
