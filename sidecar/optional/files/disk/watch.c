/* Learns from inotify that a synced path may have changed. Each scan renews the watches. */
#include <errno.h>
#include <sys/inotify.h>

#include "optional/files/disk/internal.h"
#include "util/cleanup.h"
#include "util/format.h"

/* Our own scans cause none of these events. IN_CLOSE_WRITE is the only sign of a write through mmap(). */
#define EVENTS                                                                                               \
    (IN_MODIFY | IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVE | IN_DELETE_SELF |             \
     IN_MOVE_SELF | IN_EXCL_UNLINK | IN_ONLYDIR)

#define READS_MAX 64 /* limits disk_take_changes(), which a busy writer could keep reading forever */

/* A directory that holds several synced paths has one of these for each path, all with the same id. */
struct watch {
    int id;
    bool one_name, renewed;
    char *text;
};

void watches_begin(struct watches *watches)
{
    if (watches->fd < 0)
        watches->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    watches->complete = watches->fd >= 0;
    for (size_t i = 0; i < watches->count; i++)
        watches->items[i].renewed = false;
}

void watches_add(struct watches *watches, int fd, const char *text, bool one_name)
{
    struct watch watch = {.one_name = one_name, .renewed = true};

    watch.id = inotify_add_watch(watches->fd, FORMAT(32, "/proc/self/fd/%d", fd), EVENTS);
    if (watch.id >= 0 && sync_grow(&watches->items, watches->count, sizeof watch))
        watch.text = strdup(text);
    if (watch.text)
        watches->items[watches->count++] = watch;
    else
        watches->complete = false;
}

/* Sorts by id; the renewed items come first. */
static int compare_watches(const void *a, const void *b)
{
    const struct watch *x = a, *y = b;

    return x->id != y->id ? (x->id > y->id) - (x->id < y->id) : y->renewed - x->renewed;
}

void watches_end(struct watches *watches, bool whole)
{
    size_t kept = 0;
    int renewed_id = -1;

    if (watches->count > 1)
        qsort(watches->items, watches->count, sizeof *watches->items, compare_watches);
    for (size_t i = 0; i < watches->count; i++) {
        struct watch watch = watches->items[i];

        if (watch.renewed)
            renewed_id = watch.id;
        if (watch.renewed || (!whole && watch.id != renewed_id)) {
            watches->items[kept++] = watch;
            continue;
        }
        if (watch.id != renewed_id)
            inotify_rm_watch(watches->fd, watch.id);
        free(watch.text);
    }
    watches->count = kept;
    watches->complete = watches->complete && whole;
}

static size_t first_with_id(const struct watches *watches, int id)
{
    size_t low = 0, high = watches->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (watches->items[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool concerns(const struct disk *disk, const struct watch *watch, const struct inotify_event *event)
{
    char path[PATH_MAX + NAME_MAX + 2];

    if (event->len == 0)
        return !watch->one_name || !(event->mask & IN_ATTRIB);
    if (watch->one_name)
        return strcmp(event->name, watch->text) == 0;
    return !disk_excludes(disk->settings.excludes,
                          format_text(path, sizeof path, "%s/%s", watch->text, event->name));
}

static bool counts(const struct disk *disk, const struct inotify_event *event)
{
    const struct watches *watches = &disk->watches;

    for (size_t i = first_with_id(watches, event->wd);
         i < watches->count && watches->items[i].id == event->wd; i++)
        if (concerns(disk, &watches->items[i], event))
            return true;
    return (event->mask & IN_Q_OVERFLOW) != 0;
}

bool disk_take_changes(struct disk *disk)
{
    alignas(struct inotify_event) char buffer[16384];
    bool changed = false;

    for (int i = 0; disk->watches.fd >= 0 && i < READS_MAX; i++) {
        ssize_t size = read(disk->watches.fd, buffer, sizeof buffer);

        if (size <= 0)
            return changed || (size < 0 && errno != EAGAIN);
        for (size_t at = 0; at < (size_t)size && !changed;) {
            const struct inotify_event *event = (const struct inotify_event *)(buffer + at);

            changed = counts(disk, event);
            at += sizeof *event + event->len;
        }
    }
    return changed;
}

int disk_watch_fd(const struct disk *disk)
{
    return disk->watches.fd;
}

bool disk_watches_all(const struct disk *disk)
{
    return disk->watches.complete;
}

void disk_stop_watching(struct disk *disk)
{
    closep(&disk->watches.fd);
    for (size_t i = 0; i < disk->watches.count; i++)
        free(disk->watches.items[i].text);
    free(disk->watches.items);
    disk->watches = (struct watches){.fd = -1};
}
