#pragma once
/*
 * Finds the databases that file sync would damage: the data directory of a server, and a SQLite file that is
 * not synced together with its journals. This search only reports them. It also finds the symbolic links
 * whose targets are not synced.
 */

#include "optional/files/disk/disk.h"

enum disk_remedy { DISK_ADD_PATH, DISK_REMOVE_PATH, DISK_ADD_EXCLUDE, DISK_REMOVE_EXCLUDE };

/* One finding. Its strings are valid only during the callback. They may have unprintable bytes. */
struct disk_hazard {
    const char *reason;
    const char *path, *exclude; /* the configured entries that cause the hazard; @exclude may be NULL */
    enum disk_remedy remedy;
    const char *value; /* the path or pattern to add or remove */
    bool is_link;      /* a link leads out of the synced paths, maybe on purpose; only @reason is set */
};

typedef void (*disk_hazard_fn)(void *userdata, const struct disk_hazard *hazard);

/*
 * Walks the synced paths, and calls @fn once for each change that the settings need. If one path cannot be
 * read, it still checks the others. settings->key may be NULL.
 */
enum sync_result disk_find_hazards(const struct disk_settings *settings, disk_hazard_fn fn, void *userdata,
                                   struct problem *ret_problem);
