#include "controller/systemd/environment.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/wordlist.h"

/* With these variables, the dynamic loader would load foreign code before our program can clear them. */
static bool chooses_libraries(const char *text)
{
    return strstr(text, "LD_PRELOAD") || strstr(text, "LD_LIBRARY_PATH") || strstr(text, "LD_AUDIT");
}

/* Can only root write @file and its parents? A symbolic link on the path gives false: its mode is 0777. */
static bool only_root_changes(const char *file)
{
    char path[PATH_MAX];
    struct stat st;

    if (file[0] != '/' || strpbrk(file, "*?["))
        return false;
    for (snprintf(path, sizeof path, "%s", file); path[0]; *strrchr(path, '/') = '\0')
        if (lstat(path, &st) < 0 ? errno != ENOENT : st.st_uid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)))
            return false;
    return true;
}

static bool file_is_safe(const char *path)
{
    if (!only_root_changes(path))
        return false;
    _cleanup_(fclosep) FILE *f = fsio_fopen(path);
    _cleanup_(freep) char *line = NULL;
    size_t size = 0;

    if (!f)
        return errno == ENOENT;
    while (getline(&line, &size, f) > 0)
        if (line[0] != '#' && chooses_libraries(line))
            return false;
    return !ferror(f); /* NOLINT(clang-analyzer-unix.Malloc): it does not know the cleanup attribute */
}

bool environment_is_safe_for_root(const struct unit_info *u, const char *own_file)
{
    if (!unit_info_loaded(u) || u->root_directory[0] || u->root_image[0] || chooses_libraries(u->environment))
        return false;
    if (!file_is_safe(own_file))
        return false;
    WORDLIST_FOREACH (path, u->environment_files)
        if (!file_is_safe(path.word))
            return false;
    return true;
}
