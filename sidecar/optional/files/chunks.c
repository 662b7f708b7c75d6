/* The chunks lie in an array, with new ones at its end. The hash index follows in the same allocation. */
#include "optional/files/chunks.h"

#include <malloc.h>
#include <stdlib.h>

#include "util/hash.h"
#include "util/macro.h"

#define BLOCK_SIZE_MAX ((size_t)1 << 20)

/*
 * The data of many chunks shares one large block. With one allocation for each chunk, small long-lived
 * allocations would lie between them, and the freed pages could not go back to the kernel.
 */
struct chunk_block {
    struct chunk_block *previous;
    size_t size, used;
    uint8_t data[];
};

static uint8_t *copy_data(struct chunks *chunks, const uint8_t *data, size_t size)
{
    struct chunk_block *block = chunks->blocks;

    if (!block || size > block->size - block->used) {
        size_t block_size = max_u64(size, block ? min_u64(2 * block->size, BLOCK_SIZE_MAX) : 0);

        block = malloc(sizeof *block + block_size);
        if (!block)
            return NULL;
        *block = (struct chunk_block){.previous = chunks->blocks, .size = block_size};
        chunks->blocks = block;
    }
    block->used += size;
    return memcpy(block->data + block->used - size, data, size);
}

/* The cell of @id in the index. It holds the chunk's position in the array plus 1; 0: @id is absent. */
static uint32_t *find_cell(const struct chunks *chunks, const struct sync_id *id)
{
    uint32_t *index = (uint32_t *)(chunks->slots + chunks->capacity);
    size_t mask = 2 * chunks->capacity - 1;
    size_t at = hash_bytes(HASH_INIT, id, sizeof *id) & mask;

    while (index[at] != 0 && !sync_id_equal(&chunks->slots[index[at] - 1].id, id))
        at = (at + 1) & mask;
    return &index[at];
}

static bool grow(struct chunks *chunks)
{
    size_t capacity = chunks->capacity > 0 ? 2 * chunks->capacity : 16;
    struct chunk *old = chunks->slots;
    void *memory = calloc(capacity, sizeof *old + 2 * sizeof(uint32_t));

    if (!memory)
        return false;
    chunks->slots = memory;
    chunks->capacity = capacity;
    for (size_t i = 0; old && i < chunks->count; i++) {
        chunks->slots[i] = old[i];
        *find_cell(chunks, &old[i].id) = (uint32_t)i + 1;
    }
    free(old);
    return true;
}

void chunks_deinit(struct chunks *chunks)
{
    bool large = chunks->blocks && chunks->blocks->size >= BLOCK_SIZE_MAX / 2;

    for (struct chunk_block *block; (block = chunks->blocks);) {
        chunks->blocks = block->previous;
        free(block);
    }
    free(chunks->slots);
    *chunks = (struct chunks){};
    /* free() alone returns no memory from the middle of the heap to the kernel. */
    if (large)
        malloc_trim(0);
}

bool chunks_add(struct chunks *chunks, const struct sync_id *id, const uint8_t *data, size_t size)
{
    struct sync_id own = *id; /* @id may point into the table */
    uint8_t *copy = NULL;

    if (chunks->count == chunks->capacity && !chunks_find(chunks, &own) && !grow(chunks))
        return false;

    uint32_t *cell = find_cell(chunks, &own);
    struct chunk *chunk = &chunks->slots[*cell != 0 ? *cell - 1 : chunks->count];

    if (*cell != 0 && (chunk->data || (!data && chunk->size > 0)))
        return true;
    if (data && !(copy = copy_data(chunks, data, size)))
        return false;
    if (*cell == 0)
        *cell = (uint32_t)++chunks->count;
    chunks->bytes = chunks->bytes - chunk->size + size;
    *chunk = (struct chunk){.id = own, .size = (uint32_t)size, .data = copy};
    return true;
}

const struct chunk *chunks_find(const struct chunks *chunks, const struct sync_id *id)
{
    uint32_t cell = chunks->count > 0 ? *find_cell(chunks, id) : 0;

    return cell != 0 ? &chunks->slots[cell - 1] : NULL;
}

/* A `struct chunk` begins with its id. */
static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, SYNC_ID_SIZE);
}

void chunks_sort(struct chunks *chunks)
{
    if (chunks->count < 2)
        return;
    qsort(chunks->slots, chunks->count, sizeof *chunks->slots, compare_ids);
    memset(chunks->slots + chunks->capacity, 0, 2 * chunks->capacity * sizeof(uint32_t));
    for (size_t i = 0; i < chunks->count; i++)
        *find_cell(chunks, &chunks->slots[i].id) = (uint32_t)i + 1;
}

const struct chunk *chunks_next(const struct chunks *chunks, const struct chunk *previous)
{
    size_t at = previous ? (size_t)(previous - chunks->slots) + 1 : 0;

    return at < chunks->count ? &chunks->slots[at] : NULL;
}
