#include "optional/files/review.h"

#include "optional/files/disk/access.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define REMEDY_SET_AGAIN                                                                                     \
    "leave it out with sync_exclude and deploy it to each host, or set that again before each start"

struct reviewer {
    struct review *review;
    struct disk_tree *tree;
    struct owners *owners;
    const char *old_reader;
    const char *path; /* of the entry whose attributes are visited */
    struct problem ignored;
};

/* Where to describe a problem of @topic. Only the first one is kept. */
static struct problem *slot(struct reviewer *r, enum review_topic topic)
{
    return r->review->topics[topic].reason[0] ? &r->ignored : &r->review->topics[topic];
}

static void note_old_reader(struct reviewer *r, enum review_topic topic, const char *what, const char *path)
{
    if (r->old_reader[0])
        sync_describe(
            slot(r, topic),
            FORMAT(SYNC_TEXT_SIZE,
                   advise("upgrade galera-lease there. If that member is gone: {forget --member %s}"),
                   r->old_reader),
            "snapshots lack the %s %s while %s has a version before 0.4.0: access may differ on the "
            "next host",
            what, SHORT_PATH(path), r->old_reader);
}

static int review_attribute(void *userdata, enum attribute_kind kind, const char *name)
{
    static const enum review_topic topics[] = {[ATTRIBUTE_SET_ID] = REVIEW_SETUID,
                                               [ATTRIBUTE_CAPABILITIES] = REVIEW_CAPABILITIES,
                                               [ATTRIBUTE_USER] = REVIEW_USER_ATTRIBUTES,
                                               [ATTRIBUTE_PRIVILEGED] = REVIEW_ATTRIBUTES,
                                               [ATTRIBUTE_FILE_SYSTEM] = REVIEW_ATTRIBUTES};
    struct reviewer *r = userdata;

    if (kind == ATTRIBUTE_ACL) {
        note_old_reader(r, REVIEW_OLD_ACL, "ACL of", r->path);
        return 0;
    }

    struct problem *problem = slot(r, topics[kind]);

    sync_describe(
        problem, REMEDY_SET_AGAIN, "%s has %s, which the next host does not get", SHORT_PATH(r->path),
        kind == ATTRIBUTE_SET_ID         ? FORMAT(16, "a %s bit", name)
        : kind == ATTRIBUTE_CAPABILITIES ? "file capabilities"
                                         : FORMAT(SYNC_TEXT_SIZE, "the extended attribute %s", name));
    if (kind <= ATTRIBUTE_USER && r->review->on_attribute)
        r->review->on_attribute(r->review->userdata, problem->reason);
    return 0;
}

static void review_entries(struct reviewer *r, const struct disk *disk, const struct manifest *m)
{
    for (size_t i = 0; (i = disk_next_applied(disk, r->tree, m, i)) < m->entry_count; i++) {
        const struct manifest_entry *entry = &m->entries[i];
        uint32_t uid, gid;

        r->path = entry->path;
        int error = attributes_visit(r->tree, entry->path, review_attribute, r);

        if (error < 0)
            disk_fail(slot(r, REVIEW_UNKNOWN), error, "read", entry->path);
        disk_check_access(disk_tree_place(r->tree, entry->path), entry, r->owners, &uid, &gid,
                          slot(r, REVIEW_NO_START));
    }
}

/*
 * While a member runs a version before 0.4.0, snapshots omit the owner and mode of the directories above the
 * synced paths. Warns of that, except for system directories, which exist on each host anyway.
 */
static void review_own_parents(struct reviewer *r, const struct manifest *manifest)
{
    _cleanup_(manifest_deinit) struct manifest own = {0};

    for (size_t i = 0; i < r->tree->count; i++) {
        const struct manifest_entry *entry = manifest_find(manifest, r->tree->places[i].path);

        if (entry && r->tree->places[i].exists && !manifest_add(&own, entry))
            sync_no_memory(slot(r, REVIEW_UNKNOWN));
    }
    parents_scan(r->tree, r->owners, &own, slot(r, REVIEW_UNKNOWN));
    for (size_t i = 0; i < own.parent_count; i++)
        if (!disk_is_system_directory(own.parents[i].path))
            note_old_reader(r, REVIEW_OLD_PARENTS, "owner and mode of the directory", own.parents[i].path);
}

void review_access(const struct disk_settings *settings, const struct manifest *manifest,
                   const char *old_reader, struct review *review)
{
    _cleanup_(owners_deinit) struct owners owners = {0};
    _cleanup_(disk_tree_close) struct disk_tree tree = {0};
    struct reviewer r = {.review = review, .tree = &tree, .owners = &owners, .old_reader = old_reader};
    const struct disk disk = {.settings = *settings};
    const char *paths[SYNC_PATHS_MAX];
    struct parents_verdict parents;
    size_t count = 0;

    for (size_t i = 0; i < manifest->path_count; i++)
        if (disk_list_find(settings->paths, manifest->paths[i]) >= 0)
            paths[count++] = manifest->paths[i];
    if (disk_tree_open(&disk, (struct disk_list){paths, count}, &tree, slot(&r, REVIEW_UNKNOWN)) != SYNC_OK)
        return;
    review_entries(&r, &disk, manifest);
    review_own_parents(&r, manifest);
    parents_check(&tree, manifest, &parents, slot(&r, REVIEW_NO_START));
    *slot(&r, REVIEW_PARENTS) = parents.note;
}
