#pragma once
/* A *walk* visits each entry of the synced paths once. */
#include "optional/files/disk/access.h"
#include "optional/files/disk/instant.h"

#define LARGEST_NAMED 3

struct large_file {
    uint64_t size;
    char path[SHORT_PATH_SIZE];
};

/*
 * A plain scan is one WALK_READ. A scan that must show one instant (DISK_INSTANT) copies the files into
 * memory, compares the disk with the copies, and calls fsync() where needed: the other three walks.
 */
enum walk_kind { WALK_READ, WALK_COPY, WALK_COMPARE, WALK_SYNC };

struct scanner {
    enum walk_kind walk;
    struct instant instant;
    struct quiet quiet;
    bool before_pause, in_pause, guessed_wrong;
    bool needs_sync;
    uint64_t copy_bytes;
    struct disk *disk;
    unsigned flags;
    const struct chunks *stored, *old_contents; /* chunks in the database, and of the last scan; or NULL */
    struct disk_list more_excludes;
    struct survey *survey; /* the output of disk_survey(); NULL in disk_scan() */
    struct manifest *manifest;
    struct chunks contents;
    struct stat_cache cache; /* replaces disk->cache after the scan */
    struct owners owners;
    struct seen_acl acl;
    const struct place *place;
    uint64_t files, directories, bytes;
    uint64_t limit_factor;
    struct large_file largest[LARGEST_NAMED];
    struct large_file fullest; /* the directory with the most entries */
    bool unsteady;
    bool dry; /* only tests an apply: it is repeated while it fails, and nothing is stored or applied */
    struct problem *problem;
    char path[PATH_MAX];
    uint8_t buffer[MANIFEST_CHUNK_SIZE];
    struct sync_id ids[SYNC_BYTES_MAX / MANIFEST_CHUNK_SIZE];
};

/* Visits each entry of @tree. WALK_READ and WALK_COPY add the entries to s->manifest. */
enum sync_result walk_tree(struct scanner *s, const struct disk_tree *tree, enum walk_kind walk);

/* Has the walk counted more entries or bytes than a snapshot may have? */
bool walk_over_limit(const struct scanner *s);

/* Fails with a problem that names the limit, and the largest files or the fullest directory. */
enum sync_result walk_fail_limit(const struct scanner *s);

/* Computes the id of a chunk, and keeps its data if the database lacks it. Returns false on failure. */
bool walk_add_chunk(struct scanner *s, const uint8_t *data, size_t size, struct sync_id *ret);
