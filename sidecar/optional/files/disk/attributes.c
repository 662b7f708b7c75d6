/*
 * What a file has that no snapshot stores: setuid and setgid bits, capabilities, and other extended
 * attributes. Only a backup keeps them (R18.4).
 */
#include <errno.h>
#include <sys/xattr.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define SET_ID (S_ISUID | S_ISGID)

/*
 * Each host's own security modules set the first four. The others are aliases under which XFS also lists the
 * ACLs.
 */
static const char *const host_attributes[] = {
    XATTR_LABEL,    "security.SMACK64",     "security.ima",
    "security.evm", "trusted.SGI_ACL_FILE", "trusted.SGI_ACL_DEFAULT"};

static enum attribute_kind kind_of(const char *name)
{
    if (strcmp(name, XATTR_ACL) == 0 || strcmp(name, XATTR_DEFAULT_ACL) == 0)
        return ATTRIBUTE_ACL;
    if (strcmp(name, "security.capability") == 0)
        return ATTRIBUTE_CAPABILITIES;
    if (starts_with(name, "user."))
        return ATTRIBUTE_USER;
    return starts_with(name, "security.") || starts_with(name, "trusted.") ? ATTRIBUTE_PRIVILEGED
                                                                           : ATTRIBUTE_FILE_SYSTEM;
}

/* Opens the entry @path with O_PATH, whatever its type. */
static int open_any(struct disk_tree *tree, const char *path, struct statx *ret_st)
{
    const struct folder *folder = NULL;
    const char *name = NULL;

    return disk_tree_enter(tree, path, &folder, &name)
               ?: disk_stat(folder->fd, name, ret_st)
                      ?: disk_open_entry(folder, name, ret_st->stx_mode & S_IFMT, ret_st);
}

static int visit(int fd, const struct statx *st, attribute_fn fn, void *userdata)
{
    static char names[XATTR_LIST_MAX];
    ssize_t size = listxattr(FD_PATH(fd), names, sizeof names);
    int r = 0;

    if (size < 0 && errno != EOPNOTSUPP)
        return errno == ENOENT ? DISK_NO_PROC : -errno;
    if (S_ISREG(st->stx_mode) && (st->stx_mode & SET_ID))
        r = fn(userdata, ATTRIBUTE_SET_ID, st->stx_mode & S_ISUID ? "setuid" : "setgid");
    for (ssize_t at = 0; r == 0 && at < size; at += (ssize_t)strlen(names + at) + 1)
        if (disk_list_find((struct disk_list){host_attributes, ARRAY_SIZE(host_attributes)}, names + at) < 0)
            r = fn(userdata, kind_of(names + at), names + at);
    return r;
}

int attributes_visit(struct disk_tree *tree, const char *path, attribute_fn fn, void *userdata)
{
    struct statx st = {};
    _cleanup_(closep) int fd = open_any(tree, path, &st);

    return fd == -ENOENT || fd == -ENOTDIR ? 0 : fd < 0 ? fd : visit(fd, &st, fn, userdata);
}

/* ------------------------------------------------------------------ backups */

static int is_kept(void *userdata, enum attribute_kind kind, const char *name)
{
    (void)userdata;
    (void)name;
    return kind <= ATTRIBUTE_PRIVILEGED;
}

bool attributes_need_backup(struct disk_tree *tree, const char *path)
{
    return attributes_visit(tree, path, is_kept, NULL) != 0;
}

struct copy {
    int from, to;
    struct statx st; /* of @from */
    const char *acl;
};

/* The owner comes first. Otherwise the copy would be a setuid or setgid file of root. */
static int copy_set_id(const struct copy *c)
{
    uint32_t mode = acl_safe_mode(c->acl, c->st.stx_mode & 07777);
    struct statx st = {};

    if (chown(FD_PATH(c->to), c->st.stx_uid, c->st.stx_gid) < 0 || chmod(FD_PATH(c->to), mode) < 0)
        return -errno;
    /* Without CAP_FSETID, chmod() may drop the setgid bit, and still succeed. */
    return disk_stat(c->to, "", &st) ?: (st.stx_mode & 07777) == mode ? 0 : -EPERM;
}

static int copy_one(void *userdata, enum attribute_kind kind, const char *name)
{
    static char value[XATTR_SIZE_MAX];
    const struct copy *c = userdata;

    if (!is_kept(NULL, kind, name))
        return 0;
    if (kind == ATTRIBUTE_SET_ID)
        return copy_set_id(c);

    ssize_t size = getxattr(FD_PATH(c->from), name, value, sizeof value);

    return size < 0 || setxattr(FD_PATH(c->to), name, value, (size_t)size, 0) < 0 ? -errno : 0;
}

int attributes_copy(struct disk_tree *tree, const struct manifest_entry *entry, const struct stamp *stamp,
                    int directory_fd)
{
    struct copy c = {.acl = entry->acl};
    _cleanup_(closep) int from = c.from = open_any(tree, entry->path, &c.st);
    int r = from == -ENOENT ? 0 : from < 0 ? from : visit(from, &c.st, is_kept, NULL);

    if (r <= 0)
        return r;

    _cleanup_(closep) int to = c.to =
        openat(directory_fd, entry->path + 1, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

    r = to < 0 ? -errno : visit(from, &c.st, copy_one, &c) ?: disk_stat(from, "", &c.st);
    if (r != 0)
        return r;

    /* The copied content must not get the privileges of another file that has since taken its name. */
    struct stamp now = disk_stamp(&c.st);

    return entry->kind == MANIFEST_FILE && memcmp(&now, stamp, sizeof now) != 0 ? -ESTALE : disk_sync(to);
}
