#pragma once
/*
 * Answers a routine check of a shipped hook (hook/shipped.h) without running the hook. The quick check has
 * its own thread, because it may block on a process that hangs.
 *
 * Thread: the loop's. No function blocks.
 */
#include <stdbool.h>
#include <stdint.h>

#include "hook/hook.h"

struct quick_check {
    int fd;
    bool busy; /* until the answer is taken; meanwhile checks run the hook */
    uint32_t id;
    const char *path;
    struct hook_facts facts;
    enum hook_outcome outcome; /* owned by the thread until fd is readable */
};

/* 0 or -errno. */
int quick_check_init(struct quick_check *quick_check);

/*
 * Starts a quick check; quick_check.fd becomes readable when it ends. False: run the hook instead. @path and
 * the pointers in @facts must stay valid for ever.
 */
bool quick_check_begin(struct quick_check *quick_check, uint32_t id, const char *path,
                       const struct hook_facts *facts);

/* Takes the answer; false if there is none. @ret_id: the id of the check. HOOK_NOT_RUN: run the hook. */
bool quick_check_take(struct quick_check *quick_check, uint32_t *ret_id, enum hook_outcome *ret_outcome);
