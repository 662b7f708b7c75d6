#pragma once
/* The values and limits that all parts of file sync share (R18). Pure. */

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "util/problem.h"

#define SYNC_PATHS_MAX    64
#define SYNC_EXCLUDES_MAX 64
#define SYNC_ENTRIES_MAX  10000 /* the limit on files and links; directories have an equal limit */
#define SYNC_BYTES_MAX    (UINT64_C(64) << 20)
#define SYNC_TABLES_MAX   (UINT64_C(320) << 20) /* as in sql/70_sync.sql */
#define SYNC_CHUNK_MAX    ((size_t)64 << 10)    /* bytes before encryption */
#define SYNC_ID_SIZE      16
#define SYNC_TEXT_SIZE    256

#define SYNC_COPY_REMEDY "Copy to the leader what is still needed, but never over a database that is in use"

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
    SYNC_RETRY,   /* the database did not answer, or its rows changed: read them, and try again */
    SYNC_DAMAGED, /* a stored chunk (piece of a snapshot) is missing, or fails its authentication */
    SYNC_FAILED,  /* an operator must act */
};

/* A short list of files, for messages. Begins as zero. */
struct sync_names {
    uint32_t count, named;
    char text[SYNC_TEXT_SIZE]; /* the first few, printable: "/a, /b and 3 more" */
};

/*
 * The files that may make the controller's starts fail: those that differ between the snapshot of its last
 * successful start and the newest snapshot. Begins as zero.
 */
struct sync_suspects {
    uint64_t since;          /* the snapshot of the last successful start */
    struct sync_names names; /* the changed files; those that look like settings come first */
    /*
     * The changed settings files, space-separated, for the restore command that we suggest to the operator.
     * The placeholder "PATH" if they are too many or too long, or would need shell quoting.
     */
    char settings[SYNC_TEXT_SIZE];
};

/*
 * The *edits*: what was changed in the synced files on this host while no controller ran here. Begins as
 * zero.
 */
struct sync_found_edits {
    uint64_t digest;         /* a hash of all edits; 0: none */
    struct sync_names names; /* the edits that writing the newest snapshot to the disk would undo */
    uint64_t named_digest;   /* a hash of only the edits in `names` */
    uint64_t touched; /* a bit for each file changed since the last start began; set only once per start */
};

/* The kinds of gap (gaps.h). */
enum sync_gap_kind { SYNC_GAP_LINK, SYNC_GAP_PATH, SYNC_GAP_EXCLUDE, SYNC_GAP_DATABASE, SYNC_GAP_KINDS };

/* The first gap of each kind; empty: none. A sentence, or for SYNC_GAP_PATH the path that is not stored. */
struct sync_gap {
    char text[SYNC_GAP_KINDS][SYNC_TEXT_SIZE];
};
