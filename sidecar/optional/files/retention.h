#pragma once
/*
 * Decides which snapshots a prune keeps (R18). Pure.
 *
 * A *prune* deletes old snapshots. A whole snapshot is *proven* if the controller then stayed healthy for a
 * minute.
 */

#include "optional/files/head.h"

#define SYNC_SNAPSHOTS_MAX 128 /* as in sql/70_sync.sql */

struct sync_snapshot {
    uint64_t number;
    bool valid; /* false: wrong key or damaged, so only the number is known */
    struct sync_head head;
    /* Zero until store_count_deletions(). `deleted`: how many of its files the next newer snapshot lacks. */
    uint64_t files, bytes, deleted;
    size_t next; /* the index of that snapshot in the list */
};

/* The higher levels get the room first. All but RETENTION_KEEP give way to a new snapshot. */
enum retention {
    RETENTION_DROP,
    RETENTION_IF_ROOM,
    RETENTION_AFTER_DELETION, /* it shows the next prune that there was a deletion */
    RETENTION_BEFORE_DELETION,
    RETENTION_KEEP,
};

void retention_raise(enum retention *retention, enum retention at_least);

/*
 * Is @snapshots[@index] the largest one that came just before a deletion of most files in the last week?
 * @snapshots: the newest first.
 */
bool retention_precedes_deletion(const struct sync_snapshot *snapshots, size_t count, size_t index);

/* The number of the newest whole snapshot up to @number; 0: none. @snapshots: the newest first. */
uint64_t retention_last_whole(const struct sync_snapshot *snapshots, size_t count, uint64_t number);

/*
 * Sets @ret[i] to what a prune does with @snapshots[i]. Always keeps the last whole snapshot, and the last
 * one before the owner changed (R23).
 *
 * Also keeps the head's snapshot, the proven one, the one with which the controller last started
 * successfully, the one that a pending restore asks for, and @candidate, which may become the proven one. If
 * there is room, keeps those of retention_precedes_deletion(), the snapshot of the successful start before
 * the last, the newest ten, and the newest whole one of each of the last 24 hours and 7 days that have one.
 * @snapshots: the newest first.
 */
void retention_choose(const struct sync_snapshot *snapshots, size_t count, const struct sync_stored *stored,
                      uint64_t candidate, enum retention *ret);
