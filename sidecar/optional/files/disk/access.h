#pragma once
/*
 * Owners, ACLs and labels of the synced files (R18). An int result is a negative errno on failure.
 *
 * A *place* is one configured path, with its links resolved. A *dynamic user* is one that systemd makes for
 * DynamicUser=.
 */

#include "optional/files/acl.h"
#include "optional/files/disk/internal.h"
#include "optional/files/reach.h"
#include "util/format.h"

/* ------------------------------------------------------------------ disk/xattr.c. Each @fd may be O_PATH. */

#define XATTR_ACL         "system.posix_acl_access"
#define XATTR_DEFAULT_ACL "system.posix_acl_default"
#define XATTR_LABEL       "security.selinux"
#define FD_PATH(fd)       FORMAT(32, "/proc/self/fd/%d", fd)

void raw_acl_deinit(struct raw_acl *acl);
int raw_acl_add(struct raw_acl *acl, struct raw_acl_item item);
int raw_acl_read(int fd, bool of_directory, struct raw_acl *ret); /* looks up no user or group name */
int raw_acl_to_text(const struct raw_acl *acl, struct owners *owners, char ret[ACL_TEXT_SIZE]);
int raw_acl_from_text(const char *text, struct owners *owners, struct raw_acl *ret); /* or -ESRCH */

bool xattr_supports_acls(int fd);

/*
 * Replaces the ACLs of @fd by those of @text. The caller must then chmod() to @mode: until then, the group
 * bits may still hold the mask of the old ACL.
 */
int xattr_write_acl(int fd, const char *text, uint32_t mode, struct owners *owners);

/* Copies the SELinux label of the entry @name, if any, to @fd. */
int xattr_copy_label(const struct folder *folder, const char *name, int fd);

/* The ACL of the entry that a scan looks at. */
struct seen_acl {
    struct statx st;
    char text[ACL_TEXT_SIZE];
};

/*
 * Reads the ACL of the entry @name. Call it right after the disk_stat() that gave @st. Fails like
 * disk_open_entry().
 */
int xattr_see_acl(struct disk *disk, const struct folder *folder, const char *name, const struct statx *st,
                  struct owners *owners, struct seen_acl *ret);

/* Does @acl still describe @st? False if the entry was replaced, or its mode or owner has changed. */
bool xattr_acl_fits(const struct seen_acl *acl, const struct statx *st);

/* Fills the kind, mode, owners and ACL of @ret from @fd: an entry of @place, or a directory above it. */
int disk_read_access(const struct place *place, int fd, const struct statx *st, struct owners *owners,
                     struct manifest_record *ret);

/* ------------------------------------------------------------------ disk/attributes.c */

enum attribute_kind {
    /* A backup keeps these. */
    ATTRIBUTE_SET_ID, /* its name is "setuid" or "setgid" */
    ATTRIBUTE_CAPABILITIES,
    ATTRIBUTE_USER,
    ATTRIBUTE_PRIVILEGED, /* any other of security.* and trusted.* */

    ATTRIBUTE_FILE_SYSTEM, /* such as btrfs.compression */
    ATTRIBUTE_ACL,
};

typedef int (*attribute_fn)(void *userdata, enum attribute_kind kind, const char *name);

/* Calls @fn for each attribute of @path, until a result is not 0. Returns that. A missing entry has none. */
int attributes_visit(struct disk_tree *tree, const char *path, attribute_fn fn, void *userdata);

/* Has @path attributes that a backup keeps? Also true if they cannot be read. */
bool attributes_need_backup(struct disk_tree *tree, const char *path);

/*
 * Gives those attributes of @entry to its copy in the backup @directory_fd, which no other user may enter.
 * @stamp: that of @entry before its content was read.
 */
int attributes_copy(struct disk_tree *tree, const struct manifest_entry *entry, const struct stamp *stamp,
                    int directory_fd);

/* ------------------------------------------------------------------ disk/dynamic.c */

