#pragma once
/*
 * A manifest lists one snapshot: the synced paths, the excluded patterns, and each entry below those paths.
 *
 * It is stored as chunks. Its encoded text is split into *pages*. The hash of an entry's path decides where a
 * page ends, so a new entry does not shift all later pages, and a small change gives one new page. The *root*
 * chunk lists the pages. Equal file trees give the same root id.
 */

#include "optional/files/chunks.h"
#include "optional/files/seal.h"

enum manifest_kind { MANIFEST_FILE, MANIFEST_DIRECTORY, MANIFEST_LINK };

struct manifest_entry {
    char *path; /* absolute, as configured: no link in it is resolved */
    enum manifest_kind kind;
    uint32_t mode;
    char *user, *group; /* the name, or the number if it has none */
    char *acl;          /* as text; empty: no ACL; NULL: unknown, as in a snapshot of release 0.3.0 */
    int64_t mtime_s;    /* files only */
    uint32_t mtime_ns;
    uint64_t size;          /* files only */
    char *target;           /* links only */
    struct sync_id *chunks; /* files only; all chunks but the last have the same size */
    size_t chunk_count;
};

/* Begins as zero. */
struct manifest {
    char **paths, **excludes; /* sorted; a path without an entry did not exist on the disk */
    size_t path_count, exclude_count;
    struct manifest_entry *entries; /* sorted: a directory comes directly before its contents */
    size_t entry_count;
    bool has_access; /* all ACLs, and the directories above the synced paths, are recorded */
    /*
     * The directories above the synced paths, sorted. Those with root:root and mode 0755 are left out. If a
     * synced path itself is listed, it has no link in it.
     */
    struct manifest_entry *parents;
    size_t parent_count;
    uint64_t files, bytes; /* the number of files and links; the sum of their sizes */
    struct sync_id root;
    struct chunks pages; /* the pages and the root chunk, with their data */
};

void manifest_deinit(struct manifest *manifest); /* leaves it empty */

bool manifest_has_path(const struct manifest *manifest, const char *path);

/*
 * Fetches and checks the manifest of @root. Pages that @similar (may be NULL) also has are copied from there.
 * Refuses every entry that is not below one of the manifest's synced paths, or whose parent is not a listed
 * directory.
 */
enum sync_result manifest_load(const struct sync_id *root, const struct chunk_source *source,
                               const struct manifest *similar, struct manifest *ret,
                               struct problem *ret_problem);

/*
 * Adds the id and size of each chunk of the snapshot to @into: the root, the pages and the file contents.
 * False: no memory.
 */
bool manifest_list_chunks(const struct manifest *manifest, struct chunks *into);

/*
 * Do @a and @b have the same paths, excludes and entries? Their roots may still differ, because a root also
 * depends on the format and on the parent directories.
 */
bool manifest_same_files(const struct manifest *a, const struct manifest *b);

/* The first file with the chunk @id; NULL: none. */
const char *manifest_path_of_chunk(const struct manifest *manifest, const struct sync_id *id);

enum manifest_change { MANIFEST_ADDED, MANIFEST_CHANGED, MANIFEST_REMOVED };
typedef void (*manifest_change_fn)(void *userdata, enum manifest_change change,
                                   const struct manifest_entry *entry);

/* Calls @fn, which may be NULL, for each difference. Returns their number. */
size_t manifest_compare(const struct manifest *from, const struct manifest *to, manifest_change_fn fn,
                        void *userdata);
