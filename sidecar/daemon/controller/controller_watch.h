#pragma once
/*
 * Watches the process trees (controller/proc/tree.h) that the last promote hook started. Notices their end at
 * once.
 *
 * All functions run in the event loop's thread, and none blocks.
 */
#include "controller/controller.h"
#include "controller/hook/hook.h"
#include "daemon/context.h"

struct controller_watch;

struct watched_tree {
    struct controller_watch *watch;
    struct child child; /* the outer supervisor; pidfd -1: none; pid 0: an earlier sidecar started it */
    uint64_t outer;     /* pid and start time of the outer supervisor */
};

struct controller_watch {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
    } uses;

    int main_fd; /* pidfd of the main process (controller/process.h); -1: none */
    struct watched_tree trees[TREE_MAX];
};

/* Begins to watch. Also takes over the processes that the previous sidecar left running. */
void controller_watch_init(struct controller_watch *watch);

/* Forgets the last promote's process trees. Call before a new promote, when all of them have ended. */
void controller_watch_reset(struct controller_watch *watch);

/* After a promote: takes over the surviving processes from @run. */
void controller_watch_take_trees(struct controller_watch *watch, struct hook_run *run);

/* The processes of the promote hook have ended. Records the exit status, unless we stopped them. */
void controller_watch_record_exit(const struct controller_watch *watch);

/* Describes the controller's processes, for controller_probe() and controller_kill(). */
struct controller_ref controller_watch_ref(const struct controller_watch *watch);
bool controller_watch_any_left(const struct controller_watch *watch); /* might a process still run? */
