#include "controller/systemd/package_stop.h"

#include <fcntl.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"

static const char *const files[] = {
    [PACKAGE_STOPPED] = "package.stopped", [PACKAGE_OTHERS_RUN] = "package.others-run",
    [PACKAGE_LOCK] = "package.lock",       [PACKAGE_RELEASED] = "package.released",
    [PACKAGE_AWAITED] = "package.awaited",
};

/* An empty file fits into a full run_dir. */
static int create(const char *run_dir, enum package_mark mark)
{
    return open(FSIO_PATH(run_dir, files[mark]), O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
                0600);
}

bool package_stop_mark(const char *run_dir, enum package_mark mark)
{
    _cleanup_(closep) int fd = create(run_dir, mark);

    return fd >= 0;
}

void package_stop_unmark(const char *run_dir, enum package_mark mark)
{
    unlink(FSIO_PATH(run_dir, files[mark]));
}

bool package_stop_has(const char *run_dir, enum package_mark mark)
{
    return fsio_exists(FSIO_PATH(run_dir, files[mark]));
}

void package_stop_clear(const char *run_dir)
{
    for (enum package_mark mark = 0; mark < ARRAY_SIZE(files); mark++)
        package_stop_unmark(run_dir, mark);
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
