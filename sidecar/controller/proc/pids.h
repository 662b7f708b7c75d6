#pragma once
/* A set of processes, read from cgroups and /proc. It is a snapshot: use it at once. Zero-initialise it. */
#include <stddef.h>
#include <sys/types.h>

#define PIDS_MAX 8192 /* more are left out */

struct pids {
    pid_t *list; /* in the order in which they were added */
    size_t count;
    bool incomplete;    /* a list could not be read, or memory ran out */
    int signal_on_add;  /* optional: sent to each new member at once, because the rest of a search may hang */
    pid_t excluded_pid; /* optional: is never added */
};

void pids_deinit(struct pids *pids);
bool pids_contain(const struct pids *pids, pid_t pid);
void pids_add(struct pids *pids, pid_t pid);

/* Adds the numbers in the file @path. */
void pids_add_file(struct pids *pids, const char *path);

/* Adds the processes in the directory @cgroup and below it. */
void pids_add_cgroup(struct pids *pids, const char *cgroup);

/* Adds the children of all threads of @parent. */
void pids_add_children(struct pids *pids, pid_t parent);

void pids_signal(const struct pids *pids, int signal);
