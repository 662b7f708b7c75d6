#pragma once
/* Checks program files. It triggers no automount, because a follower must not mount the leader's storage. */

/* Where hooks and systemd search for a program. */
#define EXECUTABLE_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/*
 * @name is a path, or a bare name to search in EXECUTABLE_PATH. Returns why it surely cannot be run: "is
 * missing" or "is not executable". NULL: it can be run, or that is not known. Can block on a file system.
 */
const char *executable_find_problem(const char *name);

/* Is the program of @pid gone from its path, as after an upgrade? False also if that is not known. */
bool executable_replaced(long long pid);
