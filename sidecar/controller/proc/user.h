#pragma once
/*
 * The users of this host. A name service can hang, above all on a host that is cut off. So each start records
 * the controller's user in run_dir, and a check, a stop or a fence reads that record (R32).
 */
#include <stddef.h>
#include <sys/types.h>

#define USER_GROUPS_MAX 1024

struct user {
    char name[64], home[1024];
    uid_t uid;
    gid_t gid, groups[USER_GROUPS_MAX];
    int group_count;
};

/* These return 0 or a negative errno. -ESRCH: there is no such user. */

/* Asks the name service, but not for the groups. */
int user_find(const char *name, struct user *ret);

/* Reads the record. Without one, it asks the name service, and tries to write the record. */
int user_load(const char *run_dir, const char *name, struct user *ret);
void user_forget(const char *run_dir);

/*
 * Takes the user's ids and groups for good, and sets HOME, USER and LOGNAME. It opens no login session, which
 * would leave the cgroup. Only for a process with one thread.
 */
int user_become(const struct user *user);

/* The name in /etc/passwd, or else the number. */
void user_format(uid_t uid, char *ret, size_t size);
