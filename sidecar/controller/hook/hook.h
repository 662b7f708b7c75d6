#pragma once
/*
 * The hook contract: a hook's input, exit codes and limits (R9).
 *
 * A hook is one executable, or a directory of executables (parts) that run in name order. Demote and fence
 * use reverse order. Exit 0 is success. `check`: 0 is running, 3 is stopped (no process is left, not even a
 * starting or stopping process), other codes are unhealthy. A directory means stopped if all parts exit with
 * 3, and running if all exit with 0.
 *
 * `precheck`: 0 means that this host may lead. Otherwise the first line of output says why not. `notify` runs
 * on a role change or an alarm. All its parts run, and its result does not affect the lease.
 *
 * The budget covers the whole directory. Each part of a fence or notify gets an equal share of the remaining
 * time, and is killed after that. So a hanging part does not block the other parts. GALERA_LEASE_BUDGET_MS
 * tells a part how much time it has.
 *
 * Each hook runs in its own session and, if cgroup v2 is writable, in the cgroup that its spec names. When
 * the budget runs out, all processes there are killed. After exit 0 they are left alone.
 *
 * A member that does not lead checks for a rogue controller (R13). The launcher searches the environment of
 * every process, and passes the pids to the check in GALERA_LEASE_MARKED. The variable is empty if there are
 * none, and unset if the search failed.
 *
 * The processes that a promote hook starts are the controller. Each part is supervised
 * (controller/proc/tree.h), so all its descendants can be killed. After a successful promote, the caller can
 * take the running trees from hook_run.trees.
 *
 * hook_start() and hook_dispatch() never block. Call hook_dispatch() when hook_exit_fd() or
 * hook_run.child.out_fd is readable, and at hook_deadline_ns(). hook_run_blocking() waits for the end.
 * Times are CLOCK_BOOTTIME.
 */
#include <stdint.h>

#include "controller/hook/output.h"
#include "controller/hook/scripts.h"
#include "controller/proc/child.h"
#include "util/problem.h"

#define HOOK_PARTS_MAX    32
#define HOOK_ENV_MAX      40
#define HOOK_EXIT_STOPPED 3

enum hook_kind {
    HOOK_PROMOTE,
    HOOK_DEMOTE,
    HOOK_FENCE,
    HOOK_CHECK,
    HOOK_PRECHECK,
    HOOK_NOTIFY,
    HOOK_CHECK_CONFIG,
    HOOK_KINDS
};

enum hook_outcome {
    HOOK_PENDING,   /* not ended yet */
    HOOK_OK,        /* exit 0 of all; of a check: the controller runs */
    HOOK_STOPPED,   /* of a check only */
    HOOK_FAILED,    /* exit code in hook_run.code (128+signal when killed) */
    HOOK_TIMED_OUT, /* and killed */
    HOOK_NOT_RUN,   /* could not be started; errno in hook_run.code (EBUSY: too many killed hooks hang) */
};

struct hook_facts {
    const char *lease, *member, *role, *reason, *previous;
    const char *run_dir, *state_dir, *libexec_dir;
    const char *promote_cgroup;         /* where the controller lives; "" without cgroups */
    const char *unit;                   /* the controller's systemd unit; NULL or "": none was given */
    const char *command;                /* promote only: the controller's command; NULL or "": none */
    bool recycles;                      /* promote only: the option controller_recycles */
    const char *address;                /* promote only: the option of that name */
    const struct hook_scripts *scripts; /* may be NULL */
    uint64_t epoch;
    const uint8_t *nonce;            /* 16 bytes */
    const char *event, *from, *text; /* notify: what happened; the role before; a sentence. NULL otherwise */
    bool alarm;
};

struct hook_spec {
    enum hook_kind kind;
    const char *path;
    const char *extra; /* more parts: before those of a promote, after those of a demote. NULL or "": none */
    const char *launcher;
    const char *cgroup; /* the hook runs in this cgroup; NULL: none */
    /* promote: the guardian's page, where the launcher checks that this epoch may still start. Else -1. */
    int page_fd;
    struct parked *parked; /* promote: its command takes the place of the last part. May be NULL */
    uint64_t budget_ns;
};

