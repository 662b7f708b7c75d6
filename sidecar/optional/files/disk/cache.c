/*
 * Remembers the ids of each file's chunks, so the next scan of the synced paths need not read the file.
 *
 * A file counts as unchanged while it has the same stamp.
 */
#include <stdlib.h>
#include <time.h>

#include "optional/files/disk/internal.h"
#include "util/clocks.h"

/*
 * The kernel takes file times from a clock that ticks at least every 10 ms. Two writes within one tick can
 * get the same time. So a stamp is trusted only once it is older than TICK_NS.
 */
#define TICK_NS        (20 * (int64_t)NS_PER_MS)
#define COARSE_TICK_NS (2 * (int64_t)NS_PER_S + TICK_NS) /* for a file system without nanoseconds */

void cache_deinit(struct stat_cache *cache)
{
    free(cache->items);
    free(cache->ids);
    *cache = (struct stat_cache){};
}

/* Also compares two `struct cached`, because a stamp is their first field. */
static int compare_inodes(const void *a, const void *b)
{
    const struct stamp *x = a, *y = b;

    if (x->inode != y->inode)
        return x->inode < y->inode ? -1 : 1;
    return (x->device > y->device) - (x->device < y->device);
}

const struct cached *cache_find(const struct stat_cache *cache, const struct stamp *stamp)
{
    const struct cached *found =
        cache->count > 0 ? bsearch(stamp, cache->items, cache->count, sizeof *found, compare_inodes) : NULL;

    return found && memcmp(&found->stamp, stamp, sizeof *stamp) == 0 ? found : NULL;
}

bool cache_can_trust(const struct stamp *stamp, const struct timespec *read_at)
{
    if (stamp->ctime_s > read_at->tv_sec || stamp->ctime_s < read_at->tv_sec - 10)
        return stamp->ctime_s < read_at->tv_sec;

    int64_t age_ns =
        (read_at->tv_sec - stamp->ctime_s) * (int64_t)NS_PER_S + read_at->tv_nsec - (int64_t)stamp->ctime_ns;

    return age_ns > (stamp->ctime_ns == 0 ? COARSE_TICK_NS : TICK_NS);
}

void cache_add(struct stat_cache *cache, const struct stamp *stamp, bool durable, const struct sync_id *ids,
               size_t id_count)
{
    struct cached item = {.stamp = *stamp, .first_id = cache->id_count, .durable = durable};

    for (size_t i = 0; i < id_count; i++) {
        if (!sync_grow(&cache->ids, cache->id_count, sizeof *ids))
            return;
        cache->ids[cache->id_count++] = ids[i];
    }
    if (sync_grow(&cache->items, cache->count, sizeof item))
        cache->items[cache->count++] = item;
}

void cache_sort(struct stat_cache *cache)
{
    if (cache->count > 1)
        qsort(cache->items, cache->count, sizeof *cache->items, compare_inodes);
}
