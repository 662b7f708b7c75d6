#pragma once
/*
 * Checks inside the sidecar whether the controller runs, without starting the check hook. Checks run all day,
 * and a hook costs more CPU time than everything else on an idle member. A user's own check hook always runs.
 * One that we ship runs if the quick check does not find the expected state. The quick check has its own
 * thread, because it may block on a process that hangs.
 *
 * All functions run in the event loop's thread, and none blocks.
 */
#include "config/config.h"
#include "controller/hook/hook.h"
#include "util/work.h"

struct quick_check {
    /* Gets the outcome of the check @id. HOOK_NOT_RUN: the check hook must run. */
    void (*on_outcome)(void *userdata, uint32_t id, enum hook_outcome outcome);
    void *userdata;
    struct loop *loop;
    const struct config *config;
    enum driver_id driver; /* which shipped check hook it replaces; DRIVER_HOOKS: none */
    struct work *work;     /* no other quick check starts while it runs */
};

/* @config must stay valid for ever. */
void quick_check_init(struct quick_check *quick_check, struct loop *loop, const struct config *config,
                      typeof(quick_check->on_outcome) on_outcome, void *userdata);

/* @expected is HOOK_OK (the controller runs) or HOOK_STOPPED. False: run the hook instead. */
bool quick_check_start(struct quick_check *quick_check, uint32_t id, enum hook_outcome expected,
                       bool scan_rogue);
