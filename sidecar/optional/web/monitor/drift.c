#include "optional/web/monitor/drift.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/format.h"
#include "util/fsio.h"
#include "util/line_matcher.h"

#define HASH_BYTES    6
#define DEPTH_MAX     8  /* of nested directories */
#define HASH_TEXT_MAX 12 /* hex digits of a hash; "unreadable" is shorter */

struct drift {
    char *paths[DRIFT_FILES_MAX];
    size_t path_count;
    struct line_matcher ignore_lines;
    char **synced;
    size_t synced_count;
};

static int compare_strings(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int drift_new(const char *const *paths, size_t path_count, const char *const *patterns, size_t pattern_count,
              struct drift **ret)
{
    struct drift *d = calloc(1, sizeof *d);
    int r = 0;

    if (!d)
        return -ENOMEM;
    if (path_count > DRIFT_FILES_MAX || pattern_count > DRIFT_IGNORE_PATTERNS_MAX)
        r = -EINVAL;
    for (size_t i = 0; r == 0 && i < path_count; i++) {
        d->paths[d->path_count++] = strdup(paths[i]);
        r = d->paths[i] ? 0 : -ENOMEM;
    }
    if (r == 0)
        r = line_matcher_init(&d->ignore_lines, patterns, pattern_count);
    if (r < 0) {
        drift_free(d);
        return r;
    }
    qsort(d->paths, d->path_count, sizeof d->paths[0], compare_strings);
    *ret = d;
    return 0;
}

struct drift *drift_free(struct drift *d)
{
    if (!d)
        return NULL;
    for (size_t i = 0; i < d->path_count; i++)
        free(d->paths[i]);
    line_matcher_deinit(&d->ignore_lines);
    for (size_t i = 0; i < d->synced_count; i++)
        free(d->synced[i]);
    free(d->synced);
    free(d);
    return NULL;
}

/* ---------------------------------------------------------------- synced paths */

int drift_skip_synced(struct drift *d, const char *path)
{
    char **synced = reallocarray(d->synced, d->synced_count + 1, sizeof *synced);

    if (!synced)
        return -ENOMEM;
    d->synced = synced;
    synced[d->synced_count] = strdup(path);
    if (!synced[d->synced_count])
        return -ENOMEM;
    d->synced_count++;
    return 0;
}

/* Is @path at or below @top? A compared path may have extra slashes. */
static bool is_within(const char *path, const char *top)
{
    while (*(top += strspn(top, "/"))) {
        size_t length = strcspn(top, "/");

        path += strspn(path, "/");
        if (strcspn(path, "/") != length || strncmp(path, top, length) != 0)
            return false;
        path += length;
        top += length;
    }
    return true;
}

static bool is_synced(const struct drift *d, const char *path)
{
    for (size_t i = 0; i < d->synced_count; i++)
        if (is_within(path, d->synced[i]))
            return true;
    return false;
}

static bool holds_synced(const struct drift *d, const char *path)
{
    for (size_t i = 0; i < d->synced_count; i++)
        if (is_within(d->synced[i], path))
            return true;
    return false;
}

/* ---------------------------------------------------------------- one file */

static bool add_lines_to_hash(const struct drift *d, const char *text, size_t size, EVP_MD_CTX *hash)
{
    struct text_line line;
    bool ok = true;

    for (size_t at = 0; ok && line_matcher_next(&d->ignore_lines, text, size, &at, &line);)
        if (line.pattern == LINE_NO_PATTERN)
            ok = EVP_DigestUpdate(hash, line.text, line.length) == 1 && EVP_DigestUpdate(hash, "\n", 1) == 1;
    return ok;
}

static bool finish_hash(EVP_MD_CTX *hash, char *ret_hash)
{
    unsigned char bytes[EVP_MAX_MD_SIZE];

    if (EVP_DigestFinal_ex(hash, bytes, NULL) != 1)
        return false;
    format_hex(bytes, HASH_BYTES, ret_hash);
    return true;
}

static bool hash_text(const struct drift *d, const char *text, size_t size, char *ret_hash)
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    bool ok = hash && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1 &&
              add_lines_to_hash(d, text, size, hash) && finish_hash(hash, ret_hash);

    EVP_MD_CTX_free(hash);
    return ok;
}

/* Reads up to @size bytes, one more than a file may have. Returns the length or negative errno. */
static ssize_t read_all(int fd, char *text, size_t size)
{
    size_t length = 0;

    while (length < size) {
        ssize_t r = read(fd, text + length, size - length);

        if (r < 0 && errno != EINTR)
            return -errno;
        if (r == 0)
            break;
        length += r > 0 ? (size_t)r : 0;
    }
    return (ssize_t)length;
}