#define DYNAMIC_MAPPED_ID 65534

/* Is @path a directory such as /var/lib/private, where systemd hides the directories of dynamic users? */
bool dynamic_is_private(const char *path);

/*
 * Notes in place->dynamic_id which dynamic user owns the path. Call it for each directory while the path is
 * resolved. @st describes that directory.
 */
void dynamic_note_step(struct place *place, const struct statx *st);

/*
 * These two convert between the id and the name of a user or group, for an entry of @place. A dynamic user
 * has another id on each host, so it always gets the name "65534".
 */
int place_owner_name(const struct place *place, struct owners *owners, enum owner_kind kind, uint32_t id,
                     char **ret);
int place_owner_id(const struct place *place, struct owners *owners, enum owner_kind kind, const char *name,
                   uint32_t *ret);

/*
 * If @manifest shows that @path belongs to a dynamic user, does what systemd would do: moves a directory such
 * as /var/lib/app to /var/lib/private/app, and leaves a link.
 */
enum sync_result dynamic_make_link(const struct manifest *manifest, const char *path,
                                   struct problem *problem);

/* Has dynamic_make_link() anything to do? */
bool dynamic_needs_link(const struct manifest *manifest, const char *path);

/* ------------------------------------------------------------------ disk/parents.c */

/* Adds the directories above the paths of @tree to @manifest, and marks it as recording all access rights. */
enum sync_result parents_scan(const struct disk_tree *tree, struct owners *owners, struct manifest *manifest,
                              struct problem *problem);

struct parents_verdict {
    size_t changes;      /* parent directories that an apply makes or changes */
    struct problem note; /* a harmless difference in access that an apply would leave; empty: none */
};

/*
 * Finds what parents_apply() would change. Fails if a missing directory could not be given its owner, mode or
 * ACL, or if a user would gain access to a synced path (R18.38).
 */
enum sync_result parents_check(const struct disk_tree *tree, const struct manifest *manifest,
                               struct parents_verdict *ret, struct problem *problem);

/*
 * Makes the missing directories above the synced paths, with the owner, mode and ACL from @manifest. Also
 * corrects an existing one, but only if it holds nothing but synced paths. Open @tree again afterwards.
 */
enum sync_result parents_apply(const struct disk_tree *tree, const struct manifest *manifest,
                               struct problem *problem);

/* ------------------------------------------------------------------ disk/exposure.c */

/* The directories above the synced paths, as an apply would leave them. The caller sets the first three. */
struct exposure {
    const struct disk_tree *tree;
    const struct manifest *manifest;
    struct owners *owners;

    struct exposed_directory *directories;
    size_t count;
};

void exposure_deinit(struct exposure *exposure);

/*
 * Adds the directory @real above @place, from the top down. The snapshot has it as @want. @stays describes it
 * if it keeps other rights on this host; else NULL.
 */
int exposure_add(struct exposure *exposure, const struct place *place, const char *real,
                 const struct manifest_entry *want, const struct manifest_entry *stays);

/* Fails if a user would gain access. The remedy is a command. Else describes any difference in @ret_note. */
enum sync_result exposure_judge(struct exposure *exposure, struct problem *ret_note, struct problem *problem);

/* ------------------------------------------------------------------ disk/preflight.c */

/*
 * The snapshot has only the number @name for an owner, and this host knows that @id as one of its own users
 * or groups. Returns that *stranger's* name, or NULL.
 */
const char *disk_find_stranger(const struct place *place, struct owners *owners, enum owner_kind kind,
                               const char *name, uint32_t id);

/*
 * Checks that this host has all users and groups of @entry, that disk_find_stranger() finds none of them, and
 * that the file system of @place can hold its ACL.
 */
enum sync_result disk_check_access(const struct place *place, const struct manifest_entry *entry,
                                   struct owners *owners, uint32_t *ret_uid, uint32_t *ret_gid,
                                   struct problem *problem);
