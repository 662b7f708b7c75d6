#pragma once
/* Performs the steps of file sync on the disk and the database; protocol.c chooses them. All calls block. */

#include "optional/files/disk/disk.h"
#include "optional/files/protocol.h"
#include "optional/files/store.h"

/* The caller sets the fields down to seed_id. The rest begins as zero. */
struct steps {
    struct store store;
    struct disk *disk;
    struct disk_list paths; /* the configured paths */
    const char *state_dir;
    uint64_t seed_id; /* identifies the pending `files seed` request */

    struct disk_kept kept;   /* what the last step has backed up */
    struct sync_pause pause; /* set by the callback disk_settings.pause */

    struct manifest head, staged;
    struct disk_scan scan;
    struct chunks damaged; /* chunks that are damaged in the database, and must be sent again */
    struct sync_id remembered;
    struct disk_start start;
};

bool steps_need_database(enum sync_step_kind kind);

/* Performs @step, and fills @ret. If @step stores a snapshot, also sets step->head.stored_s to now. */
void steps_perform(struct steps *steps, struct sync_step *step, const struct sync_record *record,
                   struct sync_outcome *ret);

/* The first configured path that the newest snapshot lacks; "": none, or that is not known. */
const char *steps_unseeded_path(const struct steps *steps);

/*
 * Frees the last scan of the files; call when this host has nothing to store. inotify keeps reporting changes
 * of the files, unless syncing is off.
 */
void steps_rest(struct steps *steps);
