#pragma once
/*
 * What the database and each host remember of the synced files (R18), and how both are encoded. Pure.
 *
 * Each start and each push *moves* the head: it gives it a higher *position*. A host's *record* has the
 * position that this host wrote last.
 */

#include "optional/files/types.h"

#define SYNC_LINEAGE_MAX   32
#define SYNC_HEAD_MAX      768 /* bytes of an encoded head or record */
#define SYNC_SELECTION_MAX 8   /* so that an encrypted restore request fits its column */
#define SYNC_RESTORE_MAX   (33 + 8 * SYNC_SELECTION_MAX)

/* Ordered by epoch, then by the number of the snapshot. */
struct sync_position {
    uint64_t epoch, number;
    /*
     * 32 bits of the host id of this epoch's first owner. If the database loses commits, two hosts can get
     * the same epoch (R8). This field tells them apart.
     */
    uint64_t writer;
};

/*
 * The ancestry of a head: for each epoch that led to this head, the last position in that epoch. The final
 * entry is the position of the head itself.
 */
struct sync_lineage {
    uint64_t floor; /* earlier epochs are no longer listed, and count as ancestors */
    uint32_t count;
    struct sync_position last[SYNC_LINEAGE_MAX];
};

struct sync_head {
    struct sync_id owner, root;
    struct sync_lineage lineage;
    /* The last snapshot after which the controller was healthy for a minute; 0: none. Never a `torn` one. */
    uint64_t proven;
    /* Restore requests from before this epoch are ignored, so an old request cannot be replayed. */
    uint64_t restore_epoch;
    uint64_t stored_s; /* wall time of the snapshot; for retention and display */
    bool torn;         /* the files changed while they were read */
};

/* The hashes of the paths that a restore takes from the older snapshot. */
struct sync_selection {
    uint64_t count; /* 0: restore all paths */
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
    SYNC_END_OTHER = 0,   /* not ended yet, the lease or host was lost, or the last push failed */
    SYNC_END_FAILED = 1,  /* the controller failed to start, or failed later */
    SYNC_END_FLUSHED = 2, /* the stop was planned, and the final files are stored */
};

struct sync_record {
    struct sync_id host; /* this host's random id */
    uint64_t machine;    /* identifies the machine; a record copied to another one gets a new host id */
    struct sync_lineage stored; /* the lineage of the last head that we know we wrote */
    struct sync_position sent;  /* the highest position that we may have written; saved before each write */
    /*
     * The epoch in which this host is allowed to push. It is set when the controller becomes healthy, at a
     * planned stop, or when an operator asks for a push.
     */
    uint64_t push_epoch;
    bool applying; /* an apply has begun and not ended, so the files may be a mix of old and new */
    bool ran;      /* a controller may have changed the files since their last backup */
    bool forked;   /* the head's lineage lacks our last position, and we have backed up our files for that */
    /*
     * The next start here uses this host's files instead of the head's, provided that all starts on other
     * hosts have failed in between (R24.3). Set when a controller ran well on these files, or an operator
     * chose or corrected them.
     */
    bool keeps;
    /*
     * Pushes are suspended: the package manager has stopped the controller, as in an upgrade, and the
     * controller has not been healthy since (R25).
     */
    bool withheld;
    bool captured; /* only while `withheld` is set: the head has the final files of the stopped controller */
    enum sync_end end;
    /*
     * Synced files have vanished with their file system, so this host has no files of its own (R18.2). It is
     * not encoded: disk/mounts.c keeps it.
     */
    bool emptied;
};

/* An operator's request for a seed. */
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

/*
 * The table file_start: the last two good starts (R24). A start is good if the controller became healthy, and
 * did not crash soon afterwards. The table needs no authentication, because a forged row cannot make a host
 * apply any files.
 */
struct sync_starts {
    bool recorded, by_all; /* recorded: the table was read; by_all: each member has a row of details */
    struct sync_good_start last, previous;
};

/* One read of the database. */
struct sync_stored {
    uint64_t epoch;    /* the lease's epoch; the database refuses file writes with any other */
    bool other_holder; /* another member holds the lease, or was its last holder */
    bool closed;       /* syncing was turned off, or the lease was retired */
    enum sync_head_state state;
    struct sync_head head;       /* zero unless it is valid */
    struct sync_restore restore; /* authentic, but maybe outdated; sync_restore_pending() checks that */
    struct sync_starts starts;
};

bool sync_position_before(struct sync_position a, struct sync_position b);
struct sync_position sync_lineage_end(const struct sync_lineage *lineage); /* zero if it is empty */
uint32_t sync_writer_of(struct sync_id host);
void sync_lineage_extend(struct sync_lineage *lineage, struct sync_position position);
bool sync_lineage_contains(const struct sync_lineage *lineage, struct sync_position position);

/* The number of the snapshot that the last owner took over from another host; 0: @lineage lists none. */
uint64_t sync_lineage_inherited(const struct sync_lineage *lineage);

bool sync_restore_pending(const struct sync_stored *stored);

/*
 * Is this host the head's owner? That also requires the head's position to lie between the last one that this
 * host surely wrote (record->stored) and the last one that it may have written (record->sent).
 */
bool sync_record_owns(const struct sync_record *record, const struct sync_stored *stored);

/* The encoders return the size. The decoders return false for any other format. */
size_t sync_head_encode(const struct sync_head *head, uint8_t ret[SYNC_HEAD_MAX]);
bool sync_head_decode(const uint8_t *data, size_t size, struct sync_head *ret);
size_t sync_record_encode(const struct sync_record *record, uint8_t ret[SYNC_HEAD_MAX]);
bool sync_record_decode(const uint8_t *data, size_t size, struct sync_record *ret);
size_t sync_restore_encode(const struct sync_restore *restore, uint8_t ret[SYNC_RESTORE_MAX]);
bool sync_restore_decode(const uint8_t *data, size_t size, struct sync_restore *ret);