struct hook_run {
    enum hook_kind kind;
    char *parts[HOOK_PARTS_MAX];
    unsigned part_count, next_part;
    unsigned extra_part;                /* demote: the first part of hook_spec.extra; 0: none */
    unsigned current_part, failed_part; /* the current or last part; the first failed part of a stop */
    char *env[HOOK_ENV_MAX + 1];
    char *launcher, *cgroup, *run_dir;
    int page_fd;
    struct parked *parked;
    bool scan_env_tags; /* the launcher is to set GALERA_LEASE_MARKED */
    uint64_t epoch, deadline_ns;
    uint64_t part_deadline_ns;          /* fence, notify: the end of this part's share of the budget */
    struct child child;                 /* pid 0: none */
    struct child trees[HOOK_PARTS_MAX]; /* promote: the parts that succeeded; pid 0: none */
    int code;
    int highest_code;    /* the highest exit code of all parts; still valid after hook_run_blocking_into() */
    int failed_code;     /* exit code of the first failed part of a stop; the other parts still ran */
    bool part_timed_out; /* ... because it was killed at the end of its share */
    unsigned stopped_parts; /* parts of a check that exited with 3 */
    bool parts_disagree;    /* ... and another with 0 */
    struct hook_output output;
    char backup_name[256]; /* after ETXTBSY from hook_start(): the backup file in the promote directory */
};

const char *hook_kind_name(enum hook_kind kind);
const char *hook_outcome_name(enum hook_outcome outcome); /* "running", "ok", "stopped", "failed" ... */

enum hook_verdict {
    HOOK_VERDICT_GOOD,
    HOOK_VERDICT_REFUSED,    /* another user could change what runs, or the path is not a hook */
    HOOK_VERDICT_NO_PROGRAM, /* the kernel cannot start it */
    HOOK_VERDICT_HAS_BACKUP, /* good, but something in the directory is a backup, which does not run */
    HOOK_VERDICT_SUSPICIOUS, /* it starts, but may not do what it seems to say */
};

/* Checks owner, mode and every parent of @path (a file or a directory of files). enum hook_verdict, with a
 * reason for an operator unless it is HOOK_VERDICT_GOOD. */
int hook_verify(const char *path, char *ret_reason, unsigned size);

/* Only owner, mode and parents of one file, which need not be executable. */
int hook_verify_owner(const char *path, char *ret_reason, unsigned size);

/* Would a promote surely fail to start a part? It lists them as hook_start() does, and runs none. */
bool hook_promote_would_fail(const char *path, const char *extra, struct problem *ret);

/*
 * Starts the first part. Returns 0, or a negative errno with nothing to clean up.
 *
 * In a directory, a backup is skipped if its original exists. A backup without its original runs, because an
 * editor may just have renamed the hook. A promote is refused in that case (ETXTBSY).
 */
int hook_start(struct hook_run *run, const struct hook_spec *spec, const struct hook_facts *facts,
               hook_line_fn line_fn, void *userdata);

/*
 * Advances the hook. Returns HOOK_PENDING until the hook is over; after that, call only hook_deinit(). The
 * processes of a failed promote are killed before this returns (R9).
 */
enum hook_outcome hook_dispatch(struct hook_run *run);
static inline uint64_t hook_deadline_ns(const struct hook_run *run)
{
    return run->part_deadline_ns;
}

static inline void hook_extend_budget(struct hook_run *run, uint64_t more_ns)
{
    run->deadline_ns += more_ns;
    run->part_deadline_ns += more_ns;
}
static inline int hook_exit_fd(const struct hook_run *run)
{
    return child_exit_fd(&run->child);
}

/* The file name of the running part. After the end: the failed part, or else the last part. */
const char *hook_part_name(const struct hook_run *run);

/*
 * Kills the running part and its processes (for a promote, those of earlier parts too). hook_deinit() also
 * frees. Idempotent.
 */
void hook_kill(struct hook_run *run);
void hook_deinit(struct hook_run *run);

/*
 * Runs the whole hook, and blocks. @line_fn can call hook_part_name() on @run. Afterwards only run->code and
 * run->highest_code are valid.
 */
enum hook_outcome hook_run_blocking_into(struct hook_run *run, const struct hook_spec *spec,
                                         const struct hook_facts *facts, hook_line_fn line_fn,
                                         void *userdata);
enum hook_outcome hook_run_blocking(const struct hook_spec *spec, const struct hook_facts *facts,
                                    hook_line_fn line_fn, void *userdata);

/* Is @path "", or a directory without a hook? */
bool hook_is_empty(const char *path);
