#include "controller/systemd/reload_watch.h"

#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "util/cleanup.h"
#include "util/macro.h"

#define STACK_SIZE ((size_t)128 * 1024)

static void make_file(const struct reload_watch *w)
{
    mknod(w->path, S_IFREG | 0644, 0);
}

/* Each reload begins with new directories for the generators (systemd.generator(7)). */
static bool has_reloaded(int fd)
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

static void run(void *userdata)
{
    struct reload_watch *w = userdata;
    struct pollfd fds[] = {{.fd = w->inotify_fd, .events = POLLIN}, {.fd = w->stop_fd, .events = POLLIN}};

    while (poll(fds, ARRAY_SIZE(fds), -1) < 0 || fds[1].revents == 0)
        if (has_reloaded(w->inotify_fd)) {
            w->count++;
            make_file(w);
            eventfd_write(w->event_fd, 1);
        }
}

static void close_descriptors(struct reload_watch *w)
{
    closep(&w->inotify_fd);
    closep(&w->stop_fd);
    closep(&w->event_fd);
}

bool reload_watch_open(struct reload_watch *w, const char *path)
{
    if (w->is_open)
        return true;
    snprintf(w->path, sizeof w->path, "%s", path);
    w->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    w->stop_fd = eventfd(0, EFD_CLOEXEC);
    w->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    w->is_open = w->stop_fd >= 0 && w->event_fd >= 0 &&
                 inotify_add_watch(w->inotify_fd, "/run/systemd", IN_CREATE | IN_DELETE) >= 0 &&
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
        unlink(w->path);
    if (w->count != count)
        make_file(w);
}
