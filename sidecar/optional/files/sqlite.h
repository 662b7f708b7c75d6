#pragma once
/* A SQLite file is consistent only together with its journals: the rollback journal, or the WAL. Pure. */

#include "optional/files/types.h"

#define SQLITE_MAGIC    "SQLite format 3" /* a database begins with this text and its NUL */
#define SQLITE_PAGE_MIN 512
#define SQLITE_JOURNALS 2
#define SQLITE_SUFFIXES 3 /* the last one is the index of the WAL, which SQLite can rebuild */

static inline const char *sqlite_suffix(size_t index)
{
    static const char *const suffixes[SQLITE_SUFFIXES] = {"-wal", "-journal", "-shm"};

    return suffixes[index];
}

/*
 * If @path ends with sqlite_suffix(i) for an i < @suffixes, returns its length without that suffix. Otherwise
 * returns 0.
 */
static inline size_t sqlite_stem_length(const char *path, size_t suffixes)
{
    const char *dash = strrchr(path, '-');

    for (size_t i = 0; dash && dash > path && dash[-1] != '/' && i < suffixes; i++)
        if (strcmp(dash, sqlite_suffix(i)) == 0)
            return (size_t)(dash - path);
    return 0;
}

static inline bool sqlite_has_magic(const uint8_t *data, size_t size)
{
    return size >= sizeof SQLITE_MAGIC && memcmp(data, SQLITE_MAGIC, sizeof SQLITE_MAGIC) == 0;
}
