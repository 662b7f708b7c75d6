#pragma once
/*
 * What the database and each host remember of the synced files (R18), and how both are encoded. Pure.
 *
 * The *head* names the newest snapshot and its *owner*, the host of the last start. Each start and each push
 * gives it a higher *position*. A host's *record* has the position that this host wrote last.
 */

#include "optional/files/types.h"

#define SYNC_LINEAGE_MAX   32
#define SYNC_HEAD_MAX      768 /* bytes of an encoded head or record */
#define SYNC_SELECTION_MAX 8   /* so that a sealed request fits its column */
#define SYNC_RESTORE_MAX   (33 + 8 * SYNC_SELECTION_MAX)

/* Ordered by epoch, then by the number of the snapshot. */
struct sync_position {
    uint64_t epoch, number;
    uint64_t writer; /* 32 bits of the id of the epoch's first owner: lost commits can repeat an epoch (R8) */
};

/* The last position of each start that led to a head. The final entry is the head's own. */
struct sync_lineage {
    uint64_t floor; /* earlier epochs are no longer listed, and count as ancestors */
    uint32_t count;
    struct sync_position last[SYNC_LINEAGE_MAX];
};

struct sync_head {
    struct sync_id owner, root;
    struct sync_lineage lineage;
    uint64_t proven;        /* the last whole snapshot with a healthy minute after it; 0: none */
    uint64_t restore_epoch; /* restore requests from earlier epochs are ignored, against replays */
    uint64_t stored_s;      /* wall time of the snapshot; for retention and display */
    bool torn;              /* the files kept changing while they were read */
};

/* The paths of a partial restore, as digests: see selection.h. */
struct sync_selection {
    uint64_t count; /* 0: the whole snapshot */
    uint64_t digests[SYNC_SELECTION_MAX];
};

/* An operator asks the next start to apply an older snapshot. */
struct sync_restore {
    uint64_t epoch, number; /* the lease's epoch at the request, and the snapshot; number 0: no request */
    struct sync_id root;
    struct sync_selection only;
};

/* How the last controller on this host has ended (R24). The record stores these numbers. */
enum sync_end {
    SYNC_END_OTHER = 0,   /* it still runs, the lease or host was lost, or the last push failed */
    SYNC_END_FAILED = 1,  /* its start or its run has failed */
    SYNC_END_FLUSHED = 2, /* a planned stop has stored all that it left */
};

struct sync_record {
    struct sync_id host; /* this host's random id */
    uint64_t machine;    /* identifies the machine; a record copied to another one gets a new host id */
    struct sync_lineage stored; /* of the last head that we know we wrote */
    struct sync_position sent;  /* the highest position that we may have written; saved before each write */
    uint64_t push_epoch;        /* the epoch that may push: its start was healthy, or had a planned stop */
    bool applying;              /* the synced paths may be half-applied */
    bool ran;                   /* a controller may have changed the files since their last backup */
    bool forked;                /* the files were backed up, because the head does not descend from them */
    bool keeps;    /* failed starts do not replace our files: they ran well, or an operator chose them */
    bool withheld; /* a package has stopped the controller, and no start has been good since (R25) */
    bool captured; /* ... and the head has all that this controller left */
    enum sync_end end;
};

/* An operator has named this host as the source of the files. */
struct sync_seed {
    bool present;
    bool replace;   /* seeds all paths; false: only those that the head lacks */
    uint64_t epoch; /* the lease's epoch at the request; the seed expires once another member has led */
    uint64_t id;    /* distinguishes this seed from the previous one */
};

enum sync_head_state { SYNC_HEAD_NONE, SYNC_HEAD_VALID, SYNC_HEAD_WRONG_KEY, SYNC_HEAD_DAMAGED };

struct sync_good_start {
    uint64_t epoch;
    uint64_t number; /* the snapshot with which the start began, or an earlier one if unknown; 0: none */
};

/* The table file_start (R24). It is not authenticated: it can make no host apply anything. */
struct sync_starts {
    bool recorded, by_all; /* the schema has the table; each member writes it */
    struct sync_good_start last, previous;
};

/* One read of the database. */
struct sync_stored {
    uint64_t epoch;    /* the epoch that the guard accepts */
    bool other_holder; /* that epoch is another member's */
    bool closed;       /* syncing was turned off, or the lease was retired */
    enum sync_head_state state;
    struct sync_head head;       /* zero unless it is valid */
    struct sync_restore restore; /* authentic, but may be outdated: see sync_restore_pending() */
    struct sync_starts starts;
};

bool sync_position_before(struct sync_position a, struct sync_position b);
struct sync_position sync_lineage_end(const struct sync_lineage *lineage); /* zero if it is empty */
uint32_t sync_writer_of(struct sync_id host);
void sync_lineage_extend(struct sync_lineage *lineage, struct sync_position position);
bool sync_lineage_contains(const struct sync_lineage *lineage, struct sync_position position);

/* The snapshot that the last owner took over from another host; 0: none is listed. */
uint64_t sync_lineage_inherited(const struct sync_lineage *lineage);

bool sync_restore_pending(const struct sync_stored *stored);

/* Is this host the owner, with a record that is neither behind the head nor ahead of it? */
bool sync_record_owns(const struct sync_record *record, const struct sync_stored *stored);

/* The encoders return the size. The decoders return false for any other format. */
size_t sync_head_encode(const struct sync_head *head, uint8_t ret[SYNC_HEAD_MAX]);
bool sync_head_decode(const uint8_t *data, size_t size, struct sync_head *ret);
size_t sync_record_encode(const struct sync_record *record, uint8_t ret[SYNC_HEAD_MAX]);
bool sync_record_decode(const uint8_t *data, size_t size, struct sync_record *ret);
size_t sync_restore_encode(const struct sync_restore *restore, uint8_t ret[SYNC_RESTORE_MAX]);
bool sync_restore_decode(const uint8_t *data, size_t size, struct sync_restore *ret);
