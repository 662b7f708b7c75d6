#include "util/write_probe.h"

#include <stdint.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "util/fsio.h"

#define AMPLE_FREE_BYTES  (UINT64_C(1) << 20)
#define AMPLE_FREE_INODES 16

bool write_probe_is_needless(const char *directory)
{
    struct statvfs v;

    return statvfs(directory, &v) == 0 && access(directory, W_OK) == 0 &&
           (v.f_blocks == 0 || (uint64_t)v.f_bavail * v.f_frsize >= AMPLE_FREE_BYTES) &&
           (v.f_files == 0 || v.f_favail >= AMPLE_FREE_INODES);
}

int write_probe(const char *directory, const char *name)
{
    static const char text[WRITE_PROBE_SIZE] = "galera-lease tests whether it can write here\n";
    const char *path = FSIO_PATH(directory, name);
    int r = fsio_replace(path, text, sizeof text, 0600, true);

    unlink(path);
    return r;
}
