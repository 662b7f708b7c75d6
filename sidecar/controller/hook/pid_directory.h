#pragma once
/*
 * The directory of the pid file, if it lies directly in /run (R32.12). A boot empties /run, and only root can
 * make a directory there. Before galera-lease took over, the daemon's former way of starting usually did
 * that.
 *
 * Its owner can redirect what root's scripts write there. So only this host names that owner: by the option
 * pid_dir_owner, by run_as, or by a directory that it has had before.
 *
 * Any process, any thread. The functions can block on a file system, or on a name service.
 */
#include "controller/hook/scripts.h"

/* False: pid_directory_provide() has nothing to do. Never blocks. */
bool pid_directory_is_ours(const char *pid_file);

/*
 * Makes the directory if it is missing. If it exists, keeps its owner in @state_dir. False: it is missing,
 * and its owner is not known. With @start it belongs to root if nothing names an owner.
 */
bool pid_directory_provide(const struct hook_scripts *scripts, const char *state_dir, bool start);

/*
 * The value of pid_dir_owner for a new configuration: the owner of the existing directory, or else root.
 * Leaves @ret alone if the option is not needed. Both texts may be NULL.
 */
void pid_directory_choose_owner(const char *pid_file, const char *run_as, char *ret, size_t size);
