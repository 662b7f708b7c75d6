#pragma once
/*
 * Starts one executable in its own session and cgroup.
 *
 * The sidecar has threads, so a forked child can safely do very little. It executes the launcher
 * (controller/guardian/launch.c), which makes the session, joins the cgroup, checks the guardian's page, and
 * execs.
 *
 * The child is killed when the thread that started it ends, because its result would have no reader. The
 * child's own children survive.
 *
 * A request with a record is supervised (controller/guardian/supervise.h). Our child is then the outer
 * supervisor, which lives as long as any process that the executable started. If the sidecar ends before the
 * executable, all these processes are killed.
 */
#include <stdint.h>
#include <sys/types.h>

#include "controller/proc/parked.h"

/* Exit codes of the launcher itself. */
#define CHILD_EXIT_FORBIDDEN 125 /* the guardian's page no longer allows this epoch to start */
#define CHILD_EXIT_SETUP     126
#define CHILD_EXIT_EXEC      127

/* The supervisor writes this to its pipe: first its pidref, later the executable's exit status. */
struct child_report {
    uint64_t supervisor; /* pidref */
    int32_t status;      /* as of waitpid() */
    enum {
        CHILD_RUNNING,
        CHILD_ENDED,
        CHILD_ENDED_WITH_DESCENDANTS
    } state; /* WITH_DESCENDANTS: processes that the executable started still run */
};

struct child_request {
    const char *launcher;
    const char *path;
    char *const *envp;  /* complete: nothing is inherited */
    const char *cgroup; /* directory to join; NULL: none */
    const char *record; /* of its tree (controller/proc/tree.h); NULL: it is not supervised */
    bool urgent;        /* it stops a controller, or says whether one runs: see controller/proc/priority.h */
    bool scan_env_tags; /* sets GALERA_LEASE_MARKED: see controller/hook/hook.h */
    int page_fd;        /* the guardian's page (controller/guardian/page.h); -1: none */
    uint64_t epoch;     /* with page_fd: the launcher goes on only if this epoch may still start */
    struct parked *parked; /* this launcher gets the request, and starts its own command; NULL: a new one */
};

struct child {
    pid_t pid;
    int pidfd;
    int out_fd;           /* stdout and stderr, non-blocking */
    int report_fd;        /* if supervised: reports the executable's end; else -1 */
    uint64_t supervisor;  /* pidref, after the first report */
    bool has_descendants; /* the executable has ended, but processes that it started still run */
};

#define CHILD_NONE ((struct child){.pidfd = -1, .out_fd = -1, .report_fd = -1})

/* 0 or negative errno. The caller owns what @ret_child holds and must reap the pid. */
int child_start(const struct child_request *request, struct child *ret_child);

/* Readable when the executable may have ended. */
int child_exit_fd(const struct child *child);

/*
 * True if the executable has ended; @ret_status is then its waitpid() status. Reaps an unsupervised child. A
 * supervised child counts as killed if its supervisors end without a report. Never blocks.
 */
bool child_poll_exit(struct child *child, int *ret_status);

/* ------------------------------------------------------------------ children that do not end */

/*
 * Tracks killed children that hang in the kernel, for example on an unreachable network file system. The loop
 * and the guardian must not wait for them, but must reap them later. Each child keeps its pid and memory, and
 * counts against the process limits. In the end no hook could start.
 *
 * Thread: any. No function blocks.
 */

#define REAP_MAX 12 /* more are not tracked; callers stop starting children well before that */

/* A killed child of this process that had not ended yet. */
void reap_later(pid_t pid);

/* Reaps the children that have ended. Returns how many are left. */
unsigned reap_and_count_left(void);
