#pragma once
/* Running the sidecar. */
#include "config/config.h"

/* Exit codes, besides 0. */
#define EXIT_RUN_FAILED    1
#define EXIT_RUN_CONFIG    2
#define EXIT_RUN_DUPLICATE 6 /* another sidecar has this member's name */

/*
 * Runs until the sidecar is told to end and has given up the lease. Writes a trace to @trace unless that is
 * NULL. A reload changes @config. Returns the exit code of the process.
 */
int daemon_run(struct config *config, const char *trace);
