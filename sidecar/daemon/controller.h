#pragma once
/*
 * Tracks what the last promote hook started: the live process trees (proc/tree.h) and the controller's
 * systemd unit (controller/unit.h). Notices their end at once, and logs the output of the trees. A stop is reported
 * only after the remaining processes are killed.
 *
 * Thread: the loop's. No function blocks.
 */
#include <stdbool.h>
#include <stdint.h>

#include "hook/hook.h"
#include "proc/tree.h"
#include "util/loop.h"

struct controller;

struct controller_tree {
    struct controller *owner;
    struct child child; /* the standby; pidfd -1: none; pid 0: a child of the previous sidecar */
    uint64_t standby;   /* kill_identity() */
    struct hook_output output;
};

struct controller {
    const char *lease, *run_dir; /* not owned */
    struct loop *loop;
    void (*ended)(void *userdata); /* a tree or the unit has ended: run the check hook */
    void *userdata;
    uint64_t minute_ns; /* output is counted from this time on */
    int unit_fd;        /* inotify: tells when the last process of the unit has ended; -1: there is no unit */
    struct controller_tree trees[TREE_MAX];
};

/* Also takes over the processes that the previous sidecar left running. */
void controller_init(struct controller *c, const char *lease, const char *run_dir, struct loop *loop,
                     void (*ended)(void *userdata), void *userdata);

/* Call before a promote, when no process of the last promote is left. */
void controller_forget(struct controller *c);

/* After a successful promote: takes over the surviving processes from @run. */
void controller_take(struct controller *c, struct hook_run *run);

/* Watches the unit, if the check hook has found one since. */
void controller_look(struct controller *c);

/* Is any process of the controller left? */
bool controller_lives(const struct controller *c);

/* Requests that all processes of the controller are killed. */
void controller_kill(const struct controller *c);
