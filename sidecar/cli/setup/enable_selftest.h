#pragma once
/*
 * Before it starts a sidecar, enable runs the selftest if this project has not tested the database server's
 * release series (R21).
 */
#include "cli/session.h"
#include "cli/setup/plan.h"

/* The caller sets the first two fields. */
struct enable_selftest {
    const struct cli_options *options;
    const struct config *config;
    bool failed_before;
    bool required; /* only a pass lets a member lead */
};

/* Call after the steps that write the configuration and the schema. CLI_OK, or an exit code. */
int enable_selftest_plan(struct plan *plan, struct enable_selftest *selftest, struct session *reader,
                         bool sidecar_runs);
