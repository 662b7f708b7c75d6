#include "util/log.h"

#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

#define LINE_MAX_BYTES 2048
#define HOOK_TEXT_SIZE (LINE_MAX_BYTES - 400) /* the rest is for the names of lease, hook and step */

static const char *const level_names[] = {"error", "warning", "info", "debug"};
static atomic_int max_level = LOG_LEVEL_INFO;
static log_backend_fn backend;
static enum { SINK_PLAIN, SINK_SOCKET, SINK_POLL } sink;
static atomic_uint lost_lines;

void log_set_level(enum log_level level)
{
    max_level = (int)level;
}

bool log_set_level_by_name(const char *name)
{
    for (unsigned i = 0; i < ARRAY_SIZE(level_names); i++)
        if (strcmp(name, level_names[i]) == 0) {
            max_level = (int)i;
            return true;
        }
    return false;
}

void log_set_backend(log_backend_fn fn)
{
    backend = fn;
}

void log_set_nonblocking(void)
{
    struct stat st;

    if (fstat(STDERR_FILENO, &st) < 0)
        return;
    if (S_ISSOCK(st.st_mode)) { /* the journal's stream: a socket cannot be reopened */
        sink = SINK_SOCKET;
        return;
    }
    _cleanup_(closep) int fd =
        open("/proc/self/fd/2", O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

    /*
     * Another user's pipe cannot be reopened: then poll before each write. A line is shorter than PIPE_BUF,
     * so a writable pipe takes it whole.
     */
    sink = fd >= 0 && dup2(fd, STDERR_FILENO) >= 0 ? SINK_PLAIN : SINK_POLL;
}

static bool write_line(const char *line, size_t length)
{
    struct pollfd writable = {.fd = STDERR_FILENO, .events = POLLOUT};
    ssize_t n;

    if (sink == SINK_SOCKET)
        n = send(STDERR_FILENO, line, length, MSG_DONTWAIT | MSG_NOSIGNAL);
    else if (sink == SINK_POLL && poll(&writable, 1, 0) <= 0)
        n = -1;
    else
        n = write(STDERR_FILENO, line, length);
    return n == (ssize_t)length;
}

static bool write_to_stderr(enum log_level level, const char *event, const char *message)
{
    char line[LINE_MAX_BYTES + 128], now[FORMAT_TIME_SIZE];

    snprintf(line, sizeof line, "ts=%sZ level=%s event=%s %s\n", format_utc_ms(clocks_wall_ms(), 'T', now),
             level_names[level], event, message);
    return write_line(line, strlen(line));
}

/*
 * Falls back to stderr if the backend fails. In a container the journal's socket may queue only ten entries,
 * so the rest of a burst reaches the journal through stderr.
 */
static bool write_entry(enum log_level level, const char *event, const char *message, const char *fields)
{
    return (backend && backend(level, event, message, fields)) || write_to_stderr(level, event, message);
}

/* A log that cannot be written must not stop the lease. So lost lines are only counted. */
static void deliver(enum log_level level, const char *event, const char *message, const char *fields)
{
    unsigned missing = atomic_exchange(&lost_lines, 0);
    char notice[96];

    snprintf(notice, sizeof notice, "lines=%u msg=\"The log could not be written, and lines were lost\"",
             missing);
    if (missing > 0 && !write_entry(LOG_LEVEL_WARNING, "log-lost", notice, ""))
        atomic_fetch_add(&lost_lines, missing + 1);
    else if (!write_entry(level, event, message, fields))
        atomic_fetch_add(&lost_lines, 1);
}

void log_emit(enum log_level level, const char *event, const char *msg, const char *hint, const char *format,
              ...)
{
    char message[LINE_MAX_BYTES], suffix[LINE_MAX_BYTES / 4];
    va_list args;

    if ((int)level > max_level)
        return;
    if (hint)
        snprintf(suffix, sizeof suffix, " msg=\"%s\" hint=\"%s\"", msg, hint);
    else
        snprintf(suffix, sizeof suffix, " msg=\"%s\"", msg);
    va_start(args, format);
    /* Long fields are cut, so that msg and hint still fit. */
    vsnprintf(message, sizeof message - strlen(suffix), format, args);
    va_end(args);
    strcat(message, suffix);
    utf8_sanitise(message);
    deliver(level, event, message, "");
}

void log_hook_output(enum log_level level, const char *lease, const char *hook, const char *step,
                     const char *line)
{
    char message[LINE_MAX_BYTES], fields[LINE_MAX_BYTES], text[HOOK_TEXT_SIZE];

    if ((int)level > max_level)
        return;
    snprintf(message, sizeof message, "lease=%s hook=%s step=%s line=%s msg=\"The hook printed a line\"",
             lease, hook, step, log_quote(line, text, sizeof text));
    utf8_sanitise(message);
    utf8_copy(text, sizeof text, line);
    snprintf(fields, sizeof fields, JOURNAL_HOOK_FIELD "=%s\n" JOURNAL_LINE_FIELD "=%s\n", hook, text);
    deliver(level, "hook-output", message, fields);
}

const char *log_quote(const char *text, char *buf, size_t size)
{
    size_t at = 0;

    if (size < 3)
        return "";
    buf[at++] = '"';
    while (*text) {
        size_t length = utf8_printable_length(text), step = length > 0 ? length : 1;
        bool escaped = *text == '"' || *text == '\\';

        if (at + step + 3 > size) /* keep room for a backslash, the closing quote and the NUL */
            break;
        if (escaped)
            buf[at++] = '\\';
        memcpy(buf + at, length > 0 ? text : "?", step);
        at += step;
        text += step;
    }
    buf[at++] = '"';
    buf[at] = '\0';
    return buf;
}

/* ------------------------------------------------------------------ the journal */

#define ENTRY_MAX (2 * LINE_MAX_BYTES + 512) /* room for a message, its own fields, and the common ones */

static char lease_name[64];
static struct sockaddr_un journal_address = {.sun_family = AF_UNIX};
static int journal_fd = -1;

/*
 * The journal takes one field per line; log_emit() has replaced any newline in @message. The socket is not
 * connected, so it still works after a restart of the journal.
 */
static bool send_to_journal(enum log_level level, const char *event, const char *message, const char *fields)
{
    static const int priorities[] = {3, 4, 6, 7};
    char entry[ENTRY_MAX];
    int n = snprintf(entry, sizeof entry,
                     "MESSAGE=%s %s\nPRIORITY=%d\nSYSLOG_IDENTIFIER=galera-lease\nGALERA_LEASE_NAME=%s\n"
                     "GALERA_LEASE_EVENT=%s\n%s",
                     event, message, priorities[level], lease_name, event, fields);

    return n < (int)sizeof entry && sendto(journal_fd, entry, (size_t)n, MSG_DONTWAIT | MSG_NOSIGNAL,
                                           (struct sockaddr *)&journal_address, sizeof journal_address) == n;
}

bool journal_is_used(void)
{
    return journal_fd >= 0;
}

void journal_init(const char *lease, const char *socket_path)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long device, inode;
    struct stat st;

    snprintf(lease_name, sizeof lease_name, "%s", lease);
    snprintf(journal_address.sun_path, sizeof journal_address.sun_path, "%s", socket_path);
    if (!stream || sscanf(stream, "%llu:%llu", &device, &inode) != 2 || fstat(STDERR_FILENO, &st) < 0 ||
        st.st_dev != device || st.st_ino != inode)
        return;
    if (journal_fd < 0)
        journal_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (journal_fd >= 0)
        log_set_backend(send_to_journal);
}
