#include "util/program.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The kernel appends " (deleted)" to the path. */
bool program_replaced(long long pid)
{
    static const char gone[] = " (deleted)";
    char link[64], target[PATH_MAX + sizeof gone];

    snprintf(link, sizeof link, "/proc/%lld/exe", pid);
    ssize_t n = readlink(link, target, sizeof target);

    return n >= (ssize_t)sizeof gone && memcmp(target + n - (sizeof gone - 1), gone, sizeof gone - 1) == 0;
}
