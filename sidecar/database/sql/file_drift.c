#include "database/sql/file_drift.h"

#include <stdio.h>
#include <string.h>

#include "database/sql/table.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define ENTRIES_MAX 64 /* far more than a sidecar publishes */

struct entry {
    const char *path, *name;
    const char *hash; /* the file's hash, or a word that says why there is none */
    bool partial;     /* the hash leaves out the files that file sync copies */
};

struct digest {
    struct entry entries[ENTRIES_MAX];
    size_t count;
};

/* The entries point into @text. */
static void split_digest(char *text, struct digest *ret)
{
    for (ret->count = 0; text && text[0] && ret->count < ENTRIES_MAX; ret->count++) {
        char *hash = strsep(&text, ",");
        const char *path = strsep(&hash, ":"), *slash = strrchr(path, '/');
        bool partial = hash && hash[0] == '~';

        ret->entries[ret->count] =
            (struct entry){path, slash ? slash + 1 : path, hash ? hash + partial : "", partial};
    }
}

static const struct entry *find_path(const struct digest *d, const char *path)
{
    for (size_t i = 0; i < d->count; i++)
        if (strcmp(d->entries[i].path, path) == 0)
            return &d->entries[i];
    return NULL;
}

static const char *unique_name(const struct digest *d, const struct entry *e)
{
    for (size_t i = 0; i < d->count; i++)
        if (&d->entries[i] != e && strcmp(d->entries[i].name, e->name) == 0)
            return e->path;
    return e->name;
}

/* NULL: no difference is known. A partial hash is compared only with another partial hash. */
static const char *find_difference(const struct entry *own, const struct entry *leaders)
{
    static const struct {
        const char *word, *here, *there;
    } reasons[] = {
        {"missing", "is missing; the leader has it", "is missing on the leader's host"},
        {"unreadable", "is unreadable here", "is unreadable on the leader's host"},
        {"too-big", "is too-big here", "is too-big on the leader's host"},
    };
    const char *difference = "differs from the leader's";

    if (!leaders)
        return own->partial ? NULL : "is not among the leader's files";
    if (own->partial != leaders->partial || strcmp(own->hash, leaders->hash) == 0)
        return NULL;
    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (strcmp(own->hash, reasons[i].word) == 0)
            return reasons[i].here;
        if (strcmp(leaders->hash, reasons[i].word) == 0)
            difference = reasons[i].there;
    }
    return difference;
}

static void add_sentence(char *text, size_t size, const char *name, const char *difference)
{
    if (difference)
        strbuf_append_or_cut(text, size, "%s%s %s.", text[0] ? " " : "", name, difference);
}

static void compare(char *own_text, char *leaders_text, char *text, size_t size)
{
    struct digest own, leaders;

    split_digest(own_text, &own);
    split_digest(leaders_text, &leaders);
    for (const struct entry *e = own.entries; e < own.entries + own.count; e++)
        add_sentence(text, size, unique_name(&own, e), find_difference(e, find_path(&leaders, e->path)));
    for (const struct entry *e = leaders.entries; e < leaders.entries + leaders.count; e++)
        if (!e->partial && !find_path(&own, e->path))
            add_sentence(text, size, e->name, "is among the leader's files only");
}

void file_drift_describe(const char *digests, char *text, size_t size)
{
    char own[TABLE_CELL_MAX + 1];

    text[0] = '\0';
    snprintf(own, sizeof own, "%s", digests);
    char *leaders = strstr(own, FILE_DRIFT_SEPARATOR); /* NULL: the holder has no row */

    if (leaders) {
        *leaders = '\0';
        leaders += strlen(FILE_DRIFT_SEPARATOR);
        if (!leaders[0] || strcmp(leaders, "?") == 0)
            return;
    }
    if (strcmp(own, "?") == 0)
        snprintf(text, size, "Its files have not been read yet.");
    else if (leaders)
        compare(own, leaders, text, size);
}
