#include "controller/reload_sign.h"

#include <errno.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define SIGN_PATH(run_dir, epoch) FSIO_PATH(FSIO_PATH(run_dir, RUN_TIMERS_BLOCKS), RELOAD_SIGN_NAME(epoch))

int reload_sign_open(void)
{
    _cleanup_(closep) int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

    return fd < 0 || inotify_add_watch(fd, "/run/systemd", IN_CREATE | IN_DELETE) < 0 ? -errno
                                                                                      : steal_fd(&fd);
}

/* Each reload begins with new directories for the generators (systemd.generator(7)). */
bool reload_sign_is_due(int fd)
{
    alignas(struct inotify_event) char buffer[4096];
    ssize_t length = read(fd, buffer, sizeof buffer);
    const struct inotify_event *e;

    for (ssize_t at = 0; at < length; at += (ssize_t)(sizeof *e + e->len)) {
        e = (const void *)(buffer + at);
        if ((e->mask & IN_Q_OVERFLOW) || (e->len > 0 && starts_with(e->name, "generator")))
            return true;
    }
    return false;
}

void reload_sign_make(const char *run_dir, uint64_t epoch)
{
    mknod(SIGN_PATH(run_dir, epoch), S_IFREG | 0644, 0);
}

void reload_sign_remove(const char *run_dir, uint64_t epoch)
{
    unlink(SIGN_PATH(run_dir, epoch));
}
