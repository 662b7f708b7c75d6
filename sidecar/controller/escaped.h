#pragma once
/*
 * Follows the processes that leave a unit's cgroup. su does that: pam_systemd moves it into a session scope.
 *
 * Such a process is found as the unit's main process, or as a descendant of one of its processes. If it was
 * the first in its scope, the whole scope is followed, and so is a daemon that forks twice there.
 *
 * Each is recorded as a symbolic link in a directory of run_dir, so that several processes can add some
 * without a lock. The link for a process has its pidref (proc/pidref.h) as the name, and "-" as the target.
 * The link for a scope has the inode number of its cgroup as the name, and the path as the target.
 */
#include <stdint.h>

#include "controller/proc/pids.h"
#include "controller/record.h"

/* Adds what has left @unit to @escaped. The search for descendants ends at @deadline_ns (CLOCK_BOOTTIME). */
void escaped_find(const struct record_entry *unit, uint64_t deadline_ns, struct pids *escaped);

/*
 * Whether to follow only the processes, or their whole scopes. Use ESCAPED_PROCESSES for a daemon that was
 * started by hand (R32): it shares its scope with an administrator's other processes.
 */
enum escaped_reach { ESCAPED_PROCESSES, ESCAPED_SCOPES };

/* Adds the recorded processes and their descendants to @escaped, and records all of them. */
void escaped_update(const char *run_dir, uint64_t deadline_ns, enum escaped_reach reach,
                    struct pids *escaped);

/* Removes all links. */
void escaped_clear(const char *run_dir);

/* Is a recorded process left? */
bool escaped_any_alive(const char *run_dir);
