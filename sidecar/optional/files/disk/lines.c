/*
 * Keeps this host's *own lines*, which match the option ignore_lines, when a text file is replaced by the
 * *incoming* file from a snapshot.
 */
#include <errno.h>

#include "optional/files/disk/internal.h"
#include "util/cleanup.h"
#include "util/hash.h"

/*
 * *Spare* lines for one pattern of ignore_lines. If the local file has no line to replace an incoming one, a
 * line from another local file is used. Each array has lines of two different files, so at least one line is
 * not from the file being merged. `public` has only lines of world-readable files.
 */
struct spare_line {
    struct spare {
        char *text;
        const char *path;
    } any[2], public[2];
};

bool lines_is_text(const struct blob *blob)
{
    return blob->size <= LINES_FILE_SIZE_MAX && (blob->size == 0 || !memchr(blob->data, '\0', blob->size));
}

static bool next_line(const struct disk *disk, const struct blob *blob, size_t *at, struct text_line *ret)
{
    return line_matcher_next(&disk->ignore_lines, blob->data, blob->size, at, ret);
}

bool lines_has_own(const struct disk *disk, const struct blob *blob)
{
    struct text_line line;

    for (size_t at = 0; next_line(disk, blob, &at, &line);)
        if (line.pattern != LINE_NO_PATTERN)
            return true;
    return false;
}

static bool next_shared_line(const struct disk *disk, const struct blob *blob, size_t *at,
                             struct text_line *ret)
{
    while (next_line(disk, blob, at, ret))
        if (ret->pattern == LINE_NO_PATTERN)
            return true;
    return false;
}

uint64_t lines_hash_shared(const struct disk *disk, const struct blob *blob, uint64_t hash)
{
    struct text_line line;

    for (size_t at = 0; next_shared_line(disk, blob, &at, &line);)
        hash = hash_bytes(hash_bytes(hash, line.text, line.length), "\n", 1);
    return hash;
}

bool lines_same_otherwise(const struct disk *disk, const struct blob *a, const struct blob *b)
{
    struct text_line x, y;

    for (size_t at_a = 0, at_b = 0;;) {
        bool more_a = next_shared_line(disk, a, &at_a, &x), more_b = next_shared_line(disk, b, &at_b, &y);

        if (!more_a || !more_b)
            return more_a == more_b;
        /* Ignore a missing newline: a last line gets one when a host's own line is appended. */
        if (x.length != y.length || memcmp(x.text, y.text, x.length) != 0 ||
            (x.end_length != y.end_length && x.end_length > 0 && y.end_length > 0))
            return false;
    }
}

/* ------------------------------------------------------------------ lines from other files */

void lines_deinit(struct lines *lines)
{
    for (size_t i = 0; lines->spares && i < lines->disk->ignore_lines.count; i++)
        for (size_t k = 0; k < 2; k++) {
            free(lines->spares[i].any[k].text);
            free(lines->spares[i].public[k].text);
        }
    free(steal_ptr(lines->spares));
}

static bool offer(struct spare spares[2], const struct text_line *line, const char *path)
{
    struct spare *spare = &spares[spares[0].text ? 1 : 0];

    if (spare->text || spares[0].path == path)
        return true;
    *spare = (struct spare){.text = strndup(line->text, line->length), .path = path};
    return spare->text != NULL;
}

/*
 * Can only root or our own user change this file? Spare lines come only from such files. Otherwise the
 * controller's user could get a line of its choice into a file of root.
 */
static bool only_root_can_write(const struct folder *folder, const struct statx *st)
{
    return folder_trusted(folder) && disk_is_ours(st) && (st->stx_mode & (S_IWGRP | S_IWOTH)) == 0;
}

static int collect_spares_of(struct lines *lines, const char *path)
{
    _cleanup_(blob_deinit) struct blob blob = {};
    const struct folder *folder;
    const char *name;
    struct statx st = {};
    struct text_line line;
    int r = disk_tree_enter(lines->tree, path, &folder, &name);

    if (r == 0 && !folder_trusted(folder))
        return 0;
    if (r == 0)
        r = disk_tree_read(lines->tree, path, LINES_FILE_SIZE_MAX, &blob, &st);
    if (r < 0 || !only_root_can_write(folder, &st) || !lines_is_text(&blob))
        return r;
    for (size_t at = 0; next_line(lines->disk, &blob, &at, &line);) {
        if (line.pattern == LINE_NO_PATTERN)
            continue;

        struct spare_line *spares = &lines->spares[line.pattern];

        if (!offer(spares->any, &line, path) ||
            ((st.stx_mode & S_IROTH) && !offer(spares->public, &line, path)))
            return -ENOMEM;
    }
    return 0;
}

