#include "optional/files/busiest.h"

#include "optional/files/manifest_internal.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

#define DECAY_HOURS     24
#define DECAY_HOURS_MAX 1000 /* all counts are 0 after this time */
#define NAME_STEP       64   /* the stored path is padded to a multiple of this, to hide its length */

static void decay_file(struct busiest_file *file, uint64_t hours)
{
    for (uint64_t n = min_u64(hours, DECAY_HOURS_MAX); n > 0; n--) {
        file->bytes -= (file->bytes + DECAY_HOURS - 1) / DECAY_HOURS;
        file->weight -= (file->weight + DECAY_HOURS - 1) / DECAY_HOURS;
    }
}

static void decay(struct busiest *b, uint64_t hour)
{
    decay_file(&b->first, sub_u64(hour, b->hour));
    for (size_t i = 0; i < BUSIEST_FILES; i++)
        decay_file(&b->files[i], sub_u64(hour, b->hour));
    b->hour = hour;
}

/*
 * The Space-Saving algorithm: a file that is not listed replaces the one with the lowest weight, and inherits
 * that weight. So a file with many small writes stays listed among files that were written once.
 */
static void add_bytes(struct busiest *b, const char *path, uint64_t bytes)
{
    struct busiest_file file = {}, *slot = b->files;
    size_t length = strlen(path);

    utf8_copy(file.path, sizeof file.path,
              length < sizeof file.path
                  ? path
                  : FORMAT(SYNC_TEXT_SIZE, "...%s", path + length - (SYNC_TEXT_SIZE - 4)));
    for (size_t i = 0; i < BUSIEST_FILES; i++) {
        if (strcmp(b->files[i].path, file.path) == 0) {
            slot = &b->files[i];
            file.bytes = slot->bytes;
            break;
        }
        if (b->files[i].weight < slot->weight)
            slot = &b->files[i];
    }
    file.bytes = (strcmp(b->first.path, file.path) == 0 ? b->first.bytes : file.bytes) + bytes;
    file.weight = slot->weight + bytes;
    *slot = file;
    if (file.bytes > b->first.bytes)
        b->first = file;
}

void busiest_count(struct busiest *b, const struct manifest *m, const struct chunks *stored, uint64_t wall_s)
{
    decay(b, wall_s / 3600);
    for (size_t i = 0; i < m->entry_count; i++) {
        const struct manifest_entry *e = &m->entries[i];
        uint64_t bytes = 0;

        /* Equal chunks in a row, such as zeros, count once, because they are sent once. */
        for (size_t k = 0; k < e->chunk_count; k++)
            if (!chunks_find(stored, &e->chunks[k]) &&
                (k == 0 || !sync_id_equal(&e->chunks[k], &e->chunks[k - 1])))
                bytes += manifest_chunk_size(e, k);
        if (bytes > 0)
            add_bytes(b, e->path, bytes);
    }
}

size_t busiest_seal(const struct busiest *b, const struct seal_key *key, uint8_t ret[BUSIEST_SEALED_MAX])
{
    uint8_t plain[BUSIEST_SEALED_MAX - SEAL_OVERHEAD];
    struct wire w = {.data = plain, .size = sizeof plain};
    const struct busiest_file *first = &b->first;

    wire_put(&w, b->hour, 8);
    wire_put(&w, first->bytes, 8);
    wire_put_bytes(&w, first->path, (strlen(first->path) / NAME_STEP + 1) * NAME_STEP);
    return first->bytes > 0 && seal_close(key, SEAL_BUSIEST, NULL, plain, w.at, ret) ? w.at + SEAL_OVERHEAD
                                                                                     : 0;
}

void busiest_open(const struct seal_key *key, const void *sealed, size_t size, struct busiest *ret)
{
    uint8_t plain[BUSIEST_SEALED_MAX] = {}; /* the zeros terminate the name */
    struct wire w = {.data = plain, .size = sizeof plain};

    *ret = (struct busiest){};
    if (size > BUSIEST_SEALED_MAX || !seal_open(key, SEAL_BUSIEST, NULL, sealed, size, plain))
        return;
    ret->hour = wire_get(&w, 8);
    ret->first.bytes = wire_get(&w, 8);
    utf8_copy(ret->first.path, sizeof ret->first.path, (const char *)plain + w.at);
}
