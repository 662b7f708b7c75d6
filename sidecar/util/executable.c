#include "util/executable.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "util/cleanup.h"

#define LINKS_MAX 40 /* the kernel's limit */

static const char missing[] = "is missing";

/* Replaces the link in the first @end bytes of @path by its target. False: that failed. */
static bool replace_link(char path[PATH_MAX], size_t end, int link_fd)
{
    char target[PATH_MAX], resolved[PATH_MAX];
    ssize_t length = readlinkat(link_fd, "", target, sizeof target);

    if (length <= 0)
        return false;
    const char *name = (const char *)memrchr(path, '/', end) + 1;

    return snprintf(resolved, sizeof resolved, "%.*s%.*s%s", target[0] == '/' ? 0 : (int)(name - path), path,
                    (int)length, target, path + end) < PATH_MAX &&
           strcpy(path, resolved);
}

/* Opens each component with O_PATH, because a lookup through an automount point would mount it. */
static const char *path_error(const char *given)
{
    char path[PATH_MAX], prefix[PATH_MAX];
    struct stat st = {};
    struct statfs fs;

    snprintf(path, sizeof path, "%s", given);
    for (size_t end = 0, links = 0; path[end];) {
        end += 1 + strcspn(path + end + 1, "/");
        snprintf(prefix, sizeof prefix, "%.*s", (int)end, path);
        _cleanup_(closep) int fd = open(prefix, O_PATH | O_NOFOLLOW | O_CLOEXEC);

        if (fd < 0)
            return errno == ENOENT || errno == ENOTDIR ? missing : NULL;
        if (fstatfs(fd, &fs) < 0 || fs.f_type == AUTOFS_SUPER_MAGIC || fstat(fd, &st) < 0)
            return NULL;
        if (S_ISLNK(st.st_mode) && (++links > LINKS_MAX || !replace_link(path, end, fd)))
            return NULL;
        if (S_ISLNK(st.st_mode))
            end = 0;
    }
    return S_ISREG(st.st_mode) && (st.st_mode & (S_IXUSR | S_IXGRP | S_IXOTH)) ? NULL : "is not executable";
}

const char *executable_find_problem(const char *name)
{
    char dirs[] = EXECUTABLE_PATH, path[PATH_MAX], *rest = dirs;
    const char *result = missing;

    if (strchr(name, '/'))
        return name[0] == '/' ? path_error(name) : NULL;
    for (const char *dir; result && (dir = strsep(&rest, ":"));) {
        snprintf(path, sizeof path, "%s/%s", dir, name);
        const char *error = path_error(path);

        if (error != missing)
            result = error;
    }
    return result;
}

/* The kernel appends " (deleted)" to the path. */
bool executable_replaced(long long pid)
{
    static const char gone[] = " (deleted)";
    char link[64], target[PATH_MAX + sizeof gone];

    snprintf(link, sizeof link, "/proc/%lld/exe", pid);
    ssize_t n = readlink(link, target, sizeof target);

    return n >= (ssize_t)sizeof gone && memcmp(target + n - (sizeof gone - 1), gone, sizeof gone - 1) == 0;
}
