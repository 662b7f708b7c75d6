#pragma once
/*
 * enable for a controller that is no unit: a command, scripts or hooks. It refuses their mistakes, finds out
 * whether the controller runs, and says what will happen to it (R14, R32).
 */
#include "cli/membership.h"
#include "cli/service.h"
#include "cli/inspect/hook_lint.h"
#include "cli/session.h"
#include "cli/setup/old_daemon.h"
#include "cli/setup/plan.h"
#include "controller/pid_file.h"
#include "controller/state.h"

/* The caller sets the first five fields. */
struct enable_hooks {
    struct session *session;
    const struct cli_options *options;
    const struct config *config;
    const struct membership *lease;
    const struct service *service;
    enum controller_state state; /* of a controller that runs without a sidecar */
    char unknown_reason[PROBLEM_TEXT_SIZE];
    struct pid_file pid_file;
    struct hook_lint lint;
    uint64_t last_start_epoch; /* of this member, before the plan */
    uint64_t began_ms;         /* of the plan, on the wall clock */
    struct old_daemon old;
};

/* These return CLI_OK, or an exit code after a line on stderr. They change nothing. */
int enable_hooks_verify_host(struct enable_hooks *hooks);
int enable_hooks_find_controller(struct enable_hooks *hooks, struct session *reader); /* once lease is read */

/* For adopt_and_start(). 0: there is nothing to adopt or to stop. */
unsigned enable_hooks_adoption_flags(const struct enable_hooks *hooks);

/* Before the plan runs. */
void enable_hooks_announce(const struct enable_hooks *hooks);

/*
 * Call after enable_hooks_announce(). Inspects a running daemon, and asks before its stop if the next start
 * would differ.  That takes none of the time of @db. Returns CLI_OK or CLI_FAILED.
 */
int enable_hooks_confirm_stop(struct enable_hooks *hooks, struct blocking *db);

/*
 * The first adds the steps before the sidecar's start: they record the old daemon. The second adds those
 * after it: if the lease is free, they wait for the result of the controller's start, also for units.
 */
void enable_hooks_plan_records(struct plan *plan, struct enable_hooks *hooks);
void enable_hooks_plan_wait(struct plan *plan, struct enable_hooks *hooks);

/* Call after the plan: by then the daemon may be known. Names the units that run it, too (R13.6). */
void enable_hooks_warn_about_rivals(const struct config *config);

/* Call after enable has failed. Warns if the controller runs here while another host holds the lease. */
void enable_hooks_warn_about_two(const struct enable_hooks *hooks);
