#include "optional/web/http/double_buffer.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/fsio.h"

struct copy {
    size_t size;
    char data[BUFFER_PART_MAX]; /* only the pages in use cost memory */
};

struct double_buffer {
    _Atomic uint64_t versions[BUFFER_PARTS]; /* copies[part][version % 2] is the newest complete copy */
    struct copy copies[BUFFER_PARTS][2];
};

int double_buffer_create(struct double_buffer **ret, int *ret_fd)
{
    _cleanup_(closep) int fd = memfd_create("galera-lease-board", MFD_CLOEXEC);

    if (fd < 0 || ftruncate(fd, sizeof(struct double_buffer)) < 0)
        return -errno;
    _cleanup_(closep) int read_only = fsio_reopen_read_only(fd);

    if (read_only < 0)
        return read_only;
    struct double_buffer *b = mmap(NULL, sizeof *b, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (b == MAP_FAILED)
        return -errno;
    *ret = b;
    *ret_fd = steal_fd(&read_only);
    return 0;
}

int double_buffer_map(int fd, const struct double_buffer **ret)
{
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    if (st.st_size != (off_t)sizeof(struct double_buffer))
        return -EBADMSG;
    const struct double_buffer *b = mmap(NULL, sizeof *b, PROT_READ, MAP_SHARED, fd, 0);

    if (b == MAP_FAILED)
        return -errno;
    *ret = b;
    return 0;
}

void double_buffer_write(struct double_buffer *b, enum double_buffer_part part, const void *data, size_t size)
{
    /*
     * Adding 0 acts as a memory barrier. The reader must see the previous version before we overwrite the
     * older copy.
     */
    uint64_t next = atomic_fetch_add(&b->versions[part], 0) + 1;
    struct copy *copy = &b->copies[part][next % 2];

    copy->size = size < BUFFER_PART_MAX ? size : BUFFER_PART_MAX;
    memcpy(copy->data, data, copy->size);
    atomic_store(&b->versions[part], next);
}

bool double_buffer_read(const struct double_buffer *b, enum double_buffer_part part, uint64_t *version,
                        void *buf, size_t room)
{
    uint64_t newest = atomic_load(&b->versions[part]);

    if (newest == *version)
        return false;
    do {
        const struct copy *copy = &b->copies[part][newest % 2];
        size_t size = *(const volatile size_t *)&copy->size;

        *version = newest;
        memcpy(buf, copy->data, size < room ? size : room);
        __sync_synchronize();
        newest = atomic_load(&b->versions[part]);
    } while (newest != *version);
    return true;
}
