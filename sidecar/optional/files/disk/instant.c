#include "optional/files/disk/instant.h"

#include <errno.h>
#include <sys/mman.h>

#include "util/cleanup.h"
#include "util/macro.h"

#define RELEASE_BYTES ((size_t)2 << 20) /* a multiple of the size of a page */

bool instant_init(struct instant *instant, uint64_t expected_bytes)
{
    uint8_t *memory = mmap(NULL, SYNC_BYTES_MAX, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (memory == MAP_FAILED)
        return false;
    if (expected_bytes >= RELEASE_BYTES)
        madvise(memory, SYNC_BYTES_MAX, MADV_HUGEPAGE);
    memset(memory, 0, min_u64(expected_bytes, SYNC_BYTES_MAX));
    *instant = (struct instant){.memory = memory};
    return true;
}

void instant_deinit(struct instant *instant)
{
    if (instant->memory)
        munmap(instant->memory, SYNC_BYTES_MAX);
    free(instant->entries);
    *instant = (struct instant){0};
}

int instant_copy(struct instant *instant, int fd, struct statx *st)
{
    uint8_t *copy = instant->memory + instant->used;
    ssize_t size =
        st->stx_size > SYNC_BYTES_MAX - instant->used ? -EFBIG : disk_read_fully(fd, copy, st->stx_size);

    if (size < 0)
        return (int)size;
    st->stx_size = (size_t)size;
    instant->used += (size_t)size;
    instant->last_copy = copy;
    return 0;
}

bool instant_note(struct instant *instant, const struct statx *st)
{
    if (!sync_grow(&instant->entries, instant->count, sizeof *instant->entries))
        return false;
    instant->entries[instant->count++] =
        (struct seen_entry){disk_stamp(st), st->stx_mode, st->stx_uid, st->stx_gid, instant->last_copy};
    instant->last_copy = NULL;
    return true;
}

const struct seen_entry *instant_match(struct instant *instant, const struct manifest *manifest,
                                       const struct manifest_entry *entry, const struct statx *st)
{
    const struct stamp stamp = disk_stamp(st);
    size_t at = instant->compared++;

    if (at >= instant->count)
        return NULL;
    const struct seen_entry *seen = &instant->entries[at];
    const struct manifest_entry *noted = &manifest->entries[at];
    bool same = strcmp(noted->path, entry->path) == 0 && memcmp(&seen->stamp, &stamp, sizeof stamp) == 0 &&
                seen->mode == st->stx_mode && seen->uid == st->stx_uid && seen->gid == st->stx_gid &&
                (!entry->target || strcmp(noted->target, entry->target) == 0);

    return same ? seen : NULL;
}

bool instant_same_bytes(const struct seen_entry *seen, const struct folder *folder, const char *name,
                        uint8_t buffer[MANIFEST_CHUNK_SIZE])
{
    struct statx st;

    if (!seen->copy)
        return true;
    _cleanup_(closep) int fd = disk_open_file(folder, name, &st);

    for (size_t at = 0; fd >= 0 && at < seen->stamp.size; at += MANIFEST_CHUNK_SIZE) {
        size_t size = min_u64(seen->stamp.size - at, MANIFEST_CHUNK_SIZE);

        if (disk_read_fully(fd, buffer, size) != (ssize_t)size || memcmp(buffer, seen->copy + at, size) != 0)
            return false;
    }
    return fd >= 0;
}

void instant_release(struct instant *instant, const uint8_t *end)
{
    for (; (size_t)(end - instant->memory) - instant->released >= RELEASE_BYTES;
         instant->released += RELEASE_BYTES)
        madvise(instant->memory + instant->released, RELEASE_BYTES, MADV_DONTNEED);
}
