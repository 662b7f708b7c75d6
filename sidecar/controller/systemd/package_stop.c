#include "controller/systemd/package_stop.h"

#include <fcntl.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

static const char *const files[] = {
    [PACKAGE_STOPPED] = RUN_PACKAGE_STOPPED, [PACKAGE_OTHERS_RUN] = RUN_PACKAGE_OTHERS_RUN,
    [PACKAGE_LOCK] = RUN_PACKAGE_LOCK,       [PACKAGE_RELEASED] = RUN_PACKAGE_RELEASED,
    [PACKAGE_AWAITED] = RUN_PACKAGE_AWAITED,
};

/* A flag is an empty file, so it can be created even if run_dir is full. */
static int create(const char *run_dir, enum package_flag flag)
{
    return open(FSIO_PATH(run_dir, files[flag]), O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
                0600);
}

bool package_stop_set(const char *run_dir, enum package_flag flag)
{
    _cleanup_(closep) int fd = create(run_dir, flag);

    return fd >= 0;
}

void package_stop_unset(const char *run_dir, enum package_flag flag)
{
    unlink(FSIO_PATH(run_dir, files[flag]));
}

bool package_stop_has(const char *run_dir, enum package_flag flag)
{
    return fsio_exists(FSIO_PATH(run_dir, files[flag]));
}

void package_stop_clear(const char *run_dir)
{
    for (enum package_flag flag = 0; flag < ARRAY_SIZE(files); flag++)
        package_stop_unset(run_dir, flag);
}

int package_stop_hold(const char *run_dir)
{
    int fd = create(run_dir, PACKAGE_LOCK);

    if (fd < 0 || fcntl(fd, F_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0)
        return fd;
    close(fd);
    return -1;
}

bool package_stop_is_held(const char *run_dir)
{
    return fsio_is_locked(FSIO_PATH(run_dir, files[PACKAGE_LOCK])) &&
           !package_stop_has(run_dir, PACKAGE_RELEASED);
}
