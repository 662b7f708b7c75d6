#pragma once
/*
 * What the last promote has started, as its sidecar sees it: the trees that live (proc/tree.h), and the
 * controller's systemd unit (proc/unit.h). Their end is noticed when it happens, and what the trees print
 * goes to the log. A stop is not reported before the processes that it has left are killed.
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
    struct child child; /* the standby; pidfd -1: none; pid 0: a child of the sidecar before this one */
    uint64_t standby;   /* kill_identity() */
    struct hook_output output;
};

struct controller {
    const char *lease, *run_dir; /* not owned */
    struct loop *loop;
    void (*ended)(void *userdata); /* a tree has, or the unit: ask the check hook */
    void *userdata;
    uint64_t minute_ns; /* what is printed is counted from then on */
    int unit_fd;        /* inotify: tells when the last process of the unit has ended; -1: there is no unit */
    struct controller_tree trees[TREE_MAX];
};

/* Also takes over what the sidecar before this one has left running. */
void controller_init(struct controller *c, const char *lease, const char *run_dir, struct loop *loop,
                     void (*ended)(void *userdata), void *userdata);

/* Before a promote: nothing of the last one is left. */
void controller_forget(struct controller *c);

/* After a promote that went well: takes what lives on out of @run. */
void controller_take(struct controller *c, struct hook_run *run);

/* Watches the unit, if the check hook has found one since. */
void controller_look(struct controller *c);

/* Is anything left? */
bool controller_lives(const struct controller *c);

/* Orders all of it to be killed. */
void controller_kill(const struct controller *c);
