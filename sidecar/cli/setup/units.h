#pragma once
/*
 * Puts the controller's units under the lease, and takes them out again. Functions that return an int return
 * CLI_OK, or an exit code after a message on stderr.
 */
#include <limits.h>

#include "cli/cli.h"
#include "cli/setup/plan.h"
#include "controller/systemd/unit_set.h"

/* Begins as zero. */
struct units {
    struct unit_set set;
    char names[UNIT_SET_NAMES_SIZE]; /* the units, as systemd names them */
    const struct config *config;     /* for the steps of units_plan_gate() */
};

void units_deinit(struct units *units);

/* Reads the units in the list @names. If systemd does not answer, a dry run goes on with the bare names. */
int units_read(const struct cli_options *options, const char *names, struct units *ret);

/* On the first host: adds the units that belong to the named ones, and refuses what we cannot control. */
int units_expand_and_verify(const struct cli_options *options, struct units *units);

/* Refuses configured units that we cannot control. @quiet: units_expand_and_verify() has printed the
 * warnings.
 */
int units_verify_configured(const struct config *config, struct units *units, bool quiet);

/* Finds a configuration, other than the file @except, that has one of the units. */
const struct unit_info *units_find_in_configs(const struct units *units, const char *except,
                                              char ret_path[CONFIG_PATH_MAX]);

/* Does any unit run? */
bool units_any_active(const struct units *units);

/* Do all units run? Jobs, workers and slices may be inactive. */
bool units_all_running(const struct units *units);
bool units_all_loaded(const struct units *units);

/* The drop-ins (units_drop_in.c). Each unit has one: the gate of enable, or the block of disable. */
bool units_any_gated(const struct config *config, const struct units *units);
bool units_are_blocked(const struct config *config, const struct units *units);

/* The one drop-in whose removal lifts the block for all units. Returns @ret. */
const char *units_block_path(const struct units *units, char ret[PATH_MAX]);

/* Lists the units that this lease has now or had earlier, except those under another lease. */
void units_list_for_lease(const struct config *config, const struct units *units,
                          char ret[UNIT_SET_NAMES_SIZE]);

/* Plans the gates, and a reload if they or an earlier step (@reload) need one. Running units keep running. */
void units_plan_gate(struct plan *plan, const struct config *config, struct units *units, bool reload);

/* These return true if systemd must reload. */
bool units_plan_block(struct plan *plan, const struct config *config, const struct units *units);
bool units_plan_remove_drop_ins(struct plan *plan, const struct config *config, const struct units *units);

/* Starts and stops without the sidecar. */

/* Enables the units, so that they start at boot. */
void units_plan_enable(struct plan *plan, const struct units *units);
void units_plan_start(struct plan *plan, const struct units *units);

/* @may_start: a sidecar may still start them before this step. */
void units_plan_stop(struct plan *plan, const struct config *config, const struct units *units,
                     bool may_start);

/*
 * A plan step that lets running units work on until the sidecar adopts them. @context is a struct units with
 * its config set. For a lease without a controller, its set is empty.
 */
int units_open_gate_for_adoption(void *context);

/* ---------------------------------------------------------------- tracked units (R26) */

/*
 * Refuses what could never work, and warns of a unit that is down. CLI_OK, or an
 * exit code after a message on stderr.
 */
int units_verify_tracked(const struct cli_options *options, const struct config *config, bool is_first_host);
