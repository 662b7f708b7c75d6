/*
 * Stands in for a vendor's controller. It logs a line every 5 ms, and so does its child, which ignores
 * SIGTERM.
 *
 *     vendor [--pidfile FILE]         daemonizes and writes FILE, as Type=forking expects
 *     vendor --sigterm-ends-child     its child ends on SIGTERM, too
 *
 * Each line is "MICROSECONDS RUN EPOCH", in $ACTIVITY_LOG or in /var/log/activity. RUN is the main process,
 * also in the child's lines; EPOCH is "-" if the environment has no epoch.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define PAUSE_US 5000

static volatile sig_atomic_t terminated;

static void on_sigterm(int signal)
{
    (void)signal;
    terminated = 1;
}

static void log_activity(int log, pid_t run)
{
    const char *epoch = getenv("GALERA_LEASE_EPOCH");
    struct timespec now;
    char line[96];

    clock_gettime(CLOCK_REALTIME, &now);
    int length = snprintf(line, sizeof line, "%lld %d %s\n", now.tv_sec * 1000000LL + now.tv_nsec / 1000,
                          (int)run, epoch ? epoch : "-");

    if (write(log, line, (size_t)length) < 0)
        _exit(1);
}

/* The parent writes the pid of the main process, for systemd. */
static void daemonize(const char *pidfile)
{
    pid_t child = fork();

    if (child != 0) {
        FILE *f = fopen(pidfile, "w");

        if (f) {
            fprintf(f, "%d\n", (int)child);
            fclose(f);
        }
        _exit(f ? 0 : 1);
    }
    setsid();
}

int main(int argc, char *argv[])
{
    const char *path = getenv("ACTIVITY_LOG");
    int log = open(path ? path : "/var/log/activity", O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);

    if (argc == 3 && strcmp(argv[1], "--pidfile") == 0)
        daemonize(argv[2]);
    if (argc != 2 || strcmp(argv[1], "--sigterm-ends-child") != 0)
        signal(SIGTERM, SIG_IGN);
    pid_t run = getpid();

    if (fork() == 0)
        for (;; usleep(PAUSE_US))
            log_activity(log, run);
    signal(SIGTERM, on_sigterm);
    for (; !terminated; usleep(PAUSE_US))
        log_activity(log, run);
    return 0;
}
