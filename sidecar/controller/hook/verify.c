/* A user who can write a hook can run anything with our rights. So only root and our user may write it. */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controller/hook/backup.h"
#include "controller/hook/hook.h"
#include "controller/hook/program.h"
#include "util/format.h"
#include "util/fsio.h"

#define REASON_MAX 1024

static bool has_trusted_owner(const struct stat *st)
{
    return st->st_uid == 0 || st->st_uid == geteuid();
}

/* Writes the reason. Returns HOOK_VERDICT_REFUSED. */
[[gnu::format(printf, 3, 4)]] static int refuse(char *reason, unsigned size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(reason, size, format, args);
    va_end(args);
    return HOOK_VERDICT_REFUSED;
}

/*
 * Other users can replace files in a writable directory. Root's sticky directories are safe: there only a
 * file's owner can replace it.
 */
static int verify_parent_dir(const char *path, char *reason, unsigned size)
{
    struct stat st;

    if (stat(path, &st) == 0 && has_trusted_owner(&st) &&
        (!(st.st_mode & (S_IWGRP | S_IWOTH)) || (st.st_uid == 0 && (st.st_mode & S_ISVTX))))
        return HOOK_VERDICT_GOOD;
    return refuse(reason, size, "the directory %s can be written by others", path);
}

/* Prepends the target of the link @path to @todo, the rest of the walk. */
static int follow_link(const char *path, char *todo, char *reason, unsigned size)
{
    char target[PATH_MAX], rest[PATH_MAX];
    struct stat st;
    ssize_t length = readlink(path, target, sizeof target - 1);

    if (length < 0 || lstat(path, &st) < 0)
        return refuse(reason, size, "%s: %s", path, strerror(errno));
    if (!has_trusted_owner(&st))
        return refuse(reason, size, "the link %s belongs to another user", path);
    target[length] = '\0';
    strcpy(rest, todo);
    if (snprintf(todo, PATH_MAX, "%s/%s", target, rest) < PATH_MAX)
        return HOOK_VERDICT_GOOD;
    return refuse(reason, size, "%s: %s", path, strerror(ENAMETOOLONG));
}

/*
 * Resolves @path as the kernel does, link by link. No directory on the way may be writable by other users.
 * Checking only the final path would miss a link that another user can redirect.
 */
static int verify_parents(const char *path, char *reason, unsigned size)
{
    char todo[PATH_MAX], resolved[2 * PATH_MAX] = "/", name[PATH_MAX];
    struct stat st;
    int r = 0;

    snprintf(todo, sizeof todo, "%s", path);
    for (char *next = todo + strspn(todo, "/"); r == 0 && *next; next = todo + strspn(todo, "/")) {
        size_t end = strlen(resolved), length = strcspn(next, "/");

        snprintf(name, sizeof name, "%.*s", (int)length, next);
        memmove(todo, next + length, strlen(next + length) + 1);
        if (strcmp(name, ".") == 0)
            continue;
        if (strcmp(name, "..") == 0) {
            char *slash = strrchr(resolved, '/');

            slash[slash == resolved] = '\0'; /* above / is / */
            continue;
        }
        r = verify_parent_dir(resolved, reason, size);
        snprintf(resolved + end, sizeof resolved - end, "%s%s", end > 1 ? "/" : "", name);
        if (r == 0 && lstat(resolved, &st) == 0 && S_ISLNK(st.st_mode)) {
            r = follow_link(resolved, todo, reason, size);
            resolved[todo[0] == '/' ? 1 : end] = '\0';
        }
    }
    return r;
}

int hook_verify_owner(const char *path, char *reason, unsigned size)
{
    struct stat st;

    if (stat(path, &st) < 0) /* also catches link loops, so verify_parents() needs no limit */
        return refuse(reason, size, "%s: %s", path, strerror(errno));
    if (!has_trusted_owner(&st) || (st.st_mode & (S_IWGRP | S_IWOTH)))
        return refuse(reason, size,
                      "%s must belong to root or the running user and be writable only by its owner", path);
    return verify_parents(path, reason, size);
}

