/* Reads and writes ACLs and SELinux labels through their extended attributes. */
#include <endian.h>
#include <errno.h>
#include <linux/posix_acl_xattr.h>
#include <sys/xattr.h>
#include <time.h>

#include "optional/files/disk/access.h"
#include "util/cleanup.h"
#include "util/hash.h"
#include "util/macro.h"

#define ITEMS_MAX   (ACL_TEXT_SIZE / 8) /* more items than ACL_TEXT_SIZE can hold */
#define LABEL_SIZE  4096
#define CACHE_SLOTS 16381
#define NO_ID       UINT32_MAX

struct attribute {
    struct posix_acl_xattr_header header;
    struct posix_acl_xattr_entry items[ITEMS_MAX];
};

static const char *attribute_name(bool is_default)
{
    return is_default ? XATTR_DEFAULT_ACL : XATTR_ACL;
}

/* The negative errno of a failed getxattr(), or 0 if the attribute just does not exist. */
static int read_error(void)
{
    return errno == ENODATA || errno == EOPNOTSUPP ? 0 : errno == ENOENT ? DISK_NO_PROC : -errno;
}

static ssize_t get_attribute(int fd, const char *name, void *ret, size_t size)
{
    ssize_t r = fgetxattr(fd, name, ret, size);

    return r < 0 && errno == EBADF ? getxattr(FD_PATH(fd), name, ret, size) : r;
}

void raw_acl_deinit(struct raw_acl *acl)
{
    free(acl->items);
    *acl = (struct raw_acl){};
}

int raw_acl_add(struct raw_acl *acl, struct raw_acl_item item)
{
    if (!sync_grow(&acl->items, acl->count, sizeof item))
        return -ENOMEM;
    acl->items[acl->count++] = item;
    return 0;
}

static enum owner_kind kind_of(unsigned tag)
{
    return tag == ACL_TAG_USER ? OWNER_USER : OWNER_GROUP;
}

/* ------------------------------------------------------------------ reading */

bool xattr_supports_acls(int fd)
{
    return get_attribute(fd, XATTR_ACL, NULL, 0) >= 0 || errno != EOPNOTSUPP;
}

static int read_items(int fd, bool is_default, struct raw_acl *into)
{
    struct attribute a;
    /* Ask only for the size first, because most inodes have no ACL. */
    ssize_t size = get_attribute(fd, attribute_name(is_default), NULL, 0);
    int r = 0;

    if (size >= 0)
        size = get_attribute(fd, attribute_name(is_default), &a, sizeof a);
    if (size < 0)
        return errno == ERANGE ? DISK_LONG_ACL : read_error();
    for (size_t i = 0; r == 0 && i < sub_u64((size_t)size, sizeof a.header) / sizeof a.items[0]; i++) {
        struct raw_acl_item item = {is_default, le16toh(a.items[i].e_tag), le16toh(a.items[i].e_perm) & 7U,
                                    le32toh(a.items[i].e_id)};

        if (is_default || !(item.tag & ACL_TAGS_IN_MODE))
            r = raw_acl_add(into, item);
    }
    return r;
}

int raw_acl_read(int fd, bool of_directory, struct raw_acl *ret)
{
    int r = read_items(fd, false, ret);

    return r == 0 && of_directory ? read_items(fd, true, ret) : r;
}

int raw_acl_to_text(const struct raw_acl *acl, struct owners *owners, char ret[ACL_TEXT_SIZE])
{
    ret[0] = '\0';
    if (acl->count == 0)
        return 0;

    _cleanup_(freep) struct acl_item *items = sync_array(acl->count, sizeof *items);

    if (!items)
        return -ENOMEM;
    for (size_t i = 0; i < acl->count; i++) {
        const struct raw_acl_item *raw = &acl->items[i];
        char *name = NULL;
        int r = raw->tag & ACL_TAGS_NAMED ? owners_name(owners, kind_of(raw->tag), raw->id, &name) : 0;

        if (r < 0)
            return r;
        items[i] = (struct acl_item){.is_default = raw->is_default, .tag = raw->tag, .rights = raw->rights};
        if (name)
            format_text(items[i].name, ACL_NAME_SIZE, "%s",
                        strchr(name, ':') ? FORMAT(16, "%u", raw->id) : name);
    }
    return acl_format(items, acl->count, ret) ? 0 : DISK_LONG_ACL;
}

/*
 * Reads the ACL of the entry @name. For inodes without an ACL, disk->without_acl caches a hash of their
 * stamp. A hit saves four system calls. It cannot be stale, because setting an ACL changes the ctime, and so
 * the stamp.
 */
int xattr_see_acl(struct disk *disk, const struct folder *folder, const char *name, const struct statx *st,
                  struct owners *owners, struct seen_acl *ret)
{
    _cleanup_(raw_acl_deinit) struct raw_acl acl = {};
    struct stamp stamp = disk_stamp(st);
    struct timespec read_at;

    ret->st = *st;
    ret->text[0] = '\0';
    if (!disk->without_acl && !(disk->without_acl = sync_array(CACHE_SLOTS, sizeof *disk->without_acl)))
        return -ENOMEM;
    if (!(S_ISREG(st->stx_mode) || S_ISDIR(st->stx_mode)) ||
        disk->without_acl[stamp.inode % CACHE_SLOTS] == hash_bytes(HASH_INIT, &stamp, sizeof stamp))
        return 0;
    clock_gettime(CLOCK_REALTIME, &read_at);

