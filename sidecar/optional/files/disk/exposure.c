/*
 * Judges the directories above the synced paths whose rights an apply leaves as they are (R18.38). reach.h
 * decides whether a user gains access. This file finds its input, and the command that ends the gain.
 */
#include <errno.h>
#include <grp.h>
#include <pwd.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define DESCRIPTION_SIZE  96
#define MEMBERSHIPS_MAX   256
#define REPEATED_PATH_MAX 40 /* a command keeps a longer path in a variable */
#define MORE_OPEN         "the synced files would be more open on this host: "

struct exposed_directory {
    const struct place *place;
    char *real;                                       /* NULL: only the snapshot's host has it above @place */
    const struct manifest_entry *listed;              /* in the manifest's parents; NULL: it is plain there */
    struct reach_rights there, here;                  /* @here is set only if it differs */
    char was[DESCRIPTION_SIZE], is[DESCRIPTION_SIZE]; /* those two in words */
    bool differs;
    bool mended; /* the remedy gives it the snapshot's rights */
};

#define EXPOSURE_FOREACH(d, e)                                                                               \
    for (struct exposed_directory * (d) = (e)->directories; (d) && (d) < (e)->directories + (e)->count; (d)++)

static void rights_deinit(struct reach_rights *rights)
{
    raw_acl_deinit(&rights->acl);
}

void exposure_deinit(struct exposure *e)
{
    EXPOSURE_FOREACH (d, e) {
        free(d->real);
        rights_deinit(&d->there);
        rights_deinit(&d->here);
    }
    free(steal_ptr(e->directories));
    e->count = 0;
}

/* ------------------------------------------------------------------ the input */

static int find_id(const struct exposure *e, const struct place *place, enum owner_kind kind,
                   const char *name, uint32_t *ret)
{
    int r = place_owner_id(place, e->owners, kind, name, ret);

    if (r == -ESRCH || (r == 0 && disk_find_stranger(place, e->owners, kind, name, *ret)))
        *ret = REACH_NOBODY;
    return r == -ESRCH ? 0 : r;
}

/* Leaves out the items of the ACL whose user or group does not exist on this host. */
static int find_rights(const struct exposure *e, const struct place *place,
                       const struct manifest_entry *entry, struct reach_rights *ret)
{
    struct acl_item item;
    int r = find_id(e, place, OWNER_USER, entry->user, &ret->uid)
                ?: find_id(e, place, OWNER_GROUP, entry->group, &ret->gid);

    ret->mode = entry->mode;
    for (const char *text = entry->acl; r == 0 && acl_next(&text, &item);) {
        uint32_t id = 0;

        if (item.tag & ACL_TAGS_NAMED)
            r = find_id(e, place, item.tag == ACL_TAG_USER ? OWNER_USER : OWNER_GROUP, item.name, &id);
        if (r == 0 && id != REACH_NOBODY)
            r = raw_acl_add(&ret->acl, (struct raw_acl_item){item.is_default, item.tag, item.rights, id});
    }
    return r;
}

static void describe(const struct manifest_entry *entry, char ret[DESCRIPTION_SIZE])
{
    format_text(ret, DESCRIPTION_SIZE, "%s:%s %04o%s", entry->user, entry->group, entry->mode,
                acl_present(entry->acl) ? " with an ACL" : "");
}

int exposure_add(struct exposure *e, const struct place *place, const char *real,
                 const struct manifest_entry *want, const struct manifest_entry *stays)
{
    if (!sync_grow(&e->directories, e->count, sizeof *e->directories))
        return -ENOMEM;

    struct exposed_directory *d = &e->directories[e->count++];

    *d = (struct exposed_directory){.place = place,
                                    .real = real ? strdup(real) : NULL,
                                    .listed = manifest_find_parent(e->manifest, want->path),
                                    .differs = stays || !real};
    describe(want, d->was);
    if (stays)
        describe(stays, d->is);
    if (real && !d->real)
        return -ENOMEM;
    return find_rights(e, place, want, &d->there) ?: stays ? find_rights(e, place, stays, &d->here) : 0;
}

/*
 * Is @parent above @place on the snapshot's host? If a link leads into it there, the snapshot does not tell
 * from which path. Then it counts for all.
 */
static bool may_be_above(const struct exposure *e, const char *parent, const struct place *place)
{
    bool above_another = false;

    for (size_t i = 0; i < e->manifest->path_count; i++)
        above_another = above_another || sync_path_within(e->manifest->paths[i], parent);
    for (size_t i = 0; i < e->tree->count; i++)
        above_another = above_another || sync_path_within(e->tree->places[i].real, parent);
    return !above_another || sync_path_within(place->path, parent) || sync_path_within(place->real, parent);
}

