#pragma once
/*
 * Our part of the cgroup v2 tree, found through mountinfo because v2 may be mounted beside v1.
 * Paths are bounded by CGROUP_PATH_MAX. 0 or negative errno. Never blocks for longer than a file write.
 */
#include <sys/types.h>

#define CGROUP_PATH_MAX 1024

/* Where cgroup v2 is mounted, and the directory of process @pid (0: the caller) there. */
int cgroup_find_mount_point(char ret[CGROUP_PATH_MAX]);
int cgroup_of_pid(pid_t pid, char ret[CGROUP_PATH_MAX]);

/*
 * Makes <v2 mount>/<our own cgroup>/galera-lease/<name> and writes its path. -ENOENT: no v2 here; -EROFS,
 * -EACCES: not writable. The caller falls back to process groups and sessions, and says so.
 */
int cgroup_create_base(const char *name, char ret_path[CGROUP_PATH_MAX]);

/* Makes @base/@slot and writes its path. */
int cgroup_create_slot(const char *base, const char *slot, char ret_path[CGROUP_PATH_MAX]);

/*
 * Like fork(), but the child begins in the cgroup @path. Moving a process there later waits for an RCU grace
 * period, which takes many milliseconds. On a negative errno there is no child: fork and move instead.
 * Waits until the child runs. Only for a single-threaded caller whose child will exec.
 */
pid_t cgroup_fork(const char *path);

/* Kills every process in and below @path: with cgroup.kill (Linux 5.14), or else one by one. */
void cgroup_kill(const char *path);

/* True if a process is left below @path, or if that is unknown. A missing directory counts as empty. */
bool cgroup_populated(const char *path);

/* Freezes or thaws all processes in and below @path (Linux 5.2). Does not wait for them. */
int cgroup_set_frozen(const char *path, bool frozen);
bool cgroup_freeze_is_set(const char *path);

/* Are all processes in @path frozen by now? A process in a system call such as fsync() first completes it. */
bool cgroup_is_frozen(const char *path);

/* Removes @base and its slots, if they are empty. */
void cgroup_remove(const char *base);
