#pragma once
/* Running the sidecar. */
#include "config/config.h"

/* Exit codes, besides 0. */
#define EXIT_RUN_FAILED 1
#define EXIT_RUN_CONFIG 2
#define EXIT_RUN_DOUBLE 6 /* another one has this member's name */

/* Runs until it was told to end and has let go of the lease; records in @trace, where that is not NULL. A
 * reload changes @config. The process's exit code. */
int daemon_run(struct config *config, const char *trace);
