#include "optional/files/review.h"

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define REMEDY_SET_AGAIN                                                                                     \
    "leave it out with sync_exclude and deploy it to each host, or set that again before each start"

struct reviewer {
    struct review *review;
    struct disk_tree *tree;
    struct owners *owners;
    const char *path; /* of the entry whose attributes are visited */
    struct problem ignored;
};

/* Where to describe a problem of @topic. Only the first one is kept. */
static struct problem *slot(struct reviewer *r, enum review_topic topic)
{
    return r->review->topics[topic].text[0] ? &r->ignored : &r->review->topics[topic];
}

static int review_attribute(void *userdata, enum attribute_kind kind, const char *name)
{
    static const enum review_topic topics[] = {[ATTRIBUTE_SET_ID] = REVIEW_SETUID,
                                               [ATTRIBUTE_CAPABILITIES] = REVIEW_CAPABILITIES,
                                               [ATTRIBUTE_USER] = REVIEW_USER_ATTRIBUTES,
                                               [ATTRIBUTE_PRIVILEGED] = REVIEW_ATTRIBUTES,
                                               [ATTRIBUTE_FILE_SYSTEM] = REVIEW_ATTRIBUTES};
    struct reviewer *r = userdata;

    if (kind == ATTRIBUTE_ACL)
        return 0;

    struct problem *problem = slot(r, topics[kind]);

    sync_describe(
        problem, REMEDY_SET_AGAIN, "%s has %s, which the next host does not get", SHORT_PATH(r->path),
        kind == ATTRIBUTE_SET_ID         ? FORMAT(16, "a %s bit", name)
        : kind == ATTRIBUTE_CAPABILITIES ? "file capabilities"
                                         : FORMAT(SYNC_TEXT_SIZE, "the extended attribute %s", name));
    if (kind <= ATTRIBUTE_USER && r->review->on_attribute)
        r->review->on_attribute(r->review->userdata, problem->text);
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

void review_access(const struct disk_settings *settings, const struct manifest *manifest,
                   struct review *review)
{
    _cleanup_(owners_deinit) struct owners owners = {};
    _cleanup_(disk_tree_close) struct disk_tree tree = {};
    struct reviewer r = {.review = review, .tree = &tree, .owners = &owners};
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
    parents_check(&tree, manifest, &parents, slot(&r, REVIEW_NO_START));
    *slot(&r, REVIEW_PARENTS) = parents.note;
}
