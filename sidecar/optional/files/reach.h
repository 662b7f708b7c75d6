#pragma once
/*
 * Does a user gain access to a synced path through the directories above it (R18.38)? Pure.
 *
 * No host knows who is in a group on another host, or will be. So this tries each user in each set of groups.
 * Only the synced path's own rights count, and not those of the files below it, which can change at any time.
 */

#include "optional/files/acl.h"

#define REACH_NOBODY UINT32_MAX /* the id of a user or group that this host lacks */

/* The rights on one inode, with this host's ids. */
struct reach_rights {
    uint32_t uid, gid, mode;
    struct raw_acl acl;
};

/* One directory above the path: as the snapshot has it, and as it would be on this host. */
struct reach_level {
    const struct reach_rights *there, *here; /* @here NULL: the path does not lead through it on this host */
};

struct reach {
    const struct reach_level *levels; /* from the top down */
    size_t count;
    const struct reach_rights *path; /* the same on both sides */
    bool is_directory;
    bool (*is_member)(uint32_t uid, uint32_t gid); /* false if that is unknown */
};

/* Could a user other than root read, write, enter or replace the path only here? Also true if in doubt. */
bool reach_grows(const struct reach *reach);
