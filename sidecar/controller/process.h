#pragma once
/*
 * The process driver: everything that the promote hook has started. Supervisors (controller/proc/tree.h) and
 * a cgroup track these processes. Each covers a gap of the other: a process can leave the cgroup, and
 * supervisors can be killed. Probe and kill through controller.h.
 */
#include "controller/controller.h"

#define PROCESS_PROGRAM "galera-lease-process"

/* @cgroup may be NULL or empty, and @main_process 0. Returns 0 or a negative errno. */
int process_write_record(const char *run_dir, const char *cgroup, uint64_t main_process);

/*
 * The main process of a command is the one that hooks/process started. If it exits with 0 and leaves exactly
 * one child to the supervisor, the command has daemonized, and that child is the main process. If it leaves
 * several, there is none. Any other end is the death of the controller, whatever is left.
 *
 * The supervisor updates the records before it reaps the main process.
 */
uint64_t process_read_main(const char *run_dir); /* pidref; 0: none */
void process_set_main(const char *run_dir, uint64_t main_process);

/* Has the main process died, while other processes of its tree still run? */
bool process_main_died(const char *run_dir);

/* How the main process ended, or else the last process of a tree: "exit status 1". False: not known. */
bool process_format_exit(const char *run_dir, char *ret, size_t size);

/* Does a tree or a cgroup have a process? */
bool process_running(const struct controller_ref *ref);
void process_kill(const struct controller_ref *ref);

/* Were both supervisors of a tree killed? Its processes may then run anywhere. */
bool process_any_tree_lost(const struct controller_ref *ref);

/*
 * Kills what a search by session and environment finds. A process can change both, so without a cgroup the
 * answer is unknown at best. Blocks.
 */
enum controller_state process_kill_lost(const struct controller_ref *ref);
