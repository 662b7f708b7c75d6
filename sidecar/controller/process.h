#pragma once
/*
 * The process driver: everything that the promote hook has started. Supervisors (proc/tree.h) and a cgroup
 * track these processes. Each covers a gap of the other: a process can leave the cgroup, and supervisors can
 * be killed. Probe and kill through controller.h.
 */
#include "controller/controller.h"

#define PROCESS_RECORD "process.record" /* record.h: the cgroup, and the main process of a command */

/* @cgroup may be NULL or empty, and @main_process 0. Returns 0 or a negative errno. */
int process_record(const char *run_dir, const char *cgroup, uint64_t main_process);

/* Does a tree or a cgroup have a process? */
bool process_running(const struct controller_ref *ref);
void process_kill(const struct controller_ref *ref);

/* Were both supervisors of a tree killed? Its processes may then run anywhere. */
bool process_lost(const struct controller_ref *ref);

/*
 * Kills what a search by session and environment finds. A process can shed both, so without a cgroup the
 * answer is unknown at best. Blocks.
 */
enum controller_state process_kill_lost(const struct controller_ref *ref);
