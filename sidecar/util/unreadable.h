#pragma once
/*
 * The local files that a verb of the command line, such as `enable`, could not read. Much code treats an
 * unreadable file as missing, which could lead to a wrong result. So the functions of fsio.h note each such
 * file here, and the verb checks the notes before it acts or reports. The sidecar keeps no notes.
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

/* Turns the notes on. Call it before the first thread starts. */
void unreadable_keep_notes(void);

/* Ignores an @error that says "there is no such file". Leaves errno alone. */
void unreadable_note(const char *path, int error);

/* Returns the notes, and forgets them. The caller reports them. */
struct unreadable_list unreadable_take(void);

/* Is there a note that is not merely @forbidden? */
bool unreadable_any(void);

const char *unreadable_reason(const struct unreadable *file);
const char *unreadable_remedy(const struct unreadable *file);
