#pragma once
/*
 * Finds the copies of a daemon (R13.5). It sends no signal. A copy has the executable, the arguments and the
 * directory of a known identity, or is in the pid file and has that executable. Its workers and the processes
 * of containers do not count.
 *
 * A *pass* is one call of copies_search(). Its cost must not grow with the number of processes. So only the
 * first one examines all. Later ones examine the pids that the kernel has given out lately, and a few older
 * processes in turn: those can become a copy only through exec().
 *
 * Any thread. The functions can block.
 */
#include <dirent.h>

#include "controller/identity.h"

#define COPIES_MAX 8
/* A new process is examined in this many passes, because a start script may call exec() late. */
#define COPIES_RECENT_PASSES 5

#define COPIES_ACKNOWLEDGED_FILE "acknowledged-copies" /* in state_dir */

#define COPIES_REMEDY                                                                                        \
    "stop that process, and find what has started it. Then, or if it may run: {alarm ack} --reason TEXT"

struct copy {
    uint64_t process;     /* pidref */
    uint64_t origin;      /* a digest of its user, directory and unit; 0: unknown */
    bool is_acknowledged; /* an operator has accepted an earlier copy of that origin */
    char text[PROBLEM_TEXT_SIZE];
};

struct copies {
    size_t count;
    struct copy list[COPIES_MAX];
};

struct copy_search {
    const char *run_dir, *pid_file, *run_as; /* the last two may be empty */
    const char *state_dir;                   /* NULL: no copy counts as acknowledged */
    bool may_be_untracked; /* the lease's own daemon may run outside our trees, as after an adoption */
    struct copies found;
    /*
     * A digest of the identities that the last pass looked for. If it is 0 or has changed, the next pass
     * examines all processes.
     */
    uint64_t known_digest;

    /* Private; zero at first. */
    pid_t last_pids[COPIES_RECENT_PASSES]; /* of the earlier passes, the oldest first */
    DIR *proc;
};

/*
 * Updates search->found. @last_pid is a pid that the kernel has just given out; with 0, all processes are
 * examined. After a negative errno, there may be more copies.
 */
int copies_search(struct copy_search *search, pid_t last_pid);

void copies_deinit(struct copy_search *search);

void copies_acknowledge(const char *state_dir, uint64_t origin);

bool copies_contain(const struct copies *copies, uint64_t process);
