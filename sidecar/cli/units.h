#pragma once
/*
 * Puts the controller's units under the lease, and takes them out again. Functions that return an int return
 * CLI_OK, or an exit code after a message on stderr.
 */
#include "cli/cli.h"
#include "systemd/unit_set.h"

/* Begins as zero. */
struct units {
    struct unit_set set;
    char names[UNIT_SET_NAMES_SIZE]; /* the members, as systemd names them */
    bool tolerated;                  /* today's rules would refuse the units, but 0.1.0 has enabled them */
};

void units_free(struct units *units);

/* Reads the units in the list @names. If systemd does not answer, a dry run goes on with the bare names. */
int units_read(const struct cli_options *options, const char *names, struct units *ret);

/* On the first host: adds the units that belong to the named ones, and refuses what we cannot control. */
int units_choose(const struct cli_options *options, struct units *units);

/* Refuses configured units that we cannot control. @quiet: units_choose() has printed the warnings. */
int units_verify(const struct config *config, struct units *units, bool quiet);

/* Finds a configuration, other than the file @except, that has one of the units. */
const struct unit_info *units_find_config(const struct units *units, const char *except,
                                          char ret_path[CONFIG_PATH_MAX]);

/* Does any member run? */
bool units_active(const struct units *units);

/* Installs the drop-ins. Units that run keep working. */
int units_gate(const struct cli_options *options, const struct config *config, const struct units *units);

/* Stops and disables the units, and then removes their drop-ins. */
int units_ungate(const struct cli_options *options, const struct config *config, const struct units *units);

/* Enables and starts the units without a lease. */
int units_start(const struct cli_options *options, const struct units *units);
