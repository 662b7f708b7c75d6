#include "controller/systemd/reload_watch.h"

#include <poll.h>
#include <sys/eventfd.h>

#include "controller/reload_sign.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define STACK_SIZE ((size_t)128 * 1024)

static void run(void *userdata)
{
    struct reload_watch *w = userdata;
    struct pollfd fds[] = {{.fd = w->inotify_fd, .events = POLLIN}, {.fd = w->stop_fd, .events = POLLIN}};

    while (poll(fds, ARRAY_SIZE(fds), -1) < 0 || fds[1].revents == 0)
        if (reload_sign_is_due(w->inotify_fd)) {
            w->count++;
            reload_sign_make(w->run_dir, w->epoch);
            eventfd_write(w->event_fd, 1);
        }
}

static void close_descriptors(struct reload_watch *w)
{
    closep(&w->inotify_fd);
    closep(&w->stop_fd);
    closep(&w->event_fd);
}

bool reload_watch_open(struct reload_watch *w, const char *run_dir, uint64_t epoch)
{
    if (w->is_open)
        return true;
    w->run_dir = run_dir;
    w->epoch = epoch;
    w->inotify_fd = reload_sign_open();
    w->stop_fd = eventfd(0, EFD_CLOEXEC);
    w->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    w->is_open = w->stop_fd >= 0 && w->event_fd >= 0 && w->inotify_fd >= 0 &&
                 thread_start(&w->thread, run, w, STACK_SIZE) == 0;
    if (!w->is_open)
        close_descriptors(w);
    return w->is_open;
}

void reload_watch_close(struct reload_watch *w)
{
    if (!w->is_open)
        return;
    eventfd_write(w->stop_fd, 1);
    thread_stop_and_join(&w->thread, THREAD_FOREVER);
    close_descriptors(w);
    w->is_open = false;
}

int reload_watch_fd(const struct reload_watch *w)
{
    return w->is_open ? w->event_fd : -1;
}

unsigned reload_watch_count(struct reload_watch *w)
{
    eventfd_t events;

    if (w->is_open)
        eventfd_read(w->event_fd, &events);
    return w->count;
}

void reload_watch_clear(struct reload_watch *w, unsigned count)
{
    if (w->count == count)
        reload_sign_remove(w->run_dir, w->epoch);
    if (w->count != count)
        reload_sign_make(w->run_dir, w->epoch);
}
