#pragma once
/*
 * The local files that a verb of the command line, such as `enable`, could not read. Much code treats an
 * unreadable file as missing, which could lead to a wrong result. So the functions of fsio.h note each such
 * file in the list of the verb's session, and the verb checks it before it acts or reports. The sidecar keeps
 * no notes.
 */
#include <stddef.h>

#define UNREADABLE_MAX 8

struct unreadable_list {
    size_t count;
    struct unreadable {
        char path[512];
        int error;      /* errno; EBADMSG: its content is damaged */
        bool forbidden; /* only because this user is not root */
    } list[UNREADABLE_MAX];
};

/* From now on the notes go to @list. NULL: none are kept. Returns the previous list. */
struct unreadable_list *unreadable_keep_notes(struct unreadable_list *list);

/* Ignores an @error that says "there is no such file". Leaves errno alone. */
void unreadable_note(const char *path, int error);

/* Returns the notes, and forgets them. The caller reports them. */
struct unreadable_list unreadable_take(void);

/* Is there a note that is not merely @forbidden? */
bool unreadable_any(void);

const char *unreadable_reason(const struct unreadable *file);
const char *unreadable_remedy(const struct unreadable *file);
