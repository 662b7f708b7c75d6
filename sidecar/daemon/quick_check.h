#pragma once
/*
 * Answers a routine check without running the hook, where that is a shipped one (hook/shipped.h). It looks in
 * a thread of its own, because it may have to wait for a process that hangs.
 *
 * Thread: the loop's. No function blocks.
 */
#include <stdbool.h>
#include <stdint.h>

#include "hook/hook.h"

struct quick_check {
    int fd;
    bool busy; /* until its answer is taken: while one hangs, the hook is run */
    uint32_t id;
    const char *path;
    struct hook_facts facts;
    enum hook_outcome outcome; /* the thread's until fd is readable */
};

/* 0 or -errno. */
int quick_check_init(struct quick_check *quick_check);

/*
 * Begins to look; glance.fd becomes readable when it is over. False: run the hook. @path and what @facts
 * point to must last for ever.
 */
bool quick_check_begin(struct quick_check *quick_check, uint32_t id, const char *path,
                       const struct hook_facts *facts);

/* HOOK_NOT_RUN: run the hook. @ret_id: whose answer it is. False: there is none. */
bool quick_check_take(struct quick_check *quick_check, uint32_t *ret_id, enum hook_outcome *ret_outcome);