static bool has_arguments(const char *path)
{
    size_t length = strcspn(path, " ");
    struct stat st;

    return path[length + strspn(path + length, " ")] &&
           stat(FORMAT(PATH_MAX, "%.*s", (int)length, path), &st) == 0 && S_ISREG(st.st_mode);
}

static int verify_file(const char *path, char *reason, unsigned size)
{
    struct stat st;
    int error = stat(path, &st) < 0 ? errno : 0;

    if (error != 0)
        return refuse(reason, size, "%s: %s%s", path, strerror(error),
                      has_arguments(path)
                          ? ". A hook is a path, and takes no arguments: write a script around "
                            "it, or use promote_command and demote_command"
                          : "");
    if (!S_ISREG(st.st_mode) || access(path, X_OK) < 0)
        return refuse(reason, size, "%s is not an executable file", path);
    if (hook_verify_owner(path, reason, size) != 0)
        return HOOK_VERDICT_REFUSED;
    if (program_check(path, reason, size) != 0)
        return HOOK_VERDICT_NO_PROGRAM;
    return program_check_line_ends(path, reason, size) == 0 ? HOOK_VERDICT_GOOD : HOOK_VERDICT_SUSPICIOUS;
}

static int verify_part(const char *dir, const char *name, char *reason, unsigned size)
{
    const char *path = FSIO_PATH(dir, name);
    char original[NAME_MAX + 1];

    if (!backup_parse_name(name, original))
        return verify_file(path, reason, size);
    if (!fsio_exists(FSIO_PATH(dir, original)))
        return refuse(reason, size,
                      "%s is named like a backup, and there is no %s: rename it if it is the hook, "
                      "else move it out of the directory",
                      path, original);
    snprintf(reason, size,
             "%s is named like a backup of %s, so it does not run: delete it or move it out of the directory",
             path, original);
    return HOOK_VERDICT_HAS_BACKUP;
}

enum { SEVERITY_UNUSABLE = 3 };
static const int severity[] = {[HOOK_VERDICT_SUSPICIOUS] = 1,
                               [HOOK_VERDICT_HAS_BACKUP] = 2,
                               [HOOK_VERDICT_REFUSED] = SEVERITY_UNUSABLE,
                               [HOOK_VERDICT_NO_PROGRAM] = SEVERITY_UNUSABLE};

/* Checks the parts in name order, so the same part is reported every time. */
static int verify_parts(const char *dir, char *reason, unsigned size)
{
    struct dirent **parts;
    int count = scandir(dir, &parts, NULL, alphasort), r = HOOK_VERDICT_GOOD;
    unsigned hooks = 0;

    if (count < 0)
        return refuse(reason, size, "%s: %s", dir, strerror(errno));
    for (int i = 0; i < count; i++) {
        if (severity[r] < SEVERITY_UNUSABLE && parts[i]->d_name[0] != '.') {
            char part_reason[REASON_MAX];
            int verdict = verify_part(dir, parts[i]->d_name, part_reason, sizeof part_reason);

            if (severity[verdict] > severity[r]) {
                snprintf(reason, size, "%s", part_reason); /* the first part with the worst verdict */
                r = verdict;
            }
            hooks += verdict != HOOK_VERDICT_HAS_BACKUP;
        }
        free(parts[i]);
    }
    free(parts);
    if (severity[r] < SEVERITY_UNUSABLE && (hooks == 0 || hooks > HOOK_PARTS_MAX))
        return refuse(reason, size, "the directory %s holds %s", dir,
                      hooks == 0 ? "no hook" : "too many hooks");
    return r;
}

int hook_verify(const char *path, char *reason, unsigned size)
{
    struct stat st;

    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return verify_parts(path, reason, size);
    return verify_file(path, reason, size);
}
