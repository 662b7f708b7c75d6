#include "optional/files/reach.h"

#include <sys/stat.h>

/* With more names than these, the search would take too long. */
#define USERS_MAX  64
#define GROUPS_MAX 10

#define UNNAMED_USER (REACH_NOBODY - 1) /* stands for each user that no inode names */

enum { MAY_ENTER = 1, MAY_WRITE = 2, MAY_READ = 4, MAY_REPLACE = 8 };

struct ids {
    uint32_t items[USERS_MAX];
    size_t count;
};

struct person {
    uint32_t uid;
    const struct ids *groups;
    unsigned in; /* a bit for each of @groups */
};

static bool is_in(const struct person *p, uint32_t gid)
{
    for (size_t i = 0; i < p->groups->count; i++)
        if (p->groups->items[i] == gid)
            return p->in >> i & 1;
    return false;
}

/* The kernel's check, for a user who is not the owner. The kernel ignores an ACL whose mask is empty. */
static bool may(const struct person *p, const struct reach_rights *r, unsigned wanted)
{
    unsigned mask = r->mode >> 3 & 7;
    bool has_acl = mask != 0 && r->acl.count > 0 && !r->acl.items[0].is_default;
    bool in_group = !has_acl && is_in(p, r->gid), granted = in_group && (mask & wanted) == wanted;

    for (size_t i = 0; has_acl && i < r->acl.count && !r->acl.items[i].is_default; i++) {
        const struct raw_acl_item *item = &r->acl.items[i];
        bool grants = (item->rights & mask & wanted) == wanted;

        if (item->tag == ACL_TAG_USER && item->id == p->uid)
            return grants;
        if (item->tag != ACL_TAG_USER && is_in(p, item->tag == ACL_TAG_GROUP ? item->id : r->gid)) {
            in_group = true;
            granted = granted || grants;
        }
    }
    return in_group ? granted : (r->mode & wanted) == wanted;
}

/* An owner can change the mode, and so has all rights. */
static unsigned rights_on(const struct person *p, const struct reach_rights *r, bool is_directory)
{
    unsigned rights = 0;

    if (p->uid == r->uid)
        return MAY_ENTER | MAY_WRITE | MAY_READ | MAY_REPLACE;
    for (unsigned bit = MAY_ENTER; bit <= MAY_READ; bit <<= 1)
        rights |= may(p, r, bit) ? bit : 0;
    if (is_directory ? !(r->mode & S_ISVTX) && may(p, r, MAY_WRITE | MAY_ENTER) : rights & MAY_WRITE)
        rights |= MAY_REPLACE;
    return rights;
}

static unsigned rights_on_path(const struct reach *reach, const struct person *p, bool here)
{
    unsigned rights = 0;

    for (const struct reach_level *l = reach->levels; l < reach->levels + reach->count; l++) {
        const struct reach_rights *directory = here ? l->here : l->there;

        if (!directory)
            continue;
        unsigned above = rights_on(p, directory, true);

        if (!(above & MAY_ENTER))
            return rights;
        /* A directory that only the snapshot has may belong to another path, so it grants nothing. */
        if (l->here)
            rights |= above & MAY_REPLACE;
    }
    return rights | rights_on(p, reach->path, reach->is_directory);
}

/* False: the list has @max ids already. */
static bool add_id(struct ids *ids, size_t max, uint32_t id)
{
    for (size_t i = 0; i < ids->count; i++)
        if (ids->items[i] == id)
            return true;
    if (id == REACH_NOBODY)
        return true;
    if (ids->count == max)
        return false;
    ids->items[ids->count++] = id;
    return true;
}

static bool add_names(struct ids *users, struct ids *groups, const struct reach_rights *r)
{
    bool fits = add_id(users, USERS_MAX, r->uid) && add_id(groups, GROUPS_MAX, r->gid);

    for (size_t i = 0; fits && i < r->acl.count && !r->acl.items[i].is_default; i++)
        if (r->acl.items[i].tag == ACL_TAG_USER)
            fits = add_id(users, USERS_MAX, r->acl.items[i].id);
        else if (r->acl.items[i].tag == ACL_TAG_GROUP)
            fits = add_id(groups, GROUPS_MAX, r->acl.items[i].id);
    return fits;
}

/* A user is always in the groups that this host lists, and may be in any other. */
static bool user_gains(const struct reach *reach, uint32_t uid, const struct ids *groups)
{
    struct person p = {.uid = uid, .groups = groups};
    unsigned known = 0;

    for (size_t i = 0; uid != UNNAMED_USER && i < groups->count; i++)
        known |= (unsigned)reach->is_member(uid, groups->items[i]) << i;
    for (; p.in < 1U << groups->count; p.in++)
        if ((p.in & known) == known && (rights_on_path(reach, &p, true) & ~rights_on_path(reach, &p, false)))
            return true;
    return false;
}

bool reach_grows(const struct reach *reach)
{
    struct ids users = {{UNNAMED_USER}, 1}, groups = {};
    bool fits = add_names(&users, &groups, reach->path), differs = false;

    for (const struct reach_level *l = reach->levels; l < reach->levels + reach->count; l++) {
        fits =
            fits && add_names(&users, &groups, l->there) && (!l->here || add_names(&users, &groups, l->here));
        differs = differs || l->here != l->there;
    }
    for (size_t i = 0; differs && i < users.count; i++)
        if (!fits || (users.items[i] != 0 && user_gains(reach, users.items[i], &groups)))
            return true;
    return false;
}
