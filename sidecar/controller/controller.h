#pragma once
/*
 * The functions that tell whether the controller runs (the *probe*), and that kill it. Sidecar, guardian,
 * --orphan, the cleanup after a crash and a failed promote all use them.
 *
 * Both always cover the processes of the promote hook (process.h) and the units (unit.h). A
 * custom hook may call a shipped one, and the configuration may have changed since the start.
 *
 * Any process, any thread. Only system calls are used, so a fence needs neither a disk nor a free pid. No
 * function blocks unless it says so.
 */
#include <stdint.h>

#include "controller/proc/tree.h"
#include "controller/state.h"

/* R9.4: a controller that recycles has crashed if it exits sooner than this. */
#define CONTROLLER_RECYCLE_MIN_S 5

/* Only run_dir is required. The rest finds the controller even if its records are missing. */
struct controller_ref {
    const char *run_dir;
    const char *lease;           /* limits a search of the host to this lease's processes */
    const char *cgroup;          /* of the promote hook */
    struct tree trees[TREE_MAX]; /* the supervisors that the caller knows */
    /*
     * If set, a missing record of the trees means that their processes are lost, not that none was started.
     */
    bool promote_begun;
};

enum controller_state controller_probe(const struct controller_ref *ref);

/* Sends the kills, and does not wait. Repeat it until the probe says stopped. */
void controller_kill(const struct controller_ref *ref);

/*
 * Kills until nothing is left, for at most @timeout_ns. If both supervisors of a tree were killed, it then
 * searches the host (scan.h). Blocks.
 */
enum controller_state controller_kill_wait(const struct controller_ref *ref, uint64_t timeout_ns);

/*
 * Call when the check hook says stopped. True: no process that we track is left, either (R5). If both
 * supervisors of a tree were killed, we cannot see its processes. Then this trusts the hook, and removes the
 * tree's record.
 */
bool controller_confirm_stop(const struct controller_ref *ref);

/* Records why the controller of @epoch ended unasked: "exit status 1", "killed by signal 9". */
void controller_record_exit(const char *run_dir, uint64_t epoch, const char *text);

/* For a demote hook: tells the sidecar why it had to kill (R5.13). Call it after the kill. */
void controller_record_force(const char *run_dir, const char *why);
