#pragma once
/* The users of this host. Each function can block on a name service. 0 or a negative errno. */
#include <stddef.h>
#include <sys/types.h>

/* -ESRCH: there is no such user. @ret_gid may be NULL. */
int user_find(const char *name, uid_t *ret_uid, gid_t *ret_gid);

/* The name, or else the number. */
void user_format(uid_t uid, char *ret, size_t size);

/*
 * Takes the user's ids and groups for good, and sets HOME, USER and LOGNAME. It opens no login session, which
 * would leave the cgroup. An empty @name changes nothing. Only for a process with one thread.
 */
int user_become(const char *name);
