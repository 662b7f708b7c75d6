#include "optional/files/acl.h"

#include <stdlib.h>

#include "util/macro.h"
#include "util/strbuf.h"

#define DEFAULT_WORD "default:"

/* Indexed by the bit number of enum acl_tag. */
static const char *const tag_words[] = {"user:", "user:", "group:", "group:", "mask:", "other:"};
static const char *const rights_words[] = {":---", ":--x", ":-w-", ":-wx", ":r--", ":r-x", ":rw-", ":rwx"};

static bool take(const char **text, const char *word)
{
    size_t length = strlen(word);

    if (strncmp(*text, word, length) != 0)
        return false;
    *text += length;
    return true;
}

static int take_one_of(const char **text, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (take(text, words[i]))
            return (int)i;
    return -1;
}

bool acl_next(const char **text, struct acl_item *ret)
{
    const char *at = *text;

    if (!acl_present(at))
        return false;
    ret->is_default = take(&at, DEFAULT_WORD);

    int bit = take_one_of(&at, tag_words, ARRAY_SIZE(tag_words));
    size_t length = strcspn(at, ":");

    if (bit < 0 || length >= sizeof ret->name)
        return false;
    *(char *)mempcpy(ret->name, at, length) = '\0';
    at += length;
    ret->tag = 1U << (bit + (length > 0));

    int rights = take_one_of(&at, rights_words, ARRAY_SIZE(rights_words));

    if (rights < 0 || (length > 0 && !(ret->tag & ACL_TAGS_NAMED)) ||
        (*at != '\0' && (!take(&at, ",") || *at == '\0')))
        return false;
    ret->rights = (unsigned)rights;
    *text = at;
    return true;
}

static int compare_items(const void *a, const void *b)
{
    const struct acl_item *x = a, *y = b;

    if (x->is_default != y->is_default)
        return x->is_default ? 1 : -1;
    return x->tag != y->tag ? (int)x->tag - (int)y->tag : strcmp(x->name, y->name);
}

bool acl_format(struct acl_item *items, size_t count, char ret[ACL_TEXT_SIZE])
{
    struct strbuf text;

    strbuf_init(&text, ret, ACL_TEXT_SIZE);
    if (count > 1)
        qsort(items, count, sizeof *items, compare_items);
    for (size_t i = 0; i < count; i++)
        strbuf_add(&text, "%s%s%s%s%s", i > 0 ? "," : "", items[i].is_default ? DEFAULT_WORD : "",
                   tag_words[__builtin_ctz(items[i].tag)], items[i].name, rights_words[items[i].rights]);
    return !text.overflow;
}

bool acl_is_valid(const char *text, bool of_directory)
{
    struct acl_item item, last = {};
    unsigned access = 0, defaults = 0, needed = ACL_TAG_OWNER | ACL_TAG_OWNING_GROUP | ACL_TAG_OTHER;

    for (; acl_next(&text, &item); last = item) {
        int order = compare_items(&last, &item);

        if (order > 0 || (order == 0 && !(item.tag & ACL_TAGS_NAMED)))
            return false;
        *(item.is_default ? &defaults : &access) |= item.tag;
    }
    if (defaults & ACL_TAGS_NAMED)
        needed |= ACL_TAG_MASK;
    return !acl_present(text) && (access == 0 || (access & ~ACL_TAGS_NAMED) == ACL_TAG_OWNING_GROUP) &&
           (defaults == 0 || (of_directory && (defaults & needed) == needed));
}

/*
 * An ACL item can give a user fewer rights than the mode would. Without the ACL, that user gets the rights of
 * the group or of the others. So those rights are cut down to the item's.
 */
uint32_t acl_safe_mode(const char *text, uint32_t mode)
{
    uint32_t mask = mode >> 3 & 7, group = mask, other = mode & 7;
    struct acl_item item;

    while (acl_next(&text, &item) && !item.is_default) {
        if (item.tag != ACL_TAG_GROUP)
            group &= item.rights;
        if (item.tag & ACL_TAGS_NAMED)
            other &= item.rights & mask;
    }
    return (mode & ~077U) | group << 3 | other;
}
