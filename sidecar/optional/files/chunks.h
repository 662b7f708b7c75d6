#pragma once
/* A hash table of chunks. A chunk may be there without its data, so the table also serves as a set. */

#include "optional/files/types.h"

struct chunk {
    struct sync_id id;
    uint32_t size; /* before sealing; may be 0 if there is no data */
    uint8_t *data; /* NULL: only the id is known */
};

/* Begins as zero. */
struct chunks {
    struct chunk *slots;
    size_t capacity, count;
    uint64_t bytes;             /* the sum of all sizes */
    struct chunk_block *blocks; /* hold the data */
};

void chunks_deinit(struct chunks *chunks); /* leaves it empty and usable */

/* Copies @data, which may be NULL. An existing chunk only gains data that it lacks. False: no memory. */
bool chunks_add(struct chunks *chunks, const struct sync_id *id, const uint8_t *data, size_t size);

/* NULL: not there. Valid until the table changes. */
const struct chunk *chunks_find(const struct chunks *chunks, const struct sync_id *id);

/*
 * Puts the chunks into the order of the database's primary key. In any other order, a node with a small
 * buffer pool reads and writes each page of that table many times.
 */
void chunks_sort(struct chunks *chunks);

/* The chunk after @previous; NULL gives the first. NULL: the end. */
const struct chunk *chunks_next(const struct chunks *chunks, const struct chunk *previous);

/* Where chunks come from. */
struct chunk_source {
    /*
     * Adds each of @ids to @into, with authentic data, unless @into has that data. Skips missing or damaged
     * chunks: the caller knows their files. Returns SYNC_OK, SYNC_RETRY or SYNC_FAILED.
     */
    enum sync_result (*fetch)(void *userdata, const struct sync_id *ids, size_t count, struct chunks *into,
                              struct problem *ret_problem);
    void *userdata;
};