    _cleanup_(closep) int fd = disk_open_entry(folder, name, st->stx_mode & S_IFMT, &ret->st);
    int r = fd < 0 ? fd : raw_acl_read(fd, S_ISDIR(st->stx_mode), &acl);

    stamp = disk_stamp(&ret->st);
    if (r == 0 && acl.count == 0 && cache_can_trust(&stamp, &read_at))
        disk->without_acl[stamp.inode % CACHE_SLOTS] = hash_bytes(HASH_INIT, &stamp, sizeof stamp);
    return r == 0 ? raw_acl_to_text(&acl, owners, ret->text) : r;
}

bool xattr_acl_fits(const struct seen_acl *acl, const struct statx *st)
{
    return acl->st.stx_ino == st->stx_ino && acl->st.stx_mode == st->stx_mode &&
           acl->st.stx_uid == st->stx_uid;
}

int disk_read_access(const struct place *place, int fd, const struct statx *st, struct owners *owners,
                     struct manifest_record *ret)
{
    _cleanup_(raw_acl_deinit) struct raw_acl acl = {};
    bool directory = S_ISDIR(st->stx_mode), link = S_ISLNK(st->stx_mode);
    int r = link ? 0 : raw_acl_read(fd, directory, &acl);

    ret->entry = (struct manifest_entry){.path = ret->path, .acl = ret->acl};
    ret->entry.kind = directory ? MANIFEST_DIRECTORY : link ? MANIFEST_LINK : MANIFEST_FILE;
    ret->entry.mode = st->stx_mode & (directory ? MANIFEST_DIRECTORY_MODES : MANIFEST_FILE_MODES);
    if (r == 0)
        r = raw_acl_to_text(&acl, owners, ret->acl);
    if (r == 0)
        r = place_owner_name(place, owners, OWNER_USER, st->stx_uid, &ret->entry.user);
    return r == 0 ? place_owner_name(place, owners, OWNER_GROUP, st->stx_gid, &ret->entry.group) : r;
}

/* ------------------------------------------------------------------ writing */

int raw_acl_from_text(const char *text, struct owners *owners, struct raw_acl *ret)
{
    struct acl_item item;
    int r = 0;

    while (r == 0 && acl_next(&text, &item)) {
        uint32_t id = NO_ID;

        if (item.tag & ACL_TAGS_NAMED)
            r = owners_id(owners, kind_of(item.tag), item.name, &id);
        if (r == 0)
            r = raw_acl_add(ret, (struct raw_acl_item){item.is_default, item.tag, item.rights, id});
    }
    return r;
}

static int compare_items(const void *a, const void *b)
{
    const struct raw_acl_item *x = a, *y = b;

    return x->tag != y->tag ? (int)x->tag - (int)y->tag : (x->id > y->id) - (x->id < y->id);
}

static int write_items(int fd, bool is_default, const struct raw_acl *acl)
{
    const char *name = attribute_name(is_default);
    struct attribute a;
    size_t count = 0;

    a.header.a_version = htole32(POSIX_ACL_XATTR_VERSION);
    for (size_t i = 0; i < acl->count && count < ITEMS_MAX; i++)
        if (acl->items[i].is_default == is_default)
            a.items[count++] = (struct posix_acl_xattr_entry){
                htole16(acl->items[i].tag), htole16(acl->items[i].rights), htole32(acl->items[i].id)};
    if (count > 0)
        return setxattr(FD_PATH(fd), name, &a, sizeof a.header + count * sizeof a.items[0], 0) < 0 ? -errno
                                                                                                   : 0;
    if (get_attribute(fd, name, NULL, 0) < 0)
        return read_error();
    return removexattr(FD_PATH(fd), name) < 0 ? -errno : 0;
}

int xattr_write_acl(int fd, const char *text, uint32_t mode, struct owners *owners)
{
    const struct raw_acl_item of_mode[] = {{false, ACL_TAG_OWNER, mode >> 6 & 7, NO_ID},
                                           {false, ACL_TAG_MASK, mode >> 3 & 7, NO_ID},
                                           {false, ACL_TAG_OTHER, mode & 7, NO_ID}};
    _cleanup_(raw_acl_deinit) struct raw_acl acl = {};
    int r = raw_acl_from_text(text, owners, &acl);

    for (size_t i = 0; r == 0 && acl.count > 0 && !acl.items[0].is_default && i < ARRAY_SIZE(of_mode); i++)
        r = raw_acl_add(&acl, of_mode[i]);
    if (acl.count > 1)
        qsort(acl.items, acl.count, sizeof *acl.items, compare_items);
    if (r == 0)
        r = write_items(fd, true, &acl);
    return r == 0 ? write_items(fd, false, &acl) : r;
}

int xattr_copy_label(const struct folder *folder, const char *name, int fd)
{
    char label[LABEL_SIZE], own[LABEL_SIZE];
    ssize_t size =
        lgetxattr(FORMAT(PATH_MAX, "%s/%s", FD_PATH(folder->fd), name), XATTR_LABEL, label, sizeof label);

    if (size < 0)
        return errno == ENOENT ? 0 : read_error();
    if ((get_attribute(fd, XATTR_LABEL, own, sizeof own) == size && memcmp(own, label, (size_t)size) == 0) ||
        setxattr(FD_PATH(fd), XATTR_LABEL, label, (size_t)size, 0) == 0)
        return 0;
    /*
     * Ignore the errors that mean the label has no effect: SELinux is off, its policy lacks the label, or the
     * mount sets all labels.
     */
    return errno == EPERM || errno == EINVAL || errno == EOPNOTSUPP ? 0 : -errno;
}
