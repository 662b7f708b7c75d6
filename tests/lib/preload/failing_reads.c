/*
 * Preloaded into a verb. It lists each statement and each file that the verb reads in $READS_LOG, and makes
 * one of them fail. Unlike a proxy, it needs no other configuration, and works with TLS.
 *
 *     FAILING_STATEMENT="KEY N ERROR"   the Nth statement with that key gets ERROR from the server; 0: each
 *     FAILING_FILE=PATH                 each attempt to open or find that file gets EIO
 *     LATE_STATEMENT="KEY MS"           each statement with that key is sent so much later
 */
#undef _FORTIFY_SOURCE
#undef _FILE_OFFSET_BITS /* it would rename the functions */
#include <ctype.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errmsg.h>
#include <errno.h>
#include <fcntl.h>
#include <mysql.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REAL(function) ((typeof(&(function)))dlsym(RTLD_NEXT, #function))

static int log_fd = -1;
static unsigned long failing_key, failing_turn, failing_error, late_key, late_ms;

[[gnu::constructor]] static void start(void)
{
    char *text = getenv("FAILING_STATEMENT"), *late = getenv("LATE_STATEMENT");

    unsetenv("LD_PRELOAD"); /* not for hooks and systemctl */
    log_fd = openat(AT_FDCWD, getenv("READS_LOG") ?: "", O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC,
                    0600);
    if (late) {
        late_key = strtoul(late, &late, 10);
        late_ms = strtoul(late, &late, 10);
    }
    if (!text)
        return;
    failing_key = strtoul(text, &text, 10);
    failing_turn = strtoul(text, &text, 10);
    failing_error = strtoul(text, &text, 10);
}

/* The same in each run: numbers, nonces and hashes do not count. */
static unsigned key_of(const char *sql)
{
    unsigned key = 0;

    for (; *sql; sql++)
        if (!isxdigit((unsigned char)*sql))
            key = key * 31 + (unsigned char)*sql;
    return key;
}

int mysql_real_query(MYSQL *mysql, const char *q, unsigned long length)
{
    static atomic_ulong turns;
    bool fails = key_of(q) == failing_key && (++turns == failing_turn || failing_turn == 0);
    char refusal[128];

    dprintf(log_fd, "statement %d %u %.200s%c", fails, key_of(q), q, 0);
    if (key_of(q) == late_key)
        usleep((useconds_t)late_ms * 1000);
    if (fails && failing_error == CR_SERVER_LOST)
        shutdown(REAL(mysql_get_socket)(mysql), SHUT_RDWR);
    if (!fails || failing_error == CR_SERVER_LOST)
        return REAL(mysql_real_query)(mysql, q, length);
    snprintf(refusal, sizeof refusal,
             "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = %lu, MESSAGE_TEXT = 'injected fault'", failing_error);
    return REAL(mysql_real_query)(mysql, refusal, strlen(refusal));
}

static bool file_fails(const char *path)
{
    bool fails = path[0] && strcmp(path, getenv("FAILING_FILE") ?: "") == 0;

    if (log_fd >= 0)
        dprintf(log_fd, "file %d - %s%c", fails, path, 0);
    if (fails)
        errno = EIO;
    return fails;
}

int open64(const char *file, int oflag, ...)
{
    va_list args;

    va_start(args, oflag);
    mode_t mode = (oflag & O_CREAT) || (oflag & O_TMPFILE) == O_TMPFILE ? va_arg(args, mode_t) : 0;

    va_end(args);
    bool reads = (oflag & (O_ACCMODE | O_PATH | O_DIRECTORY)) == O_RDONLY;

    return reads && file_fails(file) ? -1 : REAL(open64)(file, oflag, mode);
}

FILE *fopen64(const char *filename, const char *modes)
{
    return modes[0] == 'r' && file_fails(filename) ? NULL : REAL(fopen64)(filename, modes);
}

DIR *opendir(const char *name)
{
    return file_fails(name) ? NULL : REAL(opendir)(name);
}

int access(const char *name, int type)
{
    return file_fails(name) ? -1 : REAL(access)(name, type);
}
