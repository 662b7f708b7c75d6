#pragma once
/* Starting the guardian and talking to it: the sidecar's side. */
#include <sys/types.h>

/*
 * The sidecar keeps both helper programs open, so installing another build does not affect it. The guardian
 * inherits the launcher under the same descriptor number.
 */
#define GUARDIAN_PROGRAM_FD 110
#define LAUNCHER_PROGRAM_FD 111

struct guardian_process {
    const char *path; /* of galera-lease-guardian; not owned */
    int page_fd, lock_fd;
    int wake_fd;   /* a write makes the guardian read the page */
    int notify_fd; /* readable: the guardian changed the page */
    int self_fd;   /* pidfd of this process, for the guardian to watch */
    pid_t pid;     /* 0: none runs */
    int pidfd;     /* readable when it ends; -1: none */
};

/* @page_fd and @lock_fd stay the caller's. 0 or negative errno. */
int guardian_process_init(struct guardian_process *process, const char *path, int page_fd, int lock_fd);
void guardian_process_deinit(struct guardian_process *process);

int guardian_process_start(struct guardian_process *process); /* 0, or negative errno and none runs */
void guardian_process_wake(struct guardian_process *process);

/* Call when pidfd is readable. Returns the waitpid() status; 0 if no guardian ran. */
int guardian_process_reap(struct guardian_process *process);
/* For a guardian that has just started, if the sidecar cannot watch for its end. */
void guardian_process_kill(struct guardian_process *process);
