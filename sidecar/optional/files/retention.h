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
};

enum retention { RETENTION_DROP, RETENTION_IF_ROOM, RETENTION_KEEP };

/* The number of the newest whole snapshot up to @number; 0: none. @snapshots: the newest first. */
uint64_t retention_last_whole(const struct sync_snapshot *snapshots, size_t count, uint64_t number);

/*
 * Sets @ret[i] to what a prune does with @snapshots[i]. Always keeps the last whole snapshot, and the last
 * one before the owner changed (R23).
 *
 * Also keeps the head's snapshot, the proven one, the one with which the controller last started
 * successfully, the one that a pending restore asks for, and @candidate, which may become the proven one. If
 * there is room, keeps the snapshot of the successful start before that, the newest ten, and the newest whole
 * one of each of the last 24 hours and 7 days that have one. @snapshots: the newest first.
 */
void retention_choose(const struct sync_snapshot *snapshots, size_t count, const struct sync_stored *stored,
                      uint64_t candidate, enum retention *ret);