/* Does @place lead through @parent on the snapshot's host, and around it on this one? */
static bool bypasses(const struct exposure *e, const struct place *place, const struct manifest_entry *parent)
{
    bool is_direct = manifest_find_parent(e->manifest, place->path);

    if (dynamic_is_private(parent->path) || manifest_has_path(e->manifest, parent->path))
        return false;
    /* If another path leads through it here, that may be why the snapshot lists it. */
    EXPOSURE_FOREACH (d, e)
        if (d->real && d->listed == parent && (d->place == place || !is_direct))
            return false;
    return is_direct ? sync_path_within(place->path, parent->path) : may_be_above(e, parent->path, place);
}

static int add_bypassed(struct exposure *e)
{
    int r = 0;

    for (size_t i = 0; i < e->manifest->parent_count; i++)
        for (size_t k = 0; r == 0 && k < e->tree->count; k++)
            if (bypasses(e, &e->tree->places[k], &e->manifest->parents[i]))
                r = exposure_add(e, &e->tree->places[k], NULL, &e->manifest->parents[i], NULL);
    return r;
}

/* ------------------------------------------------------------------ the verdict */

static bool is_member(uint32_t uid, uint32_t gid)
{
    char buffer[4096];
    struct passwd user, *found = NULL;
    gid_t groups[MEMBERSHIPS_MAX];
    int count = MEMBERSHIPS_MAX;

    getpwuid_r(uid, &user, buffer, sizeof buffer, &found);
    if (!found || getgrouplist(user.pw_name, user.pw_gid, groups, &count) < 0)
        return false;
    while (count > 0 && groups[count - 1] != gid)
        count--;
    return count > 0;
}

/* 1: a user gains access to @place, even if the directories marked `mended` are so. 0: none does. */
static int opens(const struct exposure *e, const struct place *place)
{
    const struct manifest_entry *entry = manifest_find(e->manifest, place->path);
    _cleanup_(rights_deinit) struct reach_rights own = {};
    _cleanup_(freep) struct reach_level *levels = sync_array(e->count, sizeof *levels);
    struct reach reach = {.levels = levels, .path = &own, .is_member = is_member};

    if (!levels)
        return -ENOMEM;
    if (!entry || dynamic_needs_link(e->manifest, place->path))
        return 0;
    reach.is_directory = entry->kind == MANIFEST_DIRECTORY;
    EXPOSURE_FOREACH (d, e) /* where a bypassed directory lies is unknown, so assume the top */
        if (d->place == place && !d->real)
            levels[reach.count++] = (struct reach_level){&d->there, d->mended ? &d->there : NULL};
    EXPOSURE_FOREACH (d, e)
        if (d->place == place && d->real)
            levels[reach.count++] =
                (struct reach_level){&d->there, d->differs && !d->mended ? &d->here : &d->there};
    return find_rights(e, place, entry, &own) ?: reach_grows(&reach);
}

/* Marks the fewest directories above @place as `mended` that end the gain. It spares the higher ones first.
 */
static int choose_mended(struct exposure *e, const struct place *place)
{
    EXPOSURE_FOREACH (d, e)
        if (d->place == place)
            d->mended = d->differs;
    EXPOSURE_FOREACH (d, e) {
        if (d->place != place || !d->mended)
            continue;
        d->mended = false;

        int r = opens(e, place);

        if (r < 0)
            return r;
        d->mended = r > 0;
    }
    return 0;
}

/* ------------------------------------------------------------------ the command */

static const char *name_of(const struct exposure *e, enum owner_kind kind, uint32_t id)
{
    char *name = NULL;

    return id != REACH_NOBODY && owners_name(e->owners, kind, id, &name) == 0 ? name : "root";
}

/* The access ACL of @want for setfacl, without the items of the mode. */
static int describe_acl(const struct exposure *e, struct reach_rights *want, char ret[ACL_TEXT_SIZE])
{
    struct raw_acl access = {.items = want->acl.items};

    for (; access.count < want->acl.count && !access.items[access.count].is_default; access.count++)
        if (want->gid == REACH_NOBODY && access.items[access.count].tag == ACL_TAG_OWNING_GROUP)
            access.items[access.count].rights = 0;
    return raw_acl_to_text(&access, e->owners, ret);
}

/*
 * The command that gives the directory @path the snapshot's rights of @d. An owner that this host lacks
 * becomes root, and such a group gets no rights. Empty: it is too long.
 */