/* Describes a file in one word: its hash, "missing", "unreadable" or "too-big". */
static void hash_file(const struct drift *d, const char *path, char *text, char ret_hash[HASH_TEXT_MAX + 1])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY); /* do not block on a FIFO */
    struct stat st;
    ssize_t length = -1;

    snprintf(ret_hash, HASH_TEXT_MAX + 1, "%s",
             fd < 0 && (errno == ENOENT || errno == ENOTDIR) ? "missing" : "unreadable");
    if (fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
        length = read_all(fd, text, (size_t)DRIFT_FILE_SIZE_MAX + 1);
    if (fd >= 0)
        close(fd);
    if (length > (ssize_t)DRIFT_FILE_SIZE_MAX)
        snprintf(ret_hash, HASH_TEXT_MAX + 1, "too-big");
    else if (length >= 0 && !hash_text(d, text, (size_t)length, ret_hash))
        snprintf(ret_hash, HASH_TEXT_MAX + 1, "unreadable");
}

/* ---------------------------------------------------------------- several under one path */

static bool is_directory(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* Hashes the name and hash of each file that fsio_glob() finds. Descends into directories. */
/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it */
static bool add_matches_to_hash(const struct drift *d, const char *prefix, const char *pattern, char *text,
                                unsigned depth, size_t *count, EVP_MD_CTX *hash)
{
    glob_t found = {};
    char file_hash[HASH_TEXT_MAX + 1];
    int r = fsio_glob(prefix, pattern, GLOB_NOSORT, &found);
    bool ok = r == 0 || r == GLOB_NOMATCH;

    if (r == 0)
        qsort(found.gl_pathv, found.gl_pathc, sizeof found.gl_pathv[0],
              compare_strings); /* locale-independent */
    for (size_t i = 0; ok && i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];

        if (is_synced(d, path))
            continue;
        /* Do not count a directory above a synced path: a follower may lack it until its first start. */
        *count += !holds_synced(d, path);
        ok = *count <= DRIFT_MATCHES_MAX;
        if (ok && is_directory(path)) {
            ok = depth < DEPTH_MAX && add_matches_to_hash(d, path, "/*", text, depth + 1, count, hash);
            continue;
        }
        if (ok)
            hash_file(d, path, text, file_hash);
        ok = ok && EVP_DigestUpdate(hash, path, strlen(path) + 1) == 1 &&
             EVP_DigestUpdate(hash, file_hash, strlen(file_hash) + 1) == 1;
    }
    globfree(&found);
    return ok;
}

static void hash_matches(const struct drift *d, const char *prefix, const char *pattern, char *text,
                         char ret_hash[HASH_TEXT_MAX + 1])
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    size_t count = 0;
    bool ok = hash && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1 &&
              add_matches_to_hash(d, prefix, pattern, text, 0, &count, hash);

    if (!ok || !finish_hash(hash, ret_hash))
        snprintf(ret_hash, HASH_TEXT_MAX + 1, count > DRIFT_MATCHES_MAX ? "too-big" : "unreadable");
    else if (count == 0)
        snprintf(ret_hash, HASH_TEXT_MAX + 1, "missing");
    EVP_MD_CTX_free(hash);
}

/* A file may have a name that looks like a pattern. */
bool drift_is_glob(const char *path)
{
    return strpbrk(path, "*?[") && access(path, F_OK) < 0;
}

static void hash_path(const struct drift *d, const char *path, char *text, char ret_hash[HASH_TEXT_MAX + 1])
{
    if (drift_is_glob(path))
        hash_matches(d, "", path, text, ret_hash);
    else if (is_directory(path))
        hash_matches(d, path, "", text, ret_hash);
    else
        hash_file(d, path, text, ret_hash);
}

void drift_compute_digest(const struct drift *d, char ret_digest[DRIFT_DIGEST_MAX + 1])
{
    char *text = malloc((size_t)DRIFT_FILE_SIZE_MAX + 1);
    char file_hash[HASH_TEXT_MAX + 1] = "unreadable";
    size_t at = 0;

    ret_digest[0] = '\0';
    for (size_t i = 0; i < d->path_count && at < DRIFT_DIGEST_MAX; i++) {
        const char *prefix = holds_synced(d, d->paths[i]) ? DRIFT_PARTIAL : "";

        if (is_synced(d, d->paths[i]))
            continue;
        if (text)
            hash_path(d, d->paths[i], text, file_hash);
        int r = snprintf(ret_digest + at, DRIFT_DIGEST_MAX + 1 - at, "%s%s:%s%.*s", at > 0 ? "," : "",
                         d->paths[i], prefix, HASH_TEXT_MAX - (int)strlen(prefix), file_hash);

        at += r > 0 ? (size_t)r : 0;
    }
    free(text);
}
