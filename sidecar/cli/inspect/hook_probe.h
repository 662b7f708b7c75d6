#pragma once
/* Asks the check hook whether the controller runs on this host. It needs no sidecar. */

#include "config/config.h"
#include "controller/state.h"

#define HOOK_PROBE_TEXT_SIZE 256

struct hook_probe {
    enum controller_state state;
    char error[HOOK_PROBE_TEXT_SIZE]; /* explains CONTROLLER_UNKNOWN, such as "exit code 1: no such file" */
    uint64_t elapsed_ns;
};

/* The hook gets @role as this member's role. Blocks for check_budget at most. */
struct hook_probe hook_probe_run(const struct config *config, const char *role);

/* For enable and disable: the role is "boot". @ret_reason is a clause that explains CONTROLLER_UNKNOWN. */
enum controller_state hook_probe_without_sidecar(const struct config *config,
                                                 char ret_reason[PROBLEM_TEXT_SIZE]);
