#include "lease/state/leader_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/hash.h"

#define READ_TRIES 100 /* a read during a write can see a wrong hash, and is then repeated */

struct record {
    struct leader_times times;
    uint64_t hash;
};

/* Makes the file readable for others only after we have locked it. A reader's lock could block ours. */
int leader_file_create(const char *path)
{
    const struct flock lock = {.l_type = F_WRLCK};

    unlink(path);
    _cleanup_(closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    return fd < 0 || fcntl(fd, F_SETLK, &lock) < 0 || fchmod(fd, 0644) < 0 ? -errno : steal_fd(&fd);
}

int leader_file_write(int fd, const struct leader_times *times)
{
    const struct record record = {*times, hash_bytes(HASH_INIT, times, sizeof *times)};
    ssize_t size = pwrite(fd, &record, sizeof record, 0);

    return size < 0 ? -errno : size == sizeof record ? 0 : -ENOSPC;
}

int leader_file_read(const char *path, struct leader_times *ret)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    for (unsigned i = 0; i < READ_TRIES; i++) {
        struct flock lock = {.l_type = F_RDLCK};
        struct record record = {};
        ssize_t size = pread(fd, &record, sizeof record, 0);

        if (size < 0 || fcntl(fd, F_GETLK, &lock) < 0)
            return -errno;
        if (size == 0 || lock.l_type == F_UNLCK)
            return 0;
        *ret = record.times;
        if (record.hash == hash_bytes(HASH_INIT, ret, sizeof *ret))
            return 1;
        clocks_sleep(NS_PER_MS);
    }
    return -EBADMSG;
}
