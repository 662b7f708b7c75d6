#pragma once
/*
 * The POSIX ACLs of a file or directory as one text, in the words of getfacl(1):
 *
 *   user:app:r--,group::---,default:user::rwx,default:group::r-x,default:other::---
 *
 * The text omits the access ACL's items for the owner, the mask and the others, because the file's mode has
 * those rights. Items are sorted, so equal rights give equal texts on all hosts. Pure.
 */

#include "optional/files/types.h"

#define ACL_TEXT_SIZE ((size_t)16 << 10)
#define ACL_NAME_SIZE 256

/* The values and their order are the kernel's. */
enum acl_tag {
    ACL_TAG_OWNER = 1,
    ACL_TAG_USER = 2,
    ACL_TAG_OWNING_GROUP = 4,
    ACL_TAG_GROUP = 8,
    ACL_TAG_MASK = 16,
    ACL_TAG_OTHER = 32,
};

#define ACL_TAGS_NAMED   (ACL_TAG_USER | ACL_TAG_GROUP)
#define ACL_TAGS_IN_MODE (ACL_TAG_OWNER | ACL_TAG_MASK | ACL_TAG_OTHER)

struct acl_item {
    bool is_default;
    unsigned tag, rights;
    char name[ACL_NAME_SIZE];
};

struct raw_acl_item {
    bool is_default;
    unsigned tag, rights;
    uint32_t id;
};

/* The ACLs of an inode, with this host's numeric user and group ids. Begins as zero. */
struct raw_acl {
    struct raw_acl_item *items;
    size_t count;
};

/* Does @text, which may be NULL, have an item? */
static inline bool acl_present(const char *text)
{
    return text && text[0] != '\0';
}

/* Takes the first item off *@text. False: there is none, or it is not valid. */
bool acl_next(const char **text, struct acl_item *ret);

/* Sorts @items, and writes their text. False: it is too long. */
bool acl_format(struct acl_item *items, size_t count, char ret[ACL_TEXT_SIZE]);

/* Would the kernel accept the ACL @text? */
bool acl_is_valid(const char *text, bool of_directory);

/* Returns @mode without the bits that would give a user more rights if the ACL @text were dropped. */
uint32_t acl_safe_mode(const char *text, uint32_t mode);
