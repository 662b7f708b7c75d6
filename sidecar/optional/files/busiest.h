#pragma once
/*
 * Finds the file that causes the most writes to the database. Its name is stored encrypted, like all file
 * names.
 */

#include "optional/files/manifest.h"

#define BUSIEST_FILES      16
#define BUSIEST_SEALED_MAX (16 + SYNC_TEXT_SIZE + SEAL_OVERHEAD)

/* Begins as zero. */
struct busiest {
    uint64_t hour; /* wall-clock hour of the last decay of the counts */
    struct busiest_file {
        char path[SYNC_TEXT_SIZE]; /* printable; a long path loses its beginning */
        uint64_t bytes;
        uint64_t weight; /* when `files` is full, a new file replaces the one with the lowest weight */
    } first, files[BUSIEST_FILES];
};

/*
 * Adds to each file's count the bytes that must be sent: its chunks (pieces) that are not in @stored. Earlier
 * counts decay to about a third in a day.
 */
void busiest_count(struct busiest *busiest, const struct manifest *manifest, const struct chunks *stored,
                   uint64_t wall_s);

/* Encrypts `first`, the busiest file, for the database. Returns the size; 0: there is no such file. */
size_t busiest_seal(const struct busiest *busiest, const struct seal_key *key,
                    uint8_t ret[BUSIEST_SEALED_MAX]);

/* Decrypts the output of busiest_seal(). Leaves *@ret empty if @sealed is not authentic. */
void busiest_open(const struct seal_key *key, const void *sealed, size_t size, struct busiest *ret);
