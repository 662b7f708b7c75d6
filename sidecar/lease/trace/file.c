#include "lease/trace/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/cleanup.h"

#define TAIL_MAX 65536 /* maximum length of the last line in an existing file */

/* A sidecar that was killed may have left half a line. */
static int trim_partial_line(int fd, uint64_t *size)
{
    _cleanup_(freep) char *tail = malloc(TAIL_MAX);
    size_t length = *size < TAIL_MAX ? (size_t)*size : TAIL_MAX;

    if (!tail)
        return -ENOMEM;
    if (pread(fd, tail, length, (off_t)(*size - length)) != (ssize_t)length)
        return -EIO;
    if (length >= 8 && *size == length && memcmp(tail, "segment ", 8) != 0)
        return -EINVAL;
    const char *nl = memrchr(tail, '\n', length);

    if (!nl && *size > length)
        return -EINVAL;
    uint64_t trimmed_size = *size - length + (nl ? (size_t)(nl + 1 - tail) : 0);

    if (trimmed_size != *size && ftruncate(fd, (off_t)trimmed_size) < 0)
        return -errno;
    *size = trimmed_size;
    return 0;
}

/* Accepts only a trace or an empty file that this user owns. */
static int check_is_own_trace(int fd, uint64_t *ret_size)
{
    char first[8];
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    if (!S_ISREG(st.st_mode) || st.st_uid != geteuid())
        return -EINVAL;
    if (st.st_size > 0) {
        ssize_t n = pread(fd, first, sizeof first, 0);

        if (n < 0)
            return -errno;
        if (n != sizeof first || memcmp(first, "segment ", sizeof first) != 0)
            return -EINVAL;
    }
    *ret_size = (uint64_t)st.st_size;
    return 0;
}

int trace_file_open(const char *path, uint64_t *ret_size)
{
    _cleanup_(closep) int fd =
        open(path, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    int r = check_is_own_trace(fd, ret_size);

    if (r < 0)
        return r;
    if (flock(fd, LOCK_EX | LOCK_NB) < 0)
        return -errno;
    r = *ret_size > 0 ? trim_partial_line(fd, ret_size) : 0;
    return r < 0 ? r : steal_fd(&fd);
}

int trace_file_check_replaceable(const char *path)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    uint64_t size;

    if (fd < 0 && (errno == ELOOP || errno == EACCES || errno == ENXIO))
        return -EEXIST;
    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    int r = check_is_own_trace(fd, &size);

    return r == -EINVAL ? -EEXIST : r;
}
