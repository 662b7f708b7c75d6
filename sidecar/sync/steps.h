#pragma once
/* Performs the steps of the protocol on the real disk and database. It decides nothing. All calls block. */

#include "sync/disk/disk.h"
#include "sync/protocol.h"
#include "sync/store.h"

/* The caller sets the first block. The rest begins as zero. */
struct steps {
    struct store store;
    struct disk *disk;
    struct disk_list paths; /* the configured ones */
    const char *state_dir;
    uint64_t seed_id; /* of the seed that the protocol has */

    struct disk_kept kept;   /* of the last step */
    struct sync_pause pause; /* the disk's function `pause` sets it */

    struct manifest head, staged;
    struct disk_scan scan;
    struct chunks damaged; /* stored, but to be sent again */
    struct sync_id remembered;
    struct disk_start start;
};

bool steps_need_database(enum sync_step_kind kind);

/* For a snapshot, sets the time in @step's head. */
void steps_perform(struct steps *steps, struct sync_step *step, const struct sync_record *record,
                   struct sync_outcome *ret);

/* The first configured path that the head lacks; "": none, or that is not known. */
const char *steps_unseeded_path(const struct steps *steps);

/* This host has nothing to push: frees the last scan. The watch stays for edits, unless syncing is off. */
void steps_rest(struct steps *steps);
