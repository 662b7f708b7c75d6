#pragma once
/*
 * Watches the process trees (proc/tree.h) that the last promote hook started. Notices their end at once, and
 * logs their output.
 *
 * Thread: the loop's. No function blocks.
 */
#include <stdbool.h>
#include <stdint.h>

#include "controller/controller.h"
#include "hook/hook.h"
#include "util/loop.h"

struct controller;

struct controller_tree {
    struct controller *owner;
    struct child child; /* the standby; pidfd -1: none; pid 0: a child of the previous sidecar */
    uint64_t standby;   /* pidref_from_pid() */
    struct hook_output output;
};

struct controller {
    const char *lease, *run_dir, *cgroup; /* not owned */
    struct loop *loop;
    void (*ended)(void *userdata); /* a tree has ended, or the main process has died */
    void *userdata;
    uint64_t minute_ns; /* output is counted from this time on */
    int main_fd;        /* pidfd of the main process (controller/process.h); -1: none */
    struct controller_tree trees[TREE_MAX];
};

/* Also takes over the processes that the previous sidecar left running. */
void controller_init(struct controller *c, const char *lease, const char *run_dir, const char *cgroup,
                     struct loop *loop, void (*ended)(void *userdata), void *userdata);

/* Call before a promote, when no process of the last promote is left. */
void controller_forget(struct controller *c);

/* After a successful promote: takes over the surviving processes from @run. */
void controller_take(struct controller *c, struct hook_run *run);

/* For the probe and the kill. */
struct controller_ref controller_ref_of(const struct controller *c);

/* May anything of the controller be left? */
bool controller_lives(const struct controller *c);