static int collect_spares(struct lines *lines)
{
    int r = 0;

    lines->spares = calloc(lines->disk->ignore_lines.count, sizeof *lines->spares);
    if (!lines->spares)
        return -ENOMEM;
    for (size_t i = 0; r == 0 && i < lines->local->entry_count; i++) {
        const struct manifest_entry *entry = &lines->local->entries[i];

        if (entry->kind == MANIFEST_FILE && entry->size <= LINES_FILE_SIZE_MAX)
            r = collect_spares_of(lines, entry->path);
    }
    return r;
}

/* Finds a line that matches @pattern in a file other than @path. *@ret NULL: there is none. */
static int find_spare(struct lines *lines, size_t pattern, const char *path, bool for_root, const char **ret)
{
    int r = lines->spares ? 0 : collect_spares(lines);

    if (r < 0)
        return r;

    const struct spare *spares = for_root ? lines->spares[pattern].any : lines->spares[pattern].public;

    *ret = spares[spares[0].text && strcmp(spares[0].path, path) == 0 ? 1 : 0].text;
    return 0;
}

/* ------------------------------------------------------------------ merging */

struct merge {
    struct own_line {
        struct text_line line;
        bool used;
    } *own; /* the local file's lines that match a pattern */
    size_t own_count;
    size_t *next; /* for each pattern: the index in @own at which to look for its next line */
    FILE *out;
    char *text;
    size_t size;
    bool open_line; /* the last line that was written has no newline */
};

static void merge_deinit(struct merge *m)
{
    fclosep(&m->out);
    free(m->own);
    free(m->next);
    free(m->text);
}

static const struct text_line *take_own(struct merge *m, size_t pattern)
{
    for (size_t *at = &m->next[pattern]; *at < m->own_count; ++*at)
        if (m->own[*at].line.pattern == pattern) {
            m->own[*at].used = true;
            return &m->own[(*at)++].line;
        }
    return NULL;
}

/* Writes @text, followed by the line ending (such as "\r\n") that the line @place has. */
static void put_line(struct merge *m, const char *text, size_t length, const struct text_line *place)
{
    if (m->open_line)
        fputc('\n', m->out);
    fwrite(text, 1, length, m->out);
    fwrite(place->text + place->length, 1, place->end_length, m->out);
    m->open_line = place->end_length == 0 || place->text[place->length + place->end_length - 1] != '\n';
}

static int merge_line(struct lines *lines, struct merge *m, const struct text_line *line, const char *path,
                      bool for_root)
{
    const struct text_line *own = line->pattern == LINE_NO_PATTERN ? line : take_own(m, line->pattern);
    const char *spare = NULL;
    int r = own ? 0 : find_spare(lines, line->pattern, path, for_root, &spare);

    if (own)
        put_line(m, own->text, own->length, line);
    else if (spare)
        put_line(m, spare, strlen(spare), line);
    /* Limit the size: each of many incoming lines may be replaced by one long spare line. */
    return r == 0 && ftell(m->out) > (long)(4 * LINES_FILE_SIZE_MAX) ? -EFBIG : r;
}

int lines_merge(struct lines *lines, const struct blob *incoming, const struct blob *own, const char *path,
                bool for_root, struct blob *ret)
{
    _cleanup_(merge_deinit) struct merge m = {.next =
                                                  calloc(lines->disk->ignore_lines.count, sizeof *m.next)};
    struct text_line line;
    int r = 0;

    m.out = open_memstream(&m.text, &m.size);
    if (!m.next || !m.out)
        return -ENOMEM;
    for (size_t at = 0; next_line(lines->disk, own, &at, &line);) {
        if (line.pattern == LINE_NO_PATTERN)
            continue;
        if (!sync_grow(&m.own, m.own_count, sizeof *m.own))
            return -ENOMEM;
        m.own[m.own_count++] = (struct own_line){.line = line};
    }
    for (size_t at = 0; r == 0 && next_line(lines->disk, incoming, &at, &line);)
        r = merge_line(lines, &m, &line, path, for_root);
    if (r < 0)
        return r;
    for (size_t i = 0; i < m.own_count; i++)
        if (!m.own[i].used)
            put_line(&m, m.own[i].line.text, m.own[i].line.length, &m.own[i].line);

    bool failed = ferror(m.out);

    if (fclose(steal_ptr(m.out)) != 0 || failed)
        return -ENOMEM;
    *ret = (struct blob){.data = (uint8_t *)m.text, .size = m.size};
    m.text = NULL;
    return 0;
}
