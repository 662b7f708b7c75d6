#include "util/fsio.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/unreadable.h"

#define WRITER_WAIT_MS 250 /* a writer may be started together with us */

const char *fsio_join(const char *dir, const char *name, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, "%s/%s", dir, name);
    return ret;
}

/*
 * Notes a failed read for unreadable.h. Skips /proc and /sys, where an error can be a normal answer. Returns
 * 0, so that it can be the error callback of glob().
 */
static int note_failure(const char *path, int error)
{
    if (!starts_with(path, "/proc/") && !starts_with(path, "/sys/"))
        unreadable_note(path, error);
    return 0;
}

int fsio_glob(const char *path, const char *pattern, int flags, glob_t *ret)
{
    char buf[2 * PATH_MAX];
    struct strbuf escaped;

    strbuf_init(&escaped, buf, sizeof buf);
    for (; *path; path++)
        strbuf_add(&escaped, "%s%c", strchr("*?[\\", *path) ? "\\" : "", *path);
    strbuf_add(&escaped, "%s", pattern);
    return strbuf_length_or_error(&escaped) < 0 ? GLOB_NOSPACE : glob(buf, flags, note_failure, ret);
}

bool fsio_exists(const char *path)
{
    if (access(path, F_OK) == 0)
        return true;
    note_failure(path, errno);
    return false;
}

/* Does the pipe @fd have a writer within @wait_ms, or has it had one? Takes nothing out of it. */
static bool has_writer(int fd, int wait_ms)
{
    int copy[2];

    if (TEMP_FAILURE_RETRY(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms)) > 0)
        return true;
    if (pipe2(copy, O_CLOEXEC) < 0)
        return false;
    bool is_open = tee(fd, copy[1], 1, SPLICE_F_NONBLOCK) != 0; /* 0: the end, as from read() */

    close(copy[0]);
    close(copy[1]);
    return is_open;
}

/* Without O_NONBLOCK, open() would wait for a FIFO's writer for ever. The reads block as usual. */
static int open_input(const char *path, int wait_ms)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || fcntl(fd, F_SETFL, 0) < 0)
        return -errno;
    return S_ISFIFO(st.st_mode) && !has_writer(fd, wait_ms) ? -FSIO_NO_WRITER : steal_fd(&fd);
}

FILE *fsio_fopen(const char *path)
{
    int fd = open_input(path, WRITER_WAIT_MS);
    FILE *f = fd < 0 ? NULL : fdopen(fd, "r");

    if (fd < 0)
        errno = -fd;
    else if (!f)
        close(fd);
    return f;
}

bool fsio_lacks_writer(const char *path)
{
    struct stat st;
    _cleanup_(closep) int fd = stat(path, &st) == 0 && S_ISFIFO(st.st_mode) ? open_input(path, 0) : -1;

    return fd == -FSIO_NO_WRITER;
}

const char *fsio_strerror(int error)
{
    return error == FSIO_NO_WRITER ? "it is a FIFO without a writer" : strerror(error);
}

static int read_file(const char *path, char *buf, size_t size, size_t *ret_length)
{
    _cleanup_(closep) int fd = open_input(path, WRITER_WAIT_MS);
    size_t length = 0;

    if (fd < 0)
        return fd;
    for (;;) {
        ssize_t n = TEMP_FAILURE_RETRY(read(fd, buf + length, size - length));

        if (n < 0)
            return -errno;
        if (n == 0)
            break;
        length += (size_t)n;
        if (length == size)
            return -EFBIG;
    }
    buf[length] = '\0';
    if (ret_length)
        *ret_length = length;
    return 0;
}

int fsio_read(const char *path, char *buf, size_t size, size_t *ret_length)
{
    int r = read_file(path, buf, size, ret_length);

    if (r < 0 && r != -EFBIG)
        note_failure(path, -r);
    return r;
}

ssize_t fsio_read_end(const char *path, char *ret, size_t size)
{
    struct stat st;
    bool is_file = stat(path, &st) == 0 && S_ISREG(st.st_mode);
    _cleanup_(closep) int fd = is_file ? open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK) : -1;
    ssize_t n = fd < 0 ? -1 : pread(fd, ret, size - 1, (off_t)sub_u64((uint64_t)st.st_size, size - 1));

    ret[n > 0 ? n : 0] = '\0';
    return n;
}

bool fsio_read_beginning(const char *path, char *buf, size_t size)
{
    int r = fsio_read(path, buf, size, NULL);

    buf[size - 1] = '\0';
    return r == 0 || r == -EFBIG;
}

int fsio_write_all(int fd, const char *text, size_t length)
{
    while (length > 0) {
        ssize_t n = TEMP_FAILURE_RETRY(write(fd, text, length));

        if (n < 0)
            return -errno;
        text += n;
        length -= (size_t)n;
    }
    return 0;
}

