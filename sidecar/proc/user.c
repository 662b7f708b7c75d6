#include "proc/user.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ENTRY_SIZE 4096

static int read_entry(const char *name, struct passwd *ret, char buffer[ENTRY_SIZE])
{
    struct passwd *found = NULL;
    int error = getpwnam_r(name, ret, buffer, ENTRY_SIZE, &found);

    return found ? 0 : error > 0 ? -error : -ESRCH;
}

int user_find(const char *name, uid_t *ret_uid, gid_t *ret_gid)
{
    char buffer[ENTRY_SIZE];
    struct passwd entry;
    int r = read_entry(name, &entry, buffer);

    if (r < 0)
        return r;
    *ret_uid = entry.pw_uid;
    if (ret_gid)
        *ret_gid = entry.pw_gid;
    return 0;
}

void user_format(uid_t uid, char *ret, size_t size)
{
    char buffer[ENTRY_SIZE];
    struct passwd entry, *found = NULL;

    if (getpwuid_r(uid, &entry, buffer, sizeof buffer, &found) == 0 && found)
        snprintf(ret, size, "%s", entry.pw_name);
    else
        snprintf(ret, size, "%u", (unsigned)uid);
}

int user_become(const char *name)
{
    char buffer[ENTRY_SIZE];
    struct passwd user;

    if (!name[0])
        return 0;
    int r = read_entry(name, &user, buffer);

    if (r < 0)
        return r;
    if (geteuid() != user.pw_uid &&
        (initgroups(name, user.pw_gid) < 0 || setresgid(user.pw_gid, user.pw_gid, user.pw_gid) < 0 ||
         setresuid(user.pw_uid, user.pw_uid, user.pw_uid) < 0))
        return -errno;
    if (setenv("HOME", user.pw_dir, 1) < 0 || setenv("USER", name, 1) < 0 || setenv("LOGNAME", name, 1) < 0)
        return -errno;
    return 0;
}
