#pragma once
/*
 * A hash table of chunks. A chunk's id is a keyed hash of its data. The table can hold an id without the
 * data, so it also serves as a set of ids.
 */

#include "optional/files/types.h"

struct chunk {
    struct sync_id id;
    uint32_t size; /* before encryption; may be 0 if there is no data */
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

/*
 * Copies @data, which may be NULL. If the table has data for @id already, keeps that data. False: no memory.
 */
bool chunks_add(struct chunks *chunks, const struct sync_id *id, const uint8_t *data, size_t size);

/* NULL: not there. Valid until the table changes. */
const struct chunk *chunks_find(const struct chunks *chunks, const struct sync_id *id);

/*
 * Puts the chunks into the order of the database's primary key. In any other order, a node with a small
 * buffer pool reads and writes each page of the chunks' SQL table many times.
 */
void chunks_sort(struct chunks *chunks);

/* The chunk after @previous; NULL gives the first. NULL: the end. */
const struct chunk *chunks_next(const struct chunks *chunks, const struct chunk *previous);

/* Where chunks come from. */
struct chunk_source {
    /*
     * Fetches and authenticates each chunk of @ids, and adds it to @into, unless @into has its data already.
     * A missing or damaged chunk is skipped without an error: the caller reports it, because the caller can
     * name its file. Returns SYNC_OK, SYNC_RETRY or SYNC_FAILED.
     */
    enum sync_result (*fetch)(void *userdata, const struct sync_id *ids, size_t count, struct chunks *into,
                              struct problem *ret_problem);
    void *userdata;
};
