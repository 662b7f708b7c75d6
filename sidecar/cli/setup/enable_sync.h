#pragma once
/*
 * What enable does for file sync (R18). Functions that return an int return CLI_OK, or an exit code after a
 * message on stderr.
 */
#include "cli/files/files.h"
#include "cli/membership.h"
#include "cli/service.h"
#include "cli/session.h"
#include "cli/setup/plan.h"

/* The caller sets the first block. The rest begins as zero. */
struct enable_sync {
    const struct cli_options *options;
    struct config *config;
    const struct membership *lease;
    const struct service *service;
    bool edited; /* a flag or an edit has changed the options of file sync */
    /* It was a manual edit. Then only the stored files show which entries are old. */
    bool by_hand;
    size_t old_paths, old_excludes; /* so many entries were configured before */

    struct files files;
    struct sync_seed seed; /* before this run */
    bool needs_key, was_seeded;
    bool seeds; /* this host's files are to be stored */

    struct disk_mount mounts[SYNC_PATHS_MAX]; /* those that have changed */
    size_t mount_count, accepted_mounts;
    /* The next start here may keep this host's files. Known only if a mount has changed. */
    bool keeps_files;
};

void enable_sync_deinit(struct enable_sync *sync);

/* Reads the stored files, and refuses what cannot work. @adopts: the controller runs, and is to keep running.
 */
int enable_sync_verify(struct enable_sync *sync, struct session *reader, bool adopts);

/* The mounts, the key and the seed. They come before the sidecar starts or reloads. */
void enable_sync_plan_files(struct plan *plan, struct enable_sync *sync);

/* The last step. */
void enable_sync_plan_wait(struct plan *plan, struct enable_sync *sync);

/* Says so if the files do not move with the lease. */
void enable_sync_print_note(const struct enable_sync *sync);
