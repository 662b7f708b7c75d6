#pragma once
/* The values and limits that all parts of file sync share (R18). Pure. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define SYNC_PATHS_MAX    64
#define SYNC_EXCLUDES_MAX 64
#define SYNC_ENTRIES_MAX  10000 /* files and links; the same number of directories */
#define SYNC_BYTES_MAX    (UINT64_C(64) << 20)
#define SYNC_TABLES_MAX   (UINT64_C(320) << 20) /* as in sql/003_sync.sql */
#define SYNC_CHUNK_MAX    ((size_t)64 << 10)    /* bytes before sealing */
#define SYNC_ID_SIZE      16
#define SYNC_TEXT_SIZE    256

/* The keyed hash of a chunk, or the random id of a host. All zero: none. */
struct sync_id {
    uint8_t bytes[SYNC_ID_SIZE];
};

static inline bool sync_id_equal(const struct sync_id *a, const struct sync_id *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

enum sync_result {
    SYNC_OK = 0,
    SYNC_RETRY,   /* the database did not answer, or has changed: read it again, and repeat */
    SYNC_DAMAGED, /* a stored chunk is missing, or fails its authentication */
    SYNC_FAILED,  /* an operator must act */
};

/* For operators. Both texts are printable UTF-8 without a full stop. The reason names the path. */
struct sync_problem {
    char reason[SYNC_TEXT_SIZE], remedy[SYNC_TEXT_SIZE];
};
