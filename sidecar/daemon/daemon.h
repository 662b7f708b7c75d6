#pragma once
/* Running the sidecar. */
#include "config/config.h"
#include "controller/once.h"
#include "daemon/exit_codes.h"

/*
 * Runs until the sidecar is told to end and has given up the lease. Writes a trace to @trace unless that is
 * NULL. A reload changes @config. Returns the exit code of the process.
 */
int daemon_run(struct config *config, const char *trace, struct once_job *job); /* @job may be NULL */
