#pragma once
/*
 * A child that executes the sidecar's own program again, under another name. After an upgrade it is still our
 * build. The loop watches its socket and its end. The caller decides when it starts again.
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
    loop_fn on_readable; /* called when the socket is readable */
    loop_fn on_end;      /* must call child_process_reap() */
    void *userdata;
};

/*
 * The child gets /dev/null three times, then the program's fds, then its end of the socket. It blocks all
 * signals. Unlike posix_spawn(), this does not wait for the exec. After a negative errno no child is left.
 */
int child_process_start(struct child_process *child, struct loop *loop, const struct child_program *program);

/* These two do nothing if no child runs. */
void child_process_kill(const struct child_process *child);
void child_process_close_socket(struct child_process *child);

/* Waits a short time for the child to end. Call it only after the loop has ended. */
void child_process_await_end(const struct child_process *child);

/* Forgets the child, and does not wait. Returns its wait status, or 0 if it has not ended. */
int child_process_reap(struct child_process *child);
