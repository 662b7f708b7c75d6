#pragma once
/*
 * A tree is all processes that one part of a promote hook has started. These trees are the controller.
 *
 * Each part runs below two small supervising processes (controller/guardian/supervise.c). Both are
 * subreapers. So a process stays below them after a double fork, or a change of session, cgroup, user or
 * environment. Checking or killing a tree takes a few system calls, and costs the same on every host.
 *
 * The tree's record is the file controller.N in run_dir, where N is the number of the part:
 *
 *     running BOOT SUPERVISOR ITS-START OUTER ITS-START
 *     main|last STATUS       (added later: enum tree_exit)
 *
 * "running" becomes "stopped" only when no process is left in the tree. A new sidecar finds the previous
 * sidecar's trees through these records. hooks/process reads them too.
 *
 * Any process, any thread. Only tree_kill_descendants() blocks.
 */
#include <limits.h>
#include <signal.h>
#include <stdint.h>

#include "util/clocks.h"

#define TREE_MAX         32 /* parts of a promote: HOOK_PARTS_MAX */
#define TREE_RECORD_SIZE (CLOCKS_BOOT_ID_SIZE + 100)
#define TREE_KILL_SIGNAL SIGUSR1 /* tells the supervisor to kill its tree */

enum tree_state {
    TREE_NONE,    /* nothing was started in this boot, or its record could not be written */
    TREE_STOPPED, /* nothing is left */
    TREE_LOST,    /* both supervisors were killed from outside: their descendants may still run */
    TREE_RUNNING,
};

enum tree_exit {
    TREE_EXIT_NONE,
    TREE_EXIT_LAST, /* the last process that the hook left behind has ended */
    TREE_EXIT_MAIN, /* the main process (controller/process.h) has died before the others */
};

struct tree {
    uint64_t supervisor, outer; /* pidref */
    enum tree_exit exit;
    int status; /* of that exit, as from waitpid() */
};

/* Returns @ret. */
const char *tree_record_path(const char *run_dir, unsigned part, char ret[PATH_MAX]);

/* Fills @ret_tree if there is a record. @path is the tree's record. */
enum tree_state tree_probe(const char *run_dir, unsigned part, struct tree *ret_tree);
enum tree_state tree_probe_path(const char *path, struct tree *ret_tree);

/* No part with this number, or with a higher one, has a record. */
unsigned tree_count_parts(const char *run_dir);

/* The number of the running tree that has the process @pid. -1: none. */
int tree_find_part(const char *run_dir, pid_t pid);

/* The highest state of all trees. TREE_RUNNING ranks above TREE_LOST, because the caller must wait for it. */
enum tree_state tree_probe_all(const char *run_dir);
bool tree_any_lost(const char *run_dir);

/* Orders one tree, or all of run_dir, to be killed: SIGKILL to everything in it, until nothing is left. */
void tree_kill(const struct tree *tree);
void tree_kill_all(const char *run_dir);

/* Call before the next promote. Removes the records, except those of running trees. */
void tree_remove_records(const char *run_dir);

/* ------------------------------------------------ for the supervisors, which are single-threaded */

/*
 * The outer supervisor opens the record before it forks, so that both supervisors can write to it. The inner
 * one then commits it. tree_record_open() returns the descriptor, or a negative errno. Without a record, only
 * the guardian's page and the sidecar know the tree.
 */
int tree_record_open(const char *path);
int tree_record_commit(int fd, const char *path, const struct tree *tree);
void tree_record_exit(int fd, enum tree_exit exit, int status); /* at most once */
void tree_record_stopped(int fd);

/* The caller's only child, apart from @ended and @hook. 0: it has none. -1: it has several. */
pid_t tree_find_only_child(pid_t ended, pid_t hook);

/* Kills every process below the caller, a subreaper, until none is left. */
void tree_kill_descendants(void);
