#include "controller/proc/user.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/unreadable.h"
#include "util/run_dir.h"

#define ENTRY_SIZE 4096

int user_find(const char *name, struct user *ret)
{
    char buffer[ENTRY_SIZE];
    struct passwd entry, *found = NULL;
    int error = getpwnam_r(name, &entry, buffer, sizeof buffer, &found);

    *ret = (struct user){.uid = (uid_t)-1};
    if (!found)
        return error > 0 ? -error : -ESRCH;
    snprintf(ret->name, sizeof ret->name, "%s", name);
    snprintf(ret->home, sizeof ret->home, "%s", entry.pw_dir);
    ret->uid = entry.pw_uid;
    ret->gid = entry.pw_gid;
    return 0;
}

static bool read_record(const char *path, const char *name, struct user *ret)
{
    _cleanup_(fclosep) FILE *f = fopen(path, "re");

    return f && fread(ret, sizeof *ret, 1, f) == 1 && fgetc(f) == EOF &&
           strncmp(ret->name, name, sizeof ret->name) == 0;
}

int user_load(const char *run_dir, const char *name, struct user *ret)
{
    const char *path = FSIO_PATH(run_dir, RUN_USER);

    if (read_record(path, name, ret))
        return 0;
    int r = user_find(name, ret);

    if (r < 0)
        return r;
    ret->group_count = USER_GROUPS_MAX;
    if (getgrouplist(name, ret->gid, ret->groups, &ret->group_count) < 0)
        return -E2BIG;
    fsio_replace(path, (const char *)ret, sizeof *ret, 0644, false);
    return 0;
}

void user_forget(const char *run_dir)
{
    unlink(FSIO_PATH(run_dir, RUN_USER));
}

int user_become(const struct user *u)
{
    if (geteuid() != u->uid &&
        (setgroups((size_t)u->group_count, u->groups) < 0 || setresgid(u->gid, u->gid, u->gid) < 0 ||
         setresuid(u->uid, u->uid, u->uid) < 0))
        return -errno;
    if (setenv("HOME", u->home, 1) < 0 || setenv("USER", u->name, 1) < 0 || setenv("LOGNAME", u->name, 1) < 0)
        return -errno;
    return 0;
}

void user_format(uid_t uid, char *ret, size_t size)
{
    _cleanup_(fclosep) FILE *f = fopen("/etc/passwd", "re");
    char buffer[ENTRY_SIZE];
    struct passwd entry, *found;

    if (!f)
        unreadable_note("/etc/passwd", errno);
    snprintf(ret, size, "%u", (unsigned)uid);
    while (f && fgetpwent_r(f, &entry, buffer, sizeof buffer, &found) == 0)
        if (entry.pw_uid == uid) {
            snprintf(ret, size, "%s", entry.pw_name);
            return;
        }
}
