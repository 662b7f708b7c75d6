#pragma once
/*
 * The sidecar's side of controller/reload_sign.h: it makes the sign, counts the reloads, and removes it. It
 * has a thread of its own, because systemd answers no call during a reload.
 */
#include <stdatomic.h>

#include "util/thread.h"

/* Zero-initialise it. It must not move while it is open. */
struct reload_watch {
    bool is_open;
    int inotify_fd, stop_fd, event_fd;
    atomic_uint count;
    const char *run_dir;
    uint64_t epoch;
    struct thread thread;
};

/* Does nothing if it is open. False: no reload will be seen. */
bool reload_watch_open(struct reload_watch *watch, const char *run_dir, uint64_t epoch);
void reload_watch_close(struct reload_watch *watch);

/* Readable after a reload has begun, until reload_watch_count(); negative while the watch is closed. */
int reload_watch_fd(const struct reload_watch *watch);

/* Rises with each reload. An answer to a later call to systemd shows the state after those reloads. */
unsigned reload_watch_count(struct reload_watch *watch);

/* Removes the sign, unless a reload has begun since @count. */
void reload_watch_clear(struct reload_watch *watch, unsigned count);
