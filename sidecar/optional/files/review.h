#pragma once
/*
 * Finds the access rights of synced files that a failover would lose (R18). For `galera-lease enable` and
 * `galera-lease check`.
 */

#include "optional/files/disk/disk.h"

enum review_topic {
    REVIEW_UNKNOWN,  /* something cannot be read */
    REVIEW_NO_START, /* this host lacks a user, a group or ACLs, or a user would gain access */
    REVIEW_PARENTS,  /* a parent directory's rights would stay different, but no user gains by that */
    REVIEW_SETUID,
    REVIEW_CAPABILITIES,
    REVIEW_ATTRIBUTES,
    REVIEW_USER_ATTRIBUTES, /* user.* attributes, which give no rights */
    REVIEW_TOPICS
};

/* The first case of each topic; an empty reason: none. Begins as zero. */
struct review {
    struct problem topics[REVIEW_TOPICS];

    /* The caller may set this. It gets each setuid or setgid bit, capability and user.* attribute. */
    void (*on_attribute)(void *userdata, const char *reason);
    void *userdata;
};

/*
 * Checks the local files that @manifest lists, and adds the problems to @review. Reads no contents, and
 * writes nothing.
 */
void review_access(const struct disk_settings *settings, const struct manifest *manifest,
                   struct review *review);
