#pragma once
/* enable runs the selftest on a series that this project has not tested, before it starts a sidecar (R21). */
#include "cli/cli.h"
#include "cli/setup/plan.h"

struct enable_selftest {
    const struct cli_options *options;
    const struct config *config;
    bool failed_before;
    bool required; /* only a pass lets a member lead */
};

/* Call after the steps that write the configuration and the schema. CLI_OK, or CLI_USAGE. */
int enable_selftest_plan(struct plan *plan, struct enable_selftest *e, struct blocking *db,
                         bool sidecar_runs);
