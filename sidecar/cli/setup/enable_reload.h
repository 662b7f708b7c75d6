#pragma once
/* Gives the configuration and a new sandbox to a sidecar that already runs. Never stops a controller. */
#include <sys/types.h>

#include "cli/service.h"
#include "cli/setup/plan.h"

/* The caller sets the first block. The rest begins as zero. */
struct enable_reload {
    const struct config *config;
    const struct service *service;
    pid_t sidecar; /* if this process is the reload of its service; else 0 */
    bool changes_quick_ttl;

    /* The sidecar must restart for a new sandbox or quick ttl: now if it follows, or else later by itself. */
    bool restarts;
    bool new_restart; /* this run has found that need, not an earlier one */
    bool signalled;
};

/* Comes before the sandbox is written. */
void enable_reload_plan_restart_file(struct plan *plan, struct enable_reload *reload);

/* Comes after all files. */
void enable_reload_plan(struct plan *plan, struct enable_reload *reload);

/*
 * Names the options that wait for a restart. If the sidecar runs another build, we cannot compare its
 * options, and name those in @added.
 */
void enable_reload_print_note(const struct enable_reload *reload, const char *added);

/*
 * enable --reload (R28). If an OPTION_SETUP has changed, @prepare runs the checks and steps of enable, with
 * @reload. The sidecar reloads in any case. Returns the exit code.
 */
int enable_reload_serve(const struct cli_options *options, struct enable_reload *reload, plan_fn prepare,
                        void *context);
