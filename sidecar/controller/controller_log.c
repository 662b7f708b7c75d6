#include "controller/controller_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/un.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define FILE_FLAGS (O_CLOEXEC | O_NOCTTY | O_NOFOLLOW | O_NONBLOCK)

/* ---------------------------------------------------------------- the file */

static uint64_t find_limit(int fd, uint64_t size)
{
    struct statvfs v;

    if (fstatvfs(fd, &v) < 0 || v.f_blocks == 0)
        return CONTROLLER_LOG_MAX_BYTES;
    return min_u64(CONTROLLER_LOG_MAX_BYTES, (size + (uint64_t)v.f_bavail * v.f_frsize) / 4);
}

/* Works in place, because other processes may append to the file. */
static void keep_end(int fd, off_t size, off_t kept)
{
    char buffer[8192];
    off_t done = 0;

    while (done < kept) {
        ssize_t n = pread(fd, buffer, min_u64(sizeof buffer, (uint64_t)(kept - done)), size - kept + done);

        if (n <= 0 || pwrite(fd, buffer, (size_t)n, done) != n)
            break;
        done += n;
    }
    if (ftruncate(fd, done) < 0)
        errno = 0; /* the next write tries again */
}

void controller_log_restrict(const char *run_dir)
{
    _cleanup_(closep) int fd = open(FSIO_PATH(run_dir, RUN_CONTROLLER_LOG), O_RDWR | FILE_FLAGS);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return;
    uint64_t limit = find_limit(fd, (uint64_t)st.st_size);

    if (st.st_mode & (S_IRWXG | S_IRWXO))
        fchmod(fd, 0600);
    if ((uint64_t)st.st_size > limit)
        keep_end(fd, st.st_size, (off_t)(limit / 2));
}

static int open_file(const char *run_dir)
{
    _cleanup_(closep) int fd =
        open(FSIO_PATH(run_dir, RUN_CONTROLLER_LOG), O_WRONLY | O_APPEND | O_CREAT | FILE_FLAGS, 0600);

    return fd < 0 || fchmod(fd, 0600) < 0 ? -1 : steal_fd(&fd);
}

/* Opens the file each time, so that an operator may delete it. */
static void write_file(const char *run_dir, const char *text, size_t length)
{
    _cleanup_(closep) int fd = run_dir[0] ? open_file(run_dir) : -1;

    if (fd < 0)
        return;
    fsio_write_all(fd, text, length);
    controller_log_restrict(run_dir);
}

int controller_log_open(const char *run_dir, const struct tree *tree)
{
    const char *path = FORMAT(64, "/proc/%d/fd/%d", (int)pidref_pid(tree->outer), CONTROLLER_LOG_FD);
    struct stat st;

    if (!pidref_alive(tree->outer) || stat(path, &st) < 0 || !S_ISFIFO(st.st_mode))
        return open_file(run_dir);
    return open(path, O_WRONLY | O_CLOEXEC);
}

/* ---------------------------------------------------------------- the journal */

/* The systemd service that we belong to, or "". */
static const char *find_own_unit(char *text, size_t size)
{
    const char *unit = "";

    if (fsio_read("/proc/self/cgroup", text, size, NULL) < 0)
        return unit;
    for (const char *name; (name = strsep(&text, "/\n"));)
        if (strcmp(strrchr(name, '.') ?: "", ".service") == 0)
            unit = name;
    return unit;
}

static bool send_text(int fd, const char *text, size_t length)
{
    return send(fd, text, length, MSG_NOSIGNAL) == (ssize_t)length;
}

/*
 * Like sd_journal_stream_fd(), but it does not block. It also names our unit: after a failed start we may end
 * before the journal looks that up.
 */
static int connect_journal(const struct controller_log *log)
{
    _cleanup_(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int buffer_bytes = 8 << 20; /* as for a unit */
    char cgroups[4096];
    /* Identifier, unit, priority, "a line may begin with its priority", and three kinds of forwarding. */
    const char *header =
        FORMAT(512, "%s\n%s\n6\n1\n0\n0\n0\n", log->lease, find_own_unit(cgroups, sizeof cgroups));

    snprintf(address.sun_path, sizeof address.sun_path, "%s", log->journal_socket);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &buffer_bytes, sizeof buffer_bytes) < 0)
        setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
    return send_text(fd, header, strlen(header)) ? steal_fd(&fd) : -1;
}

/* The second try is for a journal that has restarted. */
static bool send_to_journal(struct controller_log *log, const char *text, size_t length)
{
    for (int tries = 0; tries < 2; tries++) {
        if (log->journal_fd < 0)
            log->journal_fd = connect_journal(log);
        errno = 0;
        if (log->journal_fd >= 0 && send_text(log->journal_fd, text, length))
            return true;
        /* NOLINTNEXTLINE(clang-analyzer-unix.Errno): a short send() leaves it 0 */
        if (errno == 0 || errno == EAGAIN)
            return false;
        close(steal_fd(&log->journal_fd));
    }
    return false;
}

/* Counts the lines of @text. Returns the length of those that the rate limit allows. */
static size_t take_lines(struct controller_log *log, const char *text, size_t length)
{
    size_t taken = 0;

    if (clocks_boot_ns() >= log->window_end_ns) {
        log->window_end_ns = clocks_boot_ns() + CONTROLLER_LOG_JOURNAL_WINDOW_NS;
        log->window_lines = 0;
    }
    while (taken < length && log->window_lines < CONTROLLER_LOG_JOURNAL_LINES)
        log->window_lines += text[taken++] == '\n';
    return taken;
}

static bool report_gap(struct controller_log *log)
{
    const char *notice = FORMAT(PATH_MAX + 128,
                                "\ngalera-lease: the controller prints too fast, so lines are missing here. "
                                "The newest are in %s/" RUN_CONTROLLER_LOG "\n",
                                log->run_dir);

    return send_to_journal(log, notice, strlen(notice));
}

static void write_journal(struct controller_log *log, const char *text, size_t length)
{
    size_t allowed = take_lines(log, text, length);

    if (log->has_gap)
        log->has_gap = !report_gap(log);
    if (allowed == 0 || log->has_gap)
        return;
    if (!send_to_journal(log, text, allowed) || log->window_lines == CONTROLLER_LOG_JOURNAL_LINES)
        log->has_gap = !report_gap(log);
}

void controller_log_write(struct controller_log *log, const char *text, size_t length)
{
    write_file(log->run_dir, text, length);
    if (log->journal_socket)
        write_journal(log, text, length);
}
