#pragma once
/*
 * Runs a child process that executes the sidecar's own program under another name. It uses /proc/self/exe, so
 * the child has the sidecar's build even after an upgrade. The event loop watches the child's socket and its
 * exit. The caller decides when to restart it.
 */
#include <sys/types.h>

#include "util/loop.h"

#define CHILD_PROCESS_FDS 2 /* descriptors that the caller passes to the child */

struct child_process {
    struct loop *loop;
    pid_t pid;            /* 0: none runs */
    int pidfd, socket_fd; /* -1: closed */
};

#define CHILD_PROCESS_NONE ((struct child_process){.pidfd = -1, .socket_fd = -1})

struct child_program {
    const char *name;
    int fds[CHILD_PROCESS_FDS];
    int last_fd;         /* one more, after the socket; 0: none */
    loop_fn on_readable; /* called when the socket is readable */
    loop_fn on_end;      /* must call child_process_reap() */
    void *userdata;
};

/*
 * The child's descriptors are: /dev/null as 0, 1 and 2, then program->fds, then its end of the socket. It
 * starts with all signals blocked. Unlike posix_spawn(), this does not wait for the exec. On failure it
 * returns a negative errno, and leaves no child.
 */
int child_process_start(struct child_process *child, struct loop *loop, const struct child_program *program);

/* These two do nothing if no child runs. */
void child_process_kill(const struct child_process *child);
void child_process_close_socket(struct child_process *child);

/* Waits a short time for the child to end. Call it only after the loop has ended. */
void child_process_await_end(const struct child_process *child);

/* Forgets the child, and does not wait. Returns its wait status, or 0 if it has not ended. */
int child_process_reap(struct child_process *child);
