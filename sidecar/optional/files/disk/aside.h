#pragma once
/*
 * Moves local files that an apply would destroy to another directory, if they cannot be copied to a backup
 * (R18). They are renamed within their mount, so their size does not matter. galera-lease never deletes the
 * moved files.
 *
 * Before an apply, a *survey* lists the local files.
 */

#include "optional/files/disk/internal.h"

#define ASIDE_NAME_SIZE 64

/* The directory that gets the moved files of one synced path. */
struct aside_home {
    enum aside_site { ASIDE_UNUSED, ASIDE_IN_BACKUPS, ASIDE_BESIDE, ASIDE_INSIDE } site;
    char name[ASIDE_NAME_SIZE];
};

/* The caller sets the fields up to @plan. The others begin as zero. */
struct aside {
    const struct disk *disk;
    struct disk_tree *tree;
    const struct manifest *manifest;
    struct survey *local;
    const struct plan *plan;

    bool partial;  /* @local lists only the paths that @manifest has, and omits all other local files */
    size_t visits; /* entries that aside_plan() has looked at */
    struct aside_home homes[SYNC_PATHS_MAX];
};

/*
 * Lists the local files in aside->local after disk_survey() has failed, for example on too many files. It
 * looks only at the paths that the manifest lists, so the number of other local files does not matter.
 */
enum sync_result aside_survey(struct aside *aside, bool dry, struct problem *problem);

/*
 * Did aside_survey() list this file without reading it? Then we cannot tell whether a snapshot has its
 * content, so the file is always kept.
 */
bool aside_is_unread(const struct manifest_entry *entry);

/*
 * Checks that these files can be moved: those that aside->plan marks as `backed_up`, and those that a partial
 * survey has omitted. Counts and names the omitted ones in @kept. Writes nothing.
 */
enum sync_result aside_plan(struct aside *aside, uint64_t epoch, bool dry, struct disk_kept *kept,
                            struct problem *problem);

/* Moves the files that aside_plan() has checked. Afterwards the apply may write the snapshot. */
enum sync_result aside_run(struct aside *aside, struct problem *problem);