int fsio_sync_parent(const char *path)
{
    char copy[PATH_MAX];

    snprintf(copy, sizeof copy, "%s", path);
    _cleanup_(closep) int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

int fsio_replace(const char *path, const char *text, size_t length, unsigned mode, bool durable)
{
    char tmp[PATH_MAX];

    if (snprintf(tmp, sizeof tmp, "%s.tmp", path) >= (int)sizeof tmp)
        return -ENAMETOOLONG;
    _cleanup_(closep) int fd = open(tmp, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);

    if (fd < 0)
        return -errno;
    int r = fsio_write_all(fd, text, length);

    if (r == 0 && durable && fsync(fd) < 0)
        r = -errno;
    if (r == 0 && rename(tmp, path) < 0)
        r = -errno;
    if (r < 0) {
        unlink(tmp);
        return r;
    }
    return durable ? fsio_sync_parent(path) : 0;
}

int fsio_replace_printf(const char *path, unsigned mode, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    int length = vsnprintf(text, sizeof text, format, args);

    va_end(args);
    return (size_t)length < sizeof text ? fsio_replace(path, text, (size_t)length, mode, false) : -EFBIG;
}

int fsio_overwrite_in_place(const char *path, const char *text, size_t length)
{
    _cleanup_(closep) int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return -errno;
    if (st.st_size != (off_t)length)
        return -EFBIG;
    ssize_t n = pwrite(fd, text, length, 0);

    return n < 0 ? -errno : (size_t)n == length ? 0 : -EIO;
}

int fsio_write_kernel_file(const char *path, const char *value)
{
    _cleanup_(closep) int fd = open(path, O_WRONLY | O_CLOEXEC);

    return fd < 0 ? -errno : fsio_write_all(fd, value, strlen(value));
}

void fsio_empty_dir(const char *path)
{
    _cleanup_(closedirp) DIR *dir = opendir(path);

    for (const struct dirent *e; dir && (e = readdir(dir));)
        unlinkat(dirfd(dir), e->d_name, 0);
}

int fsio_mkdir_p(const char *path, unsigned mode)
{
    char part[PATH_MAX];

    if (snprintf(part, sizeof part, "%s", path) >= (int)sizeof part)
        return -ENAMETOOLONG;
    for (char *p = part + 1;; p++) {
        if (*p != '/' && *p != '\0')
            continue;
        char end = *p;

        *p = '\0';
        /*
         * The sync is best effort. Without it, a power cut could lose the new directory with all its files.
         */
        if (mkdir(part, mode) == 0)
            fsio_sync_parent(part);
        else if (errno != EEXIST)
            return -errno;
        if (end == '\0')
            return 0;
        *p = end;
    }
}

int fsio_mkdir_public(const char *path)
{
    mode_t mask = umask(022);
    int r = fsio_mkdir_p(path, 0755);

    umask(mask);
    return r;
}

int fsio_reopen_read_only(int fd)
{
    char path[32];

    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int copy = open(path, O_RDONLY | O_CLOEXEC);

    return copy < 0 ? -errno : copy;
}

int fsio_check_writable(const char *path)
{
    char nearest[PATH_MAX];
    struct statvfs fs;
    struct stat st;

    snprintf(nearest, sizeof nearest, "%s", path);
    while (access(nearest, W_OK) < 0) {
        char *slash = strrchr(nearest, '/');

        if (errno == EROFS || errno == EACCES || errno == EPERM || errno == ENOTDIR)
            return -errno;
        if (errno != ENOENT || !slash) {
            unreadable_note(nearest, errno);
            return 0;
        }
        *slash = '\0';
    }
    if (strcmp(nearest, path) == 0)
        return stat(path, &st) == 0 && S_ISDIR(st.st_mode) ? -EISDIR : 0;
    return statvfs(nearest, &fs) == 0 && fs.f_files > 0 && fs.f_ffree == 0 ? -ENOSPC : 0;
}

static bool is_root_or_us(uid_t uid)
{
    return uid == 0 || uid == geteuid();
}

/* With an ACL, the group's bits of the mode are only a @mask. Its entries say who has those rights. */
static int acl_is_private(int fd, unsigned mask)
{
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[512];
    } acl;
    ssize_t size = fgetxattr(fd, "system.posix_acl_access", &acl, sizeof acl);

    if (size < 0)
        return errno == ENODATA || errno == EOPNOTSUPP ? 0 : -errno;
    for (size_t i = 0; i < sub_u64((size_t)size, sizeof acl.header) / sizeof acl.entries[0]; i++) {
        unsigned tag = le16toh(acl.entries[i].e_tag);
        bool of_others = tag == ACL_USER ? !is_root_or_us(le32toh(acl.entries[i].e_id))
                                         : tag == ACL_GROUP_OBJ || tag == ACL_GROUP;

        if (of_others && (le16toh(acl.entries[i].e_perm) & mask))
            return 0;
    }
    return size > 0;
}

int fsio_is_private(int fd)
{
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    if (!S_ISREG(st.st_mode) || !is_root_or_us(st.st_uid) || (st.st_mode & (S_IROTH | S_IWOTH)))
        return 0;
    unsigned mask = (st.st_mode & (S_IRGRP | S_IWGRP)) >> 3;

    return mask == 0 ? 1 : acl_is_private(fd, mask);
}

int fsio_is_private_to_owner(int fd)
{
    struct stat st;

    return fstat(fd, &st) < 0 ? -errno : S_ISREG(st.st_mode) && (st.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

bool fsio_is_locked(const char *path)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct flock lock = {.l_type = F_RDLCK};

    return fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

uint64_t fsio_fingerprint(const char *const paths[], size_t count)
{
    uint64_t sum = 0;
    struct stat st;

    for (size_t i = 0; i < count; i++)
        if (stat(paths[i], &st) == 0)
            sum += (uint64_t)st.st_mtim.tv_sec * 1000000000 + (uint64_t)st.st_mtim.tv_nsec;
    return sum;
}