static const char *make_command(const struct exposure *e, struct exposed_directory *d, const char *path,
                                char ret[SYNC_TEXT_SIZE])
{
    _cleanup_(closep) int fd = disk_open_nearest(path);
    const char *word = SHELL_WORD(SYNC_TEXT_SIZE, path, "");
    const char *owners = FORMAT(2 * (size_t)MANIFEST_OWNER_SIZE, "%s:%s",
                                name_of(e, OWNER_USER, d->there.uid), name_of(e, OWNER_GROUP, d->there.gid));
    uint32_t mode = d->there.mode;
    char acl[ACL_TEXT_SIZE];
    struct strbuf s;

    if (!word[0] || describe_acl(e, &d->there, acl) < 0)
        return "";
    strbuf_init(&s, ret, SYNC_TEXT_SIZE);
    if (strlen(word) > REPEATED_PATH_MAX) {
        strbuf_add(&s, "d=%s && ", word);
        word = "\"$d\"";
    }
    if (access(path, F_OK) < 0)
        strbuf_add(&s, "mkdir -p %s && ", word);
    strbuf_add(&s, "chown %s %s && ", SHELL_WORD(SYNC_TEXT_SIZE, owners, "USER:GROUP"), word);
    if (acl[0] && xattr_supports_acls(fd)) {
        strbuf_add(&s, "setfacl --set u::7,o::0,%s %s && ", SHELL_WORD(2 * ACL_TEXT_SIZE, acl, "ACL"), word);
    } else {
        if (d->here.acl.count > 0 && !d->here.acl.items[0].is_default)
            strbuf_add(&s, "setfacl -b %s && ", word);
        mode = acl_safe_mode(acl, mode) & ~(d->there.gid == REACH_NOBODY ? (uint32_t)S_IRWXG : 0);
    }
    strbuf_add(&s, "chmod %05o %s", mode, word);
    return s.overflow ? "" : ret;
}

/*
 * This host lacks the @bypassed directory. So the command gives its rights to the path's direct parent, if
 * that ends the gain, and the parent is not the system's.
 */
static const char *make_command_for_parent(const struct exposure *e, struct exposed_directory *bypassed,
                                           char ret[SYNC_TEXT_SIZE])
{
    struct exposed_directory *parent = NULL;

    EXPOSURE_FOREACH (d, e)
        if (d->place == bypassed->place && d->real)
            parent = d;
    if (!parent || parent->mended || parent->here.acl.count > 0 || disk_is_system_directory(parent->real))
        return "";

    const struct exposed_directory before = *parent;

    parent->here = bypassed->there;
    parent->differs = true;
    bypassed->mended = false;
    bool helps = opens(e, parent->place) == 0;

    bypassed->mended = true;
    *parent = before;
    return helps ? make_command(e, bypassed, parent->real, ret) : "";
}

static void describe_difference(const struct exposed_directory *d, const char *prefix, const char *remedy,
                                struct problem *ret)
{
    if (d->real)
        sync_describe(ret, remedy[0] ? remedy : "give it the owner, mode and ACL that it has on the leader",
                      "%sthe directory %s is %s here, and %s in the snapshot", prefix, SHORT_PATH(d->real),
                      d->is, d->was);
    else
        sync_describe(ret, remedy[0] ? remedy : "make the same directories and links as on the leader",
                      "%sbecause of a link, only the snapshot has them below %s, which is %s", prefix,
                      SHORT_PATH(d->listed->path), d->was);
}

/* Joins the commands of all `mended` directories. Those that do not fit are named once the others have run.
 */
static enum sync_result refuse(const struct exposure *e, struct problem *problem)
{
    const struct exposed_directory *first = NULL;
    char remedy[SYNC_TEXT_SIZE];
    struct strbuf s;

    strbuf_init(&s, remedy, sizeof remedy);
    EXPOSURE_FOREACH (d, e) {
        if (!d->mended)
            continue;

        char text[SYNC_TEXT_SIZE];
        const char *command =
            d->real ? make_command(e, d, d->real, text) : make_command_for_parent(e, d, text);

        if (!first || (command[0] && s.length == 0))
            first = d;
        if (command[0] && !strstr(remedy, command))
            strbuf_add(&s, "%s%s", s.length > 0 ? " && " : "", command);
    }
    if (!first)
        return SYNC_OK;
    describe_difference(first, MORE_OPEN, remedy, problem);
    return SYNC_FAILED;
}

enum sync_result exposure_judge(struct exposure *e, struct problem *ret_note, struct problem *problem)
{
    int r = add_bypassed(e);

    for (size_t i = 0; r == 0 && i < e->tree->count; i++) {
        r = opens(e, &e->tree->places[i]);
        if (r > 0)
            r = choose_mended(e, &e->tree->places[i]);
    }
    if (r < 0)
        return disk_fail(problem, r, "look up the owners of", "the directories above the synced paths");
    if (refuse(e, problem) != SYNC_OK)
        return SYNC_FAILED;
    EXPOSURE_FOREACH (d, e)
        if (d->real && d->differs && !ret_note->text[0])
            describe_difference(d, "no user gains access to the synced files, but ",
                                "make it equal on all hosts: once this host leads, its rights count",
                                ret_note);
    return SYNC_OK;
}
