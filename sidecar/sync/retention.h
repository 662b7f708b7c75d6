#pragma once
/* Which snapshots a prune keeps (R18). Pure. */

#include "sync/head.h"

#define SYNC_SNAPSHOTS_MAX 128 /* as in sql/70_sync.sql */

struct sync_snapshot {
    uint64_t number;
    bool valid; /* else its key is another one, or it is damaged: only the number is known */
    struct sync_head head;
};

enum retention { RETENTION_DROP, RETENTION_IF_ROOM, RETENTION_KEEP };

/* The number of the newest whole snapshot up to @number; 0: none. @snapshots: the newest first. */
uint64_t retention_last_whole(const struct sync_snapshot *snapshots, size_t count, uint64_t number);

/*
 * Always keeps the last whole snapshot, and the last one before the owner changed (R23).
 *
 * Also keeps the head, the proven snapshot, a requested one and @candidate. Wants the newest ten, and the
 * newest of each of the last 24 hours and 7 days in which there was one. @snapshots: the newest first.
 */
void retention_choose(const struct sync_snapshot *snapshots, size_t count, const struct sync_stored *stored,
                      uint64_t candidate, enum retention *ret);
