#pragma once
/*
 * Checks inside the sidecar whether the controller runs, without starting the check hook. Checks run all day,
 * and a hook costs more CPU time than everything else on an idle member. A user's own check hook always runs.
 * One that we ship runs if the quick check does not find the expected state. The quick check has its own
 * thread, because it may block on a process that hangs.
 *
 * All functions run in the event loop's thread, and none blocks.
 */
#include <stdint.h>

#include "config/config.h"
#include "controller/command.h"
#include "controller/controller.h"
#include "controller/hook/hook.h"

struct quick_check {
    int fd;
    bool busy; /* true until quick_check_take(); no other quick check starts meanwhile */
    uint32_t id;
    enum driver_id driver; /* which shipped check hook it replaces; DRIVER_HOOKS: none */
    struct command command;
    const struct hook_scripts *scripts;
    enum hook_outcome outcome; /* owned by the thread until fd is readable */
};

/* 0 or -errno. @config must stay valid for ever. */
int quick_check_init(struct quick_check *quick_check, const struct config *config);

/*
 * Starts a quick check; quick_check.fd becomes readable when it ends. @expected is HOOK_OK (the controller
 * runs) or HOOK_STOPPED. False: run the hook instead.
 */
bool quick_check_start(struct quick_check *quick_check, uint32_t id, enum hook_outcome expected,
                       bool scan_rogue);

/*
 * Takes the check's answer. Returns false if no answer is waiting. If @ret_outcome is HOOK_NOT_RUN, the
 * caller must run the check hook for the check @ret_id.
 */
bool quick_check_take(struct quick_check *quick_check, uint32_t *ret_id, enum hook_outcome *ret_outcome);
