/*
 * Preloaded: getrandom() fails while the file $NOENTROPY exists. A sidecar needs random bytes, so a test can
 * cause a failed assertion this way. While the file $SLOWENTROPY exists, getrandom() blocks the event loop
 * for 300 ms.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

ssize_t getrandom(void *buf, size_t length, unsigned flags)
{
    const char *path = getenv("NOENTROPY");

    if (path && access(path, F_OK) == 0) {
        errno = ENOSYS;
        return -1;
    }
    path = getenv("SLOWENTROPY");
    if (path && access(path, F_OK) == 0)
        nanosleep(&(struct timespec){.tv_nsec = 300000000}, NULL);
    return syscall(SYS_getrandom, buf, length, flags);
}
